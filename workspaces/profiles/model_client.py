"""Streams chat completions from an OpenAI-compatible API."""

import contextlib
import email.utils
import http.client
import json
import os
import signal
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from app_status import announce, fail, show

ATTEMPTS = 5
RETRIED_STATUSES = {408, 429, 500, 502, 503, 504, 529}
LONGEST_WAIT_SECONDS = 120
# A local model on a CPU can take minutes to load and to read the prompt.
SILENCE_SECONDS = 300
MOST_CHARACTERS = 1 << 20
MOST_EVENT_BYTES = 8 << 20
CONNECTION_ERRORS = (OSError, http.client.HTTPException)
FORMAT_ERRORS = (ValueError, LookupError, TypeError, AttributeError, RecursionError)
# The finish reasons with which providers say that the model ended its reply by itself.
NORMAL_ENDS = {"stop", "stop_sequence", "eos", "eos_token", "end_turn", "complete", "normal"}
# How long the token counts may take to arrive after the end of a reply.
USAGE_SECONDS = 10
HINTS = {401: "; check apps.model_key_file", 404: "; check apps.model_url and apps.model"}


@dataclass
class Reply:
    text: str = ""
    # The finish reason. It is empty if the provider gave none, and None after a lost connection.
    finish: str | None = None
    # How many tokens of the prompt the model has read, if the provider says so.
    prompt_tokens: int | None = None


def retry_delay(header: str, attempt: int) -> float:
    """Reads `Retry-After`, which is a number of seconds or a date."""
    with contextlib.suppress(ValueError):
        return max(0.0, float(header))
    with contextlib.suppress(ValueError):
        return max(0.0, email.utils.parsedate_to_datetime(header).timestamp() - time.time())
    return float(1 << attempt)


def error_text(body: str) -> str:
    with contextlib.suppress(*FORMAT_ERRORS):
        found = json.loads(body)
        found = found[0] if isinstance(found, list) else found
        error = found.get("error") or found.get("detail") or found
        body = str(error["message"] if isinstance(error, dict) else error)
    return body.strip()[:250]


def send(path: str, body: dict[str, object] | None = None) -> http.client.HTTPResponse:
    """Sends a request, and repeats it while the API is busy or unreachable."""
    request = urllib.request.Request(
        os.environ["OPENAI_BASE_URL"].rstrip("/") + path,
        None if body is None else json.dumps(body).encode(),
        {"Content-Type": "application/json", "User-Agent": "gavel"},
    )
    for attempt in range(ATTEMPTS):
        try:
            response: http.client.HTTPResponse = urllib.request.urlopen(
                request, timeout=SILENCE_SECONDS
            )
            return response
        except urllib.error.HTTPError as error:
            problem = f"returned {error.code}"
            text = error.read(65536).decode(errors="replace")
            # Some providers refuse every parameter that they do not know.
            if body and "stream_options" in body and "stream_options" in text:
                return send(path, {key: it for key, it in body.items() if key != "stream_options"})
            # The text of a 401 often quotes the key.
            if error.code != 401:
                problem += f" ({error_text(text)})"
            delay = retry_delay(error.headers.get("Retry-After", ""), attempt)
            if error.code not in RETRIED_STATUSES or delay > LONGEST_WAIT_SECONDS:
                fail(f"the model's API {problem}{HINTS.get(error.code, '')}")
        except CONNECTION_ERRORS as error:
            problem, delay = f"did not respond ({error})", retry_delay("", attempt)
        if attempt + 1 < ATTEMPTS:
            announce(f"The model's API {problem}; retrying in {delay:.0f} s")
            time.sleep(delay)
    fail(f"after {ATTEMPTS} attempts, the model's API {problem}")


def choose_model() -> str:
    if model := os.environ.get("GAVEL_MODEL"):
        return model
    with send("/models") as response:
        try:
            listed = json.loads(response.read(MOST_EVENT_BYTES))
            models = listed if isinstance(listed, list) else listed["data"]
            names = [str(it["id"]) for it in models]
        except FORMAT_ERRORS:
            fail("the model's API does not list its models; check apps.model_url and apps.model")
    if len(names) != 1:
        fail(f"set apps.model, because the API lists {len(names)} models: {', '.join(names[:8])}")
    return names[0]


