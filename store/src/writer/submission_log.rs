//! Logs a line for each submission and each verdict that the store commits.
//!
//! **Invariant**: a line has only ids, names and times, and nothing that a program has written.

use std::sync::Arc;
use std::time::Duration;

use judging::events::{Event, Sequenced};
use judging::ids::Timestamp;
use judging::judgements::VerdictReport;
use judging::submissions::Submission;

use crate::Shared;
use crate::artifacts::Artifacts;
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::schema::convert::submission_from;
use crate::schema::keys;

/// Operators name this in log filters, so it does not follow the module's path.
const TARGET: &str = "gavel::submissions";
/// A gateway that replays the cluster's history does not log events that are older.
const MAX_AGE_MS: i64 = 3_600_000;

/// Logs the fields that both lines share, followed by the given ones.
macro_rules! log_line {
    ($submission:ident, $($rest:tt)*) => {{
        let request = $submission.extras.request.as_deref();
        tracing::info!(
            target: TARGET,
            submission = %$submission.id,
            request_id = request.map(|request| request.id.as_str()),
            trace_id = request.and_then(|request| request.trace_id()),
            tenant = $submission.tenant.name().unwrap_or($submission.tenant.as_str()),
            user = $submission.user.as_str(),
            problem = (!$submission.is_standalone_run()).then(|| $submission.problem.as_str()),
            contest = $submission.contest.as_ref().map(|contest| contest.as_str()),
            language = $submission.language.as_str(),
            $($rest)*
        )
    }};
}

pub(super) fn write(shared: &Shared, database: &Database, events: &[Arc<Sequenced>]) {
    if !tracing::enabled!(target: TARGET, tracing::Level::INFO) {
        return;
    }
    let now = shared.clock.now();
    for event in events
        .iter()
        .filter(|event| between(event.at, now) < MAX_AGE_MS)
    {
        match &event.event {
            Event::SubmissionAccepted(submission) => {
                let accept_ms = between(submission.received_at, now);
                log_line!(submission, accept_ms, "submission accepted");
            }
            Event::Judged(report) => {
                if let Some(submission) = submission_of(database, report) {
                    judged(&submission, report, now);
                }
            }
            _ => {}
        }
    }
}

pub(super) fn submission_of(database: &Database, report: &VerdictReport) -> Option<Submission> {
    let id = report.judgement.submission;
    let record = read(database, Table::Submissions, &keys::submission(id)).ok()??;
    submission_from(id, record, None::<&Artifacts>).ok()
}

fn judged(submission: &Submission, report: &VerdictReport, now: Timestamp) {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let provenance = report.provenance.as_ref();
    let verdict = report
        .cancellation()
        .map_or(report.verdict.code(), |_| "cancelled");
    let compile = report.compile.as_ref().filter(|compile| !compile.cached);
    let runs = report.runs.iter().map(|run| run.evidence.wall);
    log_line!(
        submission,
        verdict,
        judgehost = provenance.map(|provenance| provenance.judgehost.as_str()),
        attempt = provenance.map(|provenance| provenance.attempt),
        queue_ms = between(submission.received_at, report.started_at),
        compile_ms = compile.map_or(0, |compile| millis(compile.wall)),
        run_ms = millis(runs.fold(Duration::ZERO, Duration::saturating_add)),
        judge_ms = between(report.started_at, report.ended_at),
        store_ms = between(report.ended_at, now),
        total_ms = between(submission.received_at, now),
        "submission judged"
    );
}

/// The times can come from the clocks of two machines.
fn between(earlier: Timestamp, later: Timestamp) -> i64 {
    later.0.saturating_sub(earlier.0).max(0)
}
