# Change detection. A part is a stage, or the tests of one crate in a stage. Its inputs are all
# files of the repository except a short list, plus the toolchain, the installed packages and the
# test settings. A part that has passed with the same inputs is left out, and the summary says so.
# Sourced by deploy/test.
# shellcheck shell=bash disable=SC2154 # deploy/test sets $cache, $logs and the settings of the run

MANUAL="docs README.md CHANGELOG.md"
# The crates below the service layer do not depend on these.
PROGRAM="src tests web api server service config"

# The files and directories that cannot affect a part. A part that is not listed always runs.
# tests/tidy checks that no crate excludes a crate that it depends on.
declare -A EXCLUDED=(
  [crate:judging]="$MANUAL $PROGRAM benches cluster workspaces actors sandboxes"
  [crate:statements]="$MANUAL $PROGRAM benches cluster workspaces actors sandboxes"
  [crate:runner]="$MANUAL $PROGRAM benches cluster workspaces actors judging"
  [crate:sandboxes]="$MANUAL $PROGRAM benches cluster workspaces actors judging"
  [crate:actors]="$MANUAL $PROGRAM benches cluster workspaces"
  [crate:workspaces]="$MANUAL $PROGRAM benches cluster"
  [crate:cluster]="$MANUAL $PROGRAM benches workspaces"
  [crate:benches]="$MANUAL $PROGRAM"
  # Their unit tests compare the manual with the code.
  [crate:gavel-config]="CHANGELOG.md src tests web api server service"
  [crate:gavel-service]="CHANGELOG.md src tests web api server"
  [crate:gavel-server]="$MANUAL src tests web api"
  [crate:gavel-api]="$MANUAL src tests"
  [crate:gavel]="$MANUAL"
  [simulation]="$MANUAL $PROGRAM benches workspaces"
  [judging]="$MANUAL $PROGRAM benches cluster workspaces"
  [microvm]="$MANUAL web"
  [docker]="$MANUAL web"
  [hostile]="$MANUAL web tests"
  [whole-program]="$MANUAL"
  [page-lints]="$MANUAL"
  [page]="$MANUAL tests"
  [api]="$MANUAL tests"
  [broker]="$MANUAL web tests"
  [cluster]="$MANUAL web"
  [chaos]="$MANUAL web"
  [packages]="$MANUAL web tests"
  [fuzz]="$MANUAL $PROGRAM benches cluster workspaces actors sandboxes"
  [cgroup-v2]="$MANUAL $PROGRAM benches cluster workspaces actors judging"
  [benches]="$MANUAL web tests"
)

# Records the tree at the start of the run, including files that are neither committed nor ignored:
# "MODE HASH STAGE<tab>PATH" for each file.
note_tree() {
  local index=$logs/index objects=$logs/objects
  mkdir -p "$objects"
  cp -p "$(git rev-parse --git-path index)" "$index"
  # The objects that git writes for this stay out of the repository.
  GIT_INDEX_FILE=$index GIT_OBJECT_DIRECTORY=$objects GIT_ALTERNATE_OBJECT_DIRECTORIES=$(realpath "$(git rev-parse --git-path objects)") \
    git add --all -- .
  GIT_INDEX_FILE=$index git ls-files --stage >"$logs/tree"
  rm -rf "$index" "$objects" "$logs/fingerprints"
  mkdir -p "$logs/fingerprints" "$cache/passed"
  require_excluded_paths
}

# Records the settings of the run, so that a narrowed run does not count as a complete one.
note_settings() {
  local names='(GAVEL|CRASH|NEXTEST|PROPTEST)_\w*|\w*_SEED|CHROMIUM|RUSTFLAGS'
  names+='|only|leave_out|chosen_of|unchanged|partition'
  { echo "$failures $faults ${seeds[*]}" && env | sed -nE "/^($names)=/p" | sort; } >"$logs/settings"
}

# Fails if an excluded path matches no file, because the list then describes another layout.
require_excluded_paths() {
  local path
  for path in $(xargs -n1 <<<"${EXCLUDED[*]}" | sort -u); do
    awk -F'\t' -v path="$path" 'index($2 "/", path "/") == 1 { found = 1 } END { exit !found }' \
      "$logs/tree" || die "deploy/test.d/changes.sh excludes $path, which matches no file"
  done
}

# Prints the exclusions of a part. `STAGE:CRATE` is the tests of a crate, whatever the stage.
excluded() {
  if [[ $1 == *:* ]]; then echo "${EXCLUDED[crate:${1#*:}]:-}"; else echo "${EXCLUDED[$1]:-}"; fi
}

# Prints the recorded files that are inputs of a part.
input_files() {
  awk -F'\t' -v excluded="$(excluded "$1")" '
    BEGIN { count = split(excluded, paths, " ") }
    { for (i = 1; i <= count; i++) if (index($2 "/", paths[i] "/") == 1) next; print }' "$logs/tree"
}

# Prints the inputs that are not files: versions of tools and packages, and the settings of the run.
input_environment() {
  uname -r
  rustc -vV
  cargo nextest --version
  ! has node || node --version
  ! has dpkg-query || dpkg-query -W -f '${db:Status-Status} ${binary:Package} ${Version}\n'
  cat "$logs/settings"
}

# Prints one hash of all inputs of a part. It is computed once per run.
fingerprint() {
  local kept=$logs/fingerprints/$1
  [ -e "$kept" ] || { input_files "$1" && input_environment; } | sha256sum | cut -d' ' -f1 >"$kept"
  cat "$kept"
}

# Prints when a part last passed with its present inputs, as "COMMIT, DATE". Fails if it has to run.
passed_at() {
  local hash when
  [ "$leave_out_unchanged" = yes ] && [ -n "$(excluded "$1")" ] &&
    read -r hash when 2>/dev/null <"$cache/passed/$1" &&
    [ "$hash" = "$(fingerprint "$1")" ] && echo "$when"
}

note_passed() {
  [ -z "$(excluded "$1")" ] ||
    echo "$(fingerprint "$1") $(git rev-parse --short HEAD), $(date +%F)" >"$cache/passed/$1"
}

# A part that fails has to run again, even if it passed with the same inputs before.
forget_passed() { rm -f "$cache/passed/$1"; }
