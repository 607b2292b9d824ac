"""Runs the given command for Vite's development server, limited to the files that pages use."""

import json
import os
import re
import shutil
import sys
from pathlib import Path

from app_site import links, project_files

# Vite also serves `public` and every module that a page imports. It does not track workers and
# the files that style sheets name.
UNTRACKED = re.compile(
    r"""(?ix) (^|/) src/.*\.([cm]?[jt]sx?|vue|svelte) $ | worker\.m?[jt]s $ | \. (
        html?|css|wasm|webmanifest|a?png|jpe?g|gif|svg|webp|avif|ico|woff2?|ttf|otf|eot
        |mp[34]|ogg|wav|webm|gl(b|tf)
    ) $"""
)
# From here, the configuration can import the project's Vite.
FOLDER = Path("node_modules/.gavel").resolve()


def main() -> None:
    files = project_files()
    allowed = {it for it in files if UNTRACKED.search(str(it))}
    for page in (it for it in files if it.suffix == ".html"):
        named = {base / it for it in links(page) for base in (Path(), page.parent)}
        allowed |= named.intersection(files)
    allowed |= {Path("node_modules"), *Path().glob("*/node_modules")}
    FOLDER.mkdir(parents=True, exist_ok=True)
    (FOLDER / "allowed.json").write_text(json.dumps([str(it.absolute()) for it in allowed]))
    config = str(shutil.copy(Path(__file__).with_suffix(".mjs"), FOLDER))
    options = ["--host", "127.0.0.1", "--port", os.environ["PORT"], "--strictPort"]
    os.execvp(sys.argv[1], [*sys.argv[1:], *options, "--clearScreen", "false", "--config", config])


if __name__ == "__main__":
    main()
