# Installs the dependencies of the project in the current directory, builds it and runs its tests.
# The optional argument is a build tool, or `alternative` for a rival of the project's usual tool.
# With `check`, it uses the dependencies that a contender has installed, where it finds them.
# shellcheck shell=sh
set -eu
# Test runners on a terminal would otherwise wait for changes.
export CI=true
mode=${1:-}

fail() {
  printf '\033[31m%s\033[0m\n' "$*" >&2
  printf %s "$*" >"$GAVEL_FAILURE_FILE"
  exit "${code:-1}"
}

# A project without tests succeeds, but its result says so.
no_tests() {
  printf none >"$GAVEL_TESTS_FILE"
  printf 'no tests were found' >"$GAVEL_NOTE_FILE"
  echo "No tests found."
}

# A check that cannot run says nothing against the build.
unable() {
  [ "$mode" = check ] || fail "$@"
  printf none >"$GAVEL_TESTS_FILE"
  printf 'the tests were not run: %s' "$*" | tee "$GAVEL_NOTE_FILE"
  exit 0
}

has_file() { [ -n "$(find . -type f "$@" -print -quit)" ]; }

has() { command -v "$1" >/dev/null; }

need() { has "$1" || unable "$1 is not installed; add its directory to workspaces.tools"; }

run() {
  need "$1"
  printf '\033[1m$ %s\033[0m\n' "$*"
  "$@" || { code=$? && fail "$* failed"; }
}

run_tests() {
  need "$1"
  printf started >"$GAVEL_TESTS_FILE"
  run "$@"
}

exists() {
  for file; do [ ! -f "$file" ] || return 0; done
  return 1
}

has_makefile() { exists GNUmakefile makefile Makefile configure configure.ac; }

# `npm init` writes a test script that always fails.
has_script() {
  node -e 'const script = require("./package.json").scripts?.[process.argv[1]];
    process.exit(script && !script.includes("no test specified") ? 0 : 1)' "$1"
}

# Prints the workspaces of an npm monorepo as JSON. Fails for other projects.
node_workspaces() {
  node -p 'const all = require("./package.json").workspaces;
    all ? JSON.stringify(all.packages ?? all) : process.exit(1)'
}

is_pnpm_monorepo() { grep -qs ^packages: pnpm-workspace.yaml; }

has_node_tests() {
  exists package.json && has node || return
  if has_script test; then return; fi
  if node_workspaces >/dev/null; then npm pkg get scripts.test --workspaces --json | grep '": *"'
  elif is_pnpm_monorepo; then grep -rh --include=package.json --exclude-dir=node_modules '"test" *:' .
  fi | grep -qv 'no test specified'
}

# node_script RUN NAME: runs a script of the project, or else of each package in a monorepo.
node_script() {
  if has_script "$2"; then "$1" "$tool" run "$2"
  elif [ "$tool" = pnpm ] && is_pnpm_monorepo; then "$1" pnpm --recursive --if-present run "$2"
  elif node_workspaces >/dev/null; then "$1" npm run "$2" --workspaces --if-present
  else echo "There is no $2 script."
  fi
}

test_node() { if has_node_tests; then node_script run_tests test; else no_tests; fi; }

build_node() {
  exists package.json || fail "$1 needs a package.json"
  if [ "$1" = npm ] && is_pnpm_monorepo && ! node_workspaces >/dev/null; then
    unable "this monorepo needs pnpm"
  fi
  # A race may use another package manager than the one that the project names.
  [ "$1" != pnpm ] || export COREPACK_ENABLE_STRICT=0
  if [ "$mode" = check ] && [ -d node_modules ]; then
    echo "The dependencies are installed."
  elif [ "$1" = npm ] && exists package-lock.json npm-shrinkwrap.json; then
    run npm ci --no-audit --no-fund
  elif [ "$1" = npm ]; then
    run npm install --no-audit --no-fund
  elif [ "$1" = pnpm ] && ! exists pnpm-lock.yaml; then
    if ! exists pnpm-workspace.yaml && packages=$(node_workspaces); then
      printf 'packages: %s\nlinkWorkspacePackages: true\n' "$packages" >pnpm-workspace.yaml
    fi
    # Use the versions, the flat layout and the install scripts that the project gets from npm.
    if exists package-lock.json npm-shrinkwrap.json yarn.lock; then run pnpm import; fi
    run pnpm install --shamefully-hoist --config.dangerously-allow-all-builds=true
  else
    run "$1" install
  fi
  node_script run build
  test_node
}

is_python_package() {
  exists setup.py || grep -qsE '^\[(project|build-system)\]' pyproject.toml
}

