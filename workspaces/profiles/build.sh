# Builds the repository in the current directory and rings the terminal bell on success. The
# optional argument names the preferred build tool.
# shellcheck shell=sh
set -eu

run() {
  printf '\033[1m$ %s\033[0m\n' "$*"
  "$@"
}

usual() {
  if [ -f build.sh ]; then run bash build.sh
  elif [ -f Makefile ] || [ -f makefile ] || [ -f GNUmakefile ]; then run make "-j$(nproc)"
  elif [ -f Cargo.toml ]; then run cargo build
  elif [ -f go.mod ]; then run go build ./...
  elif [ -f package.json ]; then run sh -c 'npm install --no-audit && npm run build --if-present'
  elif [ -f gradlew ]; then run sh gradlew build
  elif [ -f pom.xml ]; then run mvn package
  elif [ -f CMakeLists.txt ]; then run sh -c 'cmake -B build && cmake --build build'
  elif [ -f pyproject.toml ]; then run python3 -m compileall .
  else
    echo "No build configuration found: add a build.sh or a Makefile."
    exit 1
  fi
}

if [ $# = 0 ]; then
  usual
elif command -v "$1" >/dev/null; then
  run "$1" build
else
  echo "$1 is not in workspaces.tools; using the default build tool."
  usual
fi
printf '\033[32mBuilt.\033[0m\a\n'
