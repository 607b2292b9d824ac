//! Parses CloudEvents 1.0. The official binding is for AMQP 1.0. Both of its modes are accepted
//! over AMQP 0.9.1, with the attribute prefixes in common use: `cloudEvents:` and `cloudEvents_`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use judging::times::parse_time;
use serde_json::{Map, Value};

use super::opened::{Opened, check_media_type, is_media_type, json, object, of_properties};
use super::{Code, IncomingMessage, ProblemDetails};

const STRUCTURED: &str = "application/cloudevents+json";
const PREFIXES: [&str; 2] = ["cloudEvents:", "cloudEvents_"];

/// Whether the message uses structured mode, with the attributes in the body.
pub(super) fn is_structured(incoming: &IncomingMessage) -> bool {
    is_media_type(
        incoming.content_type.as_deref().unwrap_or_default(),
        STRUCTURED,
    )
}

/// Whether the message uses binary mode, with the attributes in the headers.
pub(super) fn is_binary(incoming: &IncomingMessage) -> bool {
    header(incoming, "specversion").is_some()
}

/// Unwraps an event in structured mode.
pub(super) fn open_structured(incoming: &IncomingMessage) -> Result<Opened, ProblemDetails> {
    check_media_type(incoming, STRUCTURED)?;
    let mut event = object(json(&incoming.body)?, "")?;
    let opened = attributes(incoming, |name| match event.get(name) {
        Some(Value::String(text)) => Some(text.clone()),
        _ => None,
    })?;
    let (data, root) = data(&mut event)?;
    Ok(Opened {
        body: object(data, root)?,
        root,
        ..opened
    })
}

fn data(event: &mut Map<String, Value>) -> Result<(Value, &'static str), ProblemDetails> {
    match (event.remove("data"), event.remove("data_base64")) {
        (Some(data), None) => Ok((data, "/data")),
        (None, Some(Value::String(encoded))) => {
            let bytes = STANDARD.decode(encoded.as_bytes()).map_err(|error| {
                let message = format!("data_base64 is not base64: {error}");
                ProblemDetails::new(Code::InvalidRequest, message).with_pointer("/data_base64")
            })?;
            Ok((json(&bytes)?, "/data_base64"))
        }
        _ => Err(ProblemDetails::new(
            Code::InvalidRequest,
            "the event must have either data or data_base64",
        )),
    }
}

/// Unwraps an event in binary mode.
pub(super) fn open_binary(incoming: &IncomingMessage) -> Result<Opened, ProblemDetails> {
    check_media_type(incoming, "application/json")?;
    let opened = attributes(incoming, |name| header(incoming, name))?;
    Ok(Opened {
        body: object(json(&incoming.body)?, "")?,
        ..opened
    })
}

fn header(incoming: &IncomingMessage, name: &str) -> Option<String> {
    PREFIXES
        .iter()
        .find_map(|prefix| incoming.text_header(&format!("{prefix}{name}")))
        .map(ToOwned::to_owned)
}

/// Reads the attributes through `get`. They override AMQP properties, because the producer set them
/// explicitly.
fn attributes(
    incoming: &IncomingMessage,
    get: impl Fn(&str) -> Option<String>,
) -> Result<Opened, ProblemDetails> {
    if get("specversion").as_deref() != Some("1.0") {
        let message = "specversion of an event should be \"1.0\"";
        return Err(ProblemDetails::new(Code::InvalidRequest, message));
    }
    if let Some(kind) = get("datacontenttype")
        && !is_media_type(&kind, "application/json")
    {
        let message = "datacontenttype should be application/json";
        return Err(ProblemDetails::new(Code::UnsupportedMediaType, message));
    }
    let (Some(id), Some(kind), Some(source)) = (get("id"), get("type"), get("source")) else {
        let message = "the event must have id, type and source";
        return Err(ProblemDetails::new(Code::InvalidRequest, message));
    };
    let properties = of_properties(incoming);
    Ok(Opened {
        kind: Some(kind),
        correlation_id: properties.correlation_id.or_else(|| Some(id.clone())),
        message_id: Some(id),
        tenant_hint: Some(source.clone()),
        source: Some(source),
        sent_at: get("time")
            .as_deref()
            .and_then(parse_time)
            .or(properties.sent_at),
        traceparent: get("traceparent").or(properties.traceparent),
        ..of_properties(incoming)
    })
}
