//! Parses the messages of NestJS's `ClientProxy`, whose body is `{"pattern", "data", "id"}`.
//!
//! Its `send()` completes with the first reply, so only the final reply is sent.

use serde_json::{Map, Value};

use super::opened::{CREATE, CREATE_RUN, Opened, object, of_properties};
use super::{IncomingMessage, ProblemDetails};

/// The pattern that creates a run. Every other pattern creates a submission.
const RUN: &str = "submit.run";

/// Whether a body has the fields of a NestJS message and no others.
pub(super) fn is_message(body: &Map<String, Value>) -> bool {
    let is_known = |name: &String| ["pattern", "data", "id"].contains(&name.as_str());
    body.contains_key("pattern") && body.contains_key("data") && body.keys().all(is_known)
}

/// Extracts the request from the field `data`.
pub(super) fn open(
    incoming: &IncomingMessage,
    mut body: Map<String, Value>,
) -> Result<Opened, ProblemDetails> {
    let outer = of_properties(incoming);
    let is_run = body.get("pattern").is_some_and(|pattern| pattern == RUN);
    let kind = if is_run { CREATE_RUN } else { CREATE };
    Ok(Opened {
        kind: outer.kind.clone().or_else(|| Some(kind.to_owned())),
        message_id: outer
            .message_id
            .clone()
            .or_else(|| outer.correlation_id.clone()),
        body: object(body.remove("data").unwrap_or_default(), "/data")?,
        root: "/data",
        expects_one_reply: true,
        ..outer
    })
}
