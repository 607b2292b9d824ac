//! Reads the reports in rows and messages that have no [`Decider`] and no [`RunDetails`]. They have
//! these facts in the texts of their messages and in attachments.
//!
//! **Invariant**: only the readers of those versions call this module, so no text of a newer report
//! is taken for a marker. The texts here describe stored data, and never change.

use std::time::Duration;

use serde::de::DeserializeOwned;

use crate::judgements::{Decider, RunDetails, RunReport, VerdictReport};
use crate::verdicts::Verdict;

const FIRST_MEASUREMENT: &str = "first-measurement.json";
const WITHHELD: &str = "withheld-ms.json";
/// No view shows these attachments. They stay in their report, because their size decides which of
/// its outputs are stored inline and do not expire, and that must be equal on all gateways.
pub(crate) const HIDDEN_ATTACHMENTS: [&str; 2] = [FIRST_MEASUREMENT, WITHHELD];

/// Returns the details of a run.
#[must_use]
pub fn run_details(run: &RunReport) -> RunDetails {
    RunDetails {
        is_partial: run.message.starts_with("partially correct"),
        is_unchecked: run.message == "ended well",
        first_measurement: attached_json(run, FIRST_MEASUREMENT),
        withheld: attached_json(run, WITHHELD).map(Duration::from_millis),
    }
}

/// Returns the user who has cancelled a judgement with this verdict and these messages.
#[must_use]
pub fn cancelled_by<'a>(verdict: Verdict, message: &str, staff: &'a str) -> Option<&'a str> {
    let is_cancelled = verdict == Verdict::Je && message == "cancelled";
    staff.strip_prefix("cancelled by ").filter(|_| is_cancelled)
}

/// Returns what has decided a verdict.
#[must_use]
pub fn decider(report: &VerdictReport) -> Decider {
    let staff = report.staff_message.as_deref().unwrap_or_default();
    if let Some(user) = cancelled_by(report.verdict, &report.message, staff) {
        return Decider::Cancellation(user.into());
    }
    let is_quoted = |run: &&RunReport| {
        let rest = report.message.strip_prefix(&run.testcase);
        rest.is_some_and(|rest| rest.starts_with(": "))
    };
    let quoted = report.runs.iter().find(is_quoted);
    quoted.map_or(Decider::Judge, |run| Decider::Run(run.ordinal))
}

fn attached_json<T: DeserializeOwned>(run: &RunReport, name: &str) -> Option<T> {
    let attachment = run.attachments.iter().find(|file| file.name == name)?;
    serde_json::from_slice(&attachment.content).ok()
}
