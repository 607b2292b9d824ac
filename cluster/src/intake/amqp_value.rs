//! Unwraps the body of an AMQP 1.0 producer that has sent a value, such as a string.
//!
//! The broker converts its other messages completely. It passes a value on as an encoded section,
//! and replaces the message's type with one that says so.

use std::borrow::Cow;

use super::{Code, IncomingMessage, ProblemDetails};
use crate::broker::value_body;

/// The type that the broker gives such a message.
const ENCODED: &str = "amqp-1.0";

/// Whether the body is an encoded section.
pub(super) fn is_encoded(incoming: &IncomingMessage) -> bool {
    incoming.kind.as_deref() == Some(ENCODED)
}

/// Returns the message with a plain body.
pub(super) fn decoded(
    incoming: &IncomingMessage,
) -> Result<Cow<'_, IncomingMessage>, ProblemDetails> {
    if !is_encoded(incoming) {
        return Ok(Cow::Borrowed(incoming));
    }
    let body = value_body(&incoming.body).ok_or_else(|| {
        let message = "the body is an AMQP 1.0 map, list or other value: \
                       send the request as JSON, in a string or in bytes";
        ProblemDetails::new(Code::UnsupportedMediaType, message)
    })?;
    // The standard advises against a content type for values, and some clients cannot set one.
    let content_type = incoming.content_type.as_deref();
    Ok(Cow::Owned(IncomingMessage {
        kind: None,
        content_type: Some(content_type.unwrap_or("application/json").to_owned()),
        body: body.to_vec(),
        ..incoming.clone()
    }))
}
