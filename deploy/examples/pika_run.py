"""Runs Python code on the given input, and prints the outcome and the output.

    pika_run.py CODE INPUT
"""
import json, os, sys, uuid
import pika

url = pika.URLParameters(os.environ.get("AMQP_URL", "amqp://guest:guest@localhost:5672/%2f"))
exchange = os.environ.get("GAVEL_INTAKE", "gavel.v1.intake")
request = {"language": "python3", "source": sys.argv[1], "stdin": sys.argv[2]}

channel = pika.BlockingConnection(url).channel()
channel.confirm_delivery()
queue = channel.queue_declare("", exclusive=True).method.queue  # the broker chooses the name
channel.basic_publish(
    exchange, "submit.run", json.dumps(request), mandatory=True,
    properties=pika.BasicProperties(
        content_type="application/json", delivery_mode=2, type="run.create.v1",
        message_id=str(uuid.uuid4()),  # idempotency key: reuse it when you retry
        user_id=url.credentials.username, reply_to=queue,
        headers={"x-gavel-reply": "final"}))  # only the result or the rejection

method, properties, body = next(channel.consume(queue, auto_ack=True, inactivity_timeout=60))
if method is None:
    sys.exit("no reply in a minute")
reply = json.loads(body)
if properties.type == "submission.rejected.v1":
    sys.exit(f"rejected: {reply['error']['detail']}")
print(reply["outcome"])
print(reply.get("stdout", ""), end="")
print(reply.get("stderr", ""), end="", file=sys.stderr)
sys.exit(reply["outcome"] != "OK")
