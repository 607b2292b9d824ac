# Restores the tests of a commit, and runs a script that checks a contender's build.
# The arguments are the commit, `tests` for build.sh or `named` for another script, and its text.
# shellcheck shell=sh
set -eu
exec </dev/null
commit=$1 kind=$2 script=$3
rm -rf "$GAVEL_FAILURE_FILE" "$GAVEL_NOTE_FILE" "$GAVEL_TESTS_FILE" "$HOME/.gavel-index"
printf '\n\033[1mGavel checks the build.\033[0m\n'

# These files say which tests run, and how.
DEFINITIONS='build.sh GNUmakefile makefile Makefile CMakeLists.txt package.json .npmrc pyproject.toml
  setup.py setup.cfg tox.ini pytest.ini conftest.py Cargo.toml go.mod pom.xml mvnw gradlew
  build.gradle build.gradle.kts settings.gradle settings.gradle.kts'

restore_tests() (
  set -f --
  # The contender's own commits and index do not count.
  export GIT_INDEX_FILE="$HOME/.gavel-index" GIT_NO_REPLACE_OBJECTS=1
  git read-tree "$commit" || exit
  git update-index -q --refresh >/dev/null
  for name in $DEFINITIONS; do
    set -- "$@" ":(glob)**/$name"
    if [ ! -e "$name" ] || [ -n "$(git ls-files "$name")" ]; then continue; fi
    # A new file can take the place of the project's own. Builds generate some of them, though.
    case $kind/$name in
      tests/Makefile) [ -z "$(git ls-files configure configure.ac CMakeLists.txt)" ] || continue ;;
      tests/* | */GNUmakefile | */makefile | */.npmrc | */pytest.ini | */conftest.py) ;;
      *) continue ;;
    esac
    echo "Removed $name, which the commit does not have"
    rm -rf "$name"
  done
  # Test frameworks read these in any folder, and they can turn the tests off.
  git ls-files -z --others --exclude=node_modules --exclude=site-packages -- ':(glob)**/conftest.py' \
    ':(glob)**/pytest.ini' ':(glob)**/jest.config.*' ':(glob)**/vitest.config.*' ':(glob)**/.mocharc*' |
    xargs -0 -r sh -c 'printf "Removed %s, which the commit does not have\n" "$@"; rm -f -- "$@"' sh
  for name in test tests spec specs testdata __tests__ __snapshots__; do
    set -- "$@" ":(glob,icase)**/$name/**" ":(glob,icase)**/${name}[._-]*" ":(glob,icase)**/*[._-]$name.*"
  done
  set -- "$@" ':(glob)**/*test*.sh' ':(glob)**/check*.sh' 'check.*' 'verify.*' 'expected*' \
    'jest.config.*' 'vitest.config.*' '.mocharc*'
  git diff-files --name-only -- "$@" | sed 's/^/Restored /'
  git diff-files --name-only -z -- "$@" | git checkout-index --force -z --stdin
)

if ! command -v git >/dev/null; then
  printf 'the tests were not run: git is not installed' >"$GAVEL_NOTE_FILE"
  [ "$kind" = named ] || exit 0
elif ! restore_tests; then
  printf 'the tests of the commit could not be restored' >"$GAVEL_FAILURE_FILE"
  exit 1
fi
[ "$kind" = named ] || exec sh -c "$script" build.sh check
printf '\033[1m$ %s\033[0m\n' "$script"
CI=true exec sh -ec "$script"
