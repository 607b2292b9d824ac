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
use super::{Code, HeaderValue, Incoming, Problem};
use crate::messages::ReplyForm;

/// The task that creates a submission.
const SUBMIT: &str = "gavel.submit";
/// The task that creates a run.
const RUN: &str = "gavel.run";

/// Whether the message is a Celery task.
pub(super) fn is_call(incoming: &Incoming) -> bool {
    incoming.text("task").is_some()
}

/// Extracts the keyword arguments of a task.
pub(super) fn open(incoming: &Incoming) -> Result<Opened, Problem> {
    let kind = match incoming.text("task").unwrap_or_default() {
        SUBMIT => CREATE,
        RUN => CREATE_RUN,
        task => {
            let sentence = format!("unknown task {:?}: use {SUBMIT} or {RUN}", shortened(task));
            return Err(Problem::new(Code::UnknownType, sentence));
        }
    };
    check_media_type(incoming, "application/json")?;
    if let Some(compression) = incoming.text("compression") {
        let sentence = format!("compression {:?} is not supported", shortened(compression));
        return Err(Problem::new(Code::UnsupportedMediaType, sentence));
    }
    if incoming.text("eta").is_some() {
        let sentence = "eta and countdown are not supported: send the task when it is due";
        return Err(Problem::new(Code::InvalidRequest, sentence));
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
        expires_at: incoming.text("expires").map(expiry).transpose()?,
        ..of_properties(incoming)
    })
}

/// Returns Celery's id of the task.
pub(super) fn task_id(incoming: &Incoming) -> Option<String> {
    incoming
        .text("id")
        .map(ToOwned::to_owned)
        .or_else(|| incoming.correlation_id.clone())
}

/// Returns the body, decoded if a kombu transport has marked it as base64.
fn bytes(incoming: &Incoming) -> Result<Vec<u8>, Problem> {
    match incoming.text("body_encoding") {
        Some("base64") => STANDARD.decode(&incoming.body).map_err(|error| {
            let sentence = format!("the body is not base64: {error}");
            Problem::new(Code::MalformedJson, sentence)
        }),
        _ => Ok(incoming.body.clone()),
    }
}

fn named_arguments(body: Value) -> Result<Value, Problem> {
    let wrong = |sentence: &str| Problem::new(Code::InvalidRequest, sentence);
    let Value::Array(mut parts) = body else {
        return Err(wrong("a Celery body must be [args, kwargs, embed]").at(""));
    };
    if parts.len() != 3 {
        return Err(wrong("a Celery body must be [args, kwargs, embed]").at(""));
    }
    if parts[0].as_array().is_none_or(|args| !args.is_empty()) {
        return Err(wrong("args must be empty: use keyword arguments").at("/0"));
    }
    Ok(parts.swap_remove(1))
}

fn expiry(text: &str) -> Result<judging::ids::Timestamp, Problem> {
    parse_time(text).ok_or_else(|| {
        let sentence = format!(
            "expires must be a time with a time zone, not {:?}",
            shortened(text)
        );
        Problem::new(Code::InvalidProperty, sentence)
    })
}
