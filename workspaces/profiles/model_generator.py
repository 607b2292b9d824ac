"""Has a model behind an OpenAI-compatible API write the app that the prompt describes."""

import contextlib
import json
import os
import re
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
UNSENT = {"node_modules", "__pycache__", "venv"}
# Lock files are large, and the others are what a running app keeps for itself.
ONLY_NAMED = re.compile(r"(?i)(-lock\.\w+|\.(lock|key|pem|db|sqlite3?|log))$|secret|credential")
MOST_NAMED = 50
# Tokenizers first split a text into pieces like these, and need at least one token for each.
TOKEN_PIECES = re.compile(r"[^\w\n]?[^\W\d]{1,12}|\d{1,3}|[^\w\s]+")
# No model has a smaller context. Proxies that do not count report numbers such as 0 or 1.
SMALLEST_CONTEXT_TOKENS = 200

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
UNSEEN = "You cannot replace {}, which you have not seen. Make the change in other files."
UNCHANGED = "Those files are the same as before. Send the files with the requested change."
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


def existing_files(prompt: str) -> tuple[dict[Path, str], list[Path]]:
    """Returns the text files that fit into a request, and the others. Hidden ones are left out."""
    paths: list[Path] = []
    for folder, folders, names in os.walk("."):
        for entries in folders, names:
            entries[:] = sorted(it for it in entries if it[0] != "." and it not in UNSENT)
        paths += filter(Path.is_file, (Path(folder, name) for name in names))
    paths.sort(key=lambda it: (it.name not in prompt, str(it) not in ENTRIES))
    shown, room = {}, MOST_CONTEXT_BYTES
    for path in paths:
        size = path.stat().st_size + len(f"FILE: {path}")
        if size < room and not path.is_symlink() and not ONLY_NAMED.search(path.name):
            with contextlib.suppress(UnicodeError, OSError):
                shown[path] = path.read_text(encoding="utf-8-sig")
                room -= size
    return shown, [it for it in paths if it not in shown]


def describe(shown: dict[Path, str], others: list[Path]) -> str:
    text = "".join(f"FILE: {path}\n````\n{content}\n````\n" for path, content in shown.items())
    if others:
        text += f"Not shown, and not to be replaced: {', '.join(map(str, others[:MOST_NAMED]))}\n"
    return text and f"These files exist. Send only new and changed files.\n\n{text}\n"


def has_changed(name: str, shown: dict[Path, str]) -> bool:
    path = Path(name)
    return path not in shown or path.read_text("utf-8-sig").strip() != shown[path].strip()


def options() -> dict[str, object]:
    with contextlib.suppress(ValueError):
        if isinstance(given := json.loads(os.environ.get("GAVEL_MODEL_OPTIONS", "{}")), dict):
            return given
    fail("GAVEL_MODEL_OPTIONS must be a JSON object")


def save(files: dict[str, str], known: set[Path]) -> tuple[list[str], list[str]]:
    """Returns the names that were written, and those that would have replaced unseen files."""
    saved, unseen = [], []
    if len(files) > MOST_FILES:
        fail(f"the model's reply has more than {MOST_FILES} files")
    for name, text in files.items():
        if refusal := model_files.write(name, text, known):
            announce(f"Refused {name}: {refusal}")
            unseen += [name] if refusal == model_files.NOT_SHOWN else []
        else:
            announce(f"Wrote {name}")
            saved.append(name)
    return saved, unseen


def check_whole_prompt(messages: list[dict[str, str]], tokens_read: int | None) -> None:
    """Fails if the server has cut the prompt to its context. Ollama does so without an error."""
    text = "\n".join(it["content"] for it in messages)
    fewest_tokens = min(len(TOKEN_PIECES.findall(text)), len(text) // 5) * 9 // 10
    if tokens_read and SMALLEST_CONTEXT_TOKENS <= tokens_read < fewest_tokens:
        fail(
            f"the model's server cut the prompt to {tokens_read} of more than {fewest_tokens} "
            "tokens; raise its context length (OLLAMA_CONTEXT_LENGTH in Ollama)"
        )


def absent_files() -> set[str]:
    """Returns what a static page lacks. A server can provide such paths in other ways."""
    is_static = list(filter(os.path.isfile, ENTRIES)) == ["index.html"]
    return set(missing_parts() if is_static else [])


def main() -> None:
    prompt = Path(os.environ["GAVEL_PROMPT_FILE"]).read_text(encoding="utf-8")
    shown, others = existing_files(prompt)
    model, existing = model_client.choose_model(), describe(shown, others)
    known = {it.resolve() for it in shown}
    task = existing + prompt if existing else f"Write the HTML code of this web app: {prompt}"
    messages = [{"role": "system", "content": INSTRUCTIONS}, {"role": "user", "content": task}]
    saved: list[str] = []
    unfinished: set[str] = set()
    absent_before = absent_files()
    announce(f"Asking {Path(model).name}", 62)
    for _ in range(REPLIES):
        request = options() | {"model": model, "messages": messages}
        reply = model_client.complete(request, Progress())
        check_whole_prompt(messages, reply.prompt_tokens)
        is_complete = reply.finish in model_client.NORMAL_ENDS
        files, cut = model_files.extract(reply.text, is_complete)
        new, unseen = save(files, known)
        # A model that rewrites its files may have merged the unfinished one into them.
        unfinished = set() if set(new) & set(saved) else unfinished - set(files)
        unfinished |= {cut.name} if cut and cut.name else set()
        saved += new
        if cut or not (is_complete or reply.finish == ""):
            problem, correction = "was cut off", CUT_OFF.format(", ".join(saved) or "none")
            problem += f" ({reply.finish[:40]})" if reply.finish else ""
        elif names := ", ".join(unseen):
            problem, correction = f"would replace the unseen {names}", UNSEEN.format(names)
        elif not new or not (existing or any(map(os.path.isfile, ENTRIES))):
            problem, correction = "had no usable app", NO_ENTRY
        elif missing := ", ".join(sorted(unfinished | (absent_files() - absent_before))):
            problem, correction = f"lacked {missing}", MISSING.format(missing)
        elif not any(has_changed(it, shown) for it in saved):
            problem, correction = "changed nothing", UNCHANGED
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
