//! Converts between lapin's message types and the intake's.

use judging::ids::Timestamp;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldTable, ShortString};

use super::opened::TRACEPARENT;
use super::{HeaderValue, IncomingMessage, Reply};
use crate::messages::{string_value as text_of, with_header};
use crate::publisher::Message;

/// Converts a delivery. Moves its body out to avoid a copy.
#[must_use]
pub fn from_delivery(delivery: &mut Delivery, arrived_at: Timestamp) -> IncomingMessage {
    let properties = &delivery.properties;
    let headers = properties.headers().as_ref().map(|table| {
        table
            .inner()
            .iter()
            .map(|(name, value)| (name.as_str().to_owned(), header(value)))
            .collect()
    });
    IncomingMessage {
        content_type: text(properties.content_type()),
        content_encoding: text(properties.content_encoding()),
        delivery_mode: *properties.delivery_mode(),
        message_id: text(properties.message_id()),
        kind: text(properties.kind()),
        timestamp: *properties.timestamp(),
        app_id: text(properties.app_id()),
        user_id: text(properties.user_id()),
        correlation_id: text(properties.correlation_id()),
        reply_to: text(properties.reply_to()),
        priority: *properties.priority(),
        expiration: text(properties.expiration()),
        headers: headers.unwrap_or_default(),
        body: std::mem::take(&mut delivery.data),
        arrived_at,
    }
}

/// Estimates the memory of decoded headers, which can be thirty times their size on the wire.
pub(super) fn header_bytes(properties: &BasicProperties) -> usize {
    properties.headers().as_ref().map_or(0, table_bytes)
}

fn table_bytes(table: &FieldTable) -> usize {
    // A node of the B-tree, which has at least five entries unless it is the only one.
    let nodes = 640 * table.inner().len().div_ceil(5);
    let entries = table.inner().iter();
    let contents = entries.map(|(name, value)| name.as_str().len() + value_bytes(value));
    nodes + contents.sum::<usize>()
}

fn value_bytes(value: &AMQPValue) -> usize {
    let content = match value {
        AMQPValue::ShortString(text) => text.as_str().len(),
        AMQPValue::LongString(text) => text.as_bytes().len(),
        AMQPValue::ByteArray(bytes) => bytes.as_slice().len(),
        AMQPValue::FieldArray(all) => all.as_slice().iter().map(value_bytes).sum(),
        AMQPValue::FieldTable(table) => table_bytes(table),
        _ => 0,
    };
    size_of::<AMQPValue>() + content
}

fn text(property: &Option<ShortString>) -> Option<String> {
    property.as_ref().map(|text| text.as_str().to_owned())
}

fn header(value: &AMQPValue) -> HeaderValue {
    match value {
        AMQPValue::ShortString(text) => HeaderValue::Text(text.as_str().to_owned()),
        AMQPValue::LongString(text) => match std::str::from_utf8(text.as_bytes()) {
            Ok(text) => HeaderValue::Text(text.to_owned()),
            Err(_) => HeaderValue::Other,
        },
        AMQPValue::Boolean(flag) => HeaderValue::Boolean(*flag),
        _ => HeaderValue::Other,
    }
}

/// Converts a reply into a message to its queue.
#[must_use]
pub fn message_from_reply(reply: Reply) -> Message {
    let mut properties = BasicProperties::default()
        .with_content_type("application/json".into())
        .with_content_encoding("utf-8".into())
        .with_type(reply.kind.into())
        .with_app_id("gavel".into());
    // An id from a body may be too long for an AMQP property. Such an id is invalid and is omitted.
    if let Some(id) = reply.correlation_id.and_then(short) {
        properties = properties.with_correlation_id(id);
    }
    if let Some(id) = reply.message_id.and_then(short) {
        properties = properties.with_message_id(id);
    }
    Message {
        exchange: String::new(),
        key: reply.queue,
        body: reply.body.to_string().into_bytes(),
        properties,
    }
}

/// Adds the request's `traceparent` header (W3C Trace Context) to a message.
#[must_use]
pub fn with_traceparent(message: Message, traceparent: Option<&str>) -> Message {
    let Some(traceparent) = traceparent else {
        return message;
    };
    Message {
        properties: with_header(message.properties, TRACEPARENT, text_of(traceparent)),
        ..message
    }
}

fn short(text: String) -> Option<ShortString> {
    ShortString::try_new(text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_headers_count_with_their_decoded_size() {
        let list = AMQPValue::FieldArray(vec![AMQPValue::Void; 1000].into());
        let properties = with_header(BasicProperties::default(), "list", list);
        assert!(header_bytes(&properties) > 1000 * size_of::<AMQPValue>());
        assert_eq!(header_bytes(&BasicProperties::default()), 0);
    }
}
