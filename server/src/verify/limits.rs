//! Infers a package's time limit and computes its margins to the slowest accepted submission and
//! the fastest one that is too slow.
//!
//! Times are CPU times from the kernel's accounting of the sandbox, so load on the machine delays a
//! run without lengthening it. Each slot is pinned to its own CPU, and concurrent programs share
//! only caches and memory. The multipliers of the package formats (5 or 2) allow for that noise.

use std::time::Duration;

use judging::judgements::{RunReport, VerdictReport};
use judging::packages::time_limits::{TimeLimitInference, infer};
use judging::packages::{ProblemPackage, TimeLimit};
use serde::Serialize;
use utoipa::ToSchema;

use super::ledger::millis;

/// The limit used if nothing could be measured, so that the other submissions still get a verdict.
pub(crate) const FALLBACK: Duration = Duration::from_secs(10);
/// The multiple of the limit for which a submission that is expected to be too slow may run, to
/// measure its margin.
pub(crate) const STRETCH: f64 = 1.5;
/// An explicit time limit should be at least this multiple of an accepted submission's time.
const COMFORTABLE: f64 = 2.0;

/// A submission and the time of its slowest run.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Measured {
    /// Path below `submissions/`.
    pub submission: String,
    /// CPU time of its slowest run.
    pub slowest_cpu_ms: f64,
    /// Time limit of that run.
    pub time_limit_ms: f64,
    /// The time divided by the limit: 0.4 for a submission that uses 40% of it, 1.6 for one that is
    /// too slow.
    pub of_limit: f64,
    /// Whether the run was stopped, in which case the time is a lower bound.
    pub stopped: bool,
}

impl Measured {
    pub fn new(submission: &str, slowest: Duration, limit: Duration, stopped: bool) -> Self {
        let of_limit = slowest.as_secs_f64() / limit.as_secs_f64().max(1e-9);
        Self {
            submission: submission.to_owned(),
            slowest_cpu_ms: millis(slowest),
            time_limit_ms: millis(limit),
            of_limit: (of_limit * 1_000.0).round() / 1_000.0,
            stopped,
        }
    }
}

/// The margins around a time limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Margins {
    /// CPU time limit of a run, before the language's time factor is applied.
    pub time_limit_ms: Option<f64>,
    /// Whether the limit was inferred from the accepted submissions.
    pub inferred: bool,
    /// The accepted submission that is closest to the limit.
    pub slowest_accepted: Option<Measured>,
    /// The submission that exceeds the limit by the smallest margin.
    pub fastest_too_slow: Option<Measured>,
    /// Every accepted submission.
    pub accepted: Vec<Measured>,
    /// Every submission that is too slow.
    pub(crate) too_slow: Vec<Measured>,
}

impl Margins {
    /// Sorts the measurements and finds the ones closest to the limit.
    pub fn sort_and_find_closest(&mut self) {
        self.accepted
            .sort_by(|a, b| b.of_limit.total_cmp(&a.of_limit));
        self.too_slow
            .sort_by(|a, b| a.of_limit.total_cmp(&b.of_limit));
        self.slowest_accepted = self.accepted.first().cloned();
        self.fastest_too_slow = self.too_slow.first().cloned();
    }

    /// Returns warnings if the limit is too tight or too loose.
    pub fn warnings(&self, package: &ProblemPackage) -> Vec<String> {
        let (above, below) = match &package.time_limit {
            TimeLimit::Infer(TimeLimitInference::Multiple {
                ac_to_time_limit,
                time_limit_to_tle,
                ..
            }) => (*ac_to_time_limit, *time_limit_to_tle),
            _ => (COMFORTABLE, STRETCH),
        };
        let mut warnings = Vec::new();
        if let Some(slowest) = &self.slowest_accepted
            && !self.inferred
            && slowest.of_limit * above > 1.0
        {
            warnings.push(format!(
                "the time limit is tight: {} needs {:.0} % of it",
                slowest.submission,
                slowest.of_limit * 100.0
            ));
        }
        if let Some(fastest) = &self.fastest_too_slow
            && !fastest.stopped
            && fastest.of_limit < below
        {
            warnings.push(format!(
                "the time limit is loose: {} is too slow by {:.0} % only",
                fastest.submission,
                (fastest.of_limit - 1.0) * 100.0
            ));
        }
        warnings
    }
}

/// Returns the one of `runs` that used the largest share of its time limit, with that limit.
pub(super) fn closest<'a>(
    package: &ProblemPackage,
    report: &VerdictReport,
    runs: impl Iterator<Item = &'a RunReport>,
) -> Option<(&'a RunReport, Duration)> {
    // The report has the highest limit, and those of the testcases are in proportion to it.
    let unit = Duration::from_hours(1);
    let highest = package
        .highest_time_limit(unit)
        .max(Duration::from_nanos(1));
    let shares = runs.filter_map(|run| {
        let testcase = package
            .testcases
            .get(run.ordinal.checked_sub(1)? as usize)?;
        let own = package.testcase_time_limit(testcase.limits, unit);
        Some((run, own.div_duration_f64(highest)))
    });
    let used = |(run, share): &(&RunReport, f64)| run.evidence.cpu.as_secs_f64() / share;
    let (run, share) = shares.max_by(|a, b| used(a).total_cmp(&used(b)))?;
    Some((run, report.time_limit.mul_f64(share)))
}

/// Infers the limit from `slowest`. Returns `None` if nothing was measured.
pub fn infer_limit(inference: TimeLimitInference, slowest: Option<Duration>) -> Option<Duration> {
    slowest.map(|slowest| infer(inference, slowest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured(name: &str, ms: u64, stopped: bool) -> Measured {
        Measured::new(
            name,
            Duration::from_millis(ms),
            Duration::from_secs(1),
            stopped,
        )
    }

    #[test]
    fn margins_pick_the_submissions_nearest_to_the_limit() {
        let mut margins = Margins {
            accepted: vec![measured("a", 100, false), measured("b", 700, false)],
            too_slow: vec![measured("c", 1_500, true), measured("d", 1_020, false)],
            ..Margins::default()
        };
        margins.sort_and_find_closest();
        assert_eq!(margins.slowest_accepted.unwrap().of_limit, 0.7);
        assert_eq!(margins.fastest_too_slow.unwrap().submission, "d");
    }
}
