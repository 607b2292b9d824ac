//! Replies to producers: accepted, rejected and judged. Delivery is best effort. The authoritative
//! state is in the stream and at `GET /api/v1/submissions/{id}`.
//!
//! Invariant: no reply contains staff-only data.

use std::time::Duration;

use judging::ids::SubmissionId;
use judging::judgements::VerdictReport;
use judging::times::format_time;
use serde_json::{Map, Value, json};

use super::{Problem, SubmissionRequest};
use crate::messages::{ReplyForm, ReplyTo};

/// The reply type for an accepted request, which is guaranteed to be judged.
pub(super) const ACCEPTED: &str = "submission.accepted.v1";
/// The reply type for a rejected message.
pub(super) const REJECTED: &str = "submission.rejected.v1";
/// The reply type for a verdict.
pub(super) const JUDGED: &str = "submission.judged.v1";

/// A reply to be published.
#[derive(Clone, Debug, PartialEq)]
pub struct Reply {
    /// The destination queue.
    pub queue: String,
    /// The property `type`.
    pub kind: &'static str,
    /// The property `correlation_id`.
    pub correlation_id: Option<String>,
    /// The property `message_id`, which is the same for duplicates of a reply.
    pub message_id: Option<String>,
    /// The JSON body.
    pub body: Value,
}

/// Builds the reply to an accepted request with the log sequence number `seq`. Returns `None` for
/// Celery clients, which receive only final results.
#[must_use]
pub fn accepted(
    to: &ReplyTo,
    request: &SubmissionRequest,
    seq: u64,
    repeated: bool,
) -> Option<Reply> {
    if to.form == ReplyForm::Celery {
        return None;
    }
    let body = json!({
        "id": request.id,
        "messageId": request.message_id,
        "status": "queued",
        "problem": request.problem,
        "language": request.language,
        "tenant": request.tenant,
        "priority": request.priority.name(),
        "seq": seq,
        "repeated": repeated,
    });
    Some(reply(to, ACCEPTED, Some(request.id.to_string()), body))
}

/// Builds the reply to a rejected message.
#[must_use]
pub fn rejected(to: &ReplyTo, message_id: Option<&str>, problem: &Problem) -> Reply {
    let body = match to.form {
        ReplyForm::Gavel => json!({
            "messageId": message_id,
            "status": "rejected",
            "error": problem,
        }),
        ReplyForm::Celery => celery(
            to,
            "FAILURE",
            json!({
                "exc_type": "SubmissionRejected",
                "exc_message": [format!("{}: {}", problem.code, problem.detail)],
                "exc_module": "gavel",
            }),
        ),
    };
    reply(to, REJECTED, message_id.map(ToOwned::to_owned), body)
}

/// Builds the reply with a verdict, which may be `JE`.
#[must_use]
pub fn judged(to: &ReplyTo, report: &VerdictReport) -> Reply {
    let summary = verdict(report);
    let body = match to.form {
        ReplyForm::Gavel => summary,
        ReplyForm::Celery => celery(to, "SUCCESS", summary),
    };
    reply(to, JUDGED, Some(report.judgement.to_string()), body)
}

fn reply(to: &ReplyTo, kind: &'static str, message_id: Option<String>, body: Value) -> Reply {
    Reply {
        queue: to.queue.clone(),
        kind,
        correlation_id: to.correlation_id.clone(),
        message_id,
        body,
    }
}

/// Wraps a result in the format of Celery's result backends.
fn celery(to: &ReplyTo, status: &str, result: Value) -> Value {
    json!({
        "status": status,
        "result": result,
        "traceback": null,
        "children": [],
        "task_id": to.correlation_id,
    })
}

/// Renders the contestant's view of a verdict, with the fields of `GET /api/v1/submissions/{id}`.
fn verdict(report: &VerdictReport) -> Value {
    let SubmissionId(id) = report.judgement.submission;
    let runs: Vec<Value> = report.runs.iter().map(run).collect();
    let mut summary = json!({
        "id": id,
        "status": "done",
        "generation": report.judgement.generation,
        "verdict": report.verdict,
        "score": report.score,
        "message": report.message,
        "compile": report.compile.as_ref().map(|compile| json!({
            "success": compile.success,
            "message": compile.message,
            "cpuMs": millis(compile.cpu),
            "wallMs": millis(compile.wall),
        })),
        "runs": runs,
        "cancelled": report.cancellation().map(|it| json!({"by": it.by, "at": format_time(it.at)})),
        "testcaseCount": report.testcase_count,
        "timeLimitMs": millis(report.time_limit),
        "memoryLimitBytes": report.memory_limit_bytes,
        "startedAt": format_time(report.started_at),
        "endedAt": format_time(report.ended_at),
    });
    drop_nulls(&mut summary, &["score", "compile", "cancelled"]);
    summary
}

fn run(run: &judging::judgements::RunReport) -> Value {
    let mut summary = json!({
        "ordinal": run.ordinal,
        "testcase": run.testcase,
        "verdict": run.verdict,
        "score": run.score,
        "message": run.message,
        "cpuMs": millis(run.evidence.cpu),
        "wallMs": millis(run.evidence.wall),
        "memoryBytes": run.evidence.memory_bytes,
    });
    drop_nulls(&mut summary, &["score"]);
    summary
}

fn drop_nulls(value: &mut Value, names: &[&str]) {
    let fields: Option<&mut Map<String, Value>> = value.as_object_mut();
    if let Some(fields) = fields {
        fields.retain(|name, value| !(value.is_null() && names.contains(&name.as_str())));
    }
}

fn millis(duration: Duration) -> f64 {
    // The conversion is exact below 2^53 microseconds.
    duration.as_micros() as f64 / 1_000.0
}
