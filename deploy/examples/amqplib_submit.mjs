// Submits a Python program for the problem hello and prints the verdict. Uses amqplib with
// publisher confirms and direct reply-to. If you use your own reply queue, name it
// gavel.reply.USER.* and set userId to USER. Otherwise no reply is sent.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import amqp from 'amqplib';

const url = process.env.AMQP_URL ?? 'amqp://guest:guest@localhost:5672/%2f';
const exchange = process.env.GAVEL_INTAKE ?? 'gavel.v1.intake';
const order = { problem: 'hello', language: 'python3', source: readFileSync(process.argv[2], 'utf8') };
const end = (code, text) => { (code ? console.error : console.log)(text); process.exit(code); };

const connection = await amqp.connect(url);
const channel = await connection.createConfirmChannel();
channel.on('return', () => end(1, 'no queue is bound to the intake exchange'));
channel.on('error', (error) => end(1, error.message));
await channel.consume('amq.rabbitmq.reply-to', ({ properties, content }) => {
  const reply = JSON.parse(content);
  if (properties.type === 'submission.rejected.v1') end(1, `rejected: ${reply.error.detail}`);
  if (properties.type === 'submission.judged.v1') end(reply.verdict === 'AC' ? 0 : 1, reply.verdict);
}, { noAck: true });
channel.publish(exchange, 'submit.amqplib', Buffer.from(JSON.stringify(order)), {
  contentType: 'application/json', persistent: true, mandatory: true, type: 'submission.create.v1',
  messageId: randomUUID(), // idempotency key: reuse it when you retry
  userId: decodeURIComponent(new URL(url).username), replyTo: 'amq.rabbitmq.reply-to',
});
await channel.waitForConfirms(); // throws when the intake is full
setTimeout(() => end(1, 'no reply in a minute'), 60_000);
