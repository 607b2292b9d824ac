# Selects tests by name, runs them, and retries timing tests. Sourced by deploy/test.
# shellcheck shell=bash disable=SC2154 # deploy/test sets $logs and LONG

# Prints "BINARY TEST" for every test of the workspace.
list_tests() {
  cargo nextest list --workspace --locked --run-ignored all --message-format oneline |
    sed -E 's|^[^ ]*[:/]||'
}

# require_matches [FRAGMENT]...: fails unless each fragment is part of a test name. Standard input
# has one test per line, with the name as the last word.
require_matches() {
  local names fragment status=0
  names=$(awk '{ print $NF }')
  for fragment in "$@"; do
    grep -qF -- "$fragment" <<<"$names" || { echo "no test matches '$fragment'" >&2 && status=1; }
  done
  return "$status"
}

# require_tests TESTS: fails unless each "BINARY TEST" on standard input is a line of TESTS.
# A `*` stands for any module.
require_tests() {
  local wanted status=0
  while read -r wanted; do
    grep -qx -- "${wanted//\*/.*}" <<<"$1" || { echo "no test is named '$wanted'" >&2 && status=1; }
  done
  return "$status"
}

# Fails if the selection of run_tests names a test that does not exist, as after a rename.
# shellcheck disable=SC2086 # the variables are lists of words
require_selection() {
  local tests name
  tests=$(list_tests) || return
  require_matches ${leave_out:-} "${LONG[@]}" <<<"$tests" || return
  for name in "$@"; do
    # The list does not say which binaries are libraries.
    if [ "$name" = --lib ]; then echo "$tests"; else sed -n "/^${name#--test=} /p" <<<"$tests"; fi
  done | require_matches ${only:-} || return
  [ -z "${chosen_of:-}" ] ||
    tr '|' '\n' <<<"${chosen_of#* }" | sed "s/^/${chosen_of%% *} /" | require_tests "$tests"
}

# run_tests [--lib] [--bins] [--test NAME]...: runs these test binaries with nextest.
# Variables narrow the selection:
#   only        name fragments; a test must contain one of them
#   leave_out   name fragments; a test must contain none of them
#   chosen_of   "BINARY NAME|NAME...": without --full, only these tests of that binary run
#   unchanged   crates whose tests are left out
#   partition   "M/N": only the M-th of N parts of the selection runs
run_tests() {
  local name chosen='all()' files='none()' leave_out=${leave_out:-}
  require_selection "$@" || return
  is_full || leave_out+=" ${LONG[*]}"
  [ -z "${only:-}" ] || chosen="none()"
  for name in ${only:-}; do chosen+=" | test(~$name)"; done
  chosen="($chosen)"
  for name in $leave_out; do chosen+=" - test(~$name)"; done
  is_full || [ -z "${chosen_of:-}" ] ||
    chosen+=" - (binary(=${chosen_of%% *}) - test(/^(${chosen_of#* })\$/))"
  for name in ${unchanged:-}; do chosen+=" - package(=$name)"; done
  # The filter selects the binaries, because cargo recompiles our crates for each set of flags.
  for name in "$@"; do
    case "$name" in
      --lib) files+=" | kind(=lib)" ;;
      --bins) files+=" | kind(=bin)" ;;
      --test) ;;
      *) files+=" | (kind(=test) & binary(=${name#--test=}))" ;;
    esac
  done
  cargo nextest run --workspace --locked --no-fail-fast --run-ignored all \
    ${partition:+--partition "count:$partition"} \
    --status-level slow --final-status-level slow -E "($files) & ($chosen)"
}

# Prints "BINARY TEST" for each test that .config/nextest.toml allows to be retried.
timing_tests() {
  sed -nE 's/^\| binary\(=(.*)\) & test\([=#](.*)\)$/\1 \2/p' .config/nextest.toml
}

# Succeeds if a log of the conformance suite reports failures, and all of them are timing tests.
only_timing_tests_failed() {
  local names reported timing name
  mapfile -t names < <(sed -nE '/^failures:$/,/^test result:/s/^    (\w+(::\w+)*)$/\1/p' "$1")
  reported=$(sed -nE 's/^test result: FAILED\. [0-9]+ passed; ([0-9]+) failed;.*/\1/p' "$1")
  [ "$reported" = "${#names[@]}" ] || return 1
  timing=$(timing_tests)
  for name in "${names[@]}"; do
    grep -qxF -e "conformance $name" -e "conformance *::${name#*::}" <<<"$timing" || return 1
  done
}

# Runs a command that runs the conformance suite where there is no nextest, in an emulated machine.
# The command is repeated once if only timing tests failed.
retry_timing_failures() {
  local first=$logs/first-try status=0
  "$@" >"$first" 2>&1 || status=$?
  if [ "$status" = 0 ] || ! only_timing_tests_failed "$first"; then
    cat "$first"
    return "$status"
  fi
  # The prefix keeps count_tests from adding the first try to the second.
  sed -nE 's/^test (\S+) .*FAILED$/!! FLAKY unless it fails again: \1/p; /panicked at/s/^/!! /p' "$first"
  "$@"
}
