//! Carries out the decisions of [`crate::rules::sweeper`]. Lost jobs are republished directly to
//! their queues, and a job that was lost too often ends as a judge error. Also recreates the stream
//! if replicas cannot attach to it.
//!
//! A job that may still be in its queue is not lost, however long it waits. A job counts as lost
//! only while its queue is too short to hold it and a judgehost is available to pull from it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use actors::problems::TrialState;
use futures_util::future::join_all;
use judging::events::Event;
use judging::ids::{JudgementId, SubmissionId};
use judging::judgements::VerdictReport;
use judging::submissions::{Priority, Submission};
use lapin::types::AMQPValue;
use lapin::{Channel, Connection};
use store::event_log::EventLog;
use store::{Store, StoreError};

use super::gauges::Gauges;
use super::{LeaderState, Members};
use crate::messages::{Envelope, RESEND_HEADER, StreamMessage, VerdictMessage, with_header};
use crate::publisher::Message;
use crate::rules::Millis;
use crate::rules::presence::Role;
use crate::rules::sweeper::{LostJobSweeper, SweepAction, SweeperConfig};
use crate::stream_log::{JobAssignment, Shared};
use crate::topology::{self, JobQueue, depth};

/// Interval between sweeps.
const EVERY: Duration = Duration::from_secs(1);
/// Interval between comparisons of the waiting jobs with the queues.
const COUNT_INTERVAL: Millis = 1000;
/// The number of jobs that are republished concurrently.
const RESEND_BATCH: usize = 64;
/// Timeout for one publish.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(5);
/// The stream is recreated after attaching to it has failed for this long.
pub(super) const RESEED_AFTER: Duration = Duration::from_secs(60);
/// Number of events read per batch.
const CHUNK: usize = 512;

struct Sweeping<'a> {
    shared: &'a Arc<Shared>,
    sweeper: LostJobSweeper,
    /// The queue of each job that has no verdict yet.
    due: HashMap<JudgementId, JobQueue>,
    cursor: u64,
    /// The stream is recreated after attaching to it has failed for this long.
    useless: Duration,
    gauges: Gauges,
    counted_at: Millis,
    /// Whether the jobs from before the start have been read from the store.
    is_recovered: bool,
}

pub(super) async fn run(
    shared: &Arc<Shared>,
    leading: &LeaderState,
    members: &Members,
    max_wait: Option<Duration>,
    useless: Duration,
) {
    let mut sweeping = Sweeping::new(shared, config(max_wait), useless);
    loop {
        let connection = shared.broker.shared_connection().await;
        let ended = sweeping.connected(&connection, leading, members).await;
        tracing::debug!(error = ?ended.err(), "the sweeper lost its connection");
        // A queue may have been deleted with its jobs.
        if leading.is_leader(shared.now())
            && let Err(error) = shared.topology.declare(&connection).await
        {
            tracing::debug!(%error, "the queues cannot be declared yet");
        }
        tokio::time::sleep(EVERY).await;
    }
}

