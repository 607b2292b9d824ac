//! Decides which programs may be started by their language's fork server.

use judging::submissions::Submission;
use sandboxes::outcome::{NotForkedReason, Outcome};
use serde::{Deserialize, Serialize};

/// The number of runs from which starting a parent at once is cheaper than plain starts.
pub(super) const MANY_RUNS: usize = 3;

/// Where a judgehost uses fork servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ForkPolicy {
    /// Nowhere.
    Never,
    /// For runs and checkers, and for the problems and contests that enable them.
    Runs,
    /// Also for all submissions outside contests.
    #[default]
    Practice,
    /// For all runs and submissions.
    Always,
}

impl ForkPolicy {
    pub(super) fn allows_runs(self) -> bool {
        self != Self::Never
    }

    /// A package's own solutions start as in a contest, because time limits are derived from them.
    pub(super) fn allows(
        self,
        submission: &Submission,
        problem_enables: bool,
        is_jurys: bool,
    ) -> bool {
        let extras = &submission.extras;
        // The jury's copies have no contest, and that of a rerun does not say if its original has.
        let may_be_in_contest = submission.contest.is_some()
            || extras.rerun_with.is_some()
            || extras.original.as_ref().is_some_and(|it| it.in_contest);
        match self {
            Self::Never => false,
            Self::Runs => problem_enables || extras.fork_server,
            Self::Practice => {
                problem_enables || extras.fork_server || !(may_be_in_contest || is_jurys)
            }
            Self::Always => true,
        }
    }
}

/// Whether a run must be repeated with a plain start. A page that a child changes counts twice, so
/// a forked program can exceed a memory limit that it would otherwise just meet.
pub(super) fn needs_plain_start(outcome: &Outcome, limit_bytes: u64) -> bool {
    outcome.forked && (outcome.memory_bytes >= limit_bytes || outcome.oom_kills > 0)
}

/// Counts a run that was forked, or that was expected to be.
pub(super) fn count_start(outcome: &Outcome) {
    if outcome.forked || outcome.not_forked.is_some() {
        let result = if outcome.forked { "forked" } else { "plain" };
        metrics::counter!("gavel_fork_server_starts_total", "result" => result).increment(1);
    }
    let reason = match outcome.not_forked {
        None => return,
        Some(NotForkedReason::Backend) => "backend",
        Some(NotForkedReason::Unsuitable) => "unsuitable",
        Some(NotForkedReason::Timeout) => "timeout",
        Some(NotForkedReason::Failure) => "failure",
    };
    metrics::counter!("gavel_fork_server_fallbacks_total", "reason" => reason).increment(1);
}
