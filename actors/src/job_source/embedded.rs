//! A job queue over the store's pending submissions. Priorities are served 6:3:1, and tenants take
//! turns within a priority.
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
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::queue::{Join, Queue};
use super::weighted::Weights;
use super::{Classify, Job, JobSource, QueueDepth};
use crate::event_log::{EmbeddedEventLog, EventLog, LogError};
use crate::pool::PoolKind;
use crate::store::{PendingJudgement, Store, StoreError};

/// Attempts before a submission ends as a judge error.
pub const MAX_ATTEMPTS: u32 = 3;
/// Events read per batch while following the log.
const CHUNK: usize = 1024;

/// The job queue of a single server.
pub struct EmbeddedJobSource {
    store: Store,
    log: EmbeddedEventLog,
    wake: Arc<Notify>,
    classify: Classify,
    queue: Mutex<Queue>,
}

impl EmbeddedJobSource {
    /// Builds the queue from the pending submissions. Those whose attempts are used up get a judge
    /// error now.
    ///
    /// # Errors
    /// [`StoreError`] if the pending submissions cannot be read.
    pub fn open(store: &Store, weights: Weights, classify: Classify) -> Result<Self, StoreError> {
        let log = store.log();
        let wake = Arc::new(Notify::new());
        store.add_wake(Arc::clone(&wake));
        let cursor = log.last_seq();
        let pending = store.pending()?.into_iter().map(|one| PendingJudgement {
            attempts: one.attempts.saturating_sub(store.excused(one.judgement)),
            ..one
        });
        let (queued, spent): (Vec<_>, Vec<_>) =
            pending.partition(|one| one.attempts < MAX_ATTEMPTS);
        let mut queue = Queue::new(weights, cursor);
        let (fresh, suspect): (Vec<_>, Vec<_>) =
            queued.into_iter().partition(|one| one.attempts == 0);
        for one in fresh.iter().chain(&suspect) {
            // An unreadable submission is reported when it is taken.
            let submission = store.submission(one.judgement.submission).ok().flatten();
            let pool = submission.map_or(PoolKind::Container, |submission| classify(&submission));
            let join = match one.attempts {
                0 => Join::InTurn(&one.tenant),
                _ => Join::Last,
            };
            queue.push(pool, one.judgement, join, one.priority, one.attempts + 1);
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
                Event::Judged(Box::new(VerdictReport::unjudged(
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
        })
    }

    /// Reads the log up to its current end. Later events are left for the next call, so that this
    /// one terminates.
    fn follow(&self, queue: &mut Queue) {
        let newest = self.log.last_seq();
        while queue.cursor < newest {
            let events = match self.log.read(queue.cursor, CHUNK) {
                Ok(events) => events,
                Err(error @ (LogError::Busy | LogError::Failed(_))) => {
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
                        let join = match submission.is_awaited() {
                            true => Join::Ahead(&submission.tenant),
                            false => Join::InTurn(&submission.tenant),
                        };
                        queue.push(pool, judgement, join, submission.priority, 1);
                    }
                    Event::Judged(report) => queue.forget(report.judgement),
                    Event::JudgingStarted { .. }
                    | Event::Compiled { .. }
                    | Event::RunJudged { .. } => {}
                }
            }
        }
    }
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
                Err(error) if error.is_of_a_record() => {
                    tracing::error!(%judgement, %error, "a pending submission is damaged: judge error");
                    let reason = format!("the stored submission is damaged: {error}");
                    let report =
                        VerdictReport::unjudged(judgement, reason, self.store.clock().now());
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

    fn settle(&self, judgement: JudgementId) {
        self.queue.lock().forget(judgement);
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
mod tests {
    use super::super::weighted::CLASSES;
    use super::*;
    use crate::clock::ManualClock;
    use crate::store::StoreConfig;
    use crate::store::samples::{accepted, first, id, judged, started, submission};
    use crate::supervision::{Faults, Supervision};
    use judging::ids::{TenantId, Timestamp};
    use judging::submissions::Priority;
    use judging::verdicts::Verdict;

    fn open(dir: &std::path::Path) -> Store {
        let tree = Supervision::new(Faults::off(), |_| {});
        let clock = Arc::new(ManualClock::new(Timestamp(9_000_000)));
        Store::open(StoreConfig::new(dir), &tree, clock).expect("it opens")
    }

    const ALL: [PoolKind; 3] = [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted];

    /// Sends submissions of the user `vm` to the microVM pool and all others to the container pool.
    fn classify() -> Classify {
        Arc::new(|submission| match submission.user.0.as_str() {
            "vm" => PoolKind::Microvm,
            _ => PoolKind::Container,
        })
    }

    fn source(store: &Store) -> EmbeddedJobSource {
        EmbeddedJobSource::open(store, Weights::default(), classify()).expect("it opens")
    }

    fn taken(source: &EmbeddedJobSource) -> Vec<(JudgementId, u32)> {
        std::iter::from_fn(|| source.take(&ALL))
            .map(|job| (job.judgement, job.attempt))
            .collect()
    }

    #[tokio::test]
    async fn jobs_come_in_order_once_and_wake_the_taker() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let source = source(&store);
        assert!(source.take(&ALL).is_none());
        let wake = source.wake();
        let woken = wake.notified();
        store
            .log()
            .append(vec![accepted(1), accepted(2), accepted(3)])
            .await
            .expect("it appends");
        woken.await;
        assert_eq!(
            source.depth(),
            QueueDepth {
                normal: 3,
                ..QueueDepth::default()
            }
        );
        let job = source.take(&ALL).expect("a job");
        assert_eq!(
            (job.judgement, job.attempt, job.submission.as_ref()),
            (first(1), 1, &submission(1, "user"))
        );
        source.requeue_job(Job { attempt: 2, ..job });
        assert_eq!(
            taken(&source),
            [(first(1), 2), (first(2), 1), (first(3), 1)]
        );
        assert_eq!(source.depth().total(), 0);
    }

    #[tokio::test]
    async fn tenants_take_turns() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let early = source(&store);
        let events = (1..=8).map(|n| {
            let mut one = submission(n, "user");
            one.tenant = TenantId::from(if n <= 6 { "flood" } else { "victim" });
            Event::SubmissionAccepted(Box::new(one))
        });
        store
            .log()
            .append(events.collect())
            .await
            .expect("it appends");
        // Check both a queue that followed the log and one that is rebuilt as after a restart.
        for source in [early, source(&store)] {
            let order: Vec<_> = taken(&source).into_iter().map(|(id, _)| id).collect();
            assert_eq!(order, [1, 7, 2, 8, 3, 4, 5, 6].map(first));
        }
    }

    #[tokio::test]
    async fn work_for_one_pool_is_not_in_the_way_of_another() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let early = source(&store);
        let events = (1..=4).map(|n| {
            let user = if n % 2 == 1 { "vm" } else { "user" };
            Event::SubmissionAccepted(Box::new(submission(n, user)))
        });
        store
            .log()
            .append(events.collect())
            .await
            .expect("it appends");
        let (vm, container) = ([PoolKind::Microvm], [PoolKind::Container]);
        let take = |source: &EmbeddedJobSource, pools: &[PoolKind]| {
            source.take(pools).map(|job| job.judgement)
        };
        // Check both a queue that followed the log and one that is rebuilt as after a restart.
        for source in [early, source(&store)] {
            assert_eq!((source.waiting(&vm), source.waiting(&container)), (2, 2));
            assert_eq!(take(&source, &[PoolKind::Trusted]), None);
            assert_eq!(take(&source, &container), Some(first(2)));
            assert_eq!(take(&source, &ALL), Some(first(1)), "the oldest of all");
            assert_eq!(take(&source, &ALL), Some(first(3)));
            assert_eq!(take(&source, &vm), None);
            assert_eq!(take(&source, &ALL), Some(first(4)));
            assert_eq!(source.depth().total(), 0);
        }
    }

    #[tokio::test]
    async fn what_got_its_verdict_while_it_waited_is_not_handed_out() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let source = source(&store);
        store
            .log()
            .append(vec![accepted(1), accepted(2)])
            .await
            .expect("it appends");
        assert_eq!(source.depth().total(), 2);
        store
            .log()
            .append(vec![judged(1, Verdict::Ac)])
            .await
            .expect("it appends");
        assert_eq!(source.depth().total(), 1);
        assert_eq!(taken(&source), [(first(2), 1)]);
        source.settle(first(2));
        source.requeue_job(Job {
            judgement: first(2),
            submission: Arc::new(submission(2, "user")),
            package: None,
            attempt: 2,
        });
        assert!(source.take(&ALL).is_none(), "what is settled stays settled");
    }

