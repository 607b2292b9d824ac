//! Counts the verdicts that the store commits.

use std::sync::Arc;

use judging::events::{Event, Sequenced};

pub(crate) fn record(events: &[Arc<Sequenced>]) {
    for event in events {
        let Event::Judged(report) = &event.event else {
            continue;
        };
        // A cancellation is stored as a judge error, but nothing has failed.
        if report.cancellation().is_some() {
            metrics::counter!("gavel_cancelled_total").increment(1);
            continue;
        }
        metrics::counter!("gavel_verdicts_total", "verdict" => report.verdict.code()).increment(1);
        let millis = report.ended_at.0.saturating_sub(report.started_at.0).max(0);
        metrics::histogram!("gavel_judging_seconds").record(millis as f64 / 1000.0);
    }
}