impl<'a> Sweeping<'a> {
    fn new(shared: &'a Arc<Shared>, config: SweeperConfig, useless: Duration) -> Self {
        let mut sweeping = Self {
            shared,
            sweeper: LostJobSweeper::new(config),
            due: HashMap::new(),
            cursor: shared.store.event_log().last_seq(),
            useless,
            gauges: Gauges::new(shared.now()),
            counted_at: 0,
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
                self.owe(judgement, submission);
            }
        });
        match recovered {
            Ok(()) => self.is_recovered = true,
            Err(error) => tracing::warn!(%error, "failed to read the pending jobs; will retry"),
        }
    }

    fn owe(&mut self, judgement: JudgementId, submission: &Submission) {
        let queue = JobQueue::of((self.shared.route)(submission).pool, submission);
        self.due.insert(judgement, queue);
        let now = self.shared.now();
        self.sweeper
            .track(judgement, queue.priority, queue.pool, now);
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
        leading: &LeaderState,
        members: &Members,
    ) -> Result<(), lapin::Error> {
        let channel = connection.create_channel().await?;
        let mut grown = self.shared.store.event_log().watch();
        loop {
            let _ = tokio::time::timeout(EVERY, grown.changed()).await;
            self.follow();
            self.recover();
            for id in self.shared.turns.gone_out() {
                self.owe_from_now(first(id));
            }
            let now = self.shared.now();
            for (host, running) in members.running() {
                self.sweeper.record_running(&host, &running, now);
            }
            let leads = leading.is_leader(now);
            if now.saturating_sub(self.counted_at) >= COUNT_INTERVAL {
                self.counted_at = now;
                self.count(&channel, members, leads).await?;
                let due = self.sweeper.take_due(self.shared.now(), leads);
                self.sweep(due).await;
            }
            let topology = &self.shared.topology;
            let mut deferred = self.shared.turns.waiting();
            deferred.extend(self.held_runs(members).into_iter().map(|queue| (queue, 1)));
            self.gauges
                .sample(&channel, topology, members, &deferred, now)
                .await?;
            if self.must_reseed(members) {
                self.reseed(connection).await;
            }
            // Limits the sweep rate, however fast the log grows.
            tokio::time::sleep(EVERY / 2).await;
        }
    }

    /// Returns the queue of each run that a gateway holds, usually until it may restart.
    fn held_runs(&self, members: &Members) -> Vec<JobQueue> {
        let mut queues = Vec::new();
        members.for_each_member(|member| {
            if member.role == Role::Gateway {
                let held = member.state.resting.iter();
                queues.extend(held.filter_map(|id| self.due.get(id).copied()));
            }
        });
        queues.retain(|queue: &JobQueue| queue.of_runs);
        queues
    }

    /// Processes the events that were logged since the last call.
    fn follow(&mut self) {
        let log = self.shared.store.event_log();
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
                        self.sweeper.record_verdict(report.judgement, now);
                    }
                    _ => {}
                }
            }
        }
    }

    /// Tells the sweeper how many of the waiting jobs the broker can have.
    async fn count(
        &mut self,
        channel: &Channel,
        members: &Members,
        leads: bool,
    ) -> Result<(), lapin::Error> {
        let shared = self.shared;
        let mut depths = HashMap::new();
        let topology = &shared.topology;
        let urgent = |queue: JobQueue| JobQueue {
            priority: Priority::High,
            ..queue
        };
        let can_tell = leads && shared.has_broker() && members.is_discovery_complete();
        let queues: HashSet<JobQueue> = self.due.values().copied().collect();
        for queue in queues {
            if can_tell && members.serves(queue.pool) {
                let own = depth(channel, &queue.name(topology)).await? as usize
                    + depth(channel, &topology.quarantine_queue(queue.pool.name())).await? as usize
                    + depth(channel, &topology.dead_letter_queue()).await? as usize;
                let high = depth(channel, &urgent(queue).name(topology)).await? as usize;
                depths.insert(queue, (own, high));
            }
        }
        self.follow();
        // A deferred submission has no job yet, and so no queue.
        let mut jobs = HashMap::<Option<JobQueue>, Vec<JudgementId>>::new();
        for (id, queue) in &self.due {
            let queue = (!shared.turns.holds(id.submission)).then_some(*queue);
            jobs.entry(queue).or_default().push(*id);
        }
        for (queue, ids) in &jobs {
            let messages = queue.and_then(|queue| {
                let (own, high) = *depths.get(&queue)?;
                // A job that a judgehost has passed on returns with high priority.
                let expected = jobs.get(&Some(urgent(queue))).map_or(0, Vec::len);
                Some(own + high.saturating_sub(expected))
            });
            self.sweeper
                .record_queue_depth(ids, messages.unwrap_or(usize::MAX), shared.now());
        }
        Ok(())
    }

    async fn sweep(&mut self, due: Vec<SweepAction>) {
        let shared = self.shared;
        let mut lost = Vec::new();
        for sweep in due {
            match sweep {
                SweepAction::Resend(id) | SweepAction::GiveUp(id)
                    if !is_pending(&shared.store, id) =>
                {
                    self.due.remove(&id);
                    self.sweeper.forget(id);
                }
                SweepAction::Resend(id) => lost.extend(self.due.get(&id).map(|queue| (id, *queue))),
                SweepAction::GiveUp(id) => self.give_up(id).await,
            }
        }
        for batch in lost.chunks(RESEND_BATCH) {
            let resends = batch.iter().map(|job| enqueue_job(shared, job.0, job.1));
            let confirmed = join_all(resends).await;
            for ((id, _), _) in batch.iter().zip(confirmed).filter(|resend| !resend.1) {
                self.sweeper.record_failed_resend(*id);
            }
        }
    }

    async fn give_up(&self, judgement: JudgementId) {
        let reason = "the job was requeued five times and no judgehost returned a verdict";
        end(self.shared, judgement, reason).await;
    }

    /// Whether the stream must be recreated. If any gateway leads, it can read the stream. The
    /// gateways take turns by name, so that none deletes what another has just created.
    fn must_reseed(&self, members: &Members) -> bool {
        let mut has_leader = false;
        let mut turn = 1;
        members.for_each_member(|member| {
            if member.role == Role::Gateway {
                has_leader |= member.state.leads;
                turn += u32::from(member.name < self.shared.name.as_str());
            }
        });
        !has_leader
            && members.is_discovery_complete()
            && self.shared.unusable() > self.useless * turn
    }

    /// Deletes and recreates the stream. The gateways then start a new history in it.
    async fn reseed(&self, connection: &Connection) {
        tracing::error!("cannot attach to the stream; recreating it");
        metrics::counter!("gavel_stream_reseeds_total").increment(1);
        let queue = self.shared.topology.event_stream();
        let deleted = async {
            let channel = connection.create_channel().await?;
            let options = lapin::options::QueueDeleteOptions::default();
            channel.queue_delete(queue.as_str().into(), options).await
        };
        if let Err(error) = deleted.await {
            tracing::warn!(%error, "failed to delete the stream");
        }
        if let Err(error) = self.shared.topology.declare_queue(connection, &queue).await {
            tracing::warn!(%error, "failed to declare the stream");
        }
    }
}

