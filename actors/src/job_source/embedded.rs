//! A job queue over the store's pending submissions. Priorities are served 6:3:1, tenants take
//! turns within a priority, and teams and users within a tenant.
//!
//! The queue holds only ids and reads a submission when it is taken. It catches up with the event
//! log on every query, so it needs no separate notifications and loses nothing if another actor
//! panics.
//!
//! **Invariants**: a judgement is queued or taken at most once. Judgements that were pending at
//! startup are requeued with their started attempts counted, and end as a judge error when the
//! attempts are used up. Submissions that were being judged during a crash are queued last, so that
//! one that crashes the server does not use up the attempts of the others.

use std::sync::Arc;

use futures_util::FutureExt;
use judging::events::Event;
use judging::ids::JudgementId;
use judging::judgements::VerdictReport;
use judging::submissions::Submitter;
use parking_lot::Mutex;
use store::event_log::{EmbeddedEventLog, EventLog};
use store::{PendingJudgement, Store, StoreError};
use tokio::sync::Notify;

use super::paused::Paused;
use super::queue::{Arrival, Queue};
use super::turns::TurnOwner;
use super::weighted::Weights;
use super::{Job, JobSource, PoolSelector, QueueDepth};
use crate::pool::PoolKind;
use crate::problems::ProblemLibrary;

/// Attempts before a submission ends as a judge error.
pub const MAX_ATTEMPTS: u32 = 3;
/// Events read per batch while following the log.
const CHUNK: usize = 1024;

/// The job queue of a single server.
pub struct EmbeddedJobSource {
    store: Store,
    log: EmbeddedEventLog,
    wake: Arc<Notify>,
    classify: PoolSelector,
    queue: Mutex<Queue>,
    /// It is locked after `queue`.
    paused: Mutex<Paused>,
}

impl EmbeddedJobSource {
    /// Builds the queue from the pending submissions. Those whose attempts are used up get a judge
    /// error now. `slots` returns the number of slots that serve a pool's jobs.
    ///
    /// # Errors
    /// [`StoreError`] if the pending submissions cannot be read.
    pub fn open(
        store: &Store,
        weights: Weights,
        classify: PoolSelector,
        slots: impl Fn(PoolKind) -> usize,
    ) -> Result<Self, StoreError> {
        let log = store.event_log();
        let wake = Arc::new(Notify::new());
        store.notify_on_commit(Arc::clone(&wake));
        let cursor = log.last_seq();
        let pending = store
            .pending_judgements()?
            .into_iter()
            .map(|one| PendingJudgement {
                attempts: one
                    .attempts
                    .saturating_sub(store.attempts_interrupted_by_shutdown(one.judgement)),
                ..one
            });
        let (queued, spent): (Vec<_>, Vec<_>) =
            pending.partition(|one| one.attempts < MAX_ATTEMPTS);
        let mut queue = Queue::new(weights, slots, cursor);
        let (fresh, suspect): (Vec<_>, Vec<_>) =
            queued.into_iter().partition(|one| one.attempts == 0);
        for one in fresh.iter().chain(&suspect) {
            queue.push(resumed(store, &classify, one));
        }
        if !spent.is_empty() {
            tracing::error!(
                count = spent.len(),
                "the server stopped too often while judging these submissions; they get a judge error"
            );
            let now = store.clock().now();
            let judge_error = |one: &PendingJudgement| {
                let reason = format!(
                    "{} attempts were started and none ended: this submission may be crashing the server",
                    one.attempts
                );
                Event::Judged(Box::new(VerdictReport::judge_error(
                    one.judgement,
                    reason,
                    now,
                )))
            };
            let reports = spent.iter().map(judge_error).collect();
            // The call itself enqueues the events, so they are durable before any later append.
            drop(log.append(reports));
        }
        Ok(Self {
            store: store.clone(),
            log,
            wake,
            classify,
            queue: Mutex::new(queue),
            paused: Mutex::default(),
        })
    }

    /// Holds the jobs of the library's directories until their trials have ended.
    #[must_use]
    pub fn waiting_for_trials_of(self, library: &ProblemLibrary) -> Self {
        library.notify_on_trial_end(Arc::clone(&self.wake));
        self.paused.lock().library = Some(library.clone());
        self
    }

