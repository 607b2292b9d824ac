"""Runs Claude Code, shows its work in the terminal, and sends it the lines that users type.

As an app, the agent writes what the prompt describes. Otherwise it builds the repository.
"""

import contextlib
import hashlib
import json
import os
import queue
import signal
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from app_status import announce, fail, report, show

COMMAND = ["claude", "--dangerously-skip-permissions", "--print", "--verbose"]
COMMAND += ["--input-format", "stream-json", "--output-format", "stream-json"]
COMMAND += ["--include-partial-messages"]
BUILT = Path("/tmp/built")
BUILD_TASK = f"Build this repository and run its tests. If they pass, create the file {BUILT}."
APP_TASK = (
    "Write a web app into this directory: index.html, or app.py or server.js listening on "
    "127.0.0.1:$PORT. Vite, Express, Flask, FastAPI and Django work too if you can install "
    "packages. Do not leave a server running; it is started for you. The app: "
)
CHANGE_TASK = (
    "Change the web app in this directory, and keep its data. Do not leave a server running; it "
    "is started for you, and must listen on 127.0.0.1:$PORT. The change: "
)
NOT_SOURCES = {".git", ".claude", ".venv", "node_modules", "__pycache__", "package-lock.json"}
ANSWER_SECONDS = float(os.environ.get("GAVEL_AGENT_WAIT", "60"))
# How long an agent that has reported gets to exit by itself, and then to obey SIGINT.
EXIT_SECONDS = 1
INTERRUPT_SECONDS = 5
RESULT_LINES = 8

Event = dict[str, Any]


