"""Submits a program and reads its verdict with the client generated from /api/openapi.json."""

import os
import time

from generated import AuthenticatedClient, models
from generated.api.submissions import create, read_submission

client = AuthenticatedClient(os.environ["URL"], token=os.environ["KEY"], raise_on_unexpected_status=True)
body = models.CreateBody(problem="hello", language="bash", source='read -r name; echo "Hello, $name!"')
taken = create.sync(client=client, body=body)
for _ in range(300):
    view = read_submission.sync(taken.id, client=client)
    if view.status == models.Status.DONE:
        break
    time.sleep(0.1)
assert (view.verdict, view.runs[0].evidence.exit_code) == ("AC", 0), view
body.problem = "none"
assert create.sync(client=client, body=body).code == "unknown_problem"
print("Python client: AC")
