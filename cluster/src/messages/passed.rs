//! Messages for jobs that a judgehost could not start and passed on. A header carries the job's
//! history.

use judging::ids::{JudgementId, Timestamp};
use lapin::BasicProperties;
use lapin::types::AMQPValue;

use super::{Envelope, GENERATION_HEADER, StreamMessage, string_header, string_value, with_header};
use crate::publisher::Message;
use crate::rules::passing::PassingHistory;

/// The header with the job's history, as JSON.
const PASSED: &str = "x-gavel-passed";

/// Returns the history of a job that was passed on.
#[must_use]
pub fn read_passing_history(properties: &BasicProperties) -> Option<PassingHistory> {
    serde_json::from_str(&string_header(properties, PASSED)?).ok()
}

/// Builds the message of a job that is passed on. The caller sets the exchange and the routing key.
#[must_use]
pub fn passed_job_message(
    envelope: Envelope,
    judgement: JudgementId,
    passed: &PassingHistory,
    at: Timestamp,
) -> Message {
    let job = StreamMessage::Accepted(Box::new(envelope));
    let generation = AMQPValue::LongLongInt(judgement.generation.into());
    let properties = with_header(job.properties(at), GENERATION_HEADER, generation);
    let passed = serde_json::to_string(passed).unwrap_or_default();
    Message {
        body: job.body(),
        properties: with_header(properties, PASSED, string_value(&passed)),
        ..Message::default()
    }
}