def events(response: http.client.HTTPResponse) -> Iterator[str]:
    """Yields the data of each server-sent event, or the body if the server does not stream."""
    if response.headers.get_content_type() != "text/event-stream":
        yield response.read(MOST_EVENT_BYTES).decode(errors="replace")
        yield "[DONE]"
        return
    while (line := response.readline(MOST_EVENT_BYTES)).endswith(b"\n"):
        if line.startswith(b"data:") and (data := line[5:].strip()):
            yield data.decode(errors="replace")


def split_content(content: Any) -> tuple[str, str]:
    """Returns the reasoning and the text of content, which is a string or a list of parts."""
    match content:
        case None | str():
            return "", content or ""
        case list():
            parts = [split_content(it) for it in content]
            return "".join(it[0] for it in parts), "".join(it[1] for it in parts)
        case {"type": "thinking" | "reasoning"}:
            inner = content.get("thinking") or content.get("summary") or content.get("text")
            return "".join(split_content(inner)), ""
        case {"text": str(text)} | {"refusal": str(text)}:
            return "", text
        case {"type": "reference" | "image_url" | "redacted_thinking"}:
            return "", ""
    raise TypeError


def parse(event: str) -> tuple[str, str, str]:
    """Returns the reasoning, the text and the finish reason of an event."""
    try:
        chunk = json.loads(event)
        if chunk.get("error") or chunk.get("object") == "error":
            fail(f"the model's API reported: {error_text(event)}")
        choice: dict[str, Any] = (chunk.get("choices") or [{}])[0]
        part = choice.get("delta") or choice.get("message") or {}
        reasoning, text = split_content(part.get("content") or part.get("refusal"))
        with contextlib.suppress(TypeError):  # Reasoning is only shown.
            given = part.get("reasoning_content") or part.get("reasoning")
            reasoning += "".join(split_content(given))
        finish = "error" if choice.get("error") else choice.get("finish_reason") or ""
        return reasoning, text, "" if finish == "null" else finish.lower()
    except FORMAT_ERRORS:
        fail(f"the reply is not a chat completion; check apps.model_url: {event[:100]}")


def prompt_tokens(event: str) -> int | None:
    with contextlib.suppress(*FORMAT_ERRORS, OverflowError):
        return int(json.loads(event)["usage"]["prompt_tokens"])
    return None


def late_prompt_tokens(rest: Iterator[str]) -> int | None:
    """Reads the count from the events after the finish reason, where most providers put it."""

    def give_up(*_: object) -> None:
        raise TimeoutError

    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(USAGE_SECONDS)
    try:
        for event in rest:
            if (count := prompt_tokens(event)) or event == "[DONE]":
                return count
        return None
    finally:
        signal.alarm(0)


def complete(request: dict[str, object], grown: Callable[[int], None]) -> Reply:
    """Shows the reply as it arrives, and calls `grown` with its length so far."""
    reply, length = Reply(), 0
    request = {"stream": True} | request
    if request["stream"]:
        request.setdefault("stream_options", {"include_usage": True})
    response = send("/chat/completions", request)
    received = events(response)
    with response, contextlib.suppress(*CONNECTION_ERRORS):
        for event in received:
            if event == "[DONE]":
                reply.finish = ""
                break
            reasoning, text, finish = parse(event)
            reply.prompt_tokens = prompt_tokens(event) or reply.prompt_tokens
            show(reasoning + text)
            reply.text += text
            length += len(reasoning + text)
            if length > MOST_CHARACTERS:
                fail(f"the model's reply is longer than {MOST_CHARACTERS} characters")
            grown(length)
            if finish == "content_filter":
                fail("the provider's content filter stopped the reply")
            if finish:
                reply.finish = finish
                reply.prompt_tokens = reply.prompt_tokens or late_prompt_tokens(received)
                break
    show("\n")
    return reply
