# The tools that the tests need beside cargo, and the languages, which come while the first stages run. Sourced by deploy/test.
# shellcheck shell=bash disable=SC2154 # $cache and $logs are the directories of the script that sources this file

TYPOS_VERSION=1.52.0
# One that conda-forge has too.
DENY_VERSION=0.19.0
# Installed if the machine has no nextest, or an older one than .config/nextest.toml requires.
NEXTEST_VERSION=0.9.132

install_tools() {
  require_rust
  need cc=gcc make=make git=git python3=python3 package:python3-venv=python3-venv package:libc6-dev=libc6-dev shellcheck=shellcheck curl=curl \
    qemu-system-x86_64=qemu-system-x86 busybox=busybox-static cpio=cpio strip=binutils \
    mksquashfs=squashfs-tools debootstrap=debootstrap dockerd=docker.io docker=docker.io runsc=runsc \
    newuidmap=uidmap setpriv=util-linux systemd-analyze=systemd mkfs.ext4=e2fsprogs openssl=openssl \
    pandoc=pandoc pdftocairo=poppler-utils "${CHROMIUM:-/usr/bin/chromium}=chromium" tmux=tmux amqp-publish=amqp-tools jq=jq zstd=zstd xz=xz-utils
  deploy/page --tools
  require_root "the tests of the native wall"
  install_languages "$1" >"$logs/languages" 2>&1 &
  languages=$!
  if ! cargo fmt --version >/dev/null 2>&1 || ! cargo clippy --version >/dev/null 2>&1; then
    rustup component add rustfmt clippy
  fi
  if [ "$("$cache/python/bin/typos" --version 2>/dev/null)" != "typos-cli $TYPOS_VERSION" ]; then
    python3 -m venv "$cache/python" && "$cache/python/bin/pip" install -q "typos==$TYPOS_VERSION"
  fi
  [ "$("$cache/tools/deny/bin/cargo-deny" --version 2>/dev/null)" = "cargo-deny $DENY_VERSION" ] ||
    install_cargo_tool cargo-deny "$DENY_VERSION" "$cache/tools/deny"
  require_nextest
  if [ "$(id -u)" != 0 ]; then
    local triple
    triple=$(rustc -vV | sed -n 's/^host: //p' | tr 'a-z-' 'A-Z_')
    # A script, for cargo splits the words; the variables by name, for sudo-rs ignores the option without names.
    cat >"$cache/as-root" <<'SCRIPT'
#!/usr/bin/env bash
exec sudo --preserve-env="$(compgen -e | paste -sd,)" -- env PATH="$PATH" "$@"
SCRIPT
    chmod 755 "$cache/as-root"
    export "CARGO_TARGET_${triple}_RUNNER=$cache/as-root"
  fi
}

require_nextest() {
  ! cargo nextest show-config version >/dev/null 2>&1 || return 0
  export PATH=$cache/tools/nextest/bin:$PATH
  ! cargo nextest show-config version >/dev/null 2>&1 || return 0
  install_cargo_tool cargo-nextest "$NEXTEST_VERSION" "$cache/tools/nextest"
  quietly cargo nextest show-config version
}

# install_cargo_tool NAME VERSION DIRECTORY: prefers conda-forge's build; compiling takes minutes.
install_cargo_tool() {
  local name=$1 version=$2 home=$3
  rm -rf "$home"
  if has micromamba &&
    micromamba create -q -y -p "$home" --override-channels -c conda-forge "$name=$version"; then
    return
  fi
  cargo install --debug --locked --force --root "$home" --target-dir "$home/target" "$name@$version"
  rm -rf "$home/target"
}

install_languages() {
  deploy/languages
  [ "$1" = all ] || return 0
  # Now, for a package that comes later has the servers of tests try out and prepare every language once more.
  deploy/rabbitmq install
  # What needs the tree makes it too, and says why it cannot.
  as_root deploy/images/tree || true
}

await_languages() {
  [ -n "$languages" ] || return 0
  wait "$languages" || { tail -n 20 "$logs/languages" && die "languages could not be installed; $logs/languages says more"; }
  languages=
}

