# What each stage does. A function `check_STAGE` succeeds or fails as one; the tests of a `tests_STAGE` are counted one by one.
# Sourced by deploy/test.
# shellcheck shell=bash disable=SC2154 # $cache, $logs, $failures, $seeds and $faults are the script's that sources this file

check_format() { cargo fmt --all --check; }

check_typos() { "$cache/python/bin/typos"; }

check_scripts() {
  # Every tracked file that begins with a line for a shell, and what these files source.
  git ls-files -z --cached --others --exclude-standard deploy .ci testdata ':!testdata/hostile' ':!testdata/problems' |
    xargs -0 grep -lE -m1 '^#!.*(bash|[ /]sh)$' | xargs shellcheck --external-sources deploy/machine.sh workspaces/profiles/*.sh
  deploy/systemd/check
  deploy/kubernetes/check
}

check_lints() { cargo clippy --workspace --all-targets --locked -- -D warnings; }

check_documentation() { RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --locked; }

check_dependencies() {
  local deny=$cache/tools/deny/bin/cargo-deny
  # It reads the manifests of all platforms' crates, which no build has fetched.
  cargo fetch --locked --quiet
  "$deny" --offline --log-level error check bans licenses sources
}

check_advisories() {
  local deny=$cache/tools/deny/bin/cargo-deny
  if ! "$deny" --log-level error fetch db; then
    not_checked "the advisory database (https://github.com/rustsec/advisory-db) cannot be reached"
    return
  fi
  cargo fetch --locked --quiet
  "$deny" --offline check advisories
}

check_generated() {
  testdata/generate && testdata/generate --check
}

tests_tidy() {
  local tests
  run_tests --test tidy
  tests=$(list_tests)
  timing_tests | require_tests "$tests"
}

tests_unit() {
  run_tests_of unit judging statements runner sandboxes actors workspaces cluster benches gavel \
    -- --lib --bins
}

# Of each kind of toolchain one or two languages do all their deeds here; all others are compiled and run (tests `languages`), and do them
# with --full.
DEEDS="c|cpp|csharp|go|haskell|java|javascript|pascal|php|pypy3|python3|ruby|rust|every_packaged_language_is_proved"

tests_integration() {
  local targets=()
  testdata/generate
  mapfile -t targets < <(test_files judging statements actors sandboxes)
  leave_out="microvm:: docker_" chosen_of="deeds $DEEDS" run_tests_of integration judging statements actors sandboxes -- "${targets[@]}"
}

# The cases of the conformance suite that a wall is held to here: with --full all of them, else a choice that has one of every kind,
# without those whose bounds of time are tight.
CASES=(exit_codes what_cannot_be_executed runs_can_be_cancelled ten_megabytes output_above memory_bombs cpu_of_orphans sandboxes_leave
  placed_files large_files_are_shown programs_share_no network_is dangerous_calls two_programs_talk)
# A container does these in a way of its own. In a virtual machine the native wall does them, which stage integration holds to them.
CONTAINER_CASES=(daemons_are_dead no_descriptors runs_leave links_and programs_see_only new_namespaces programs_have_no)
# cases_of WALL [CASE]...
cases_of() {
  if is_full; then echo "$1::"; else printf "$1::%s " "${CASES[@]}" "${@:2}"; fi
}

# The microVM wall: its conformance suite and what is special about machines, on the images that deploy/microvm/build makes; with --full
# also the whole program with such a pool: deaths in the middle of runs, and the same verdicts as behind the native wall.
tests_microvm() {
  as_root deploy/microvm/build
  only=$(cases_of microvm) run_tests --test conformance
  run_tests --test microvm
  ! is_full || only="::microvm_" run_tests --test program
}

# The Docker wall, behind runc and behind gVisor, on a daemon of this project's own and the image that deploy/images/build makes there; then
# the whole program with such a pool: the same verdicts, and deaths of containers, of what stands between, and of the daemon.
tests_docker() {
  # Stages run in shells of their own.
  trap 'deploy/docker stop' EXIT
  DOCKER_HOST=unix://$(deploy/docker start)
  export DOCKER_HOST
  as_root env DOCKER_HOST="$DOCKER_HOST" deploy/images/build
  only="$(cases_of docker_runc "${CONTAINER_CASES[@]}") $(cases_of docker_runsc "${CONTAINER_CASES[@]}")" run_tests --test conformance
  only="::docker_" run_tests --test program
}

# Hostile programs behind containers: a few whose limits Docker has a part in; with --full all of them, also behind gVisor and in machines,
# which takes an hour (stage integration has held them all against the native wall, and with --full against the trusted one). With --full
# also hostile among honest ones, on two slots of the native wall: it compares medians of times, which a few runs cannot give.
IN_CONTAINERS=(fork_bomb.c left_settings.c raise_limits.c debug_neighbours.c namespaces.c left_files.c left_sockets.c)
check_hostile() {
  local gavel=${CARGO_TARGET_DIR:-target}/debug/gavel form=(--wall docker/runc) name
  for name in "${IN_CONTAINERS[@]}"; do
    [ -e "testdata/hostile/$name" ] || die "testdata/hostile/$name does not exist"
    form+=(--submission "$name")
  done
  build_gavel
  if is_full; then
    form=(--wall docker/runc --wall docker/runsc --wall microvm)
    as_root deploy/microvm/build
  fi
  trap 'deploy/docker stop' EXIT
  DOCKER_HOST=unix://$(deploy/docker start)
  export DOCKER_HOST
  as_root env DOCKER_HOST="$DOCKER_HOST" deploy/images/build
  as_root env DOCKER_HOST="$DOCKER_HOST" "$gavel" verify --hostile "${form[@]}"
  ! is_full || as_root "$gavel" verify --hostile --wall native --mixed 60
}

tests_whole-program() {
  local targets=()
  if is_full; then export OUTAGE_SECONDS=60; else export CRASH_MOMENTS=8; fi
  mapfile -t targets < <(test_files . | grep -vxE -e '--test=(tidy|cluster)')
  # What needs a daemon or images is in the stages that make them.
  leave_out="::microvm_ ::docker_" run_tests "${targets[@]}"
}

# What deploy/rabbitmq and the files for a broker promise.
check_broker() {
  deploy/rabbitmq.d/check without_streams definitions
  ! is_full || deploy/rabbitmq.d/check one_node
}

# The cluster on a real broker of its own: the crate, and the failure matrix on the built program. Killed gateways and judgehosts, lost
# replicas and a broker that restarts are left to chaos here; with --full come all rows that need neither three nodes, nor a device to cut
# the power of, nor minutes. --failures has them all, and nothing else.
ROWS=(row_02 row_14 row_24 the_doctor although_its_job_was_lost
  what_is_uploaded what_one_judgehost_cannot access:: admission:: secrets:: refusals:: cancelling:: replies:: runs:: workspaces:: row_30_records_survive)
tests_cluster() {
  local name=test-cluster broker leave_out='' targets=()
  # Tests run as root where the walls need it, and so must the broker that they end and start again.
  trap 'as_root deploy/rabbitmq wipe --name test-cluster' EXIT
  mkdir -p "$cache/rabbitmq"
  broker=$(as_root deploy/rabbitmq start --name "$name")
  export GAVEL_TEST_AMQP=$broker GAVEL_RABBITMQ_NAME=$name GAVEL_TEST_RABBITMQ_NAME=$name
  if [ "$failures" = quick ]; then
    leave_out='::slow::'
    is_full || export GAVEL_SIMULATION_SEEDS=${GAVEL_SIMULATION_SEEDS:-300}
    mapfile -t targets < <(test_files cluster)
    leave_out='' run_tests "${targets[@]}"
  fi
  rm -f "$logs/rows"
  local only=''
  [ "$failures" = all ] || is_full || only=${ROWS[*]}
  # Three at once also on two CPUs: those that may run together wait for two thirds of their time.
  NEXTEST_TEST_THREADS=3 leave_out="$leave_out chaos:: released::" GAVEL_TEST_ROWS=$logs/rows run_tests --test cluster
}

# Members, nodes and lines of a cluster fail at random moments while clients submit: nothing is lost, nothing is judged twice. By itself
# one seed, for two minutes, on the newest RabbitMQ; what was done and what came of it is printed.
tests_chaos() {
  local seed name=chaos::slow_chaos_loses_nothing_and_judges_nothing_twice failed=0
  [ -n "${GAVEL_RABBITMQ_VERSION:-}" ] || take_newest_rabbitmq
  for seed in "${seeds[@]}"; do
    CHAOS_SEED=$seed CHAOS_FAULTS=$faults cargo test --locked --workspace --test cluster -- --exact "$name" --nocapture || failed=1
  done
  return "$failed"
}

take_newest_rabbitmq() {
  if [ -x "$cache/tools/rabbitmq-$RABBITMQ_VERSION/lib/rabbitmq/sbin/rabbitmq-server" ] || deploy/rabbitmq start --name newest --version "$RABBITMQ_VERSION" >/dev/null; then
    export GAVEL_RABBITMQ_VERSION=$RABBITMQ_VERSION
  else
    echo "!! NOT CHECKED: RabbitMQ $RABBITMQ_VERSION cannot be had here, so Debian's is taken."
  fi
  deploy/rabbitmq wipe --name newest
}

# Row by row what the tests of the failure matrix noted. Fails when one did not hold or is missing.
table_of_rows() {
  sort -s -n -k1,1 "$logs/rows" | awk -F'\t' '
    { key = $1 FS $2; if (!(key in held)) order[++count] = key; number[key] = $1; what[key] = $2; seconds[key] = $3; held[key] = $4 }
    END {
      printf "%3s  %7s  %-4s  %s\n", "row", "seconds", "held", "what"
      for (i = 1; i <= count; i++) {
        key = order[i]
        seen[number[key]] = 1
        printf "%3d  %7.1f  %-4s  %s\n", number[key], seconds[key], held[key], what[key]
        bad += held[key] != "yes"
      }
      for (i = 1; i <= 30; i++) if (!(i in seen)) { printf "%3d  %7s  %-4s  %s\n", i, "", "no", "has no test that ran"; bad++ }
      exit bad > 0
    }'
}

# Every jury submission of the packages here keeps its promise, and packages too large to commit are judged within bounded memory. Most of
# the time goes to nine packages, and to programs that run until their limit: of those, all but three packages' are left to --full.
# So are single files in Java, which start a JVM for each testcase, but for six packages that start programs in ways of their own.
JAVA_PACKAGES='archive|golf|librarian|orchestra|tickets|watchmen'
check_packages() {
  local gavel=${CARGO_TARGET_DIR:-target}/debug/gavel testlib megabytes=500 quick=() packages=(testdata/problems/*)
  local name
  for name in ${JAVA_PACKAGES//|/ }; do
    [ -d "testdata/problems/$name" ] || die "testdata/problems/$name does not exist"
  done
  if ! is_full; then
    megabytes=100
    mapfile -t packages < <(printf '%s\n' testdata/problems/* | grep -vE '/(aquarium|babel|bells|caves|cyclists|ferry|hello|luggage|signpost)$')
    mapfile -t quick < <(find testdata/problems/*/submissions -regextype posix-extended -mindepth 2 -maxdepth 2 ! -path '*/time_limit_exceeded/*' \
      \( ! -name '*.java' -o -regex ".*/($JAVA_PACKAGES)/.*" \) -printf '--submission=%P\n' | sort -u)
  fi
  build_gavel
  testdata/generate
  testlib=$(deploy/testlib)
  as_root env GAVEL_JUDGING_TESTLIB="$testlib" "$gavel" verify "${quick[@]}" "${packages[@]}"
  is_full || as_root "$gavel" verify --skip-input-validators --submission 'time_limit_exceeded/*' testdata/problems/{guess,pebbles,stairs}
  as_root deploy/large-packages --gavel "$gavel" --megabytes "$megabytes"
}

