//! The seam to the work: hand out the next job to a free slot, settle it after its verdict is durable.
//! Embedded: the store's pending submissions. Cluster: quorum queues, pulled when a slot is free.

mod embedded;
mod overtaking;
mod queue;
mod shares;
mod weighted;

use std::sync::Arc;

pub use embedded::{EmbeddedJobSource, MAX_ATTEMPTS};
use futures_util::future::{BoxFuture, ready};
use judging::ids::JudgementId;
use judging::packages::ProblemPackage;
use judging::submissions::{Priority, Submission};
use tokio::sync::Notify;
pub use weighted::{Choice, Weights};

use crate::pool::PoolKind;
use crate::problems::ProblemLibrary;

/// One judgement to be made.
#[derive(Clone, Debug)]
pub struct Job {
    /// Which judging of which submission.
    pub judgement: JudgementId,
    /// The whole submission, sources included.
    pub submission: Arc<Submission>,
    /// The package that it is to be judged with; `None`: the one that its problem has when it is begun.
    pub package: Option<Arc<ProblemPackage>>,
    /// 1 for the first attempt.
    pub attempt: u32,
}

impl Job {
    /// The package to judge it with; `None` when its problem is gone.
    #[must_use]
    pub fn package_in(&self, library: &ProblemLibrary) -> Option<Arc<ProblemPackage>> {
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
    /// All of them.
    #[must_use]
    pub fn total(self) -> usize {
        self.high + self.normal + self.low
    }

    /// Those with this priority.
    #[must_use]
    pub fn of(self, priority: Priority) -> usize {
        match priority {
            Priority::High => self.high,
            Priority::Normal => self.normal,
            Priority::Low => self.low,
        }
    }
}

/// Tells which pool a submission should go to, so that work for a busy pool never stands in the way of other work.
pub type Classify = Arc<dyn Fn(&Submission) -> PoolKind + Send + Sync>;

/// Hands out jobs, 6:3:1 by priority; within one, tenants take turns.
pub trait JobSource: Send + Sync + 'static {
    /// Gets a job in hand from where it waits, if it waits elsewhere: then [`JobSource::take`] finds it. Call it only with a free
    /// slot in hand.
    fn fetch(&self, _pools: &[PoolKind]) -> BoxFuture<'static, ()> {
        Box::pin(ready(()))
    }

    /// How many slots may fetch at once.
    fn fetches_at_once(&self) -> usize {
        1
    }

    /// Takes the next job for one of these pools; `None` when nothing waits. Call it only with a free slot in hand.
    fn take(&self, pools: &[PoolKind]) -> Option<Job>;

    /// How many jobs wait for these pools.
    fn waiting(&self, pools: &[PoolKind]) -> usize;

    /// Notified when a job may have become available.
    fn wake(&self) -> Arc<Notify>;

    /// Settles a job whose verdict is durable.
    fn settle(&self, judgement: JudgementId);

    /// Gives an unfinished job back, to be taken again as `job.attempt` says.
    fn give_back(&self, job: Job);

    /// How many jobs wait.
    fn depth(&self) -> QueueDepth;
}
