"""Generates a page from the prompt. The first clause is the heading, the others are cards."""

import html
import json
import os
import re
import urllib.request
import zlib
from pathlib import Path
from string import Template


def report(progress: int, line: str) -> None:
    print(line)
    body = json.dumps({"progress": progress, "status": "generating", "logs": line})
    urllib.request.urlopen(os.environ["GAVEL_PROGRESS_URL"], body.encode()).close()


report(65, "Reading the prompt")
prompt = Path(os.environ["GAVEL_PROMPT_FILE"]).read_text()
clauses = [part.strip() for part in re.split(r"[.,:;](?:\s|$)|\n", prompt) if part.strip()] or [
    "Hello"
]
title, *rest = (html.escape(part[0].upper() + part[1:]) for part in clauses)
page = Template(Path(__file__).with_name("page.html").read_text()).substitute(
    title=title,
    cards="".join(f'<li dir="auto">{part}</li>' for part in rest),
    prompt=html.escape(prompt),
    hue=zlib.crc32(prompt.encode()) % 360,
)
if any(Path().glob("[!.]*")):
    report(85, "Warning: the offline template cannot edit a project, so its files are unchanged")
if not Path("index.html").exists():
    Path("index.html").write_text(page)
    report(85, "The page is written")
