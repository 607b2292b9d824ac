"""Has a model behind an OpenAI-compatible API write the app that the prompt describes."""

import contextlib
import json
import os
import time
from pathlib import Path

import model_client
import model_files
from app_site import missing_parts
from app_status import announce, fail, report

REPLIES = 3
MOST_FILES = 200
MOST_CONTEXT_BYTES = 48 << 10
ENTRIES = ["index.html", "app.py", "main.py", "manage.py", "server.js", "package.json", "start.sh"]
UNSENT = {"node_modules", "package-lock.json"}

INSTRUCTIONS = """\
You write small, complete web apps. Reply only with files.
Give each file as a line "FILE: name", followed by its whole content in a fenced code block.
Prefer a single index.html with inline CSS and JavaScript, and load nothing from other sites.
Only if the app needs a server, add app.py, which uses only Python's standard library and
listens on 127.0.0.1 and the port in the environment variable PORT."""
CUT_OFF = (
    "Your reply was cut off. Saved files: {}. "
    "Send only the remaining files, each from its beginning, and keep them shorter."
)
MISSING = "These files are missing: {}. Send each of them from its beginning."
NO_ENTRY = (
    'Files are missing. Send each as a line such as "FILE: index.html" and a fenced code block. '
    "A new app needs index.html or app.py."
)


class Progress:
    """Reports the length of a reply every few seconds. Its final length is unknown."""

    def __init__(self) -> None:
        self.reported_at = time.monotonic()

    def __call__(self, length: int) -> None:
        if time.monotonic() > self.reported_at + 3:
            self.reported_at = time.monotonic()
            percent = 62 + 25 * length // (length + 4000)
            report(f"The model has written {length} characters", percent)


def existing_files() -> str:
    """Returns the project's text files that fit into the prompt, without hidden ones."""
    text, room = "", MOST_CONTEXT_BYTES
    for folder, folders, names in os.walk("."):
        for entries in folders, names:
            entries[:] = sorted(it for it in entries if it[0] != "." and it not in UNSENT)
        for path in (Path(folder, name) for name in names):
            if not path.is_symlink() and path.stat().st_size < room:
                with contextlib.suppress(UnicodeError):
                    text += f"FILE: {path}\n````\n{path.read_text(encoding='utf-8-sig')}\n````\n"
                    room = MOST_CONTEXT_BYTES - len(text.encode(errors="replace"))
    return text and f"These files exist. Send only new and changed files.\n\n{text}\n"


def options() -> dict[str, object]:
    with contextlib.suppress(ValueError):
        if isinstance(given := json.loads(os.environ.get("GAVEL_MODEL_OPTIONS", "{}")), dict):
            return given
    fail("GAVEL_MODEL_OPTIONS must be a JSON object")


def save(files: dict[str, str]) -> list[str]:
    saved = []
    if len(files) > MOST_FILES:
        fail(f"the model's reply has more than {MOST_FILES} files")
    for name, text in files.items():
        if refusal := model_files.write(name, text):
            announce(f"Refused {name}: {refusal}")
        else:
            announce(f"Wrote {name}")
            saved.append(name)
    return saved


def absent_files() -> set[str]:
    """Returns what a static page lacks. A server can provide such paths in other ways."""
    is_static = list(filter(os.path.isfile, ENTRIES)) == ["index.html"]
    return set(missing_parts() if is_static else [])


def main() -> None:
    prompt = Path(os.environ["GAVEL_PROMPT_FILE"]).read_text(encoding="utf-8")
    model, existing = model_client.choose_model(), existing_files()
    task = existing + prompt if existing else f"Write the HTML code of this web app: {prompt}"
    messages = [{"role": "system", "content": INSTRUCTIONS}, {"role": "user", "content": task}]
    saved: list[str] = []
    unfinished: set[str] = set()
    absent_before = absent_files()
    announce(f"Asking {Path(model).name}", 62)
    for _ in range(REPLIES):
        request = options() | {"model": model, "messages": messages}
        reply = model_client.complete(request, Progress())
        is_complete = reply.finish in model_client.NORMAL_ENDS
        files, cut = model_files.extract(reply.text, is_complete)
        new = save(files)
        # A model that rewrites its files may have merged the unfinished one into them.
        unfinished = set() if set(new) & set(saved) else unfinished - set(files)
        unfinished |= {cut.name} if cut and cut.name else set()
        saved += new
        if cut or not (is_complete or reply.finish == ""):
            problem, correction = "was cut off", CUT_OFF.format(", ".join(saved) or "none")
            problem += f" ({reply.finish[:40]})" if reply.finish else ""
        elif not new or not (existing or any(map(os.path.isfile, ENTRIES))):
            problem, correction = "had no usable app", NO_ENTRY
        elif missing := ", ".join(sorted(unfinished | (absent_files() - absent_before))):
            problem, correction = f"lacked {missing}", MISSING.format(missing)
        else:
            return
        announce(f"The reply {problem}")
        # Text without a usable file would only fill a small model's context.
        messages.append({"role": "assistant", "content": reply.text if new else "..."})
        messages.append({"role": "user", "content": correction})
    fail(
        f"after {REPLIES} requests, the model's reply {problem}; "
        "ask for a smaller app, or use a larger model or token limit"
    )


if __name__ == "__main__":
    main()
