//! Decides which programs may be started by their language's fork server.

use judging::rules::RunLimits;
use sandboxes::outcome::Outcome;
use sandboxes::sandbox::Run;
use serde::{Deserialize, Serialize};

/// The number of runs from which starting a parent at once is cheaper than plain starts.
pub(super) const MANY_RUNS: usize = 3;

/// Where a judgehost uses fork servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ForkPolicy {
    /// Nowhere.
    Never,
    /// For runs, and for the problems and contests that enable them.
    #[default]
    Runs,
    /// For all runs and submissions.
    Always,
}

impl ForkPolicy {
    /// `is_requested` is true for a run, and if the problem or contest enables the fork server.
    pub(super) fn allows(self, is_requested: bool) -> bool {
        self == Self::Always || (self == Self::Runs && is_requested)
    }
}

/// Whether a run must be repeated with a plain start. A page that a child changes counts twice, so
/// a forked program can exceed a memory limit that it would otherwise just meet.
pub(super) fn needs_plain_start(outcome: &Outcome, limits: &RunLimits) -> bool {
    outcome.forked && (outcome.memory_bytes >= limits.memory_bytes || outcome.oom_kills > 0)
}

/// Counts a run that was forked, or that was expected to be.
pub(super) fn count_start(run: &Run, outcome: &Outcome) {
    if outcome.forked || (run.manner.fork_server.is_some() && run.manner.is_one_of_many) {
        let result = if outcome.forked { "forked" } else { "plain" };
        metrics::counter!("gavel_fork_server_starts_total", "result" => result).increment(1);
    }
}
