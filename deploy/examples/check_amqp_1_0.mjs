// The part of deploy/examples/check that sends each form of a request over AMQP 1.0, and reads the
// replies from each kind of temporary queue. AMQP_URL is that of a producer of the tenant acme.
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import amqp from 'amqplib';
import rhea from 'rhea';

const url = new URL(process.env.AMQP_URL);
const { username, password } = url;
const connection = rhea.connect({ host: url.hostname, port: url.port, username, password, reconnect: false });
const sender = connection.open_sender('/exchanges/gavel.v1.intake/submit.check');
await once(sender, 'sendable');

async function openReceiver(options) {
  const receiver = connection.open_receiver(options);
  await once(receiver, 'receiver_open');
  return receiver;
}

// Names a queue as RabbitMQ's own clients do. rhea cannot declare one.
async function declareClientNamedQueue() {
  const name = `client.gen-${randomBytes(16).toString('base64url')}`;
  const declaring = await amqp.connect(url.href);
  await (await declaring.createChannel()).assertQueue(name);
  await declaring.close();
  return `/queues/${name}`;
}

// Returns the type and the body of the final reply.
async function request(receiver, fields) {
  const id = randomUUID();
  sender.send({
    durable: true, message_id: id, user_id: username, reply_to: receiver.source.address,
    application_properties: { 'x-gavel-reply': 'final' }, ...fields,
  });
  const [{ message }] = await once(receiver, 'message');
  assert.equal(message.correlation_id, id);
  return { type: message.message_annotations['x-basic-type'], ...JSON.parse(message.body.content) };
}

const asBytes = (body) => ({ body: rhea.message.data_section(Buffer.from(JSON.stringify(body))), content_type: 'application/json' });
const asString = (body) => ({ body: JSON.stringify(body) });
const submission = { problem: 'hello', language: 'python3', source: `print(f'Hello, {input()}!') # ${'é'.repeat(300)}` };
const run = { language: 'python3', source: 'print(6 * 7)' };

const clientNamed = await openReceiver(await declareClientNamedQueue());
const brokerNamed = await openReceiver({ source: { dynamic: true, expiry_policy: 'link-detach', capabilities: ['temporary-queue'] } });
for (const receiver of [clientNamed, brokerNamed]) {
  for (const form of [asString, asBytes]) {
    assert.partialDeepStrictEqual(await request(receiver, form(submission)), { type: 'submission.judged.v1', tenant: 'acme', verdict: 'AC' });
  }
}

const finished = { type: 'run.finished.v1', stdout: '42\n' };
for (const form of [asString, asBytes]) {
  assert.partialDeepStrictEqual(await request(clientNamed, { ...form({ ...run, stdin: '' }), subject: 'run.create.v1' }), finished);
}
const annotated = { ...asBytes(run), message_annotations: { 'x-basic-type': 'run.create.v1' } };
assert.partialDeepStrictEqual(await request(clientNamed, annotated), finished);

for (const [fields, remedy] of [
  [{ ...asString(run), subject: 'run.create.v1' }, /for a run, add the field stdin/],
  [{ body: submission }, /send the request as JSON/],
  [{ ...asString(submission), durable: false }, /in AMQP 1.0, durable/],
  [{ ...asString(submission), user_id: undefined }, /set its property user_id/],
]) {
  assert.match((await request(clientNamed, fields)).error.detail, remedy);
}
connection.close();
