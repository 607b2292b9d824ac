//! Parks a rejected message: builds a copy with the reason, for operators.
//!
//! Invariants: the copy reaches exactly one queue regardless of its headers, its headers fit into
//! one frame, and its size is bounded.

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldArray, FieldTable, LongString, ShortString};

use super::origin::{FOR, sender};
use super::{IncomingMessage, IntakeBounds, ProblemDetails};
use crate::publisher::Message;
use crate::topology::Topology;

/// The routing key of the queue of invalid messages.
const KEY: &str = "invalid";
/// Larger header tables are dropped, because with our additions they might exceed one frame (128
/// KiB).
const HEADER_BYTES: usize = 64 << 10;
/// Headers that are not copied from the producer. The broker treats `CC` and `BCC` as additional
/// routing keys, so a producer could route the gateway's copy to the dead job queue. `x-death`
/// marks messages that the broker itself dead-lettered.
const OF_OTHERS: [&str; 4] = ["CC", "BCC", "x-death", FOR];

/// Builds the copy. An oversized body is truncated, since it could not be replayed anyway.
pub(super) fn copy(
    topology: &Topology,
    gateway: &str,
    original: &BasicProperties,
    incoming: &IncomingMessage,
    problem: &ProblemDetails,
    bounds: &IntakeBounds,
) -> Message {
    let max = bounds.body_bytes;
    let mut headers = kept(original.headers().as_ref());
    let mut note = |name: &str, value: &str| {
        headers.insert(name.into(), AMQPValue::LongString(value.into()));
    };
    note("x-gavel-error", &problem.to_json());
    note("x-gavel-gateway", gateway);
    // The gateway publishes the copy, so the broker would reject the producer's name in `user_id`.
    if let Some(user) = sender(incoming, bounds) {
        note(FOR, user);
    }
    let bytes = incoming.body.len();
    if bytes > max {
        note("x-gavel-body-bytes", &bytes.to_string());
    }
    Message {
        exchange: topology.dead_letter_exchange(),
        key: KEY.to_owned(),
        body: incoming.body[..bytes.min(max)].to_vec(),
        properties: properties(original).with_headers(headers),
    }
}

/// Copies the properties that still apply. `expiration` is dropped so that the copy does not
/// expire.
fn properties(original: &BasicProperties) -> BasicProperties {
    let texts: [(&Option<ShortString>, With); 7] = [
        (original.content_type(), BasicProperties::with_content_type),
        (
            original.content_encoding(),
            BasicProperties::with_content_encoding,
        ),
        (original.message_id(), BasicProperties::with_message_id),
        (original.kind(), BasicProperties::with_type),
        (original.app_id(), BasicProperties::with_app_id),
        (
            original.correlation_id(),
            BasicProperties::with_correlation_id,
        ),
        (original.reply_to(), BasicProperties::with_reply_to),
    ];
    let mut copied = BasicProperties::default();
    for (text, with) in texts {
        if let Some(text) = text {
            copied = with(copied, text.clone());
        }
    }
    match original.timestamp() {
        Some(at) => copied.with_timestamp(*at),
        None => copied,
    }
}

type With = fn(BasicProperties, ShortString) -> BasicProperties;

fn kept(headers: Option<&FieldTable>) -> FieldTable {
    match headers {
        Some(headers) if table_bytes(headers) <= HEADER_BYTES => headers
            .inner()
            .iter()
            .filter(|(name, _)| !OF_OTHERS.contains(&name.as_str()))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect::<std::collections::BTreeMap<_, _>>()
            .into(),
        Some(_) => {
            let mut left_out = FieldTable::default();
            left_out.insert("x-gavel-headers-left-out".into(), AMQPValue::Boolean(true));
            left_out
        }
        None => FieldTable::default(),
    }
}

/// Estimates the encoded size, erring on the high side.
fn table_bytes(table: &FieldTable) -> usize {
    table
        .inner()
        .iter()
        .map(|(name, value)| 2 + name.as_str().len() + value_bytes(value))
        .sum()
}

fn value_bytes(value: &AMQPValue) -> usize {
    let inner = match value {
        AMQPValue::ShortString(text) => text.as_str().len(),
        AMQPValue::LongString(text) => LongString::len(text),
        AMQPValue::ByteArray(bytes) => bytes.len(),
        AMQPValue::FieldArray(list) => FieldArray::as_slice(list).iter().map(value_bytes).sum(),
        AMQPValue::FieldTable(table) => table_bytes(table),
        _ => 0,
    };
    inner + 10
}

#[cfg(test)]
mod tests {
    use super::super::Code;
    use super::*;

    fn parked(headers: &[(&str, AMQPValue)], body: Vec<u8>) -> Message {
        let mut table = FieldTable::default();
        for (name, value) in headers {
            table.insert((*name).into(), value.clone());
        }
        let original = BasicProperties::default()
            .with_user_id("school".into())
            .with_expiration("1".into())
            .with_message_id("17".into())
            .with_headers(table);
        let incoming = IncomingMessage {
            user_id: Some("school".to_owned()),
            body,
            ..IncomingMessage::default()
        };
        let problem = ProblemDetails::new(Code::MalformedJson, "no");
        copy(
            &Topology::default(),
            "g1",
            &original,
            &incoming,
            &problem,
            &IntakeBounds {
                body_bytes: 8,
                ..IntakeBounds::default()
            },
        )
    }

    fn names(message: &Message) -> Vec<String> {
        let headers = message.properties.headers().as_ref().unwrap();
        headers.inner().keys().map(ToString::to_string).collect()
    }

    #[test]
    fn parked_copy_drops_its_cc_headers_and_expiration() {
        let key = AMQPValue::FieldArray(vec![AMQPValue::LongString("dead".into())].into());
        let headers = [
            ("CC", key.clone()),
            ("BCC", key),
            (FOR, AMQPValue::LongString("another".into())),
            ("x-own", AMQPValue::Boolean(true)),
        ];
        let message = parked(&headers, b"{".to_vec());
        assert_eq!(
            names(&message),
            [
                "x-gavel-error",
                "x-gavel-gateway",
                "x-gavel-user-id",
                "x-own"
            ]
        );
        assert_eq!(
            (message.exchange.as_str(), message.key.as_str()),
            ("gavel.v1.dlx", "invalid")
        );
        let properties = &message.properties;
        assert_eq!(properties.message_id().as_ref().unwrap().as_str(), "17");
        assert_eq!(
            (properties.expiration(), properties.user_id()),
            (&None, &None)
        );
    }

    #[test]
    fn parked_copy_is_limited_in_size() {
        let large = AMQPValue::FieldArray(
            vec![AMQPValue::LongString("x".repeat(HEADER_BYTES).into())].into(),
        );
        let message = parked(&[("x-own", large)], b"123456789".to_vec());
        assert_eq!(message.body, b"12345678");
        assert_eq!(
            names(&message),
            [
                "x-gavel-body-bytes",
                "x-gavel-error",
                "x-gavel-gateway",
                "x-gavel-headers-left-out",
                "x-gavel-user-id"
            ]
        );
    }
}
