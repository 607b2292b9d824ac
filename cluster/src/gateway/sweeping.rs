//! Carries out the decisions of [`crate::rules::sweeper`]. Lost jobs are republished directly to
//! their queues, and a job that was lost too often ends as a judge error. Also recreates the stream
//! if replicas cannot attach to it.
//!
//! A job that may still be in its queue is not lost, however long it waits. A job counts as lost
//! only while its queue is empty and a judgehost is available to pull from it.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use judging::events::Event;
use judging::ids::{JudgementId, SubmissionId};
use judging::judgements::VerdictReport;
use judging::submissions::Submission;
use lapin::types::AMQPValue;
use lapin::{Channel, Connection};
use store::event_log::EventLog;
use store::{Store, StoreError};

use super::gauges::Gauges;
use super::{Leading, Members};
use crate::messages::{Envelope, Judged, RESEND, StreamMessage, with_header};
use crate::publisher::Message;
use crate::rules::sweeper::{Sweep, Sweeper, SweeperConfig};
use crate::stream_log::Shared;
use crate::topology::{self, JobQueue, depth};

/// Interval between sweeps.
const EVERY: Duration = Duration::from_secs(1);
/// Timeout for one publish.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(5);
/// The stream is recreated after attaching to it has failed for this long.
pub(super) const RESEED_AFTER: Duration = Duration::from_secs(60);
/// Number of events read per batch.
const CHUNK: usize = 512;

struct Sweeping<'a> {
    shared: &'a Arc<Shared>,
    sweeper: Sweeper,
    /// The queue of each job that has no verdict yet.
    due: HashMap<JudgementId, JobQueue>,
    cursor: u64,
    /// The stream is recreated after attaching to it has failed for this long.
    useless: Duration,
    gauges: Gauges,
    /// The number of stream regressions handled so far.
    regressed: u64,
    /// Whether the jobs from before the start have been read from the store.
    is_recovered: bool,
}

pub(super) async fn run(
    shared: &Arc<Shared>,
    leading: &Leading,
    members: &Members,
    max_wait: Option<Duration>,
    useless: Duration,
) {
    let mut sweeping = Sweeping::new(shared, config(max_wait), useless);
    loop {
        let connection = shared.broker.shared().await;
        let ended = sweeping.connected(&connection, leading, members).await;
        tracing::debug!(error = ?ended.err(), "the sweeper lost its connection");
        tokio::time::sleep(EVERY).await;
    }
}

impl<'a> Sweeping<'a> {
    fn new(shared: &'a Arc<Shared>, config: SweeperConfig, useless: Duration) -> Self {
        let mut sweeping = Self {
            shared,
            sweeper: Sweeper::new(config),
            due: HashMap::new(),
            cursor: shared.store.log().last_seq(),
            useless,
            gauges: Gauges::new(shared.now()),
            regressed: shared.regressed.load(Ordering::Relaxed),
            is_recovered: false,
        };
        sweeping.recover();
        sweeping
    }

    /// Tracks the jobs that are pending in the store, unless that has succeeded before.
    fn recover(&mut self) {
        if self.is_recovered {
            return;
        }
        let shared = self.shared;
        let recovered = for_each_pending(&shared.store, |judgement, submission| {
            if !self.due.contains_key(&judgement) {
                let JobQueue { pool, priority, .. } = self.place(judgement, submission);
                self.sweeper
                    .recovered(judgement, priority, pool, shared.now());
            }
        });
        match recovered {
            Ok(()) => self.is_recovered = true,
            Err(error) => tracing::warn!(%error, "failed to read the pending jobs; will retry"),
        }
    }

    /// Determines and records the queue of a job.
    fn place(&mut self, judgement: JudgementId, submission: &Submission) -> JobQueue {
        let queue = JobQueue::of((self.shared.route)(submission).pool, submission);
        self.due.insert(judgement, queue);
        queue
    }

    fn owe(&mut self, judgement: JudgementId, submission: &Submission) {
        let JobQueue { pool, priority, .. } = self.place(judgement, submission);
        let now = self.shared.now();
        self.sweeper.accepted(judgement, priority, pool, now);
    }

    /// Restarts the timeout of a job that has just been queued.
    fn owe_from_now(&mut self, judgement: JudgementId) {
        if self.due.contains_key(&judgement)
            && let Ok(Some(submission)) = self.shared.store.submission(judgement.submission)
        {
            self.sweeper.forget(judgement);
            self.owe(judgement, &submission);
        }
    }

