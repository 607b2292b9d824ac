# Builds the tests, assigns them to stages and runs those of one stage. Sourced by deploy/test.
# shellcheck shell=bash disable=SC2154 # deploy/test sets $logs and $stage

MODULES=deploy/test.d/modules.txt
# For a single package, cargo would select other features and compile most dependencies again.
CARGO_TEST_FLAGS=(--workspace "${CARGO_FLAGS[@]}" --features gavel/benches)

# Builds gavel and all tests, once in a run. Writes "BINARY<tab>CRATE DIRECTORY<tab>EXECUTABLE" to
# $logs/binaries, and "STAGE BINARY TEST PATTERN" to $logs/tests.
build() {
  local binary executable
  [ ! -e "$logs/tests" ] || return 0
  cargo test "${CARGO_TEST_FLAGS[@]}" --no-run --message-format json-render-diagnostics |
    sed -nE 's|.*"manifest_path":"([^"]*)/Cargo.toml".*"executable":"([^"]*/out/(\w+)-[0-9a-f]+)".*|\3\t\1\t\2|p' |
    sort >"$logs/binaries"
  while IFS=$'\t' read -r binary _ executable; do
    "$executable" --list | sed -n "s/^\(.*\): test$/$binary \1/p"
  done <"$logs/binaries" | assign_stages >"$logs/tests.new"
  mv "$logs/tests.new" "$logs/tests"
}

# Adds the stage and its pattern to each line "BINARY TEST". The stage is `-` if none matches.
# A pattern that begins with `+` gives a further line.
assign_stages() {
  awk 'FILENAME == ARGV[1] {
      for (i = 2; i <= NF && $1 !~ /^#/; i++) {
        stage[++count] = $1; pattern[count] = $i; regex[count] = "^" $i "::"
        repeats[count] = sub(/^\^\+/, "^", regex[count])
        gsub(/\*/, ".*", regex[count])
      }
      next
    }
    {
      module = $1 "::" $2
      sub(/[^:]*$/, "", module)
      for (i = 1; i <= count; i++) {
        if (module !~ regex[i]) continue
        if (!repeats[i]) break
        print stage[i], $1, $2, pattern[i]
      }
      print (i <= count ? stage[i] : "-"), $1, $2, pattern[i]
    }' "$MODULES" -
}

has_rust_tests() { grep -q "^$1 " "$MODULES"; }

# selected STAGE...: prints "BINARY TEST" for their tests. Two variables narrow the selection:
#   only        name fragments; a test must contain one of them
#   leave_out   name fragments; a test must contain none of them
selected() {
  awk -v stages=" $* " -v only="${only:-}" -v leave_out="${leave_out:-}" '
    function has_any(list,  parts, i) { for (i = split(list, parts); i; i--) if (index($3, parts[i])) return 1 }
    index(stages, " " $1 " ") && (only == "" || has_any(only)) && !has_any(leave_out) { print $2, $3 }' "$logs/tests"
}

# require_matches [FRAGMENT]...: fails unless each fragment is part of a test name. Standard input
# has one test per line, with the name as the last word.
require_matches() {
  local names fragment others status=0
  names=$(awk '{ print $NF }')
  for fragment in "$@"; do
    ! grep -qF -- "$fragment" <<<"$names" || continue
    others=$(awk -v part="$fragment" 'index($3, part) { print $1 }' "$logs/tests" | sort -u | xargs)
    echo "no test matches '$fragment'${others:+ in these stages; try: $others}" >&2
    status=1
  done
  return "$status"
}

# Fails unless each "BINARY TEST" on standard input exists. A `*` stands for any module.
require_tests() {
  local wanted status=0
  while read -r wanted; do
    grep -q -- " ${wanted//\*/.*} " "$logs/tests" || { echo "no test is named '$wanted'" >&2 && status=1; }
  done
  return "$status"
}

# run_tests [FLAG]...: runs the tests of the current stage with nextest.
# shellcheck disable=SC2120 # most stages pass no flag
run_tests() {
  local filter
  build
  filter=$(selected "$stage" | awk '{ names[$1] = names[$1] "|" $2 }
    END { for (binary in names) printf " | binary(=%s) & test(/^(%s)$/)", binary, substr(names[binary], 2) }')
  cargo nextest run "${CARGO_TEST_FLAGS[@]}" --no-fail-fast --run-ignored all \
    --status-level pass --final-status-level flaky -E "none()$filter" "$@"
}

# run_plain_tests [RUNNER]...: runs the tests of the current stage without nextest, so that the core
# suite does not need it. RUNNER is a command such as `env`, which gets each test executable.
# shellcheck disable=SC2120 # most stages pass no runner
run_plain_tests() {
  local binary directory executable names status=0
  build
  while IFS=$'\t' read -r -u 3 binary directory executable; do
    mapfile -t names < <(selected "$stage" | sed -n "s/^$binary //p")
    [ ${#names[@]} != 0 ] || continue
    echo "-- $binary"
    retry_timing_failures "$binary" "$@" env -C "$directory" "$executable" --quiet --exact "${names[@]}" || status=1
  done 3<"$logs/binaries"
  return "$status"
}

# Prints "BINARY TEST" for each test that .config/nextest.toml allows to be retried.
timing_tests() {
  sed -nE 's/^\| binary\(=(.*)\) & test\([=#](.*)\)$/\1 \2/p' .config/nextest.toml
}

# only_timing_tests_failed BINARY LOG: succeeds if the log reports failures, all of timing tests.
only_timing_tests_failed() {
  local names reported timing name
  mapfile -t names < <(sed -nE '/^failures:$/,/^test result:/s/^    (\w+(::\w+)*)$/\1/p' "$2")
  reported=$(sed -nE 's/^test result: FAILED\. [0-9]+ passed; ([0-9]+) failed;.*/\1/p' "$2")
  [ "$reported" = "${#names[@]}" ] || return 1
  timing=$(timing_tests)
  for name in "${names[@]}"; do
    grep -qxF -e "$1 $name" -e "$1 *::${name##*::}" <<<"$timing" || return 1
  done
}

# retry_timing_failures BINARY COMMAND...: runs a test binary where there is no nextest. The command
# is repeated once if only timing tests failed.
retry_timing_failures() {
  local first=$logs/first-try status=0
  "${@:2}" >"$first" 2>&1 || status=$?
  if [ "$status" = 0 ] || ! only_timing_tests_failed "$1" "$first"; then
    cat "$first"
    return "$status"
  fi
  # The prefix keeps count_tests from adding the first try to the second.
  sed -nE 's/^(test )?(\S+) .*FAILED$/!! FLAKY unless it fails again: \2/p; /panicked at/s/^/!! /p' "$first"
  "${@:2}"
}