    /// Reads the log up to its current end. Later events are left for the next call, so that this
    /// one terminates.
    fn follow(&self, queue: &mut Queue) {
        self.paused.lock().release(&self.store, queue);
        let newest = self.log.last_seq();
        while queue.cursor < newest {
            let events = match self.log.read(queue.cursor, CHUNK) {
                Ok(events) => events,
                Err(error) => {
                    tracing::warn!(%error, "the job source cannot follow the log");
                    return;
                }
            };
            let Some(last) = events.last() else { return };
            queue.cursor = last.seq;
            for event in &events {
                match &event.event {
                    Event::SubmissionAccepted(submission) => {
                        let judgement = JudgementId {
                            submission: submission.id,
                            generation: 1,
                        };
                        let pool = (self.classify)(submission);
                        queue.push(Arrival::of(submission, pool, judgement));
                    }
                    Event::Judged(report) => queue.forget(report.judgement),
                    Event::JudgingStarted { .. }
                    | Event::Compiled { .. }
                    | Event::RunJudged { .. }
                    | Event::Amended(_) => {}
                }
            }
        }
    }
}

/// Describes a judgement that was pending at startup.
fn resumed(store: &Store, classify: &PoolSelector, one: &PendingJudgement) -> Arrival {
    let mut arrival = match store.submission(one.judgement.submission) {
        Ok(Some(submission)) => Arrival::of(&submission, classify(&submission), one.judgement),
        // An unreadable submission is reported when it is taken.
        Ok(None) | Err(_) => Arrival {
            pool: PoolKind::Container,
            judgement: one.judgement,
            owner: TurnOwner {
                tenant: one.tenant.clone(),
                party: Submitter::User(one.user.clone()),
                goes_first: false,
            },
            priority: one.priority,
            goes_last: false,
            leaves_slot: false,
            is_run: false,
            attempt: 1,
        },
    };
    (arrival.priority, arrival.attempt) = (one.priority, one.attempts + 1);
    arrival.goes_last = one.attempts > 0;
    arrival
}

impl JobSource for EmbeddedJobSource {
    fn take(&self, pools: &[PoolKind]) -> Option<Job> {
        loop {
            let (judgement, attempt) = {
                let mut queue = self.queue.lock();
                self.follow(&mut queue);
                queue.pop(pools)?
            };
            match self.store.submission(judgement.submission) {
                Ok(Some(submission)) => {
                    let mut paused = self.paused.lock();
                    if paused.hold(&self.store, &submission, judgement, attempt) {
                        continue;
                    }
                    return Some(Job {
                        judgement,
                        submission: Arc::new(submission),
                        package: None,
                        attempt,
                    });
                }
                Ok(None) => {
                    tracing::warn!(%judgement, "a pending submission is not in the store any more");
                    self.queue.lock().forget(judgement);
                }
                Err(error) if error.affects_only_one_record() => {
                    tracing::error!(%judgement, %error, "a pending submission is damaged: judge error");
                    let reason = format!("the stored submission is damaged: {error}");
                    let report =
                        VerdictReport::judge_error(judgement, reason, self.store.clock().now());
                    let appended = self.log.append(vec![Event::Judged(Box::new(report))]);
                    if let Some(Err(error)) = appended.now_or_never() {
                        tracing::warn!(%error, %judgement, "failed to append the judge error; requeuing the submission");
                        self.queue.lock().push_front(judgement, attempt);
                        return None;
                    }
                    // The verdict removes the job from the queue. If the verdict does not become
                    // durable, the job returns after a restart.
                }
                Err(error) => {
                    tracing::error!(%judgement, %error, "failed to read a pending submission");
                    let mut queue = self.queue.lock();
                    queue.push_front(judgement, attempt);
                    return None;
                }
            }
        }
    }

    fn waiting(&self, pools: &[PoolKind]) -> usize {
        let mut queue = self.queue.lock();
        self.follow(&mut queue);
        let depths = pools.iter().map(|pool| queue.depth_of(*pool).total());
        depths.sum()
    }

    fn wake(&self) -> Arc<Notify> {
        Arc::clone(&self.wake)
    }

    fn should_stop(&self, judgement: JudgementId) -> bool {
        let mut queue = self.queue.lock();
        self.follow(&mut queue);
        queue.should_stop(judgement)
    }

    fn postpone(&self, job: Job) {
        let pool = (self.classify)(&job.submission);
        let arrival = Arrival::of(&job.submission, pool, job.judgement);
        self.queue.lock().postpone(arrival);
        self.wake.notify_one();
    }

    fn settle(&self, judgement: JudgementId) {
        let mut queue = self.queue.lock();
        self.follow(&mut queue);
        queue.forget(judgement);
    }

    fn requeue_job(&self, job: Job) {
        self.queue.lock().push_front(job.judgement, job.attempt);
        self.wake.notify_one();
    }

    fn depth(&self) -> QueueDepth {
        let mut queue = self.queue.lock();
        self.follow(&mut queue);
        queue.depth()
    }
}

#[cfg(test)]
mod tests;
