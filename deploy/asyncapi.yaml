# The contract for submitting programs over RabbitMQ (AMQP 0.9.1). deploy/contract validates it with
# the AsyncAPI parser, and the examples against the schemas. Tests check both against the code.
asyncapi: 3.0.0
id: urn:gavel:intake:v1
info:
  title: Gavel over RabbitMQ
  version: 1.0.0
  license: {name: Apache-2.0}
  description: |
    Publish a `submission.create.v1` to the exchange `gavel.v1.intake` with a routing key that
    begins with `submit.`. Make it persistent and mandatory, and use publisher confirms. The broker
    responds with one of these:

    - **ack**: the message is stored and will be read at least once. Gavel deduplicates by
      `messageId`, so if you are unsure, send the message again with the same id.
    - **nack**: the intake queue is full. Retry with backoff.
    - **return**: no queue is bound to this routing key.

    Replies go to the queue in `replyTo`. You receive `submission.accepted.v1` once the submission
    is stored and then `submission.judged.v1`, or else `submission.rejected.v1`. A verdict may
    arrive twice, and it is dropped if your queue does not accept it for a minute. The authoritative
    state is at `GET /api/v1/submissions/{id}`. A repeated message gets its replies again, including
    the verdict as soon as there is one. After a restart, repeat your pending messages to receive
    their verdicts in your new queue.

    Set `user_id` to the user name of your connection. The broker rejects any other value, and the
    submission counts for that user. An invalid message is kept in the queue `gavel.v1.invalid` with
    the reason, and is not retried. `expiration` says how long you need the verdict, counted from
    `timestamp` or, without one, from when the message is read.

    Celery tasks (message protocol 2, task `gavel.submit`, the fields as keyword arguments) and
    CloudEvents 1.0 (structured, or binary with the header prefix `cloudEvents:` or `cloudEvents_`)
    are also accepted.

    A producer NAME needs these permissions, which also suffice for direct reply-to: configure `^$`,
    write `^gavel\.v1\.intake$`, read `^gavel\.reply\.NAME\..*$`. Queues named by the broker or by
    Celery can also be reply queues, if the producer is allowed to declare them.
defaultContentType: application/json
servers:
  broker:
    host: localhost:5672
    protocol: amqp
    protocolVersion: 0.9.1
    description: RabbitMQ 3.10 or later
    security:
      - type: userPassword
channels:
  intake:
    address: submit.{producer}
    title: Intake
    description: Any routing key that begins with `submit.`. The rest is informational.
    servers: [{$ref: '#/servers/broker'}]
    parameters:
      producer: {description: Any label that the producer chooses.}
    messages:
      create: {$ref: '#/components/messages/create'}
    bindings:
      amqp:
        bindingVersion: 0.3.0
        is: routingKey
        exchange: {name: gavel.v1.intake, type: topic, durable: true, autoDelete: false, vhost: /}
  intakeQueue:
    address: gavel.v1.intake
    title: Queue behind the intake
    description: Bound to `submit.#` and consumed by gateways. Producers do not use it directly.
    servers: [{$ref: '#/servers/broker'}]
    messages:
      create: {$ref: '#/components/messages/create'}
    bindings:
      amqp:
        bindingVersion: 0.3.0
        is: queue
        queue: {name: gavel.v1.intake, durable: true, exclusive: false, autoDelete: false, vhost: /}
    # The AMQP binding object has no field for queue arguments.
    x-rabbitmq-arguments:
      x-queue-type: quorum
      x-delivery-limit: 5
      x-max-length: 5000
      x-max-length-bytes: 268435456
      x-overflow: reject-publish
      x-dead-letter-exchange: gavel.v1.dlx
      x-dead-letter-routing-key: invalid
      x-dead-letter-strategy: at-least-once
  replies:
    address: null
    title: Replies
    description: |
      Replies go through the default exchange to the queue in `replyTo`. Allowed are
      `amq.rabbitmq.reply-to` (direct reply-to), a queue named by the broker (`amq.gen-...`) or by
      Celery (a UUID), `gavel.reply.NAME...` with the producer's own name, and any prefixes that the
      operator has configured. The verdict may arrive before `submission.accepted.v1`.
    servers: [{$ref: '#/servers/broker'}]
    messages:
      accepted: {$ref: '#/components/messages/accepted'}
      rejected: {$ref: '#/components/messages/rejected'}
      judged: {$ref: '#/components/messages/judged'}
    bindings:
      amqp:
        bindingVersion: 0.3.0
        is: queue
        queue: {durable: false, exclusive: true, autoDelete: true, vhost: /}