# Passes its arguments to find, for each file with Python tests.
python_tests() {
  find . \( -name '.?*' -o -name node_modules -o -name site-packages \) -prune -o \
    \( -name 'test_*.py' -o -name '*_test.py' -o -name test.py -o -name tests.py \) "$@"
}

# Prints the project and its test dependencies as a requirements file.
python_requirements() {
  python - <<'PYTHON'
import pathlib
import sys

WANTED = ["test", "tests", "testing", "dev"]
path, config = pathlib.Path("pyproject.toml"), {}
if path.exists() and sys.version_info >= (3, 11):
    import tomllib
    config = tomllib.loads(path.read_text("utf-8-sig"))
project, groups = config.get("project", {}), config.get("dependency-groups", {})
extras = project.get("optional-dependencies", {})
extra = next((name for name in WANTED if name in extras), None)
is_package = "build-system" in config or any(pathlib.Path(it).exists() for it in ("setup.py", "src"))
if project and not is_package and "dynamic" not in project:
    print(*project.get("dependencies", []), *extras.get(extra, []), sep="\n")
else:
    print(f"-e .[{extra or 'test'}]" if extra or not project else "-e .")
pending = [name for name in WANTED if name in groups][:1]
while pending:
    for entry in groups.pop(pending.pop(), []):
        if isinstance(entry, str):
            print(entry)
        else:
            pending.append(entry["include-group"])
PYTHON
}

python_install() {
  if [ "$tool" = uv ]; then run uv pip install "$@"; else run pip install "$@"; fi
}

build_python() {
  exists pyproject.toml setup.py requirements.txt || has_tests pip ||
    fail "$tool needs a pyproject.toml, setup.py or requirements.txt"
  if [ "$mode" = check ]; then
    for venv in "$PWD/.venv" "$PWD/venv" /tmp/venv /tmp/.venv; do
      if exists "$venv/bin/pytest" && has_tests pip; then run_tests "$venv/bin/python" -m pytest; return; fi
    done
  fi
  if [ "$tool" = uv ]; then
    run uv venv --python "$(command -v python3)" /tmp/venv
  else
    run python3 -m venv /tmp/venv
  fi
  export VIRTUAL_ENV=/tmp/venv PATH="/tmp/venv/bin:$PATH"
  for file in requirements.txt requirements[-_/]dev.txt requirements[-_/]test*.txt \
    dev[-_]requirements.txt test[-_]requirements.txt tests/requirements.txt; do
    [ ! -f "$file" ] || set -- "$@" -r "$file"
  done
  if is_python_package; then
    python_requirements >/tmp/requirements.txt || fail "pyproject.toml is invalid"
    set -- "$@" -r /tmp/requirements.txt
  fi
  [ $# = 0 ] || python_install "$@"
  test_python
}

test_python() {
  if [ -z "$(python_tests -print)" ]; then
    run python -m compileall -q .
    no_tests
  elif exists /tmp/venv/bin/pytest; then
    run_tests python -m pytest
  elif exists manage.py; then
    run_tests python manage.py test
  elif [ -n "$(python_tests -exec grep -lE 'pytest|^(async )?def test|^class Test\w*(\((object)?\))?:' {} +)" ]; then
    python_install pytest
    run_tests python -m pytest
  else
    # The files are named, because discovery skips directories without an __init__.py.
    python_tests -print | cut -c3- >/tmp/tests.txt
    while read -r file; do set -- "$@" "$file"; done </tmp/tests.txt
    run_tests env PYTHONPATH=src:tests:test python -m unittest "$@"
    grep -q "def test\|assert" "$@" || no_tests
  fi
}

build_make() {
  if ! exists GNUmakefile makefile Makefile; then
    exists configure || run autoreconf --install
    run ./configure
  fi
  run make "-j$(nproc)" "$@"
  # Files that merely have the name of a target are marked as "Not a target" in make's database.
  targets=$(make -qp .DEFAULT 2>/dev/null | sed '/^# Not a target/,+1d')
  for target in test check; do
    if printf '%s\n' "$targets" | grep -q "^$target:"; then
      run_tests make "$@" "$target"
      return
    fi
  done
  no_tests
}

build_cmake() {
  [ "$mode" != check ] || rm -rf /tmp/build
  run cmake -S . -B /tmp/build "$@"
  run cmake --build /tmp/build --parallel "$(nproc)"
  cd /tmp/build
  run_tests ctest --output-on-failure
  ctest -N | grep -q '^Total Tests: [1-9]' || no_tests
}

build_with_compilers() {
  need "$1"
  export CC="$1" CXX="$2"
  if exists CMakeLists.txt; then build_cmake
  elif has_makefile; then build_make "CC=$1" "CXX=$2"
  else fail "$1 needs a Makefile or a CMakeLists.txt"
  fi
}

# build_jvm WRAPPER TOOL ARGUMENT...: a wrapper downloads its tool, which may not be allowed.
build_jvm() {
  wrapper=$1 installed=$2
  shift 2
  if exists "$wrapper" && chmod +x "$wrapper" && { ! has "$installed" || "./$wrapper" --version; }; then
    run_tests "./$wrapper" "$@"
  else
    run_tests "$installed" "$@"
  fi
}

# Prints the tools that could build the project, the most likely one first.
possible_tools() {
  if exists build.sh; then echo build.sh; fi
  if exists gradlew build.gradle build.gradle.kts settings.gradle settings.gradle.kts; then echo gradle; fi
  if exists pom.xml; then echo maven; fi
  if exists Cargo.toml; then echo cargo; fi
  if exists go.mod; then echo go; fi
  if exists CMakeLists.txt; then echo cmake; fi
  if is_python_package; then echo pip; fi
  if exists package.json && { ! has_makefile || has_script build || has_script test; }; then
    if exists pnpm-lock.yaml && has pnpm; then echo pnpm
    elif exists yarn.lock && has yarn; then echo yarn
    else echo npm
    fi
  fi
  if exists requirements.txt && has_tests pip && ! has_file -regex '.*\.\(c\|cc\|cpp\)'; then echo pip; fi
  if has_makefile; then echo make; fi
  if exists pyproject.toml requirements.txt || { ! has_makefile && has_tests pip; }; then echo pip; fi
}

has_tests() {
  case $1 in
    build.sh) ;;
    maven | mvnd | gradle) has_file -ipath '*test*' -regex '.*\.\(java\|kt\|groovy\|scala\)' ;;
    cargo | nextest) grep -rqE --include='*.rs' --exclude-dir=target '#\[.*test|`{3}' . ;;
    go) has_file -name '*_test.go' ;;
    cmake) grep -rqiE --include=CMakeLists.txt 'enable_testing|CTest' . ;;
    pip) [ -n "$(python_tests -print)" ] ;;
    npm | pnpm | yarn) has_node_tests ;;
    make) grep -qsE '^([^#:=]* )?(test|check)( [^:=]*)?:|^TESTS' GNUmakefile makefile Makefile Makefile.am Makefile.in ;;
    elide) has_tests maven || has_file -name '*.test.*' || has_tests "$(usual_tool)" ;;
    *) false ;;
  esac
}

