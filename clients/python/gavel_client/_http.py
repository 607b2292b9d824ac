"""Builds requests, and decides which failures are retried and when."""

import random
import time
import uuid
from collections.abc import Mapping
from contextlib import suppress
from email.utils import parsedate_to_datetime
from typing import Any, TypedDict
from urllib.parse import quote

import httpx

QueryValue = str | int | float | bool | None

# An internal error rarely goes away, so it is not retried for the whole time.
RETRIES_OF_500 = 2


class Options(TypedDict, total=False):
    """The keyword arguments of a request."""

    idempotency_key: str | int | uuid.UUID
    """Your id for a write, which makes it safe to repeat after your own crash."""
    user: str | int | uuid.UUID
    """The user on whose behalf a service acts."""
    if_match: str
    """The ETag that the resource must still have."""
    traceparent: str
    """A W3C trace context, whose trace id the server logs with the request."""
    query: Mapping[str, QueryValue]


class ApiError(Exception):
    """A failed request. Its status is 0 if no response arrived."""

    def __init__(self, status: int, body: Mapping[str, Any], retry_after: float | None = None):
        super().__init__(status, body, retry_after)
        self.status = status
        self.message: str = body.get("message", f"the server returned status {status}")
        self.code: str | None = body.get("code")
        self.field: str | None = body.get("field")
        self.request_id: str | None = body.get("requestId")
        self.retry_after = retry_after

    def __str__(self) -> str:
        return f"{self.message} ({self.code})" if self.code else self.message


class Retries:
    """The failed attempts of one request."""

    def __init__(self, seconds: float):
        self._deadline = time.monotonic() + seconds
        self._failures = 0

    def pause_after(self, error: ApiError) -> float:
        """Returns the seconds until the next attempt, or raises the error."""
        pause = (error.retry_after or 0) + backoff(0 if error.retry_after else self._failures)
        self._failures += 1
        may_retry = is_temporary(error.status) or (
            error.status == 500 and self._failures <= RETRIES_OF_500
        )
        if not may_retry or time.monotonic() + pause >= self._deadline:
            raise error
        return pause


def is_temporary(status: int) -> bool:
    return status in (0, 408, 429) or status > 501


def backoff(failures: int) -> float:
    """Returns the seconds to wait. The jitter keeps clients from retrying together."""
    return min(4, 0.2 * 2.0 ** min(failures, 5)) * random.uniform(0.5, 1.5)


def error_of(response: httpx.Response) -> ApiError:
    body, wait, header = None, None, response.headers.get("Retry-After", "")
    with suppress(ValueError):
        body = response.json()
    with suppress(ValueError):
        wait = max(0.0, parsedate_to_datetime(header).timestamp() - time.time())
    with suppress(ValueError):
        wait = max(0.0, float(header))
    return ApiError(response.status_code, body if isinstance(body, dict) else {}, wait)


def arguments(method: str, url: str, body: object, options: Options) -> dict[str, Any]:
    """Returns the arguments for httpx, which are the same for each attempt."""
    if unknown := options.keys() - Options.__optional_keys__:
        raise TypeError(f"unknown options: {', '.join(sorted(unknown))}")
    is_file = isinstance(body, bytes)
    key = options.get("idempotency_key")
    if key in (None, ""):
        key = uuid.uuid4()
    headers = {
        "Content-Type": "application/octet-stream" if is_file else "application/json",
        "Idempotency-Key": None if method in ("GET", "HEAD") else key,
        "If-Match": options.get("if_match"),
        "Prefer": "handling=strict" if is_file else "handling=strict, respond-async",
        "traceparent": options.get("traceparent"),
        "X-Gavel-User": options.get("user"),
    }
    return {
        "method": method,
        "url": httpx.URL(url).copy_merge_params(present(options.get("query", {}))),
        "headers": {name: str(value) for name, value in present(headers).items()},
        "content" if is_file else "json": body,
    }


def present(values: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value is not None}


def segment(id: str) -> str:
    if id in ("", ".", ".."):
        raise ValueError(f"{id!r} is not an id")
    return quote(id, safe="")
