# Leaves out what a change does not concern. A part is a stage, or the tests of one crate in a stage. Each names the files that it tests; when
# these, the crates behind them and the toolchain are as they were when the part last passed here, it is left out, and the summary says so.
# Sourced by deploy/test.
# shellcheck shell=bash disable=SC2154 # $top, $cache and $logs are the directories of the script that sources this file

# What each part tests, as paths from the top. A directory stands for all below it, and one with a colon for the crate in it and the crates
# that this one is built of. A stage that is not here always runs.
declare -A TESTED=(
  [crate:judging]="judging: testdata/problems testdata/bad-packages testdata/generate"
  [crate:statements]="statements: testdata/problems"
  [crate:runner]="sandboxes/runner:"
  [crate:sandboxes]="sandboxes: testdata/hostile testdata/languages testdata/problems/babel"
  [crate:actors]="actors: testdata/problems testdata/contests"
  [crate:workspaces]="workspaces:"
  [crate:cluster]="cluster: deploy/schemas"
  [crate:gavel]=".: testdata deploy docs"
  [microvm]="sandboxes: actors/src/pool.rs actors/src/pool actors/src/sandbox.rs src/config/pools.rs src/system/pools.rs tests/common tests/program/walls.rs tests/program/every_wall.rs deploy/images deploy/microvm"
  [docker]="sandboxes: workspaces tests/program/workspaces actors/src/pool.rs actors/src/pool actors/src/sandbox.rs src/config/pools.rs src/system/pools.rs tests/common tests/program/walls.rs tests/program/every_wall.rs deploy/images deploy/docker"
  [hostile]="sandboxes: testdata/hostile src/cli/verify deploy/images deploy/docker"
  [whole-program]=".: tests/common tests/program testdata deploy/schemas deploy/greet"
  [page-lints]=".: web deploy/page"
  [page]=".: web deploy/page"
  [api]=".: deploy/api-check deploy/api-check.d"
  [broker]="cluster/src/topology.rs cluster/src/topology deploy/rabbitmq deploy/rabbitmq.d"
  [cluster]=".: tests/common tests/cluster deploy/rabbitmq deploy/rabbitmq.d deploy/schemas deploy/asyncapi.yaml deploy/examples"
  [chaos]="cluster: src/amqp src/amqp.rs src/system src/system.rs tests/common tests/cluster deploy/rabbitmq deploy/rabbitmq.d"
  [packages]=".: testdata deploy/large-packages deploy/testlib"
  [fuzz]="judging: fuzz"
  [cgroup-v2]="sandboxes: deploy/vm"
  [benches]=".:"
)

# Notes how the tree is at the start, with what is neither committed nor ignored: "MODE HASH STAGE<tab>PATH" for each file.
note_tree() {
  local index=$logs/index objects=$logs/objects
  mkdir -p "$objects"
  cp "$(git rev-parse --git-path index)" "$index"
  # What git has to write for it does not go into the repository.
  GIT_INDEX_FILE=$index GIT_OBJECT_DIRECTORY=$objects GIT_ALTERNATE_OBJECT_DIRECTORIES=$(realpath "$(git rev-parse --git-path objects)") \
    git add --all -- .
  GIT_INDEX_FILE=$index git ls-files --stage >"$logs/tree"
  rm -rf "$index" "$objects" "$logs/fingerprints"
  mkdir -p "$logs/fingerprints" "$cache/passed"
}

# The noted files at or below the paths on standard input.
files_below() {
  awk -F'\t' 'NR == FNR { wanted[$0]; next }
    { path = $2; do { if (path in wanted) { print; next } } while (sub("/[^/]*$", "", path)) }' - "$logs/tree"
}

# What the tests of the crate in a directory are built of: a directory for each of our own crates, name, version and features of the others.
crates_behind() {
  local name
  name=$(sed -n 's/^name = "\(.*\)"/\1/p' "$1/Cargo.toml" | head -n 1)
  cargo tree --locked --quiet --edges normal,build,dev --prefix none --format '{p} {f}' --package "$name" |
    sed -E "s/ \(\*\)$//; s|^.* \($top/([^)]*)\).*|\1|; s|^.* \($top\).*|src|" | sort -u
}

# What a part tests: `STAGE:CRATE` is the tests of a crate, whatever the stage.
tested() { if [[ $1 == *:* ]]; then echo "${TESTED[crate:${1#*:}]:-}"; else echo "${TESTED[$1]:-}"; fi; }

# Everything that the result of a part depends on, as one hash.
fingerprint() {
  local kept=$logs/fingerprints/$1 behind=$logs/fingerprints/$1.behind word words=()
  if [ ! -e "$kept" ]; then
    read -ra words <<<"$(tested "$1")"
    {
      for word in "${words[@]}"; do
        if [[ $word == *: ]]; then crates_behind "${word%:}"; else echo "$word"; fi
      done
      printf '%s\n' .config/nextest.toml deploy/test.d/stages.sh deploy/languages
    } >"$behind"
    { cat "$behind" - < <(files_below <"$behind") && sed -n '/^\[profile/,/^$/p' Cargo.toml && rustc -vV && uname -r; } |
      sha256sum | cut -d' ' -f1 >"$kept"
  fi
  cat "$kept"
}

# When a part last passed on what it would test now, as "COMMIT, DATE"; fails when it has to run. Only a run of everything leaves anything out.
passed_at() {
  local hash when
  [ "$leave_out_unchanged" = yes ] && [ -n "$(tested "$1")" ] && read -r hash when 2>/dev/null <"$cache/passed/$1" &&
    [ "$hash" = "$(fingerprint "$1")" ] && echo "$when"
}

note_passed() {
  [ -z "$(tested "$1")" ] || echo "$(fingerprint "$1") $(git rev-parse --short HEAD), $(date +%F)" >"$cache/passed/$1"
}
