// Submits a Python program for the problem hello over AMQP 1.0 and prints the verdict. Uses rhea
// with direct reply-to, which needs RabbitMQ 4.2.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import rhea from 'rhea';

const url = new URL(process.env.AMQP_URL ?? 'amqp://guest:guest@localhost:5672');
const [username, password] = [url.username, url.password].map(decodeURIComponent);
const order = { problem: 'hello', language: 'python3', source: readFileSync(process.argv[2], 'utf8') };
const end = (code, text) => { (code ? console.error : console.log)(text); process.exit(code); };

const connection = rhea.connect({ host: url.hostname, port: url.port || 5672, username, password });
const replies = connection.open_receiver({
  source: { dynamic: true, expiry_policy: 'link-detach', capabilities: ['rabbitmq:volatile-queue'] },
  snd_settle_mode: 1, // settled
});
replies.on('message', ({ message }) => {
  const reply = JSON.parse(message.body.content);
  if (reply.status === 'rejected') end(1, `rejected: ${reply.error.detail}`);
  end(reply.verdict === 'AC' ? 0 : 1, reply.verdict);
});
replies.once('receiver_open', () => {
  const sender = connection.open_sender('/exchanges/gavel.v1.intake/submit.rhea');
  sender.on('rejected', () => end(1, 'the intake is full'));
  sender.on('released', () => end(1, 'no queue is bound to the intake exchange'));
  sender.once('sendable', () => sender.send({
    body: JSON.stringify(order), durable: true,
    message_id: randomUUID(), // idempotency key: reuse it when you retry
    user_id: username, reply_to: replies.source.address,
    application_properties: { 'x-gavel-reply': 'final' },
  }));
});
setTimeout(() => end(1, 'no reply in a minute'), 60_000);
