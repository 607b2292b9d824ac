"""Submits a Python program for the problem hello as a Celery task and prints the verdict."""
import os, sys
from urllib.parse import unquote, urlsplit
from celery import Celery

url = os.environ.get("AMQP_URL", "amqp://guest:guest@localhost:5672/%2f")
app = Celery(broker=url, backend="rpc://")
app.conf.broker_transport_options = {"confirm_publish": True}
app.conf.task_publish_retry = False
with open(sys.argv[1]) as program:
    order = {"problem": "hello", "language": "python3", "source": program.read()}

result = app.send_task(
    "gavel.submit", kwargs=order, exchange=os.environ.get("GAVEL_INTAKE", "gavel.v1.intake"), routing_key="submit.celery",
    declare=[],  # otherwise Celery declares its default exchange and queue, which producers may not do
    mandatory=True, user_id=unquote(urlsplit(url).username or "guest"))
try:
    judged = result.get(timeout=60)
except Exception as error:  # SubmissionRejected, or a timeout
    sys.exit(f"{type(error).__name__}: {error}")
print(judged["verdict"])
sys.exit(judged["verdict"] != "AC")
