# Computes the contents of an image. Source this file; it sets `languages`, `packages` and `key`.
# shellcheck shell=bash disable=SC2034,SC2154 # the scripts that source this file use and set the rest

# Increment this when the scripts produce a different image from the same packages.
RECIPE=2
suite=${GAVEL_IMAGE_SUITE:-bookworm}
cache=$top/.cache/images

# image_of [--with PACKAGE,...] [LANGUAGE...]: the default languages are c, cpp and python3. --with
# adds extra Debian packages.
image_of() {
  local language definition found
  packages=()
  if [ "${1:-}" = --with ]; then
    IFS=, read -ra packages <<<"${2:?--with requires packages}"
    shift 2
  fi
  languages=("$@")
  [ $# -gt 0 ] || languages=(c cpp python3)
  for language in "${languages[@]}"; do
    definition=$top/sandboxes/languages/$language.toml
    [ -r "$definition" ] || die "unknown language $language; see sandboxes/languages"
    found=$(sed -nE 's/^packages\.debian = \[(.*)\]$/\1/p' "$definition" | tr -d '",')
    [ -n "$found" ] || die "Debian does not package $language"
    read -ra found <<<"$found"
    packages+=("${found[@]}")
  done
  mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sort -u)
  key=$(cat "$top/deploy/images/finish" <(printf '%s\n' "$RECIPE" "$suite" "${languages[@]}" "${packages[@]}") | sha256sum | cut -c1-16)
}

# Prints the directories that have the same path in every sandbox backend, in the format that
# deploy/images/finish reads.
mounts() {
  python3 - "$top/sandboxes/languages" "${languages[@]}" <<'PYTHON'
import sys, tomllib

definitions, *languages = sys.argv[1:]
for language in languages:
    with open(f"{definitions}/{language}.toml", "rb") as file:
        for mount in tomllib.load(file).get("host", {}).get("mounts", []):
            print(mount["inside"], mount["probe"], *(path for path in mount["from"] if path.startswith("/")))
PYTHON
}
