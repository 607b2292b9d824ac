// Submits a Python program for the problem hello with NestJS's ClientProxy.send() and prints the
// verdict. In an application, register the client with
// ClientsModule.register([{ name: 'GAVEL', customClass: GavelClient, options }]).
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Logger } from '@nestjs/common';
import { ClientRMQ, RmqRecordBuilder } from '@nestjs/microservices';
import { firstValueFrom } from 'rxjs';

const url = process.env.AMQP_URL ?? 'amqp://guest:guest@localhost:5672/%2f';
const request = { problem: 'hello', language: 'python3', source: readFileSync(process.argv[2], 'utf8') };
const end = (code, text) => { (code ? console.error : console.log)(text); process.exit(code); };

// ClientRMQ declares the exchange even with noAssert, and producers may not do that.
class GavelClient extends ClientRMQ {
  async setupChannel(channel, resolve) {
    // ClientRMQ ignores returned messages, so fail the send() that waits for this one.
    channel.on('return', ({ properties }) =>
      this.routingMap.get(properties.correlationId)?.({ err: new Error('no queue is bound to the intake exchange') }));
    await this.consumeChannel(channel);
    resolve();
  }
}

const options = {
  urls: [url],
  exchange: process.env.GAVEL_INTAKE ?? 'gavel.v1.intake',
  wildcards: true, // publishes to the exchange, with the pattern as the routing key
  persistent: true,
};
const record = new RmqRecordBuilder(request).setOptions({
  messageId: randomUUID(), // idempotency key: reuse it when you retry
  userId: decodeURIComponent(new URL(url).username), mandatory: true,
}).build();

Logger.overrideLogger(['error']);
setTimeout(() => end(1, 'no reply in a minute'), 60_000);
const reply = await firstValueFrom(new GavelClient(options).send('submit.nestjs', record))
  .catch((error) => end(1, (error.err ?? error).message));
if (reply.status === 'rejected') end(1, `rejected: ${reply.error.detail}`);
end(reply.verdict === 'AC' ? 0 : 1, reply.verdict);