/// Visits the judgements that have no verdict. A damaged submission is logged and skipped.
fn for_each_pending(
    store: &Store,
    mut visit: impl FnMut(JudgementId, &Submission),
) -> Result<(), StoreError> {
    for judgement in store
        .pending_judgements()?
        .into_iter()
        .map(|pending| pending.judgement)
    {
        match store.submission(judgement.submission) {
            Ok(Some(submission)) => visit(judgement, &submission),
            Ok(None) => {}
            Err(error) if error.affects_only_one_record() => {
                tracing::error!(%judgement, %error, "a pending submission is damaged");
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Whether a judgement may still need a verdict. An erasure or a snapshot ends it without an event.
pub(super) fn is_pending(store: &Store, id: JudgementId) -> bool {
    store.has_submission(id.submission).unwrap_or(true) && !store.has_verdict(id).unwrap_or(false)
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
pub(super) async fn enqueue_job(
    shared: &Arc<Shared>,
    judgement: JudgementId,
    queue: JobQueue,
) -> bool {
    let Ok(Some(submission)) = shared.store.submission(judgement.submission) else {
        return false;
    };
    let Some(destination) = tried_destination(shared, judgement, &submission).await else {
        return false;
    };
    let queue = queue.name(&shared.topology);
    tracing::warn!(%judgement, queue, "a job was lost; requeuing it");
    metrics::counter!("gavel_jobs_resent_total").increment(1);
    let (mut envelope, _) = Envelope::pack(submission);
    envelope.metadata.package = destination.package;
    envelope.environments = crate::environments::revision_for_jobs(&shared.store);
    let message = StreamMessage::Accepted(Box::new(envelope));
    let properties = message.properties(shared.clock.now());
    let properties = with_header(properties, RESEND_HEADER, AMQPValue::LongInt(1));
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

/// Returns the destination of a job whose version may judge. Otherwise it asks for the problem's
/// trial, or ends the judgement if that has failed.
pub(super) async fn tried_destination(
    shared: &Arc<Shared>,
    judgement: JudgementId,
    submission: &Submission,
) -> Option<JobAssignment> {
    let destination = (shared.route)(submission);
    match &destination.trial {
        TrialState::Passed => return Some(destination),
        TrialState::Pending => _ = (shared.request_trial)(&submission.problem),
        TrialState::Failed(why) => end(shared, judgement, why).await,
    }
    None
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
    let report = VerdictReport::judge_error(judgement, reason.to_owned(), now);
    let message = StreamMessage::Judged(Box::new(VerdictMessage { report, of }));
    let message = Message {
        exchange: shared.topology.exchange(),
        key: topology::VERDICT_ROUTING_KEY.to_owned(),
        body: message.body(),
        properties: message.properties(now),
    };
    shared.publisher.publish(message, PUBLISH_TIMEOUT).await
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use store::{StoreConfig, samples};
    use supervision::clock::SystemClock;
    use supervision::{Faults, Supervision};

    use super::*;

    #[tokio::test]
    async fn read_error_is_not_treated_as_an_empty_pending_list() {
        let dir = tempfile::tempdir().unwrap();
        let supervision = Supervision::new(Faults::off(), |_| {});
        let config = StoreConfig::new(dir.path());
        let store = Store::open(config, &supervision, SystemClock::shared()).unwrap();
        store
            .event_log()
            .append(vec![samples::submission_accepted_event(1)])
            .await
            .unwrap();
        let mut pending = Vec::new();
        for_each_pending(&store, |judgement, _| pending.push(judgement)).unwrap();
        assert_eq!(pending, [samples::first_judgement_id(1)]);

        store.close();
        let failed = for_each_pending(&store, |_, _| {});
        assert_matches!(failed, Err(StoreError::NotOpen));
    }
}
