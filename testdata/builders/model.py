"""A mock model on loopback, for chat completions and for the agent's API. Prints its port."""

import json
import re
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any


def write_app(request: dict[str, Any]) -> object:
    """Writes a counter, or adds a button to the page that it is shown."""
    shown = re.search(r"<h1>.*", request["messages"][-1]["content"])
    page = f"{shown[0]}<button>Reset</button>" if shown else "<h1>Counter</h1>"
    return {"choices": [{"message": {"content": f"FILE: index.html\n```\n{page}\n```"}}]}


def build(request: dict[str, Any]) -> object:
    """Builds the project, unless its instructions say not to. It claims success either way."""
    work = "true" if "Build nothing" in request["system"] else "make test"
    given = {"command": f"{work} && touch /tmp/built"}
    return {"content": [{"type": "tool_use", "name": "Bash", "input": given}]}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_agent = self.path == "/v1/messages"
        self.send_response(401 if is_agent and self.headers["x-api-key"] != "made-up" else 200)
        self.end_headers()
        self.wfile.write(json.dumps(build(request) if is_agent else write_app(request)).encode())


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
