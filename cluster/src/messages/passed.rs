//! Messages for jobs that a judgehost could not start and passed on. A header carries the job's
//! history.

use judging::ids::{JudgementId, Timestamp};
use lapin::BasicProperties;
use lapin::types::AMQPValue;

use super::{Envelope, GENERATION, StreamMessage, text, with_header, word};
use crate::publisher::Message;
use crate::rules::passing::Passed;

/// The header with the job's history, as JSON.
const PASSED: &str = "x-gavel-passed";

/// Returns the history of a job that was passed on.
#[must_use]
pub fn history(properties: &BasicProperties) -> Option<Passed> {
    serde_json::from_str(&word(properties, PASSED)?).ok()
}

/// Builds the message of a job that is passed on. The caller sets the exchange and the routing key.
#[must_use]
pub fn passed_job(
    envelope: Envelope,
    judgement: JudgementId,
    passed: &Passed,
    at: Timestamp,
) -> Message {
    let job = StreamMessage::Accepted(Box::new(envelope));
    let generation = AMQPValue::LongLongInt(judgement.generation.into());
    let properties = with_header(job.properties(at), GENERATION, generation);
    let passed = serde_json::to_string(passed).unwrap_or_default();
    Message {
        body: job.body(),
        properties: with_header(properties, PASSED, text(&passed)),
        ..Message::default()
    }
}
