"""Tests the unmodified Judge0, SandboxFusion and Standard Webhooks libraries from PyPI."""

import asyncio
import os
from http.server import BaseHTTPRequestHandler, HTTPServer

import judge0
import judge0_client
import judge0api
import requests
import sandbox_fusion
from standardwebhooks import Webhook

URL = os.environ["URL"]
KEY = os.environ["KEY"]
SITE_KEY = os.environ["SITE_KEY"]
DOUBLE = "print(2 * int(input()))"


def sdk():
    client = judge0.Client(endpoint=f"{URL}/judge0", headers={"X-Auth-Token": SITE_KEY})
    one = judge0.run(client=client, source_code=DOUBLE, stdin="4", language=judge0.PYTHON)
    assert (one.stdout, one.status) == ("8\n", judge0.Status.ACCEPTED), one
    cases = [(str(number), str(2 * number + number % 2)) for number in range(84)]
    many = judge0.run(client=client, source_code=DOUBLE, test_cases=cases, language=judge0.PYTHON)
    assert [it.status for it in many] == [judge0.Status.ACCEPTED, judge0.Status.WRONG_ANSWER] * 42
    files = judge0.Filesystem(content=[judge0.File(name="d/a.h", content="int main() { return 3; }")])
    one = judge0.run(client=client, source_code='#include "d/a.h"', additional_files=files, language=judge0.C)
    assert one.exit_code == 3, one
    assert client.get_language(62).name.startswith("Java") and len(client.get_statuses()) == 14


def hosted():
    """The SDK's clients for the marketplaces send the key in other headers."""
    for marketplace in (judge0.clients.Rapid, judge0.clients.ATD):
        client = marketplace(f"{URL}/judge0", "judge0.example", SITE_KEY)
        one = judge0.run(client=client, source_code=DOUBLE, stdin="4", language=judge0.PYTHON)
        assert one.stdout == "8\n", one


async def asynchronous():
    async with judge0_client.Judge0Client(f"{URL}/judge0", auth_token=SITE_KEY) as client:
        single = judge0_client.SingleFileSubmission(source_code=DOUBLE, language_id=71, stdin="4")
        for request in (single, judge0_client.MultiFileSubmission(additional_files={"run": "echo 8"})):
            made = await client.create_submission(request)
            while (read := await client.get_submission(made.token)).status.id < 3:
                await asyncio.sleep(0.05)
            assert read.stdout == "8\n", read
        assert (await client.get_workers())[0].available > 0 and (await client.get_about()).version == "1.13.1"
        assert "Gavel" in await client.get_isolate() and "Apache" in await client.get_license()


def oldest():
    client = judge0api.Client(f"{URL}/judge0", auth_token=SITE_KEY)
    made = judge0api.submission.submit(client, DOUBLE.encode(), 71, stdin=b"4")
    assert made.stdout == judge0api.submission.get(client, made.token).stdout == b"8\n"


def fusion():
    request = sandbox_fusion.RunCodeRequest(code=DOUBLE, language="python", stdin="4")
    assert sandbox_fusion.run_code(request, endpoint=f"{URL}/sandboxfusion", max_attempts=1).run_result.stdout == "8\n"


def signatures():
    received = []

    class Receiver(BaseHTTPRequestHandler):
        def do_POST(self):
            received.append((self.rfile.read(int(self.headers["content-length"])), dict(self.headers)))
            self.send_response_only(204)
            self.end_headers()

    server, credentials = HTTPServer(("127.0.0.1", 0), Receiver), {"Authorization": f"Bearer {KEY}"}
    server.timeout = 30
    usual = requests.get(f"{URL}/api/v1/webhooks/secret", headers=credentials).json()["secret"]
    for own in (None, "whsec_" + "abcd" * 8):
        webhook = {"url": f"http://127.0.0.1:{server.server_port}/", "secret": own}
        requests.post(f"{URL}/api/v1/runs", headers=credentials, json={"language": "bash", "source": "echo ä", "webhook": webhook})
        server.handle_request()
        assert Webhook(own or usual).verify(*received.pop())["data"]["stdout"] == "ä\n"


sdk()
hosted()
asyncio.run(asynchronous())
oldest()
fusion()
signatures()
print("the clients of other judges work")
