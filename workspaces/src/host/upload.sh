# Unpacks the archive on standard input into the current directory: all files, or none.
# Each file is renamed into its place, so no reader sees half of it.
# shellcheck shell=sh
set -eu
stage=.gavel-upload-$$
trap 'rm -rf "$stage"' EXIT
mkdir "$stage"
tar -xmf - -C "$stage"

refuse() { echo "Cannot write $*" >&2; exit 1; }

# merge check|move DIRECTORY
merge() (
  action=$1 directory=$2
  set --
  [ -w "$directory" ] || refuse "$directory: it is read-only"
  for path in "$stage/$directory"/* "$stage/$directory"/.[!.]* "$stage/$directory"/..?*; do
    target=${path#"$stage/"}
    if [ ! -e "$path" ]; then continue
    elif [ -d "$path" ] && [ -d "$target" ]; then merge "$action" "$target"
    elif [ -d "$target" ]; then refuse "$target: it is a directory"
    elif [ -d "$path" ] && { [ -e "$target" ] || [ -L "$target" ]; }; then refuse "$target: it is a file"
    else set -- "$@" "$path"
    fi
  done
  [ "$action" = check ] || [ $# = 0 ] || mv -f "$@" "$directory/"
)

merge check .
merge move .
