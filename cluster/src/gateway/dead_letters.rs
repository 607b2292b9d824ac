//! Handles dead letters, which are jobs that no judgehost judged. A job that a judgehost could not
//! start goes to another judgehost, or is requeued later. A job that has used up its deliveries
//! ends as a judge error. A run that was stopped after its first turn is requeued in its turn.
//! A job that a judgehost gave back is requeued as soon as another one is healthy.
//!
//! **Invariants**: a job is never failed while a judgehost is working on it. The sweeper ignores
//! jobs that are held here. A job that a judgehost passes on counts only if its submission was
//! accepted. A gateway that is behind or cannot write holds no job.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use judging::ids::JudgementId;
use judging::submissions::Priority;
use lapin::Connection;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicNackOptions, BasicQosOptions};
use lapin::types::FieldTable;

use super::leader::{await_can_lead, can_lead};
use super::members::FORGET_AFTER;
use super::restarts::Restarts;
use super::sweeping::{is_pending, publish_end, tried_destination};
use super::{ClusterLanguages, Members};
use crate::broker::start_consumer;
use crate::environments::revision_for_jobs;
use crate::messages::{
    Envelope, GENERATION_HEADER, StreamMessage, WakeNotice, integer_header, passed_job_message,
    read_passing_history,
};
use crate::publisher::{Message, PublishError};
use crate::rules::Millis;
use crate::rules::delivery::SourceQueue;
use crate::rules::delivery::delivery_count_if_dead_lettered_early;
use crate::rules::passing::{
    DELIVERIES_EXHAUSTED, DeadLetterAction, HeldDeadLetter, HostAvailability, MissingResource,
    PassingHistory,
};
use crate::stream_log::{JobAssignment, Shared};
use crate::topology::{self, JobQueue};

/// Delay before reconnecting or retrying.
const PAUSE: Duration = Duration::from_millis(500);
/// Timeout for one publish.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of jobs held here. By default, admission accepts no more, so the jobs that wait
/// for one language do not block the others. Further jobs wait in the queue.
const PREFETCH: u16 = 2000;
/// Maximum time to hold a delivery. After half an hour the broker requeues it and closes the whole
/// connection.
const MAX_HOLD: Duration = Duration::from_mins(20);
/// How long to wait for this replica to read the submission of a job that was passed on.
const UNKNOWN_FOR: Millis = 300_000;

