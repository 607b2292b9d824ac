//! The interface to the job queue. It gives the next job to a free slot, and settles the job once
//! its verdict is durable. A single server uses the store's pending submissions. A cluster pulls
//! from quorum queues when a slot is free.

mod embedded;
mod paused;
mod queue;
mod restarts;
mod shares;
mod trials;
mod turns;
mod weighted;

use std::sync::Arc;

pub use embedded::{EmbeddedJobSource, MAX_ATTEMPTS};
use futures_util::future::{BoxFuture, ready};
use judging::ids::JudgementId;
use judging::packages::ProblemPackage;
use judging::submissions::{Priority, Submission};
use tokio::sync::Notify;
pub use trials::slots_for_trials;
pub use turns::{TurnOwner, TurnQueue};
pub use weighted::{WeightedRoundRobin, Weights};

use crate::pool::PoolKind;
use crate::problems::ProblemLibrary;

/// One judgement to be made.
#[derive(Clone, Debug)]
pub struct Job {
    /// The submission and the generation of its judgement.
    pub judgement: JudgementId,
    /// The whole submission, sources included.
    pub submission: Arc<Submission>,
    /// The package to judge with, or `None` to ask [`ProblemLibrary::version_for`].
    pub package: Option<Arc<ProblemPackage>>,
    /// 1 for the first attempt.
    pub attempt: u32,
}

impl Job {
    /// Returns the package to judge with, or `None` if the problem no longer exists.
    #[must_use]
    pub fn find_package(&self, library: &ProblemLibrary) -> Option<Arc<ProblemPackage>> {
        let own = || library.get(&self.submission.problem);
        self.package.clone().or_else(own)
    }
}

/// How many jobs wait, by priority.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueDepth {
    /// Waiting with [`Priority::High`].
    pub high: usize,
    /// Waiting with [`Priority::Normal`].
    pub normal: usize,
    /// Waiting with [`Priority::Low`].
    pub low: usize,
}

impl QueueDepth {
    /// Returns the total number of waiting jobs.
    #[must_use]
    pub fn total(self) -> usize {
        self.high + self.normal + self.low
    }

    /// Returns the number of waiting jobs with this priority.
    #[must_use]
    pub fn count_for_priority(self, priority: Priority) -> usize {
        match priority {
            Priority::High => self.high,
            Priority::Normal => self.normal,
            Priority::Low => self.low,
        }
    }
}

/// Selects the pool for a submission, so that jobs for a busy pool never block other jobs.
pub type PoolSelector = Arc<dyn Fn(&Submission) -> PoolKind + Send + Sync>;

/// A queue of jobs. Priorities are served 6:3:1, tenants take turns within a priority, and teams
/// and users within a tenant.
pub trait JobSource: Send + Sync + 'static {
    /// Fetches a job from a remote queue, if there is one, so that [`JobSource::take`] finds it.
    /// Call this only while holding a free slot.
    fn fetch(&self, _pools: &[PoolKind]) -> BoxFuture<'static, ()> {
        Box::pin(ready(()))
    }

    /// How many slots may fetch concurrently.
    fn max_concurrent_fetches(&self) -> usize {
        1
    }

    /// Takes the next job for one of these pools, or returns `None` if there is none. Call this
    /// only while holding a free slot.
    fn take(&self, pools: &[PoolKind]) -> Option<Job>;

    /// How many jobs wait for these pools.
    fn waiting(&self, pools: &[PoolKind]) -> usize;

    /// Notified when a job may have become available.
    fn wake(&self) -> Arc<Notify>;

    /// Notes that a job is about to end as `JE` because this host has too little memory. A cluster
    /// passes it to another judgehost instead.
    fn lacked_memory(&self, _judgement: JudgementId) {}

    /// Returns whether a run that has outlasted its short first turn must now give up its slot,
    /// because other runs of its party wait.
    fn should_stop(&self, judgement: JudgementId) -> bool;

    /// Takes back a run that was stopped. It restarts later with its whole limit, in the same
    /// attempt.
    fn postpone(&self, job: Job);

    /// Settles a job whose verdict is durable.
    fn settle(&self, judgement: JudgementId);

    /// Requeues an unfinished job. Its next attempt has the number `job.attempt`.
    fn requeue_job(&self, job: Job);

    /// How many jobs wait.
    fn depth(&self) -> QueueDepth;
}
