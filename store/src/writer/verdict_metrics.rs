//! Counts the verdicts that the store commits.

use std::sync::Arc;

use judging::events::{Event, Sequenced};
use judging::tenants::CANARY_TENANT;
use judging::verdicts::Verdict;

use super::submission_log::submission_of;
use crate::database::Database;

pub(crate) fn record(database: &Database, events: &[Arc<Sequenced>]) {
    for event in events {
        let Event::Judged(report) = &event.event else {
            continue;
        };
        // A cancellation is stored as a judge error, but nothing has failed.
        if report.cancellation().is_some() {
            metrics::counter!("gavel_cancelled_total").increment(1);
            continue;
        }
        // A canary gets a wrong answer on purpose.
        let is_intended = report.verdict == Verdict::Wa
            && submission_of(database, report)
                .is_some_and(|submission| submission.tenant.name() == Some(CANARY_TENANT));
        if !is_intended {
            metrics::counter!("gavel_verdicts_total", "verdict" => report.verdict.code())
                .increment(1);
        }
        let took = report.ended_at.since(report.started_at);
        metrics::histogram!("gavel_judging_seconds").record(took);
    }
}
