# Helpers that check and install the prerequisites of deploy/run and deploy/test. Source this file.
# shellcheck shell=bash disable=SC2034,SC2154 # the script that sources this file sets $program and uses the rest

RUST_NEEDED=1.100
NODE_NEEDED=26
# Maximum time to wait for another apt process, such as a parallel script or the daily update.
APT_LOCK_TIMEOUT_S=600
# What building Gavel and judging C, C++ and Python need. Sandboxes see only the system's programs.
BASE_PACKAGES=(cc=gcc /usr/include/stdlib.h=libc6-dev '/usr/bin/g++=g++' /usr/bin/python3=python3)

# deploy/run and deploy/test build alike, so that the second one reuses what the first has compiled.
CARGO_FLAGS=(--locked --no-default-features --features gavel/development)
# Incremental compilation slows the first build, and takes gigabytes.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}
# rustc is faster with huge pages. Some kernels give them only to an allocator that asks.
if [ "$(uname -m)" = x86_64 ] && grep -qsF '[madvise]' /sys/kernel/mm/transparent_hugepage/enabled; then
  export MALLOC_CONF=${MALLOC_CONF:-thp:always,metadata_thp:always}
fi

say() { echo "$program: $*"; }

die() {
  echo "$program: $*" >&2
  exit 1
}

as_root() {
  if [ "$(id -u)" = 0 ]; then
    "$@"
  else
    sudo -- "$@"
  fi
}

# Root is needed for apt and for the native sandbox backend (namespaces, cgroups and a user ID per
# slot).
require_root() {
  [ "$(id -u)" != 0 ] || return 0
  [ -z "${WITHOUT_SUDO:-}" ] || die "$1 needs root"
  command -v sudo >/dev/null || die "$1 needs root, and there is no sudo here: run this as root"
  say "$1 needs root; sudo runs that part, everything else runs as $(id -un)"
  sudo -v || die "sudo authentication failed"
}

# is_at_least MINIMUM VERSION
is_at_least() { printf '%s\n' "$1" "$2" | sort -C -V; }

require_supported_machine() {
  [ "$(uname -s)" = Linux ] || die "Gavel runs on Linux: its sandboxes use Linux namespaces and cgroups"
  [[ $(uname -m) =~ ^(x86_64|aarch64)$ ]] || die "Gavel runs on x86-64 and aarch64, and this machine is $(uname -m)"
}

# lacks_landlock VERSION: whether the kernel is known not to offer this version. System call 444
# returns the version of Landlock.
lacks_landlock() { has perl && [ "$(perl -e 'print syscall(444, 0, 0, 1)')" -lt "$1" ]; }

