"""Serves the current directory on $PORT. Each WebSocket receives the number of open ones."""

import base64
import contextlib
import hashlib
import os
import socket
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

ACCEPT = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"  # RFC 6455
visitors: set[socket.socket] = set()


def broadcast_count() -> None:
    count = str(len(visitors)).encode()
    for visitor in list(visitors):
        with contextlib.suppress(OSError):
            visitor.send(bytes([0x81, len(count)]) + count, socket.MSG_DONTWAIT)


class Handler(SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = 65536

    def log_request(self, *_: object) -> None:
        """Disables the request log, so that the terminal shows only errors."""

    def do_GET(self) -> None:
        key = self.headers["Sec-WebSocket-Key"]
        if not key:
            return super().do_GET()
        self.send_response(101)
        self.send_header("Upgrade", "websocket")
        self.send_header("Connection", "Upgrade")
        self.send_header("Sec-WebSocket-Accept", base64.b64encode(hashlib.sha1((key + ACCEPT).encode()).digest()).decode())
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


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