pub(super) async fn run(shared: &Arc<Shared>, members: &Members, languages: &ClusterLanguages) {
    let restarts = Restarts::default();
    loop {
        await_can_lead(shared, true).await;
        let connection = shared.broker.shared_connection().await;
        if let Err(error) = consume(shared, members, languages, &restarts, &connection).await {
            tracing::debug!(%error, "lost the connection to the dead-letter queue");
            // The queue may have been deleted. Dead letters wait in quarantine until it exists
            // again.
            let queue = shared.topology.dead_letter_queue();
            if let Err(error) = shared.topology.declare_queue(&connection, &queue).await {
                tracing::debug!(%error, "the dead-letter queue cannot be declared yet");
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}

async fn consume(
    shared: &Arc<Shared>,
    members: &Members,
    languages: &ClusterLanguages,
    restarts: &Restarts,
    connection: &Connection,
) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    channel
        .basic_qos(PREFETCH, BasicQosOptions::default())
        .await?;
    let queue = shared.topology.dead_letter_queue();
    let options = BasicConsumeOptions::default();
    let none = FieldTable::default();
    let mut dead = start_consumer(&channel, &queue, options, none).await?;
    let mut handling = FuturesUnordered::new();
    let mut unable = std::pin::pin!(await_can_lead(shared, false));
    loop {
        tokio::select! {
            () = &mut unable => return channel.close(200, "".into()).await,
            delivery = dead.next() => {
                let Some(delivery) = delivery else { return Ok(()) };
                handling.push(settle(shared, members, languages, restarts, delivery?));
            }
            Some(settled) = handling.next() => settled?,
        }
    }
}

/// Handles a delivery and acknowledges it, or requeues it if that takes too long.
async fn settle(
    shared: &Arc<Shared>,
    members: &Members,
    languages: &ClusterLanguages,
    restarts: &Restarts,
    delivery: Delivery,
) -> Result<(), lapin::Error> {
    let handled = handle(shared, members, languages, restarts, &delivery);
    if tokio::time::timeout(MAX_HOLD, handled).await.is_ok() {
        let settled = delivery.acker.ack(BasicAckOptions::default());
        return settled.await.map(drop);
    }
    let back = BasicNackOptions {
        multiple: false,
        requeue: true,
    };
    delivery.acker.nack(back).await.map(drop)
}

/// Returns when the delivery can be acknowledged.
async fn handle(
    shared: &Arc<Shared>,
    members: &Members,
    languages: &ClusterLanguages,
    restarts: &Restarts,
    delivery: &Delivery,
) {
    let kind = delivery.properties.kind().as_ref();
    let kind = kind.map_or("", |kind| kind.as_str());
    let Ok(StreamMessage::Accepted(envelope)) = StreamMessage::read(kind, &delivery.data) else {
        return park(shared, delivery).await;
    };
    let generation = integer_header(&delivery.properties, GENERATION_HEADER).unwrap_or(1);
    let judgement = JudgementId {
        submission: envelope.id(),
        generation: u32::try_from(generation).unwrap_or(1),
    };
    let _rests = members.rests(judgement);
    let mut passed = read_passing_history(&delivery.properties).unwrap_or_default();
    if delivery.routing_key.as_str() != topology::UNSTARTED_JOB_ROUTING_KEY {
        let count = integer_header(&delivery.properties, "x-delivery-count");
        match delivery_count_if_dead_lettered_early(
            count.and_then(|count| u64::try_from(count).ok()),
        ) {
            None => return end_unless_judged(shared, members, judgement, *envelope).await,
            Some(deliveries) => passed.deliveries = deliveries,
        }
    }
    match known(shared, &envelope).await {
        Known::Accepted if passed.is_given_back => {
            reassign(shared, members, judgement, *envelope, passed).await;
        }
        Known::Accepted if passed.is_paused => resume(shared, judgement, *envelope, passed).await,
        Known::Accepted if passed.is_stopped => {
            restart(shared, members, restarts, judgement, *envelope, passed).await;
        }
        Known::Accepted => {
            find_another(shared, members, languages, judgement, *envelope, passed).await;
        }
        Known::Superseded => {}
        Known::Unknown => park(shared, delivery).await,
    }
}

/// Fails a job that has used up its deliveries. A judgehost that merely lost its connection each
/// time may still be judging it. In that case the job is left to the sweeper, like any running job.
async fn end_unless_judged(
    shared: &Arc<Shared>,
    members: &Members,
    judgement: JudgementId,
    of: Envelope,
) {
    // After this delay, a judgehost that is running the job has announced it, and one that crashed
    // has been forgotten.
    tokio::time::sleep(Duration::from_millis(FORGET_AFTER)).await;
    members.wait_for_discovery().await;
    if members.is_judged(judgement) || shared.store.has_verdict(judgement).unwrap_or(false) {
        return;
    }
    metrics::counter!("gavel_jobs_dead_total").increment(1);
    end(shared, judgement, DELIVERIES_EXHAUSTED, &of).await;
}

async fn end(shared: &Arc<Shared>, judgement: JudgementId, reason: &str, of: &Envelope) {
    tracing::error!(%judgement, reason, "giving up on a job; its verdict is judge error");
    while let Err(error) = publish_end(shared, judgement, reason, of.clone()).await {
        tracing::warn!(%judgement, %error, "failed to publish a judge error; retrying");
        tokio::time::sleep(PAUSE).await;
    }
}

/// The state, in this replica, of a submission whose job was passed on.
enum Known {
    Accepted,
    /// Another submission was accepted with its id or idempotency key, so its verdict is not
    /// needed.
    Superseded,
    Unknown,
}

async fn known(shared: &Shared, envelope: &Envelope) -> Known {
    let id = envelope.id();
    let since = shared.now();
    while shared.now().saturating_sub(since) < UNKNOWN_FOR {
        let known = Envelope::from_stored(&shared.store, id);
        match known.map(|known| known.map(|known| known.has_same_content(envelope))) {
            Ok(Some(true)) => return Known::Accepted,
            Ok(Some(false)) => return Known::Superseded,
            Ok(None) if shared.store.is_duplicate_or_deleted(id).unwrap_or(false) => {
                return Known::Superseded;
            }
            // This replica has not read that far.
            Ok(None) | Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
    Known::Unknown
}

/// Requeues a job that was given back. It waits for a healthy judgehost, because one that is cut
/// off would take it again.
async fn reassign(
    shared: &Arc<Shared>,
    members: &Members,
    judgement: JudgementId,
    envelope: Envelope,
    passed: PassingHistory,
) {
    let pool = (shared.route)(envelope.without_files()).pool;
    while is_pending(&shared.store, judgement) {
        if members.serves(pool) {
            return hand_over(shared, judgement, envelope, passed).await;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Holds a job while its problem is paused, and requeues it with the version that is then in use.
async fn resume(
    shared: &Arc<Shared>,
    judgement: JudgementId,
    mut envelope: Envelope,
    mut passed: PassingHistory,
) {
    loop {
        // This also slows down a job that returns because a judgehost still knows of the pause.
        tokio::time::sleep(PAUSE * 2).await;
        if shared.store.has_verdict(judgement).unwrap_or(false) {
            return;
        }
        if can_lead(shared)
            && matches!(
                shared.store.is_problem_paused(envelope.without_files()),
                Ok(false)
            )
        {
            break;
        }
    }
    let Some(destination) = await_trial(shared, judgement, &envelope).await else {
        return;
    };
    envelope.metadata.package = destination.package;
    (passed.is_paused, passed.is_resumed) = (false, true);
    hand_over(shared, judgement, envelope, passed).await;
}

/// Holds a job until the version in use may judge. Returns `None` if the job has ended meanwhile.
async fn await_trial(
    shared: &Arc<Shared>,
    judgement: JudgementId,
    envelope: &Envelope,
) -> Option<JobAssignment> {
    loop {
        let destination = tried_destination(shared, judgement, envelope.without_files()).await;
        if destination.is_some() {
            return destination;
        }
        tokio::time::sleep(PAUSE).await;
        if !is_pending(&shared.store, judgement) {
            return None;
        }
    }
}

/// Holds a stopped run until its turn, and requeues it.
async fn restart(
    shared: &Arc<Shared>,
    members: &Members,
    restarts: &Restarts,
    judgement: JudgementId,
    envelope: Envelope,
    passed: PassingHistory,
) {
    let turn = restarts.wait_for_turn(shared, members, judgement, envelope.without_files());
    if !turn.await {
        return;
    }
    hand_over(shared, judgement, envelope, passed).await;
    // The sweeper must learn that the job is now the newest in its queue. It takes the oldest for
    // lost while other stopped runs are on their way to a gateway.
    let released = StreamMessage::Released(vec![judgement.submission]);
    if let Err(error) = shared.confirmed(&released, "ev.released").await {
        tracing::warn!(%judgement, %error, "failed to report a restarted run; it may run twice");
    }
}

/// Holds a job until another judgehost can take it, or fails it if none ever will.
async fn find_another(
    shared: &Arc<Shared>,
    members: &Members,
    languages: &ClusterLanguages,
    judgement: JudgementId,
    envelope: Envelope,
    passed: PassingHistory,
) {
    let language = envelope.without_files().language.clone();
    let mut resting = HeldDeadLetter::new(passed, shared.now());
    while !shared.store.has_verdict(judgement).unwrap_or(false) {
        let pool = (shared.route)(envelope.without_files()).pool;
        let excluded = resting.passed.excluded_hosts();
        let (mut who, has_language) = members.who_judges(pool, &language, &excluded);
        let table = languages.table();
        if table.is_away(language.as_str()) {
            // A judgehost that passed the job on may be the next to get the language.
            resting.passed.unable.clear();
            who = who.max(HostAvailability::Later);
        } else if has_language && table.away().next().is_some() {
            // The problem's own programs may need the language that is away.
            who = who.max(HostAvailability::Later);
        }
        if members.has_fetching_judgehost() {
            // A new environment is in no list of languages until its files have arrived.
            who = who.max(HostAvailability::Later);
        }
        if !resting.passed.awaited.is_empty() {
            let revision = revision_for_jobs(&shared.store);
            let awaited = &resting.passed.awaited;
            // After a change, a judgehost finds out again what the job needs.
            let is_ready = revision != envelope.environments
                || members.judges_with_environments(pool, awaited, revision.unwrap_or(0));
            who = match is_ready {
                true => HostAvailability::Now,
                false => HostAvailability::Later,
            };
        }
        match resting.next_action(who, shared.now()) {
            DeadLetterAction::Rest(pause) => tokio::time::sleep(Duration::from_millis(pause)).await,
            DeadLetterAction::HandOver => {
                // A gateway that has just connected may not have heard the right judgehost yet.
                if members.is_discovery_complete() {
                    let listed = table.versions_to_judge_with();
                    resting.passed.waived = members.waivers(pool, &resting.passed, &listed);
                }
                return hand_over(shared, judgement, envelope, resting.passed).await;
            }
            DeadLetterAction::End => {
                let reason = resting
                    .passed
                    .failure_reason(language.as_str(), has_language);
                return end(shared, judgement, &reason, &envelope).await;
            }
        }
    }
}

/// Requeues a job.
async fn hand_over(
    shared: &Arc<Shared>,
    judgement: JudgementId,
    mut envelope: Envelope,
    mut passed: PassingHistory,
) {
    let pool = (shared.route)(envelope.without_files()).pool;
    let own_queue = JobQueue::of(pool, envelope.without_files());
    envelope.environments = revision_for_jobs(&shared.store);
    passed.awaited.clear();
    let is_stopped = std::mem::take(&mut passed.is_stopped);
    passed.is_restarted |= is_stopped;
    let is_given_back = std::mem::take(&mut passed.is_given_back);
    let priority = match passed.lack {
        // The run was stopped so that the others in its queue go first.
        _ if is_stopped => own_queue.priority,
        // The job has already waited its turn. At the end of its queue it would wait again for each
        // host that cannot judge it.
        MissingResource::Ability => Priority::High,
        _ if is_given_back => Priority::High,
        MissingResource::Content if !passed.missed_by.is_empty() => Priority::High,
        // The requested package version may be gone for good, but every gateway has the current
        // one.
        MissingResource::Content | MissingResource::Gone => {
            let Some(destination) = await_trial(shared, judgement, &envelope).await else {
                return;
            };
            envelope.metadata.package = destination.package.or(envelope.metadata.package);
            envelope.without_files().priority
        }
    };
    let queue = JobQueue {
        priority,
        ..own_queue
    };
    let key = match passed.next_queue() {
        SourceQueue::Job => queue.name(&shared.topology),
        SourceQueue::Quarantine => shared.topology.quarantine_queue(pool.name()),
    };
    let wake = WakeNotice {
        unable: passed.excluded_hosts(),
        ..WakeNotice::of(&envelope)
    };
    let message = Message {
        key,
        ..passed_job_message(envelope, judgement, &passed, shared.clock.now())
    };
    while let Err(error) = shared
        .publisher
        .publish(message.clone(), PUBLISH_TIMEOUT)
        .await
    {
        if error == PublishError::TooLarge {
            // The search for lost jobs finds it again.
            return tracing::error!(%judgement, %error, "failed to requeue a job");
        }
        tracing::warn!(%judgement, %error, "failed to requeue a job; retrying");
        tokio::time::sleep(PAUSE).await;
    }
    let wake = wake.message(&shared.topology, queue.key());
    shared.publisher.publish_transient(wake);
}

/// Moves a message that cannot be processed to the queue of invalid messages, where an operator can
/// inspect it.
async fn park(shared: &Arc<Shared>, delivery: &Delivery) {
    tracing::error!("cannot process a dead letter; moving it to the queue of invalid messages");
    let message = Message {
        exchange: shared.topology.dead_letter_exchange(),
        key: "invalid".to_owned(),
        body: delivery.data.clone(),
        properties: delivery.properties.clone(),
    };
    while shared
        .publisher
        .publish(message.clone(), PUBLISH_TIMEOUT)
        .await
        .is_err_and(|error| error != PublishError::TooLarge)
    {
        tokio::time::sleep(PAUSE).await;
    }
}
