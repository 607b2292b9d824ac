"""Serves the current directory if it is a static site, and then only the files for browsers."""

import os
import re
from pathlib import Path

import serve
from app_site import ADVICE, ASSET, linked_files, missing_parts, project_files, read, refuse_servers
from app_status import announce, fail, warn

MANIFESTS = {"package.json", "deno.json", "composer.json", "requirements.txt", "pom.xml"}
# Build outputs come first, because `public` often has the template from which they are made.
SITE_FOLDERS = ["dist", "build", "_site", "public", "site", "www", "public_html", "web", "static"]
PLACEHOLDER = re.compile(r"%PUBLIC_URL%|<%=\s*(BASE_URL|htmlWebpackPlugin)")


def check(files: list[Path], withheld: list[Path]) -> None:
    """Fails unless there is a start page, or the folder has nothing but documents and pages."""
    refuse_servers(files)
    if index := next(filter(os.path.isfile, ["index.html", "index.htm"]), None):
        if not (text := read(Path(index)).strip()):
            fail(f"{index} is empty")
        if PLACEHOLDER.search(text):
            fail(f"{index} is a template that has not been built; {ADVICE}")
        return
    if not files:
        fail("the app has no files; add an index.html")
    unknown = withheld + [it for it in files if it.name in MANIFESTS]
    if not any(it.suffix in (".html", ".htm") for it in files):
        unknown += [it for it in files if it.suffix in (".js", ".mjs")]
    if unknown:
        fail(f"the project has no index.html, and Gavel cannot start {unknown[0]}; {ADVICE}")


def enter_site() -> None:
    """Changes to the folder with the site, if the project's root has no page."""
    folders = [it for it in SITE_FOLDERS if os.path.isfile(f"{it}/index.html")]
    if folders and not os.path.islink(folders[0]) and not any(Path().glob("*.htm*")):
        refuse_servers(project_files())
        announce(f"Serving the folder {folders[0]}")
        os.chdir(folders[0])
        serve.ROOT = os.getcwd()


def main() -> None:
    enter_site()
    files = project_files()
    others = [it for it in files if not ASSET.search(str(it))]
    linked = linked_files(files) if others else set()
    withheld = [it for it in others if it not in linked]
    check(files, withheld)
    if withheld:
        names = ", ".join(map(str, withheld[:8]))
        announce(f"Not served, because no page links to them ({len(withheld)}): {names}")
    if missing := missing_parts():
        warn(f"index.html refers to missing files: {', '.join(missing[:8])}")

    class Handler(serve.Handler):
        def may_serve(self, path: str) -> bool:
            if not super().may_serve(path):
                return False
            name = os.path.relpath(os.path.realpath(path))
            return not os.path.isfile(name) or bool(ASSET.search(name)) or Path(name) in linked

    serve.run(Handler)


if __name__ == "__main__":
    main()
