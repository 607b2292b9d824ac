//! Parses Celery task messages (protocol 2), as sent by
//! `app.send_task("gavel.submit", kwargs={...})`.
//!
//! Headers hold the task's name and id. The body is `[args, kwargs, embed]`, and the keyword
//! arguments are the request. Protocol:
//! <https://docs.celeryq.dev/en/stable/internals/protocol.html>.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use judging::times::parse_time;
use serde_json::Value;

use super::opened::{
    CREATE, CREATE_RUN, Opened, check_media_type, json, object, of_properties, shortened,
};
use super::{Code, HeaderValue, IncomingMessage, ProblemDetails};
use crate::messages::ReplyForm;

/// The task that creates a submission.
const SUBMIT: &str = "gavel.submit";
/// The task that creates a run.
const RUN: &str = "gavel.run";

/// Whether the message is a Celery task.
pub(super) fn is_call(incoming: &IncomingMessage) -> bool {
    incoming.text_header("task").is_some()
}

/// Extracts the keyword arguments of a task.
pub(super) fn open(incoming: &IncomingMessage) -> Result<Opened, ProblemDetails> {
    let kind = match incoming.text_header("task").unwrap_or_default() {
        SUBMIT => CREATE,
        RUN => CREATE_RUN,
        task => {
            let message = format!("unknown task {:?}: use {SUBMIT} or {RUN}", shortened(task));
            return Err(ProblemDetails::new(Code::UnknownType, message));
        }
    };
    check_media_type(incoming, "application/json")?;
    if let Some(compression) = incoming.text_header("compression") {
        let message = format!("compression {:?} is not supported", shortened(compression));
        return Err(ProblemDetails::new(Code::UnsupportedMediaType, message));
    }
    if incoming.text_header("eta").is_some() {
        let message = "eta and countdown are not supported: send the task when it is due";
        return Err(ProblemDetails::new(Code::InvalidRequest, message));
    }
    let kwargs = named_arguments(json(&bytes(incoming)?)?)?;
    let id = task_id(incoming);
    Ok(Opened {
        kind: Some(kind.to_owned()),
        message_id: id.clone(),
        correlation_id: id,
        body: object(kwargs, "/1")?,
        root: "/1",
        form: ReplyForm::Celery,
        expects_one_reply: true,
        silent: incoming.headers.get("ignore_result") == Some(&HeaderValue::Boolean(true)),
        // kombu sets the priority to 0 when the sender specifies none.
        priority: incoming.priority.filter(|priority| *priority > 0),
        expires_at: incoming.text_header("expires").map(expiry).transpose()?,
        ..of_properties(incoming)
    })
}

/// Returns Celery's id of the task.
pub(super) fn task_id(incoming: &IncomingMessage) -> Option<String> {
    incoming
        .text_header("id")
        .map(ToOwned::to_owned)
        .or_else(|| incoming.correlation_id.clone())
}

/// Returns the body, decoded if a kombu transport has marked it as base64.
fn bytes(incoming: &IncomingMessage) -> Result<Vec<u8>, ProblemDetails> {
    match incoming.text_header("body_encoding") {
        Some("base64") => STANDARD.decode(&incoming.body).map_err(|error| {
            let message = format!("the body is not base64: {error}");
            ProblemDetails::new(Code::MalformedJson, message)
        }),
        _ => Ok(incoming.body.clone()),
    }
}

fn named_arguments(body: Value) -> Result<Value, ProblemDetails> {
    let wrong = |message: &str| ProblemDetails::new(Code::InvalidRequest, message);
    let Value::Array(mut parts) = body else {
        return Err(wrong("a Celery body must be [args, kwargs, embed]").with_pointer(""));
    };
    if parts.len() != 3 {
        return Err(wrong("a Celery body must be [args, kwargs, embed]").with_pointer(""));
    }
    if parts[0].as_array().is_none_or(|args| !args.is_empty()) {
        return Err(wrong("args must be empty: use keyword arguments").with_pointer("/0"));
    }
    Ok(parts.swap_remove(1))
}

fn expiry(text: &str) -> Result<judging::ids::Timestamp, ProblemDetails> {
    parse_time(text).ok_or_else(|| {
        let message = format!(
            "expires must be a time with a time zone, not {:?}",
            shortened(text)
        );
        ProblemDetails::new(Code::InvalidProperty, message)
    })
}
