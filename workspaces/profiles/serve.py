"""Serves the current directory on $PORT.

Hidden files are not served, and an unknown page gets the nearest index.html, as single-page apps
expect. Each WebSocket receives the number of open ones.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import html
import io
import os
import socket
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from typing import BinaryIO
from urllib.parse import quote

ACCEPT = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"  # RFC 6455
ROOT = os.getcwd()
visitors: set[socket.socket] = set()


def broadcast_count() -> None:
    count = str(len(visitors)).encode()
    for visitor in list(visitors):
        with contextlib.suppress(OSError):
            visitor.send(bytes([0x81, len(count)]) + count, socket.MSG_DONTWAIT)


def is_public(path: str) -> bool:
    """Whether both a path and the target of its links are inside the site and not hidden."""
    return "\0" not in path and not any(
        part.startswith(".") and part not in (".", ".well-known")
        for form in {path, os.path.realpath(path)}
        for part in os.path.relpath(form, ROOT).split("/")
    )


def page_for(path: str) -> str | None:
    """Returns the page that handles a path without a file."""
    path = os.path.relpath(path, ROOT)
    pages = [path + ".html"]
    while path:
        path = os.path.dirname(path)
        pages.append(os.path.join(path, "index.html"))
    return next(filter(os.path.isfile, pages), None)


class Handler(SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = 65536

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Disables the request log, so that the terminal shows only errors."""

    def may_serve(self, path: str) -> bool:
        return is_public(path)

    def send_head(self) -> io.BytesIO | BinaryIO | None:
        path = self.translate_path(self.path)
        is_allowed = len(path) <= 1024 and self.may_serve(path)
        if is_allowed and not os.path.isfile(path):
            indexes = [os.path.join(path, name) for name in ("index.html", "index.htm")]
            if any(map(os.path.isfile, indexes)):
                is_allowed = all(map(self.may_serve, indexes))
            elif self.wants_page(path) and (page := page_for(path)):
                is_allowed, self.path = self.may_serve(page), "/" + quote(page)
        if not is_allowed:
            self.send_error(404)
            return None
        return super().send_head()

    def wants_page(self, path: str) -> bool:
        """A missing script or image must remain an error."""
        return "text/html" in self.headers.get("Accept", "") or "." not in os.path.basename(path)

    def list_directory(self, path: str | os.PathLike[str]) -> io.BytesIO:
        names = sorted(it for it in os.listdir(path) if self.may_serve(os.path.join(path, it)))
        links = (f'<li><a href="{quote(os.fsencode(it))}">{html.escape(it)}</a>' for it in names)
        page = f"<!doctype html><title>Files</title><ul>{''.join(links)}</ul>"
        body = page.encode(errors="replace")
        self.send_response(200)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        return io.BytesIO(body)

    def do_GET(self) -> None:
        key = self.headers["Sec-WebSocket-Key"]
        if not key:
            return super().do_GET()
        self.send_response(101)
        self.send_header("Upgrade", "websocket")
        self.send_header("Connection", "Upgrade")
        self.send_header(
            "Sec-WebSocket-Accept",
            base64.b64encode(hashlib.sha1((key + ACCEPT).encode()).digest()).decode(),
        )
        self.end_headers()
        self.wfile.flush()
        visitors.add(self.connection)
        broadcast_count()
        with contextlib.suppress(OSError):
            while self.connection.recv(65536)[:1] not in (b"", b"\x88"):
                pass
        visitors.remove(self.connection)
        self.close_connection = True
        broadcast_count()


def run(handler: type[Handler]) -> None:
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), handler).serve_forever()


if __name__ == "__main__":
    run(Handler)