    async fn connected(
        &mut self,
        connection: &Connection,
        leading: &Leading,
        members: &Members,
    ) -> Result<(), lapin::Error> {
        let channel = connection.create_channel().await?;
        let mut grown = self.shared.store.log().watch();
        loop {
            let _ = tokio::time::timeout(EVERY, grown.changed()).await;
            self.follow();
            self.recover();
            let regressed = self.shared.regressed.load(Ordering::Relaxed);
            if regressed != self.regressed {
                self.regressed = regressed;
                self.sweeper.doubt_all(self.shared.now());
            }
            for id in self.shared.turns.gone_out() {
                self.owe_from_now(first(id));
            }
            let now = self.shared.now();
            for (host, running) in members.running() {
                self.sweeper.running(&host, &running, now);
            }
            let leads = leading.is_leader(now);
            for sweep in self.sweeper.due(now, leads) {
                self.sweep(&channel, sweep, members).await?;
            }
            let topology = &self.shared.topology;
            let deferred = self.shared.turns.waiting();
            self.gauges
                .sample(&channel, topology, members, &deferred, now)
                .await?;
            if leads && self.shared.unusable() > self.useless {
                self.reseed(connection).await;
            }
            // Limits the sweep rate, however fast the log grows.
            tokio::time::sleep(EVERY / 2).await;
        }
    }

    /// Processes the events that were logged since the last call.
    fn follow(&mut self) {
        let log = self.shared.store.log();
        loop {
            let events = log.read(self.cursor, CHUNK).unwrap_or_default();
            let Some(last) = events.last() else { return };
            self.cursor = last.seq;
            for event in &events {
                match &event.event {
                    Event::SubmissionAccepted(submission) => {
                        let judgement = first(submission.id);
                        self.owe(judgement, submission);
                        if let Some(queue) = self.due.get(&judgement) {
                            self.gauges.arrived(queue.pool);
                        }
                    }
                    Event::Judged(report) => {
                        if let Some(queue) = self.due.remove(&report.judgement) {
                            self.gauges.judged(queue.pool, report);
                        }
                        let now = self.shared.now();
                        self.sweeper.judged(report.judgement, now);
                    }
                    _ => {}
                }
            }
        }
    }

    async fn sweep(
        &mut self,
        channel: &Channel,
        sweep: Sweep,
        members: &Members,
    ) -> Result<(), lapin::Error> {
        let (Sweep::Resend(judgement) | Sweep::GiveUp(judgement)) = sweep;
        if self.shared.turns.holds(judgement.submission) {
            // The submission is deferred and has no job yet.
            self.owe_from_now(judgement);
            return Ok(());
        }
        let Some(queue) = self.due.get(&judgement).copied() else {
            return Ok(());
        };
        let topology = &self.shared.topology;
        if !members.serves(queue.pool)
            || depth(channel, &queue.name(topology)).await? > 0
            || depth(channel, &topology.quarantine(queue.pool.name())).await? > 0
            || depth(channel, &topology.dead()).await? > 0
        {
            // The job may still be waiting in a queue, so it is not lost.
            self.sweeper.waits(judgement, self.shared.now());
            return Ok(());
        }
        match sweep {
            Sweep::Resend(_) => {
                enqueue_job(self.shared, judgement, queue).await;
            }
            Sweep::GiveUp(_) => self.give_up(judgement).await,
        }
        Ok(())
    }

    async fn give_up(&self, judgement: JudgementId) {
        let reason = "the job was requeued five times and no judgehost returned a verdict";
        end(self.shared, judgement, reason).await;
    }

    /// Deletes and recreates the stream. Every replica then republishes its events.
    async fn reseed(&self, connection: &Connection) {
        tracing::error!("cannot attach to the stream; recreating it");
        metrics::counter!("gavel_stream_reseeds_total").increment(1);
        let queue = self.shared.topology.events();
        let deleted = async {
            let channel = connection.create_channel().await?;
            let options = lapin::options::QueueDeleteOptions::default();
            channel.queue_delete(queue.as_str().into(), options).await
        };
        if let Err(error) = deleted.await {
            tracing::warn!(%error, "failed to delete the stream");
        }
        if let Err(error) = self.shared.topology.declare(connection).await {
            tracing::warn!(%error, "failed to declare the stream");
        }
    }
}

