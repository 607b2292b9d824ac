"""Checks how each client treats 429, Retry-After, timeouts and its options, against a mock.

The TypeScript library must have been compiled into its directory `dist`.
"""

import asyncio
import json
import socket
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from email.message import Message
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

from gavel_client import ApiError, AsyncGavel, Gavel

NODE_SCRIPT = """
import { Gavel } from "./dist/index.js";
const sent = new Gavel(process.argv[1]).request("POST", process.argv[2], { n: 1 });
console.log(JSON.stringify(await sent.catch((it) => [it.status, it.code, it.retryAfter])));
"""
NODE_OPTIONS_SCRIPT = """
import { rejects, throws } from "node:assert";
import { Gavel } from "./dist/index.js";
const [url, path, traceparent] = process.argv.slice(1);
const gavel = new Gavel(url);
await gavel.request("POST", path, {}, { user: 42, idempotencyKey: 0, traceparent });
await rejects(gavel.judge({}, { idempotency_key: "a" }), /unknown options: idempotency_key/);
throws(() => new Gavel(url, "key", { timeout: 1 }), /unknown options: timeout/);
"""
TRACEPARENT = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"
# The shortest pause before the retry. A client's own first pause is 0.1 to 0.3 s.
PAUSES = {"seconds": 1, "date": 1, "invalid": 0.09, "absent": 0.09}

attempts: dict[str, list[tuple[float, str, bytes]]] = defaultdict(list)
last_headers: dict[str, Message] = {}


class Mock(BaseHTTPRequestHandler):
    """Refuses the first request for each path, and echoes the next."""

    def do_POST(self) -> None:
        body, seen = self.rfile.read(int(self.headers["Content-Length"])), attempts[self.path]
        seen.append((time.monotonic(), self.headers["Idempotency-Key"], body))
        last_headers[self.path] = self.headers
        self.send_response(429 if len(seen) == 1 else 200)
        if len(seen) == 1:
            body, date = b'{"code": "rate_limited"}', formatdate(time.time() + 2, usegmt=True)
            waits = {"seconds": "1", "date": date, "invalid": "soon", "long": "3600"}
            if wait := waits.get(Path(self.path).name):
                self.send_header("Retry-After", wait)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def blocking(url: str, path: str) -> object:
    with Gavel(url) as gavel:
        return gavel.request("POST", path, {"n": 1})


def asynchronous(url: str, path: str) -> object:
    async def send() -> object:
        async with AsyncGavel(url) as gavel:
            return await gavel.request("POST", path, {"n": 1})

    return asyncio.run(send())


def node(script: str, *args: str) -> bytes:
    command = ["node", "--input-type=module", "--eval", script, *args]
    library = Path(__file__).parent.parent / "typescript"
    return subprocess.check_output(command, cwd=library, timeout=60)


def typescript(url: str, path: str) -> object:
    return json.loads(node(NODE_SCRIPT, url, path))


def check(url: str, client: Callable[[str, str], object], case: str) -> None:
    path = f"{client.__name__}/{case}"
    try:
        result = client(url, path)
    except ApiError as error:
        result = [error.status, error.code, error.retry_after]
    seen = attempts[f"/api/v1/{path}"]
    if case == "long":
        assert (result, len(seen)) == ([429, "rate_limited", 3600], 1), (path, result, seen)
        return
    assert (result, len(seen)) == ({"n": 1}, 2), (path, result, seen)
    (first, key, body), (second, *repeated) = seen
    assert key, path
    assert repeated == [key, body], (path, seen)
    assert second - first >= PAUSES[case], (path, seen)


def check_options(url: str) -> None:
    """A platform's ids are often numbers, and its first row may have the key 0."""
    with Gavel(url) as gavel:
        gavel.request("POST", "python", {}, user=42, idempotency_key=0, traceparent=TRACEPARENT)
    node(NODE_OPTIONS_SCRIPT, url, "node", TRACEPARENT)
    for path in "python", "node":
        headers = last_headers[f"/api/v1/{path}"]
        sent = [headers[it] for it in ("X-Gavel-User", "Idempotency-Key", "traceparent")]
        assert sent == ["42", "0", TRACEPARENT], (path, sent)


def check_timeouts(is_listening: bool) -> None:
    """The server either refuses connections, or never responds."""
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if is_listening:
            server.listen()
        url = f"http://127.0.0.1:{server.getsockname()[1]}"
        waits: list[Callable[[], object]] = [
            lambda: Gavel(url).wait("1", timeout=1),
            lambda: asyncio.run(AsyncGavel(url).wait("1", timeout=1)),
        ]
        for wait in waits:
            began = time.monotonic()
            with suppress(TimeoutError):
                wait()
            assert time.monotonic() - began < 10


def main() -> None:
    server = ThreadingHTTPServer(("127.0.0.1", 0), Mock)
    Thread(target=server.serve_forever, daemon=True).start()
    url, clients = f"http://127.0.0.1:{server.server_port}", [blocking, asynchronous, typescript]
    with ThreadPoolExecutor(6) as pool:
        checks = [pool.submit(check, url, it, case) for case in [*PAUSES, "long"] for it in clients]
        checks += [pool.submit(check_timeouts, it) for it in (False, True)]
        checks.append(pool.submit(check_options, url))
    for done in checks:
        done.result()


if __name__ == "__main__":
    main()