class Display:
    """Turns the agent's events into text. Unknown events are ignored."""

    def __init__(self) -> None:
        self.has_streamed = False
        self.tool_calls = 0

    def event(self, event: Event) -> None:
        match event:
            case {"type": "stream_event", "event": {"delta": {"text": str(text)}}}:
                self.has_streamed = True
                show(text)
            case {"type": "assistant" | "user" as role, "message": {"content": list(blocks)}}:
                for block in blocks:
                    self.block(role, block)
            case {"type": "system", "subtype": "api_retry"}:
                announce(f"The API failed ({event.get('error')}); the agent retries")

    def block(self, role: str, block: object) -> None:
        match block:
            case {"type": "text", "text": str(text)} if role == "assistant":
                show("\n" if self.has_streamed else text + "\n")
                self.has_streamed = False
            case {"type": "tool_use", "name": name, "input": dict(given)}:
                keys = ["command", "file_path", "pattern", "url", "description"]
                line = f"{name} {next((given[it] for it in keys if it in given), '')}"
                self.tool_calls += 1
                show(f"> {line[:1000]}\n")
                report(line, 62 + 25 * self.tool_calls // (self.tool_calls + 6))
            case {"type": "tool_result", "content": list(parts)}:
                self.result("\n".join(it.get("text", "") for it in parts))
            case {"type": "tool_result", "content": str(text)}:
                self.result(text)

    def result(self, text: str) -> None:
        lines = text.splitlines()
        if len(lines) > RESULT_LINES:
            show(f"  ({len(lines) - RESULT_LINES} earlier lines)\n")
        for line in lines[-RESULT_LINES:]:
            show(f"  {line[:300]}\n")


class Session:
    """One run of the agent. Closing its input makes it finish its messages and exit.

    It also waits for its background commands, which may never end. So an agent that has reported
    its result is interrupted.
    """

    def __init__(self) -> None:
        self.files_before = checksums() if is_app() else {}
        pipe, command = subprocess.PIPE, COMMAND + sys.argv[1:]
        if (instructions := Path(os.environ["GAVEL_INSTRUCTIONS_FILE"])).exists():
            command += ["--append-system-prompt", instructions.read_text(encoding="utf-8")]
        # Its commands inherit this variable, also those that leave its process group.
        self.marker = f"GAVEL_AGENT_{uuid.uuid4().hex}"
        environment = os.environ | {self.marker: "1"}
        self.agent = subprocess.Popen(command, stdin=pipe, stdout=pipe, env=environment)
        assert self.agent.stdin and self.agent.stdout
        self.input = self.agent.stdin
        self.error = ""
        self.has_result = False
        # Whether a user's message may still be waiting for its own turn.
        self.has_queued_message = False
        self.lines: queue.Queue[tuple[str, bytes]] = queue.Queue(100)
        # A buffered standard input would be locked by its thread when Python exits.
        keyboard = os.fdopen(0, "rb", buffering=0, closefd=False)
        for source in ("agent", self.agent.stdout), ("user", keyboard):
            threading.Thread(target=self.read, args=source, daemon=True).start()

    def read(self, source: str, lines: Iterable[bytes]) -> None:
        for line in lines:
            self.lines.put((source, line))
        self.lines.put((source, b""))

    def send(self, text: str) -> None:
        message = {"type": "user", "message": {"role": "user", "content": text}}
        try:
            self.input.write(json.dumps(message).encode() + b"\n")
            self.input.flush()
        except (BrokenPipeError, ValueError):
            show("The agent takes no more messages.\n")

    def close(self) -> None:
        with contextlib.suppress(BrokenPipeError):
            self.input.close()

    def is_done(self) -> bool:
        return checksums() != self.files_before if is_app() else BUILT.exists()

    def end_turn(self, result: Event) -> float | None:
        """Returns until when to wait for the agent's exit, or for a user's answer."""
        self.has_result = True
        failure = result.get("result") or result.get("subtype")
        self.error = str(failure) if result.get("is_error") else ""
        if self.error or self.is_done():
            self.close()
            seconds = ANSWER_SECONDS if self.has_queued_message else EXIT_SECONDS
            self.has_queued_message = False
            return time.monotonic() + seconds
        # The end of a background command, such as a long build, starts another turn.
        if self.input.closed:
            return None
        announce(f"The agent is waiting. Type an answer within {ANSWER_SECONDS:.0f} s.")
        return time.monotonic() + ANSWER_SECONDS

    def next_line(self, deadline: float | None) -> tuple[str, bytes] | None:
        """Returns None at the deadline, also if lines keep arriving."""
        seconds = None if deadline is None else deadline - time.monotonic()
        if seconds is None or seconds > 0:
            with contextlib.suppress(queue.Empty):
                return self.lines.get(timeout=seconds)
        return None

    def follow(self) -> int:
        """Handles both sides until the agent is done, and returns its exit code."""
        display = Display()
        deadline = None
        while True:
            if (received := self.next_line(deadline)) is None:
                if self.error or self.is_done():
                    self.interrupt()
                    return 0
                self.close()
                deadline = None
                continue
            source, line = received
            text = line.decode(errors="replace")
            if source == "user":
                if text.strip():
                    if not self.input.closed:
                        self.has_queued_message |= deadline is None
                        deadline = None
                    self.send(text.strip())
            elif not line:
                return self.agent.wait()
            elif (event := parse(text)) is None:
                show(text)
            elif event.get("type") == "result":
                deadline = self.end_turn(event)
            else:
                if is_of_a_turn(event):
                    deadline = None
                    self.has_result = False
                display.event(event)

    def interrupt(self) -> None:
        self.agent.send_signal(signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.agent.wait(INTERRUPT_SECONDS)
        self.agent.kill()

    def end_leftovers(self) -> None:
        """Kills what the agent has left running. A test server could hold the app's port."""
        deadline = time.monotonic() + INTERRUPT_SECONDS
        while (pids := processes_with(self.marker)) and time.monotonic() < deadline:
            for pid in pids:
                with contextlib.suppress(OSError):
                    os.kill(pid, signal.SIGKILL)
            time.sleep(0.02)


def is_of_a_turn(event: Event) -> bool:
    """Whether the agent itself is working. A subagent may go on in the background."""
    is_from_model = event.get("type") in ("assistant", "stream_event")
    return is_from_model and not event.get("parent_tool_use_id")


def processes_with(variable: str) -> list[int]:
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if variable.encode() in Path("/proc", pid, "environ").read_bytes():
                found.append(int(pid))
    return found


def parse(line: str) -> Event | None:
    with contextlib.suppress(ValueError):
        if isinstance(event := json.loads(line), dict):
            return event
    return None


def is_app() -> bool:
    return "PORT" in os.environ


def checksums() -> dict[Path, bytes]:
    """Leaves out the files that merely looking at a project or installing it can create."""
    found = {}
    for folder, folders, names in os.walk("."):
        folders[:] = set(folders) - NOT_SOURCES
        for path in (Path(folder, name) for name in set(names) - NOT_SOURCES):
            with contextlib.suppress(OSError):
                found[path] = hashlib.sha256(path.read_bytes()).digest() if path.is_file() else b""
    return found


def main() -> None:
    task = BUILD_TASK
    if is_app():
        task = CHANGE_TASK if any(Path().glob("[!.]*")) else APP_TASK
        task += Path(os.environ["GAVEL_PROMPT_FILE"]).read_text(encoding="utf-8")
    show("Starting Claude Code. Type a line to send it a message.\n")
    session = Session()
    session.send(task)
    code = session.follow()
    session.end_leftovers()
    if session.error or code != 0:
        fail(f"the agent failed: {session.error or f'exit code {code}'}")
    if not session.has_result:
        fail("the agent exited in the middle of its work")
    if not session.is_done():
        fail("the agent changed no files" if is_app() else "the agent did not finish the build")


if __name__ == "__main__":
    main()
