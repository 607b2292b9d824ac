//! Carries out what [`crate::rules::sweeper`] decides: lost jobs are published again, straight into their queues; a job that was lost too
//! often ends as a judge error. A stream that nobody can attach to is made anew.
//!
//! A job that may still lie in its queue is not lost, however long it waits there: jobs count as lost only while their queue is empty and a
//! judgehost is there to pull from it.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use actors::event_log::EventLog;
use judging::events::Event;
use judging::ids::{JudgementId, SubmissionId};
use judging::judgements::VerdictReport;
use judging::submissions::Submission;
use lapin::types::AMQPValue;
use lapin::{Channel, Connection};

use super::gauges::Gauges;
use super::{Leading, Members};
use crate::messages::{Envelope, Judged, RESEND, StreamMessage, with_header};
use crate::publisher::Message;
use crate::rules::sweeper::{Sweep, Sweeper, SweeperConfig};
use crate::stream_log::Shared;
use crate::topology::{self, JobQueue, depth};

/// How often it looks.
const EVERY: Duration = Duration::from_secs(1);
/// How long one publish may take.
const PATIENCE: Duration = Duration::from_secs(5);
/// A stream that could not be attached to for so long is made anew.
pub(super) const USELESS: Duration = Duration::from_secs(60);
/// Events read at once.
const CHUNK: usize = 512;

struct Sweeping<'a> {
    shared: &'a Arc<Shared>,
    sweeper: Sweeper,
    /// The queue of each job whose verdict is owed.
    owed: HashMap<JudgementId, JobQueue>,
    cursor: u64,
    /// After how long a stream that nobody can attach to is made anew.
    useless: Duration,
    gauges: Gauges,
    /// How often the stream had been found to be another one.
    regressed: u64,
}

pub(super) async fn run(
    shared: &Arc<Shared>,
    leading: &Leading,
    members: &Members,
    patience: Option<Duration>,
    useless: Duration,
) {
    let mut sweeping = Sweeping::new(shared, config(patience), useless);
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
            owed: HashMap::new(),
            cursor: shared.store.log().last_seq(),
            useless,
            gauges: Gauges::new(shared.now()),
            regressed: shared.regressed.load(Ordering::Relaxed),
        };
        for one in shared.store.pending().unwrap_or_default() {
            if let Ok(Some(submission)) = shared.store.submission(one.judgement.submission) {
                let JobQueue { pool, priority, .. } = sweeping.place(one.judgement, &submission);
                let now = shared.now();
                sweeping
                    .sweeper
                    .recovered(one.judgement, priority, pool, now);
            }
        }
        sweeping
    }

    /// Notes which queue its job goes to.
    fn place(&mut self, judgement: JudgementId, submission: &Submission) -> JobQueue {
        let queue = JobQueue::of((self.shared.route)(submission).pool, submission);
        self.owed.insert(judgement, queue);
        queue
    }

    fn owe(&mut self, judgement: JudgementId, submission: &Submission) {
        let JobQueue { pool, priority, .. } = self.place(judgement, submission);
        let now = self.shared.now();
        self.sweeper.accepted(judgement, priority, pool, now);
    }

    /// Its job has just been queued.
    fn owe_from_now(&mut self, judgement: JudgementId) {
        if self.owed.contains_key(&judgement)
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
            // Once a second is enough, however fast the log grows.
            tokio::time::sleep(EVERY / 2).await;
        }
    }

    /// Reads what the log has since the last time.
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
                        if let Some(queue) = self.owed.get(&judgement) {
                            self.gauges.arrived(queue.pool);
                        }
                    }
                    Event::Judged(report) => {
                        if let Some(queue) = self.owed.remove(&report.judgement) {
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
            // It has no job yet.
            self.owe_from_now(judgement);
            return Ok(());
        }
        let Some(queue) = self.owed.get(&judgement).copied() else {
            return Ok(());
        };
        let topology = &self.shared.topology;
        if !members.serves(queue.pool)
            || depth(channel, &queue.name(topology)).await? > 0
            || depth(channel, &topology.quarantine(queue.pool.name())).await? > 0
            || depth(channel, &topology.dead()).await? > 0
        {
            // It may wait there; that is not lost.
            self.sweeper.waits(judgement, self.shared.now());
            return Ok(());
        }
        match sweep {
            Sweep::Resend(_) => {
                hand_out(self.shared, judgement, queue).await;
            }
            Sweep::GiveUp(_) => self.give_up(judgement).await,
        }
        Ok(())
    }

    async fn give_up(&self, judgement: JudgementId) {
        let reason = "it was handed out again five times and nobody gave a verdict";
        end(self.shared, judgement, reason).await;
    }

    /// Deletes the stream and makes it again; every replica then gives back what it has.
    async fn reseed(&self, connection: &Connection) {
        tracing::error!("nobody can attach to the stream: making it anew");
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

fn first(submission: SubmissionId) -> JudgementId {
    JudgementId {
        submission,
        generation: 1,
    }
}

/// The usual configuration, or for tests that cannot wait for minutes one with another patience.
fn config(patience: Option<Duration>) -> SweeperConfig {
    match patience {
        Some(patience) => SweeperConfig {
            patience_floor: u64::try_from(patience.as_millis()).unwrap_or(u64::MAX),
            judgement_limit: 0,
            ..SweeperConfig::default()
        },
        None => SweeperConfig::default(),
    }
}

/// Puts a job into its queue once more. Whether it is there.
pub(super) async fn hand_out(shared: &Shared, judgement: JudgementId, queue: JobQueue) -> bool {
    let Ok(Some(submission)) = shared.store.submission(judgement.submission) else {
        return false;
    };
    let queue = queue.name(&shared.topology);
    tracing::warn!(%judgement, queue, "a job was lost: handing it out again");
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
    let published = shared.publisher.publish(message, PATIENCE).await;
    if let Err(error) = &published {
        tracing::warn!(%judgement, %error, "failed to hand a job out again; later");
    }
    published.is_ok()
}

/// Ends a judgement as a judge error. Of several such the first one counts.
pub(super) async fn end(shared: &Arc<Shared>, judgement: JudgementId, reason: &str) {
    tracing::error!(%judgement, reason, "a judgement ends as a judge error");
    let Ok(Some(submission)) = shared.store.submission(judgement.submission) else {
        return;
    };
    let (of, _) = Envelope::pack(submission);
    if let Err(error) = publish_end(shared, judgement, reason, of).await {
        tracing::warn!(%judgement, %error, "failed to end a judgement; later");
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
    shared.publisher.publish(message, PATIENCE).await
}
