#!/usr/bin/env python3
"""Stands in for Claude Code: asks the model once for each message, and runs its command."""

import json
import os
import subprocess
import sys
import urllib.request

if "--version" in sys.argv:
    sys.exit()
system = sys.argv[sys.argv.index("--append-system-prompt") + 1]
for line in sys.stdin:
    body = json.dumps({"system": system, "messages": [json.loads(line)["message"]]}).encode()
    with urllib.request.urlopen(os.environ["ANTHROPIC_BASE_URL"] + "/v1/messages", body) as reply:
        message = json.load(reply)
    print(json.dumps({"type": "assistant", "message": message}), flush=True)
    code = subprocess.call(["sh", "-c", message["content"][0]["input"]["command"]])
    print(json.dumps({"type": "result", "is_error": code != 0}), flush=True)