operations:
  submit:
    action: receive
    title: Submit a program
    channel: {$ref: '#/channels/intake'}
    messages: [{$ref: '#/channels/intake/messages/create'}]
    bindings:
      amqp: {bindingVersion: 0.3.0, deliveryMode: 2, mandatory: true, timestamp: true, ack: true}
    reply:
      address: {location: '$message.header#/replyTo'}
      channel: {$ref: '#/channels/replies'}
      messages:
        - {$ref: '#/channels/replies/messages/accepted'}
        - {$ref: '#/channels/replies/messages/rejected'}
        - {$ref: '#/channels/replies/messages/judged'}
components:
  messages:
    create:
      name: submission.create.v1
      title: A program to be judged
      contentType: application/json
      headers:
        type: object
        description: |
          The properties of AMQP, by their names in camel case, and headers. `contentType` is `application/json`, `contentEncoding` absent
          or `utf-8`, `deliveryMode` 2, `type` absent or `submission.create.v1`.
        required: [messageId, deliveryMode]
        properties:
          messageId: {type: string, pattern: '^[A-Za-z0-9._:-]{1,64}$', description: 'The idempotency key: reuse it when retrying. Unique per producer, and with CloudEvents per source.'}
          deliveryMode: {const: 2}
          type: {const: submission.create.v1}
          userId: {type: string, description: The user name that the broker verified. It determines the tenant.}
          timestamp: {type: integer, description: 'The send time in seconds since the Unix epoch. In a contest it is the submission time.'}
          appId: {type: string}
          correlationId: {type: string, description: Echoed in replies; defaults to the message id.}
          replyTo: {type: string, description: The reply queue. Without it no replies are sent.}
          priority: {type: integer, minimum: 0, maximum: 9, description: '7 to 9 high, 4 to 6 normal, 0 to 3 low; capped at the maximum priority of the producer.'}
          expiration: {type: string, pattern: '^[0-9]{1,10}$', description: 'The time to live in milliseconds. A submission that expires after it was accepted ends as JE. If a message expires in the queue before a gateway reads it, the broker dead-letters it without a reply.'}
          traceparent: {type: string, pattern: '^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}', description: 'W3C Trace Context; replies have it too, and the judgehost logs it with the judgement.'}
          x-gavel-tenant: {type: string, pattern: '^[A-Za-z0-9._@:-]{1,64}$', description: The tenant to submit for. Only trusted producers may name another tenant.}
      payload: {$ref: './schemas/submission.create.v1.json'}
      bindings:
        amqp: {bindingVersion: 0.3.0, contentEncoding: utf-8, messageType: submission.create.v1}
    accepted:
      name: submission.accepted.v1
      title: The submission was accepted
      contentType: application/json
      correlationId: {$ref: '#/components/correlationIds/echoed'}
      headers: {$ref: '#/components/schemas/replyProperties'}
      payload: {$ref: './schemas/submission.accepted.v1.json'}
      bindings:
        amqp: {bindingVersion: 0.3.0, contentEncoding: utf-8, messageType: submission.accepted.v1}
    rejected:
      name: submission.rejected.v1
      title: The message was rejected
      contentType: application/json
      correlationId: {$ref: '#/components/correlationIds/echoed'}
      headers: {$ref: '#/components/schemas/replyProperties'}
      payload: {$ref: './schemas/submission.rejected.v1.json'}
      bindings:
        amqp: {bindingVersion: 0.3.0, contentEncoding: utf-8, messageType: submission.rejected.v1}
    judged:
      name: submission.judged.v1
      title: A judgement ended
      contentType: application/json
      correlationId: {$ref: '#/components/correlationIds/echoed'}
      headers: {$ref: '#/components/schemas/replyProperties'}
      payload: {$ref: './schemas/submission.judged.v1.json'}
      bindings:
        amqp: {bindingVersion: 0.3.0, contentEncoding: utf-8, messageType: submission.judged.v1}
  correlationIds:
    echoed: {location: '$message.header#/correlationId', description: 'The correlation id of the request, or its message id if it had none.'}
  schemas:
    replyProperties:
      type: object
      description: The properties of AMQP, by their names in camel case.
      required: [type, appId]
      properties:
        type: {type: string}
        appId: {const: gavel}
        messageId: {type: string, description: The same for each copy of the same reply.}
        correlationId: {type: string}
        traceparent: {type: string, description: Copied from the request. Absent from verdicts that were delayed by a gateway failure.}
