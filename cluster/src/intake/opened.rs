//! A message with its envelope removed, and the parsing helpers that all envelope formats share.

use judging::ids::Timestamp;
use judging::json::JsonError;
use serde_json::{Map, Value};

use super::{Code, IncomingMessage, ProblemDetails};
use crate::messages::ReplyForm;

/// The message type of a submission, which is the default.
pub(super) const CREATE: &str = "submission.create.v1";
/// The message type of a run.
pub(super) const CREATE_RUN: &str = "run.create.v1";

/// The fields of a request, with metadata from the envelope and the AMQP properties.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Opened {
    /// The message type.
    pub(super) kind: Option<String>,
    pub(super) message_id: Option<String>,
    /// The scope within which the producer's message id is unique.
    pub(super) source: Option<String>,
    pub(super) correlation_id: Option<String>,
    /// The fields of the request.
    pub(super) body: Map<String, Value>,
    /// The location of `body` in the message, as a JSON pointer.
    pub(super) root: &'static str,
    pub(super) form: ReplyForm,
    /// Whether the producer asked for no reply.
    pub(super) silent: bool,
    /// Whether the producer's client library takes the first reply for the result.
    pub(super) expects_one_reply: bool,
    pub(super) priority: Option<u8>,
    /// A suggested tenant. It applies only if the producer may impersonate others.
    pub(super) tenant_hint: Option<String>,
    pub(super) sent_at: Option<Timestamp>,
    pub(super) expires_at: Option<Timestamp>,
    pub(super) traceparent: Option<String>,
}

/// The W3C Trace Context header.
pub(super) const TRACEPARENT: &str = "traceparent";

/// Reads the metadata from the AMQP properties.
pub(super) fn of_properties(incoming: &IncomingMessage) -> Opened {
    Opened {
        kind: incoming.kind.clone(),
        message_id: incoming.message_id.clone(),
        correlation_id: incoming.correlation_id.clone(),
        priority: incoming.priority,
        sent_at: incoming.timestamp.and_then(from_seconds),
        traceparent: incoming.text_header(TRACEPARENT).map(ToOwned::to_owned),
        ..Opened::default()
    }
}

/// Returns the end of that second, so that nothing expires early.
fn from_seconds(seconds: u64) -> Option<Timestamp> {
    let ms = i64::try_from(seconds).ok()?.checked_mul(1000)?;
    Some(Timestamp(ms.checked_add(999)?))
}

/// Checks the content type and the content encoding.
pub(super) fn check_media_type(
    incoming: &IncomingMessage,
    wanted: &str,
) -> Result<(), ProblemDetails> {
    let kind = incoming.content_type.as_deref().unwrap_or_default();
    if !is_media_type(kind, wanted) {
        return Err(ProblemDetails::new(
            Code::UnsupportedMediaType,
            format!("content_type is {:?}, not {wanted}", shortened(kind)),
        ));
    }
    let encoding = incoming.content_encoding.as_deref().unwrap_or("utf-8");
    if ["utf-8", "utf8", "us-ascii", "identity"]
        .iter()
        .any(|known| encoding.eq_ignore_ascii_case(known))
    {
        return Ok(());
    }
    Err(ProblemDetails::new(
        Code::UnsupportedMediaType,
        format!("content_encoding is {:?}, not utf-8", shortened(encoding)),
    ))
}

/// Whether a content type is `wanted`, ignoring parameters.
pub(super) fn is_media_type(kind: &str, wanted: &str) -> bool {
    let kind = kind.split(';').next().unwrap_or_default().trim();
    kind.eq_ignore_ascii_case(wanted)
}

/// Reads bytes as JSON.
pub(super) fn json(bytes: &[u8]) -> Result<Value, ProblemDetails> {
    judging::json::parse(bytes).map_err(|error| match error {
        JsonError::Malformed(_) => ProblemDetails::new(
            Code::MalformedJson,
            format!("the body is not JSON: {error}"),
        ),
        JsonError::TooManyValues => ProblemDetails::new(
            Code::BodyTooLarge,
            format!("the body is too large: {error}"),
        ),
    })
}

/// Returns the fields of the JSON object at the pointer `root`.
pub(super) fn object(value: Value, root: &str) -> Result<Map<String, Value>, ProblemDetails> {
    match value {
        Value::Object(fields) => Ok(fields),
        _ => Err(
            ProblemDetails::new(Code::InvalidRequest, "expected a JSON object").with_pointer(root),
        ),
    }
}

/// Truncates untrusted text for use in an error message.
pub(super) fn shortened(text: &str) -> String {
    text.chars().take(64).collect()
}
