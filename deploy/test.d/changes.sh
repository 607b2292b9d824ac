# Finds the shards that a change concerns, by the rules of paths.txt. Sourced by deploy/test.
# shellcheck shell=bash disable=SC2154 # deploy/test sets $logs

PATHS=deploy/test.d/paths.txt
# Without a known base, commits within this time count as one change.
CHANGE_SECONDS=7200
# The search for a commit that concerns a shard ends after this many.
MAX_SEARCHED_COMMITS=100

# Every path that git tracks or would track.
all_paths() { git -c core.quotePath=false ls-files --cached --others --exclude-standard; }

# paths_between BASE [COMMIT]: without a commit, the working tree counts. Moves give two paths.
paths_between() {
  git -c core.quotePath=false diff --name-only --no-renames "$@" --
  [ $# != 1 ] || git -c core.quotePath=false ls-files --others --exclude-standard
}

# Turns each path into "SHARDS PATTERN PATH". The first two are `-` if no pattern matches.
assign_rules() {
  awk 'FILENAME == ARGV[1] {
      for (i = 2; i <= NF && $1 !~ /^#/; i++) {
        shards[++count] = $1; pattern[count] = $i; regex[count] = "^" $i "(/|$)"
        gsub(/\./, "[.]", regex[count])
        gsub(/\*/, ".*", regex[count])
      }
      next
    }
    {
      # git quotes a name with special characters.
      sub(/^"/, "")
      for (i = 1; i <= count && $0 !~ regex[i]; i++) continue
      print (i <= count ? shards[i] " " pattern[i] : "- -"), $0
    }' "$PATHS" -
}

# named_shards LIST: prints the shards of a first column of paths.txt. A path without a rule could
# concern any shard.
named_shards() {
  local name
  for name in ${1//,/ }; do
    case "$name" in
      none | by-module) ;;
      all | -) printf '%s\n' "${!TIERS[@]}" | grep ^shard- ;;
      @*) named_shards "${SHARD_GROUPS[${name#@}]:-unknown-group-${name#@}}" ;;
      *) echo "shard-$name" ;;
    esac
  done | sort -u
}

# Prints the module of a file in tests/program, and those that it and the files below it declare.
modules_of_file() {
  local stem=${1%/*}
  [[ $1 != *.rs || $1 == */mod.rs ]] || stem=${1%.rs}
  {
    echo "$stem"
    grep -rsHE --include='*.rs' '^ *(pub\S* )?mod \w+' "$stem.rs" "$stem" |
      sed -E 's,(/mod)?\.rs:.*mod (\w+).*,/\2,' || true
  } | sed 's,^tests/,,; s,/,::,g'
}

shards_of_test_file() {
  local tests stage tier
  # Any test in a module has that module's stage.
  tests=$(modules_of_file "$1" | sed -E 's/^(\w+)(::)?(.*)/\1 \3::test/')
  for stage in $(assign_stages <<<"$tests" | cut -d' ' -f1 | sort -u); do
    for tier in "${!TIERS[@]}"; do
      [[ $tier != shard-* || " ${TIERS[$tier]} " != *" $stage "* ]] || echo "$tier"
    done
  done | sort -u
}

# Prints the shards that the paths on standard input concern, each once for every such path.
shards_of_paths() {
  local shards path
  local -A known=()
  assign_rules | while read -r shards _ path; do
    if [ "$shards" = by-module ]; then
      shards_of_test_file "$path"
    else
      [[ -v known[$shards] ]] || known[$shards]=$(named_shards "$shards")
      [ -z "${known[$shards]}" ] || echo "${known[$shards]}"
    fi
  done | LC_ALL=C sort
}

# The base of a first commit, and of a shallow clone's oldest one.
empty_tree() { git hash-object -t tree /dev/null; }

# Guesses the base where nothing says which commits are new. The change ends with the last commit
# that concerns a shard, so later ones that only change the manual hide nothing.
recent_base() {
  local commit time parent
  while read -r commit time parent _; do
    [ -n "$parent" ] || break
    [ -n "$(paths_between "$parent" "$commit" | shards_of_paths)" ] || continue
    git rev-list -1 --first-parent --min-age=$((time - CHANGE_SECONDS)) "$parent" |
      grep . || empty_tree
    return
  done < <(git log --first-parent -n "$MAX_SEARCHED_COMMITS" --format='%H %ct %P')
  empty_tree
}

# Prints the commit at which this work left the main branch, or else a guess.
default_base() {
  local fork head
  head=$(git rev-parse HEAD)
  # The value is a commit that a forced push may have removed, or zeros for a new branch.
  if [ -n "${TEST_BASE:-}" ] && git merge-base HEAD "$TEST_BASE" 2>/dev/null; then return; fi
  if fork=$(git merge-base HEAD origin/main 2>/dev/null); then
    [[ $fork != "$head" || -n $(paths_between HEAD) ]] || fork=''
  elif fork=$(git merge-base HEAD main 2>/dev/null); then
    [ "$fork" != "$head" ] || fork=''
  fi
  if [ -n "$fork" ]; then echo "$fork"; else recent_base; fi
}

# shards_since [BASE]: prints the shards that the change concerns, each once for every such path.
shards_since() {
  local base
  if [ $# = 0 ]; then
    base=$(default_base)
  else
    base=$(git merge-base HEAD "$1") || die "$1 is no commit that shares its history with HEAD"
  fi
  say "comparing with ${base:0:12}" >&2
  paths_between "$base" | shards_of_paths
}

# Prints the shard that CI runs. The commit's hash draws it from those that the change concerns, so
# a shard's chance grows with its number of changed paths. If there is none, any can be drawn.
shard_of_commit() {
  local concerned candidates hash
  concerned=$(shards_since)
  mapfile -t candidates < <(grep -xF -f <(printf '%s\n' "${CI_SHARDS[@]}") <<<"$concerned")
  [ ${#candidates[@]} != 0 ] || candidates=("${CI_SHARDS[@]}")
  hash=$(git rev-parse HEAD)
  echo "${candidates[16#${hash:0:8} % ${#candidates[@]}]}"
}

# Prints what is wrong with paths.txt.
path_mistakes() {
  local rules=$logs/rules lists reached shard
  all_paths | assign_rules >"$rules"
  sed -n 's/^- - /no rule in paths.txt has the path /p' "$rules"
  awk 'FILENAME == ARGV[1] { used[$2]; next }
    !/^#/ { for (i = 2; i <= NF; i++) if (!($i in used)) print "no path is left for the pattern", $i }' \
    "$rules" "$PATHS"
  lists=$(awk '!/^#/ && NF && $1 != "all" { print $1 }' "$PATHS" | paste -sd,)
  reached=$(named_shards "$lists")
  for shard in $reached; do
    [[ -v TIERS[$shard] ]] || echo "paths.txt names $shard, which does not exist"
  done
  for shard in $(named_shards all); do
    grep -qx -- "$shard" <<<"$reached" || echo "no path leads to $shard"
  done
}
