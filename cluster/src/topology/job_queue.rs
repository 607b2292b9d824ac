//! The queue that a job lies in: one for each pool and priority, and the same again for runs, which older judgehosts do not know.

use actors::pool::PoolKind;
use judging::submissions::{Priority, Submission};

use super::Topology;

/// One queue of jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct JobQueue {
    pub(crate) pool: PoolKind,
    pub(crate) priority: Priority,
    pub(crate) of_runs: bool,
}

impl JobQueue {
    /// That of a submission. In a queue nothing overtakes, so a run that somebody waits for goes into the most urgent one.
    pub(crate) fn of(pool: PoolKind, submission: &Submission) -> Self {
        let priority = if submission.is_awaited() {
            Priority::High
        } else {
            submission.priority
        };
        Self {
            pool,
            priority,
            of_runs: submission.is_snippet(),
        }
    }

    /// Those of a pool and a priority.
    pub(crate) fn both(pool: PoolKind, priority: Priority) -> [Self; 2] {
        [false, true].map(|of_runs| Self {
            pool,
            priority,
            of_runs,
        })
    }

    /// Those of a pool.
    pub(crate) fn all(pool: PoolKind) -> impl Iterator<Item = Self> {
        [Priority::High, Priority::Normal, Priority::Low]
            .into_iter()
            .flat_map(move |it| Self::both(pool, it))
    }

    /// Its name on the broker.
    pub(crate) fn name(self, topology: &Topology) -> String {
        topology.named(&self.key())
    }

    /// The routing key that leads to it.
    pub(crate) fn key(self) -> String {
        let run = if self.of_runs { "run." } else { "" };
        Topology::job_key(self.pool.name(), &[run, self.priority.name()].concat())
    }
}
