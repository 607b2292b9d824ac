"""Writes to the workspace's terminal and status."""

import contextlib
import json
import os
import re
import sys
import urllib.request
from pathlib import Path
from typing import NoReturn

ESCAPE_SEQUENCES = re.compile(r"\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b\n]*(\x07|\x1b\\)|[()][0-B])")
CONTROL_CHARACTERS = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff]")


def show(text: str) -> None:
    """Prints untrusted text, which can neither move the cursor nor ring the bell."""
    print(CONTROL_CHARACTERS.sub("", ESCAPE_SEQUENCES.sub("", text)), end="", flush=True)


def report(line: str, progress: int = 0) -> None:
    """Adds a line to the status. A lost report does not stop the work."""
    body = json.dumps({"progress": progress, "logs": " ".join(line.split())[:200]})
    with contextlib.suppress(OSError):
        urllib.request.urlopen(os.environ["GAVEL_PROGRESS_URL"], body.encode(), timeout=10).close()


def announce(line: str, progress: int = 0) -> None:
    """Writes a line to both the terminal and the status."""
    show(line + "\n")
    report(line, progress)


def warn(line: str) -> None:
    """Writes a line that the app's owner also gets as a notice."""
    announce(f"Warning: {line}")


def fail(cause: str) -> NoReturn:
    """Exits with an error line, which the server copies to the status as the cause."""
    cause = " ".join(cause.split())
    show(f"\nerror: {cause}\n")
    with contextlib.suppress(OSError):
        Path(os.environ["GAVEL_FAILURE_FILE"]).write_text(cause, errors="replace")
    sys.exit(1)