# Prints the first tool that has tests to run, or else the first one.
usual_tool() {
  # shellcheck disable=SC2046
  set -- $(possible_tools)
  for candidate; do
    if [ $# = 1 ] || has_tests "$candidate"; then echo "$candidate"; return; fi
  done
  echo "${1:-}"
}

rival_of() {
  case $1 in
    npm) echo pnpm ;;
    pnpm | yarn) echo npm ;;
    pip) echo uv ;;
    make) echo clang ;;
    cmake) echo ninja ;;
    maven) echo mvnd ;;
    cargo) echo nextest ;;
    *) fail "there is no alternative to $1; name other contenders" ;;
  esac
}

case $mode in
  '' | check | alternative) tool=$(usual_tool) ;;
  *) tool=$mode ;;
esac
[ -n "$tool" ] || unable "no build configuration found; add a build.sh or a Makefile"
[ "$mode" != alternative ] || tool=$(rival_of "$tool")
case $tool in
  build.sh) grep -q '^[[:space:]]*[^#[:space:]]' build.sh || fail "build.sh has no commands"; run_tests bash build.sh ;;
  npm | pnpm | yarn) build_node "$tool" ;;
  pip | uv) build_python ;;
  maven) build_jvm mvnw mvn --batch-mode verify ;;
  mvnd) run_tests mvnd --batch-mode verify ;;
  gradle) build_jvm gradlew gradle --no-daemon --console=plain build ;;
  cargo) run cargo build --workspace; run_tests cargo test --workspace ;;
  nextest)
    need cargo-nextest
    run cargo build --workspace
    run_tests cargo nextest run --workspace --no-tests=pass
    # nextest leaves out documentation tests.
    if cargo metadata --no-deps --format-version 1 | grep -q '"doctest":true'; then
      run cargo test --workspace --doc
    fi
    ;;
  go) run go build ./...; run_tests go test ./... ;;
  make) build_make ;;
  cmake) build_cmake ;;
  ninja) need ninja; build_cmake -G Ninja ;;
  gcc) build_with_compilers gcc g++ ;;
  clang) build_with_compilers clang clang++ ;;
  elide) run elide install; run elide build; run_tests elide test ;;
  *) run "$tool" build ;;
esac
case $tool in
  maven | mvnd | gradle | go | cargo | nextest | elide) has_tests "$tool" || no_tests ;;
esac
printf '\033[32mBuilt.\033[0m\a\n'
