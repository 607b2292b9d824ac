# What deploy/run and deploy/test need of a machine, and how they get it. Sourced, not run.
# shellcheck shell=bash disable=SC2154 # $program is the name of the script that sources this file

RUST_NEEDED=1.95
# How long another apt is waited for: one of ours that runs beside, or the machine's daily one.
APT_PATIENCE_S=600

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

# Root is needed for apt, and for the native wall: namespaces, cgroups, and a user id of its own for each slot.
require_root() {
  [ "$(id -u)" != 0 ] || return 0
  command -v sudo >/dev/null || die "$1 needs root, and there is no sudo here: run this as root"
  say "$1 needs root; sudo runs that part, everything else runs as $(id -un)"
  sudo -v || die "sudo did not let us in"
}

require_rust() {
  local version
  # shellcheck disable=SC1091 # rustup wrote it
  command -v cargo >/dev/null || [ ! -r "$HOME/.cargo/env" ] || . "$HOME/.cargo/env"
  command -v cargo >/dev/null || die "cargo is missing: install Rust $RUST_NEEDED or newer from https://rustup.rs"
  version=$(rustc --version | cut -d' ' -f2)
  [ "$(printf '%s\n' "$RUST_NEEDED" "$version" | sort -V | head -n 1)" = "$RUST_NEEDED" ] ||
    die "Rust $version is too old: $RUST_NEEDED or newer is needed (rustup update)"
}

# quietly COMMAND...: shows what it says only when it fails.
quietly() {
  local log code=0
  log=$(mktemp)
  ("$@") >"$log" 2>&1 || code=$?
  [ "$code" = 0 ] || cat "$log" >&2
  rm "$log"
  return "$code"
}

# has THING: a command on the PATH, or `package:NAME` that dpkg knows, or a file.
has() {
  case "$1" in
    package:*) [ "$(dpkg-query -W -f '${db:Status-Status}' "${1#package:}" 2>/dev/null)" = installed ] ;;
    /*) [ -e "$1" ] ;;
    *) command -v "$1" >/dev/null ;;
  esac
}

# need THING=PACKAGE...: installs the packages of the things that are not there; elsewhere than on Debian it names them and stops.
need() {
  local pair missing=() packages=()
  for pair in "$@"; do
    has "${pair%=*}" || { missing+=("${pair%=*}") && packages+=("${pair##*=}"); }
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  if ! [ -r /etc/debian_version ] || ! command -v apt-get >/dev/null; then
    die "this is not Debian or Ubuntu; please install what provides: ${missing[*]} (Debian's packages: ${packages[*]})"
  fi
  require_root "installing packages"
  say "installing with apt: ${packages[*]}"
  quietly apt_update
  quietly install_packages "${packages[@]}"
  # From Debian 13 on the client is a package of its own.
  if [[ " ${packages[*]} " == *" docker.io "* ]] && ! has docker; then
    quietly install_packages docker-cli
  fi
}

# What apt would remove to install these packages, with its version.
in_the_way() {
  apt-get -s install --no-install-recommends "$@" 2>/dev/null | sed -nE 's/^(Remv|Purg) ([^ ]+) \[([^]]*)\].*/\2 \3/p'
}

# apt_update [OPTION]...: apt has no option to wait for the lock of its lists.
apt_update() {
  local said until=$((SECONDS + APT_PATIENCE_S))
  until said=$(as_root env LC_ALL=C apt-get "$@" update -q 2>&1); do
    if [[ $said != *"Could not get lock"* ]] || [ "$SECONDS" -ge "$until" ]; then
      echo "$said" >&2
      return 1
    fi
    sleep 1
  done
}

apt_install() {
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout="$APT_PATIENCE_S" install -q -y --no-install-recommends --no-remove "$@"
}

# Installs, and removes nothing for it. What does not go with a backport that is installed comes from the backports too.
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

# install_past REMOVED PACKAGE...: apt would remove REMOVED for these packages. Where apt does not know Debian's backports, it learns of them
# for this command alone.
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
