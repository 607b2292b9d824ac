//! Identifies job queues. There is one per pool and priority for submissions, and a separate one
//! for runs.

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
    /// Returns the queue of a submission. Queues are FIFO, so a run that a client is waiting for
    /// goes to the high-priority queue.
    pub(crate) fn of(pool: PoolKind, submission: &Submission) -> Self {
        let priority = if submission.is_awaited_by_user() {
            Priority::High
        } else {
            submission.priority
        };
        Self {
            pool,
            priority,
            of_runs: submission.is_standalone_run(),
        }
    }

    /// Returns the two queues of a pool and priority.
    pub(crate) fn both(pool: PoolKind, priority: Priority) -> [Self; 2] {
        [false, true].map(|of_runs| Self {
            pool,
            priority,
            of_runs,
        })
    }

    /// Returns all queues of a pool.
    pub(crate) fn all(pool: PoolKind) -> impl Iterator<Item = Self> {
        [Priority::High, Priority::Normal, Priority::Low]
            .into_iter()
            .flat_map(move |priority| Self::both(pool, priority))
    }

    /// Returns the queue of one of these pools that has a routing key.
    pub(crate) fn with_key(pools: &[PoolKind], key: &str) -> Option<Self> {
        pools
            .iter()
            .copied()
            .flat_map(Self::all)
            .find(|queue| queue.key() == key)
    }

    /// Returns the queue's name on the broker.
    pub(crate) fn name(self, topology: &Topology) -> String {
        topology.named(&self.key())
    }

    /// Returns the queue's routing key.
    pub(crate) fn key(self) -> String {
        let run = if self.of_runs { "run." } else { "" };
        Topology::job_routing_key(self.pool.name(), &[run, self.priority.name()].concat())
    }
}
