"""Submits a Python program for the problem hello and prints the verdict.

Uses pika with publisher confirms and direct reply-to. If you use your own reply queue, name
it gavel.reply.USER.* and set user_id to USER. Otherwise no reply is sent.
"""
import json, os, sys, uuid
import pika

url = pika.URLParameters(os.environ.get("AMQP_URL", "amqp://guest:guest@localhost:5672/%2f"))
exchange = os.environ.get("GAVEL_INTAKE", "gavel.v1.intake")
with open(sys.argv[1]) as program:
    order = {"problem": "hello", "language": "python3", "source": program.read()}

channel = pika.BlockingConnection(url).channel()
channel.confirm_delivery()  # basic_publish raises NackError when the intake is full, UnroutableError when no queue is bound
replies = channel.consume("amq.rabbitmq.reply-to", auto_ack=True, inactivity_timeout=60)
next(channel.consume("amq.rabbitmq.reply-to", auto_ack=True, inactivity_timeout=0))  # start consuming before publishing
channel.basic_publish(
    exchange, "submit.pika", json.dumps(order), mandatory=True,
    properties=pika.BasicProperties(
        content_type="application/json", delivery_mode=2, type="submission.create.v1",
        message_id=str(uuid.uuid4()),  # idempotency key: reuse it when you retry
        user_id=url.credentials.username, reply_to="amq.rabbitmq.reply-to"))

for method, properties, body in replies:
    if method is None:
        sys.exit("no reply in a minute")
    reply = json.loads(body)
    if properties.type == "submission.rejected.v1":
        sys.exit(f"rejected: {reply['error']['detail']}")
    if properties.type == "submission.judged.v1":
        print(reply["verdict"])
        sys.exit(reply["verdict"] != "AC")
