//! Decides whether a run must be repeated, because something other than the program may have made
//! it fail.
//!
//! **Invariant**: each reason repeats a run at most once.

use judging::rules::RunLimits;
use sandboxes::outcome::{Outcome, Stop};
use sandboxes::sandbox::{Policy, Run};

use super::forking::needs_plain_start;

/// A run that may have been starved gets this many times the usual wall time.
pub(super) const REPEATED_WALL_FACTOR: u32 = 3;

/// Less output than this is below the precision of the kernel's memory counter.
const NOTICEABLE_OUTPUT_BYTES: u64 = 64 << 10;

/// The reasons for which a run has been repeated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Repeats {
    /// Its CPU time was just above the limit.
    pub(super) narrow_miss: bool,
    /// It reached the wall time limit on a backend that cannot see what the host withholds.
    starved: bool,
    /// It was forked and reached the memory limit.
    forked: bool,
    /// It was killed at the memory limit while its output was charged to it.
    output: bool,
}

impl Repeats {
    /// Adds the reasons that an outcome gives. The run must be repeated if there is a new one.
    pub(super) fn after(self, outcome: &Outcome, limits: &RunLimits, policy: Policy) -> Self {
        // Under the policy for runs, the worker writes the output file.
        let was_charged = policy != Policy::Runs && outcome.stdout.len >= NOTICEABLE_OUTPUT_BYTES;
        Self {
            starved: self.starved
                || (outcome.may_be_starved && outcome.stop == Some(Stop::WallLimit)),
            forked: self.forked || needs_plain_start(outcome, limits.memory_bytes),
            output: self.output || (was_charged && outcome.oom_kills > 0),
            ..self
        }
    }

    /// Whether the time of the first run was in doubt.
    pub(super) fn doubts_time(self) -> bool {
        self.narrow_miss || self.starved
    }

    /// Changes a run so that these reasons no longer apply.
    pub(super) fn apply(self, mut run: Run) -> Run {
        if self != Self::default() {
            run.manner.fork_server = None;
        }
        if self.starved {
            run.limits.wall *= REPEATED_WALL_FACTOR;
        }
        run.manner.exempts_output = self.output;
        run
    }
}
