"""Extracts files from a model's reply and writes them below the current directory.

Small models follow a format loosely, so the usual ways to name a code block are all accepted.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

FENCE = re.compile(r"( *)(`{3,})([^`]*)")
NAME = r"([\w./\\~:@+\[\]-]*\.[A-Za-z]\w*)"
TITLES = [
    re.compile(r"(?i)^[\W\d]*file(?:name)?\W?\W?:[\s*`\"]*([^*`\"]*[^\s*`\":])"),
    re.compile(rf"^[#*\s]*(?:\d+\. )?[*`]*{NAME}[*`:\s]*$"),
    re.compile(rf"[`(]{NAME}[`)]+(?: file)?[*:\s]*$"),
]
COMMENT = re.compile(rf"(?i)^(?:#|//|/\*|<!--)\s*(?:file(?:name)?: *)?{NAME}\s*(?:\*/|-->)?$")
EXTENSIONS = {"css": "css", "js": "js", "javascript": "js"}
SHELLS = {"sh", "bash", "shell", "console"}
SOURCES = (".html", ".css", ".js", ".json", ".py", ".txt")
LONGEST_NAME = 200
NOT_SHOWN = "it exists, and the model was not shown it"


@dataclass
class Block:
    """A code block. Its name is empty if the reply gives none."""

    name: str
    language: str
    text: str
    is_whole: bool


def block_name(title: str, info: str, first_line: str) -> str:
    places = [(pattern, title) for pattern in TITLES]
    places += [(re.compile(rf"^(?:\w+[: ])?(?:\w+=)?\"?{NAME}\"?$"), info), (COMMENT, first_line)]
    for pattern, text in places:
        if found := pattern.search(text.strip()[: 2 * LONGEST_NAME]):
            return found[1]
    return ""


def blocks(reply: str, is_complete: bool) -> Iterator[Block]:
    """Yields the code blocks. A model that has completed its reply may omit the last fence."""
    lines, title = iter(re.split(r"\r?\n", reply)), ""
    for line in lines:
        if not (opening := FENCE.fullmatch(line)):
            title = line.strip() or title
            continue
        indent, fence, info = opening.groups()
        body, depth = [], 1
        for inner in lines:
            # A README contains code blocks of its own.
            if (nested := FENCE.fullmatch(inner)) and len(nested[2]) >= len(fence):
                depth += 1 if nested[3].strip() else -1
            if depth == 0:
                break
            body.append(inner.removeprefix(indent) + "\n")
        name = block_name(title, info, "".join(body[:1]))
        if name.endswith(".json") and body and COMMENT.match(body[0]):
            del body[0]
        text = "".join(body)
        is_whole = depth == 0 or (is_complete and not is_half_page(text.lower()))
        yield Block(name, info.strip().lower(), text, is_whole)
        title = ""


def is_half_page(text: str) -> bool:
    """Some providers report a normal end at their token limit."""
    return any(text.rfind(f"<{it}") > text.rfind(f"</{it}") for it in ("html", "script", "style"))


def extract(reply: str, is_complete: bool) -> tuple[dict[str, str], Block | None]:
    """Returns the complete files by their unchecked names, and the block that was cut off."""
    # Some models get the opening tag as a part of their prompt.
    if reply.lstrip().startswith("<think>") or ("\n</think>" in reply and "<think>" not in reply):
        reply = reply.partition("</think>")[2]
    found = list(blocks(reply, is_complete))
    cut = found.pop() if found and not found[-1].is_whole else None
    # A shell block after "Run `app.py`:" is not that file.
    found = [it for it in found if it.language not in SHELLS or not it.name.endswith(SOURCES)]
    files = {it.name: it.text for it in found if it.name}
    unnamed = [it for it in found if not it.name]
    for block in unnamed:
        if block.language == "html" or block.text.lower().startswith(("<!doctype", "<html")):
            files.setdefault("index.html", block.text)
    for block in unnamed:
        if extension := EXTENSIONS.get(block.language):
            link = rf"""(?:href|src)=["']/?([\w./-]+\.{extension})["']"""
            if linked := re.search(link, files.get("index.html", "")):
                files.setdefault(linked[1], block.text)
    if not found and not cut and (start := re.search(r"(?i)<!doctype html|<html", reply)):
        page, end, _ = reply[start.start() :].rpartition("</html>")
        if end:
            files["index.html"] = page + end + "\n"
    return files, cut


def write(name: str, text: str, known: set[Path]) -> str | None:
    """Writes a file, or returns why it is refused. Only `known` files can be replaced."""
    path = PurePosixPath(name.replace("\\", "/"))
    if len(name) > LONGEST_NAME or not name.isprintable():
        return "the name is too long or has control characters"
    if path.is_absolute() or ".." in path.parts or re.match(r"~|\w:", name):
        return "it is outside the app's folder"
    try:
        # A repository can contain symbolic links.
        target = Path(path).resolve()
        if not target.is_relative_to(Path.cwd()):
            return "it is outside the app's folder"
        if ".git" in target.parts:
            return "it belongs to git"
        if target.exists() and target not in known:
            return NOT_SHOWN
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text, encoding="utf-8", errors="replace")
        known.add(target)
    except (OSError, RuntimeError) as error:
        return str(error)
    return None