# Whether cgroups of version 2 are known not to record the highest memory use.
lacks_memory_peak() {
  local group
  for group in /sys/fs/cgroup /sys/fs/cgroup/*; do
    [ -e "$group/memory.current" ] || continue
    [ ! -e "$group/memory.peak" ]
    return
  done
  return 1
}

# Prints why root cannot use the native sandbox backend on this machine, or nothing. It needs no
# build, and `gavel doctor` checks more.
sandbox_obstacle() {
  local cgroups=/sys/fs/cgroup/memory
  [ ! -e /sys/fs/cgroup/cgroup.controllers ] || cgroups=/sys/fs/cgroup
  if lacks_landlock 1; then
    echo "this kernel or container does not offer Landlock, which came with Linux 5.13"
  elif lacks_memory_peak; then
    echo "this kernel's control groups lack memory.peak, which came with Linux 5.19"
  elif ! as_root unshare --mount --pid --net --ipc --uts --fork true 2>/dev/null; then
    echo "root may not create namespaces here, as in a container without --privileged"
  elif ! as_root test -w "$cgroups/cgroup.procs"; then
    echo "$cgroups is not writable, as in a container without --privileged"
  fi
}

# Prints why the restricted sandbox backend cannot work on this machine, or nothing.
restricted_obstacle() {
  if lacks_landlock 2; then
    echo "this kernel or container does not offer Landlock 2, which came with Linux 5.19"
  fi
}

require_rust() {
  local version
  # shellcheck disable=SC1091 # rustup wrote it
  command -v cargo >/dev/null || [ ! -r "$HOME/.cargo/env" ] || . "$HOME/.cargo/env"
  command -v cargo >/dev/null || die "cargo is missing: install Rust $RUST_NEEDED or newer from https://rustup.rs"
  version=$(rustc --version | cut -d' ' -f2)
  is_at_least "$RUST_NEEDED" "$version" ||
    die "Rust $version is too old: $RUST_NEEDED or newer is needed (rustup update)"
}

# Debian's and Ubuntu's packages are too old. The judged language has its own Node.js.
require_node() {
  local version
  { has node && has npm; } || die "node or npm is missing: install Node.js $NODE_NEEDED or newer from https://nodejs.org"
  version=$(node --version)
  is_at_least "$NODE_NEEDED" "${version#v}" ||
    die "Node.js ${version#v} is too old: install $NODE_NEEDED or newer from https://nodejs.org"
}

# quietly COMMAND...: prints the command's output only if it fails.
quietly() {
  local log code=0
  log=$(mktemp)
  ("$@") >"$log" 2>&1 || code=$?
  [ "$code" = 0 ] || cat "$log" >&2
  rm "$log"
  return "$code"
}

# has THING: whether a command is on the PATH, `package:NAME` is installed or a file exists.
has() {
  case "$1" in
    package:*) [ "$(dpkg-query -W -f '${db:Status-Status}' "${1#package:}" 2>/dev/null)" = installed ] ;;
    /*) [ -e "$1" ] ;;
    *) command -v "$1" >/dev/null ;;
  esac
}

# need THING=PACKAGE...: installs the package for each missing THING. Without Debian's apt, it lists
# them and exits.
need() {
  local pair missing=() packages=()
  for pair in "$@"; do
    has "${pair%=*}" || { missing+=("${pair%=*}") && packages+=("${pair##*=}"); }
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  if ! [ -r /etc/debian_version ] || ! command -v apt-get >/dev/null; then
    die "this is not Debian or Ubuntu; please install what provides: ${missing[*]} (Debian's packages: ${packages[*]})"
  fi
  require_root "installing ${packages[*]}"
  say "installing with apt: ${packages[*]}"
  quietly apt_update
  quietly install_packages "${packages[@]}"
  # Since Debian 13, the Docker client is a separate package.
  if [[ " ${packages[*]} " == *" docker.io "* ]] && ! has docker; then
    quietly install_packages docker-cli
  fi
}

# Prints the name and version of each package that apt would remove to install these packages.
in_the_way() {
  apt-get -s install --no-install-recommends "$@" 2>/dev/null | sed -nE 's/^(Remv|Purg) ([^ ]+) \[([^]]*)\].*/\2 \3/p'
}

# apt_update [OPTION]...: retries while the package lists are locked, because apt cannot wait for
# that lock.
apt_update() {
  local output until=$((SECONDS + APT_LOCK_TIMEOUT_S))
  until output=$(as_root env LC_ALL=C apt-get "$@" update -q 2>&1); do
    if [[ $output != *"Could not get lock"* ]] || [ "$SECONDS" -ge "$until" ]; then
      echo "$output" >&2
      return 1
    fi
    sleep 1
  done
}

apt_install() {
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout="$APT_LOCK_TIMEOUT_S" install -q -y --no-install-recommends --no-remove "$@"
}

# Installs packages without removing any. A package that conflicts with an installed backport is
# taken from backports too.
install_packages() {
  local package removed='' free=() blocked=()
  if [ -n "$(in_the_way "$@")" ]; then
    for package in "$@"; do
      removed=$(in_the_way "$package")
      if [ -n "$removed" ]; then blocked+=("$package"); else free+=("$package"); fi
    done
    set -- "${free[@]}"
  fi
  [ $# = 0 ] || apt_install "$@" || return
  [ ${#blocked[@]} = 0 ] || install_past "$(in_the_way "${blocked[@]}" | xargs)" "${blocked[@]}"
}

# install_past REMOVED PACKAGE...: installs packages for which apt would remove REMOVED. If Debian's
# backports are not configured, they are added for this command only.
install_past() {
  local removed=$1 release mirror sources='' options=()
  shift
  if [[ $removed == *~bpo* ]]; then
    # shellcheck disable=SC1091 # a file of the system
    release=$(. /etc/os-release && echo "$VERSION_CODENAME")
    if ! apt-cache policy | grep -q "n=$release-backports"; then
      # shellcheck disable=SC2016 # apt fills it in
      mirror=$(apt-get indextargets --format '$(REPO_URI)' "Codename: $release" 'Created-By: Packages' | head -n 1)
      sources=$(mktemp -d)
      chmod 755 "$sources"
      find -L /etc/apt/sources.list.d -type f -exec cp -t "$sources" {} +
      echo "deb $mirror $release-backports main" >"$sources/backports.list"
      options=(-o "Dir::Etc::SourceParts=$sources")
      apt_update "${options[@]}" || return
    fi
    options+=(-t "$release-backports")
  fi
  [ -z "$(in_the_way "${options[@]}" "$@")" ] ||
    die "apt would remove $removed to install $*; if you do not need it: sudo apt-get install $*"
  apt_install "${options[@]}" "$@" || return
  [ -z "$sources" ] || rm -r "$sources"
}