/// Visits the judgements that have no verdict. A damaged submission is logged and skipped.
fn for_each_pending(
    store: &Store,
    mut visit: impl FnMut(JudgementId, &Submission),
) -> Result<(), StoreError> {
    for judgement in store.pending()?.into_iter().map(|it| it.judgement) {
        match store.submission(judgement.submission) {
            Ok(Some(submission)) => visit(judgement, &submission),
            Ok(None) => {}
            Err(error) if error.is_of_a_record() => {
                tracing::error!(%judgement, %error, "a pending submission is damaged");
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn first(submission: SubmissionId) -> JudgementId {
    JudgementId {
        submission,
        generation: 1,
    }
}

/// Returns the default configuration, or one with another timeout for tests that cannot wait for
/// minutes.
fn config(max_wait: Option<Duration>) -> SweeperConfig {
    match max_wait {
        Some(max_wait) => SweeperConfig {
            min_timeout: u64::try_from(max_wait.as_millis()).unwrap_or(u64::MAX),
            judgement_limit: 0,
            ..SweeperConfig::default()
        },
        None => SweeperConfig::default(),
    }
}

/// Republishes a job to its queue. Returns whether the broker confirmed it.
pub(super) async fn enqueue_job(shared: &Shared, judgement: JudgementId, queue: JobQueue) -> bool {
    let Ok(Some(submission)) = shared.store.submission(judgement.submission) else {
        return false;
    };
    let queue = queue.name(&shared.topology);
    tracing::warn!(%judgement, queue, "a job was lost; requeuing it");
    metrics::counter!("gavel_jobs_resent_total").increment(1);
    let package = (shared.route)(&submission).package;
    let (mut envelope, _) = Envelope::pack(submission);
    envelope.package = package;
    envelope.via.clone_from(&shared.name);
    let message = StreamMessage::Accepted(Box::new(envelope));
    let properties = message.properties(shared.clock.now());
    let properties = with_header(properties, RESEND, AMQPValue::LongInt(1));
    let message = Message {
        exchange: String::new(),
        key: queue,
        body: message.body(),
        properties,
    };
    let published = shared.publisher.publish(message, PUBLISH_TIMEOUT).await;
    if let Err(error) = &published {
        tracing::warn!(%judgement, %error, "failed to requeue a job; will retry");
    }
    published.is_ok()
}

/// Ends a judgement with a judge error. If this happens more than once, the first verdict counts.
pub(super) async fn end(shared: &Arc<Shared>, judgement: JudgementId, reason: &str) {
    tracing::error!(%judgement, reason, "a judgement ends as a judge error");
    let Ok(Some(submission)) = shared.store.submission(judgement.submission) else {
        return;
    };
    let (of, _) = Envelope::pack(submission);
    if let Err(error) = publish_end(shared, judgement, reason, of).await {
        tracing::warn!(%judgement, %error, "failed to publish a judge error; will retry");
    }
}

/// Publishes the judge error of a judgement.
pub(super) async fn publish_end(
    shared: &Arc<Shared>,
    judgement: JudgementId,
    reason: &str,
    of: Envelope,
) -> Result<(), crate::publisher::PublishError> {
    let now = shared.clock.now();
    let report = VerdictReport::unjudged(judgement, reason.to_owned(), now);
    let message = StreamMessage::Judged(Box::new(Judged { report, of }));
    let message = Message {
        exchange: shared.topology.exchange(),
        key: topology::VERDICTS.to_owned(),
        body: message.body(),
        properties: message.properties(now),
    };
    shared.publisher.publish(message, PUBLISH_TIMEOUT).await
}

#[cfg(test)]
mod tests {
    use store::{StoreConfig, samples};
    use supervision::clock::SystemClock;
    use supervision::{Faults, Supervision};

    use super::*;

    #[tokio::test]
    async fn read_error_is_not_taken_for_nothing_pending() {
        let dir = tempfile::tempdir().unwrap();
        let supervision = Supervision::new(Faults::off(), |_| {});
        let config = StoreConfig::new(dir.path());
        let store = Store::open(config, &supervision, SystemClock::shared()).unwrap();
        store
            .log()
            .append(vec![samples::accepted(1)])
            .await
            .unwrap();
        let mut pending = Vec::new();
        for_each_pending(&store, |judgement, _| pending.push(judgement)).unwrap();
        assert_eq!(pending, [samples::first(1)]);

        store.close();
        let failed = for_each_pending(&store, |_, _| {});
        assert!(matches!(failed, Err(StoreError::NotOpen)));
    }
}
