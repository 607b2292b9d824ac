//! Recreates the recorded exchanges, queues and messages of a broker over AMQP, which works with
//! any version of RabbitMQ.

use std::collections::BTreeMap;

use cluster::topology::DEFAULT_NAME_PREFIX;
use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::cluster::fixture::Fixture;
use crate::cluster::fixture::wire::PublishResult;

#[derive(Deserialize)]
pub(super) struct RecordedBroker {
    /// The type of each exchange.
    exchanges: BTreeMap<String, String>,
    queues: Vec<Queue>,
}

#[derive(Deserialize)]
struct Queue {
    name: String,
    arguments: Map<String, Value>,
    /// Exchanges with routing keys.
    bindings: Vec<(String, String)>,
    messages: Vec<Message>,
}

#[derive(Deserialize)]
struct Message {
    exchange: String,
    key: String,
    properties: Map<String, Value>,
    body: String,
}

/// Recreates the broker's state under the fixture's prefix.
pub(super) fn restore(fixture: &Fixture, recorded: RecordedBroker) {
    let wire = fixture.wire();
    let renamed = |name: &str| name.replace(DEFAULT_NAME_PREFIX, fixture.topology.prefix());
    for (name, kind) in &recorded.exchanges {
        wire.declare_exchange(&renamed(name), kind);
    }
    for queue in &recorded.queues {
        let name = renamed(&queue.name);
        wire.declare(&name, table(&queue.arguments, renamed));
        // A job is in the stream too. So that each copy reaches one queue with its original routing
        // key, only one queue is bound at a time.
        for (exchange, key) in &queue.bindings {
            wire.bind(&name, &renamed(exchange), key);
        }
        for message in &queue.messages {
            let exchange = renamed(&message.exchange);
            let properties = properties(&message.properties);
            let body = message.body.as_bytes();
            let result = wire.publish(&exchange, &message.key, properties, body);
            assert_eq!(result, PublishResult::Stored, "{name}");
        }
        for (exchange, key) in &queue.bindings {
            wire.unbind(&name, &renamed(exchange), key);
        }
    }
    for queue in &recorded.queues {
        for (exchange, key) in &queue.bindings {
            wire.bind(&renamed(&queue.name), &renamed(exchange), key);
        }
    }
}

fn properties(recorded: &Map<String, Value>) -> BasicProperties {
    let mut properties = BasicProperties::default();
    for (name, value) in recorded {
        let text = || value.as_str().unwrap().into();
        let number = || value.as_u64().unwrap();
        properties = match name.as_str() {
            "app_id" => properties.with_app_id(text()),
            "content_encoding" => properties.with_content_encoding(text()),
            "content_type" => properties.with_content_type(text()),
            "correlation_id" => properties.with_correlation_id(text()),
            "delivery_mode" => properties.with_delivery_mode(number().try_into().unwrap()),
            "headers" => properties.with_headers(table(value.as_object().unwrap(), str::to_owned)),
            "message_id" => properties.with_message_id(text()),
            "reply_to" => properties.with_reply_to(text()),
            "timestamp" => properties.with_timestamp(number()),
            "type" => properties.with_type(text()),
            "user_id" => properties.with_user_id(text()),
            _ => panic!("unknown property {name}"),
        };
    }
    properties
}

fn table(recorded: &Map<String, Value>, convert_text: impl Fn(&str) -> String) -> FieldTable {
    let mut table = FieldTable::default();
    for (name, value) in recorded {
        let value = match value {
            Value::String(text) => AMQPValue::LongString(convert_text(text).into()),
            Value::Bool(flag) => AMQPValue::Boolean(*flag),
            number => AMQPValue::LongLongInt(number.as_i64().unwrap()),
        };
        table.insert(name.as_str().into(), value);
    }
    table
}