    #[tokio::test]
    async fn full_lanes_are_served_six_three_one() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let source = source(&store);
        let events = (0..30).map(|n| {
            let mut one = submission(n, "user");
            one.priority = CLASSES[usize::try_from(n % 3).expect("small")];
            Event::SubmissionAccepted(Box::new(one))
        });
        store
            .log()
            .append(events.collect())
            .await
            .expect("it appends");
        let first_ten: Vec<Priority> = (0..10)
            .filter_map(|_| source.take(&ALL))
            .map(|job| job.submission.priority)
            .collect();
        let count = |class| {
            first_ten
                .iter()
                .filter(|priority| **priority == class)
                .count()
        };
        assert_eq!(CLASSES.map(count), [6, 3, 1]);
        assert_eq!(taken(&source).len(), 20);
    }

    #[tokio::test]
    async fn who_is_asked_to_end_blames_nobody() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let begun = vec![accepted(1), accepted(2), started(1, 2)];
        store.log().append(begun).await.expect("it appends");
        store.excuse();
        store.close();
        for _ in 0..2 {
            // Excused attempts stay excused, even if a startup fails later on.
            let store = open(dir.path());
            assert_eq!(taken(&source(&store)), [(first(2), 1), (first(1), 2)]);
            store.close();
        }
        let store = open(dir.path());
        let begun = vec![started(1, 3), started(2, 1)];
        store.log().append(begun).await.expect("it appends");
        store.close();
        let store = open(dir.path());
        store.excuse();
        store.close();
        let store = open(dir.path());
        let again = taken(&source(&store));
        let blamed = [(first(1), 3), (first(2), 2)];
        assert_eq!(again, blamed, "only what was being judged is excused");
    }

    #[tokio::test]
    async fn a_damaged_submission_ends_as_a_judge_error_and_is_in_nobodys_way() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        let mut large = submission(1, "user");
        large.files[0].content = vec![b'x'; 50_000];
        let events = vec![Event::SubmissionAccepted(Box::new(large)), accepted(2)];
        store.log().append(events).await.expect("it appends");
        store.close();
        std::fs::remove_dir_all(dir.path().join("artifacts")).expect("it is lost");
        let store = open(dir.path());
        assert_eq!(taken(&source(&store)), [(first(2), 1)]);
        store
            .log()
            .append(vec![accepted(3)])
            .await
            .expect("it appends");
        let report = store.latest_judgement(id(1)).expect("it reads");
        assert_eq!(report.expect("it is judged").verdict, Verdict::Je);
    }

    #[tokio::test]
    async fn a_poison_submission_ends_as_a_judge_error_and_its_neighbours_do_not() {
        let dir = tempfile::tempdir().expect("a directory");
        let store = open(dir.path());
        store
            .log()
            .append((1..=4).map(accepted).collect())
            .await
            .expect("it appends");
        store
            .log()
            .append(vec![started(1, 1), started(2, 1)])
            .await
            .expect("it appends");
        store.close();
        // The server crashes twice more while submission 1 is being judged.
        for attempt in 2..=3 {
            let store = open(dir.path());
            let source = source(&store);
            let mut jobs = taken(&source);
            assert_eq!(
                jobs[..2],
                [(first(3), 1), (first(4), 1)],
                "innocents come first"
            );
            jobs.sort();
            assert_eq!(jobs[0], (first(1), attempt));
            store
                .log()
                .append(vec![started(1, attempt)])
                .await
                .expect("it appends");
            store.close();
        }
        let store = open(dir.path());
        let source = source(&store);
        assert_eq!(
            taken(&source),
            [(first(3), 1), (first(4), 1), (first(2), 2)]
        );
        store
            .log()
            .append(vec![accepted(5)])
            .await
            .expect("it appends");
        let report = store
            .latest_judgement(id(1))
            .expect("it reads")
            .expect("it is judged");
        assert_eq!(report.verdict, Verdict::Je);
        assert!(report.staff_message.is_some());
    }
}
