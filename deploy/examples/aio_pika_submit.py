"""Submits a Python program for the problem hello and prints the verdict.

Uses aio-pika with publisher confirms. After a lost connection, connect_robust declares the reply
queue again under the same name, and Gavel retries the verdict until the queue is back.
"""
import asyncio, json, os, sys, uuid
from urllib.parse import unquote, urlsplit
import aio_pika

url = os.environ.get("AMQP_URL", "amqp://guest:guest@localhost:5672/%2f")
exchange = os.environ.get("GAVEL_INTAKE", "gavel.v1.intake")
with open(sys.argv[1]) as program:
    # aio-pika sends the AMQP priority 0 by default, which is low. In a contest, omit "priority".
    request = {"problem": "hello", "language": "python3", "source": program.read(), "priority": "normal"}


async def submit():
    async with await aio_pika.connect_robust(url) as connection:
        channel = await connection.channel(on_return_raises=True)
        replies = asyncio.Queue()
        queue = await channel.declare_queue(exclusive=True)
        await queue.consume(replies.put, no_ack=True)
        intake = await channel.get_exchange(exchange, ensure=False)  # producers may not declare it
        message = aio_pika.Message(
            json.dumps(request).encode(), content_type="application/json", type="submission.create.v1",
            delivery_mode=aio_pika.DeliveryMode.PERSISTENT,
            message_id=str(uuid.uuid4()),  # idempotency key: reuse it when you retry
            user_id=unquote(urlsplit(url).username or "guest"), reply_to=queue.name,
            headers={"x-gavel-reply": "final"})  # only the verdict or the rejection
        await intake.publish(message, "submit.aio-pika")  # raises if it is nacked or unroutable
        return json.loads((await asyncio.wait_for(replies.get(), 60)).body)


try:
    reply = asyncio.run(submit())
except asyncio.TimeoutError:
    sys.exit("no reply in a minute")
if reply["status"] == "rejected":
    sys.exit(f"rejected: {reply['error']['detail']}")
for warning in reply.get("warnings", []):
    print(f"warning: {warning}", file=sys.stderr)
print(reply["verdict"])
sys.exit(reply["verdict"] != "AC")