# Rustdoc has every library compiled once more for it.
tests_doctests() { cargo test --workspace --doc --locked --no-fail-fast; }

# Every fuzz target for a few seconds, from its seeds (fuzz/Cargo.toml says how to run one for longer).
check_fuzz() { cargo run --quiet --locked --manifest-path fuzz/Cargo.toml --bin brief -- 4 "$FUZZ_SEED"; }

# The conformance suite of the native sandbox on a kernel whose only cgroup hierarchy is version 2: the cases about processes, time and
# memory, which groups count and limit; with --full all of them. The machine has no compiler, so the suite's programs go in compiled; it is
# emulated, so the suite's own bounds of time are wider there.
GROUP_CASES=(exit_codes daemons_are_dead slots_do_not dropping_a_sandbox cpu_limit cpu_of_orphans sleepers memory_bombs tiny_limits
  fork_bomb small_programs big_output work_size)
USER_CASES=(native::programs_ native::new_ native::pipes_ native::outputs_ native::exit_
  native::memory_)
tests_cgroup-v2() {
  local programs=$cache/conformance source suite cases=(native::)
  is_full || cases=("${GROUP_CASES[@]/#/native::}")
  rm -rf "$programs" && mkdir -p "$programs"
  for source in deploy/vm/probe.c sandboxes/tests/conformance/programs/*.c; do
    cc -O1 -static -w -o "$programs/$(basename "$source" .c)" "$source"
  done
  deploy/vm/run --file "$programs/probe:/bin/probe" --deadline 120 -- probe
  suite=$(cargo test --locked --workspace --test conformance --no-run 2>&1 | tee >(cat >&2) | sed -n 's/.*Executable.*(\(.*\))$/\1/p')
  "$suite" --list | sed -n 's/: test$//p' |
    require_matches lasting:: workers:: faults:: "${cases[@]}" "${USER_CASES[@]}"
  retry_timing_failures deploy/vm/run --file "$suite:/suite/conformance" --file "$programs:/suite/programs" --memory 3072 --deadline 900 \
    --env GAVEL_CONFORMANCE_PROGRAMS=/suite/programs --env GAVEL_CONFORMANCE_SLOWNESS=10 \
    -- /suite/conformance --test-threads=1 lasting:: workers:: "${cases[@]}"
  deploy/vm/run --user --file "$suite:/suite/conformance" --memory 3072 --deadline 200 \
    -- sh -e -c '/suite/conformance lasting::; /usr/bin/setpriv --no-new-privs /suite/conformance lasting::'
  is_full || return 0
  # Once more as an ordinary user: with subordinate users what concerns users and files, and all that is not about resources with a
  # single one, which is the user of the runner itself. Limits are enforced by the same groups in the same way. The test left_sockets needs root.
  retry_timing_failures deploy/vm/run --user --file "$suite:/suite/conformance" --file "$programs:/suite/programs" --memory 3072 --deadline 600 \
    --env GAVEL_CONFORMANCE_PROGRAMS=/suite/programs --env GAVEL_CONFORMANCE_SLOWNESS=10 \
    -- sh -e -c '
      /suite/conformance --test-threads=1 '"${USER_CASES[*]}"' faults:: workers:: --skip left_sockets
      /usr/bin/setpriv --no-new-privs /suite/conformance --test-threads=1 native:: faults:: workers:: --skip bomb --skip five_hundred --skip limit --skip sleep \
        --skip large_files --skip slow_ --skip floods --skip megabytes --skip left_sockets'
}

# Each bench once, quickly, in a debug build, the longest ones only with --full: they run, and every line says what it should. The figures
# themselves are for a quiet machine and a release build (docs/reference/benchmarks.md).
check_benches() {
  local gavel=${CARGO_TARGET_DIR:-target}/debug/gavel broker='' name
  build_gavel
  "$gavel" bench list >"$logs/benches.list"
  if is_full; then
    trap 'deploy/rabbitmq wipe --name benches' EXIT
    broker=$(deploy/rabbitmq start --name benches)
  else
    sed -i -E '/backup|cluster|compare|first|overload|runs|sessions|siege|trainers|users|walls|workspaces/d' "$logs/benches.list"
  fi
  while read -r name; do
    as_root env GAVEL_BENCH_AMQP="$broker" "$gavel" bench "$name" --quick --json </dev/null
  done <"$logs/benches.list" | tee "$logs/benches.json"
  python3 - "$logs/benches.list" "$logs/benches.json" <<'PYTHON'
import json, sys

names, lines = (open(path).read().split("\n")[:-1] for path in sys.argv[1:])
seen = set()
for line in map(json.loads, lines):
    assert set(line) == {"bench", "case", "unit", "floor", "figure", "ratio", "p99"}, line
    assert line["floor"] > 0 and abs(line["ratio"] * line["floor"] - line["figure"]) <= 0.01 * line["figure"] + 1e-9, line
    seen.add(line["bench"])
assert seen == set(names), f"no figures of: {set(names) - seen}"
PYTHON
}

# The three ways to install, each in a clean system: only with --full, or by name.
check_install() { as_root deploy/install-check; }

# The first released version, built from history, beside today's in one cluster: only with --full, or by name.
tests_upgrade() {
  GAVEL_TEST_RELEASED=$(deploy/released)
  export GAVEL_TEST_RELEASED
  only=released:: run_tests --test cluster
}

check_api() {
  build_gavel
  as_root env PATH="$PATH" deploy/api-check "${CARGO_TARGET_DIR:-target}/debug/gavel" "$(if is_full; then echo 200; else echo 20; fi)"
}

# The page's format, lints and types; those of the API come from the built program.
check_page-lints() {
  build_gavel
  GAVEL=$(realpath "${CARGO_TARGET_DIR:-target}/debug/gavel") npm --prefix web run types
  npm --prefix web run check
}

tests_page() {
  build_gavel
  as_root env PATH="$PATH" GAVEL="$(realpath "${CARGO_TARGET_DIR:-target}/debug/gavel")" CHROMIUM="${CHROMIUM:-/usr/bin/chromium}" npm --prefix web test
}
