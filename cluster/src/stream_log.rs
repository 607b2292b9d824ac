//! The event log of a gateway. Events are published to RabbitMQ, and take effect once they have
//! been read back from the stream and stored.
//!
//! **Invariants**:
//!
//! - An append resolves only when the broker has confirmed the event *and* the event has been read
//!   back from the stream and is on disk.
//! - The store holds the snapshot of its history and what the stream has added to it.
//! - A republished message keeps its id.
//!
//! Progress goes over the live exchange and is not stored.

mod apply;
mod attach;
mod catching_up;
mod commits;
mod comparing;
mod detached;
mod doubts;
mod echoes;
mod expiring;
mod folding;
mod handover;
mod joining;
mod markers;
mod meaning;
mod outage;
mod padding;
mod reader;
mod rereading;
#[cfg(test)]
mod simulation;
mod status;
mod stored;
mod summary;
#[cfg(test)]
mod tests;
mod turns;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actors::janitor::Cleaner;
use actors::pool::PoolKind;
use actors::problems::TrialState;
use backon::{BackoffBuilder, ExponentialBuilder};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use judging::events::{Event, Sequenced};
use judging::ids::{ContentHash, ProblemId};
use judging::submissions::Submission;
use parking_lot::Mutex;
use store::event_log::{EmbeddedEventLog, EventLog, LogError};
use store::{ApplyResult, Store};
use supervision::clock::Clock;
use tokio::sync::watch;

use crate::broker::Broker;
use crate::messages::{Amendments, Envelope, ReplyTo, StreamMessage, VerdictMessage, WakeNotice};
use crate::publisher::{Message, PublishError, Publisher};
use crate::topology::{JobQueue, StreamRetention, Topology};
pub use apply::run;
use doubts::UnconfirmedSubmissions;
use echoes::Echoes;
pub use expiring::StreamExpiry;
pub use handover::{RevocationReplayRequest, RevocationReplayer};
pub use joining::PeerHistoryAccess;
pub use padding::PaddingJob;
pub(crate) use status::Attachment;
pub use status::ReplicaStatus;
pub use summary::Agreement;
use turns::Turns;

/// Timeout for a publish, including retries. It limits how long a client waits for its 202
/// response.
pub(crate) const PUBLISH_TIMEOUT: Duration = Duration::from_secs(8);
/// Delay after the first refusal. It doubles after each further one.
const REFUSED: Duration = Duration::from_millis(50);
/// How long a confirmed event may take to be read back. A longer delay means that the stream is
/// faulty.
const ECHO: Duration = Duration::from_secs(5);

/// The pool and package that a gateway assigns to a submission.
#[derive(Clone, Debug)]
pub struct JobAssignment {
    /// The pool.
    pub pool: PoolKind,
    /// The version of its problem's package.
    pub package: Option<ContentHash>,
    /// Whether that version may judge.
    pub trial: TrialState,
}

/// Finds the destination of a submission.
pub type JobAssigner = Arc<dyn Fn(&Submission) -> JobAssignment + Send + Sync>;

/// Asks for the trial of a problem's directory, and returns whether it is still pending.
pub type TrialRequester = Arc<dyn Fn(&ProblemId) -> bool + Send + Sync>;

/// The dependencies of a [`StreamLog`].
pub struct StreamLogDependencies {
    /// The broker.
    pub broker: Broker,
    /// The names of the exchanges and queues.
    pub topology: Topology,
    /// Publishes the events.
    pub publisher: Publisher,
    /// Stores the events that are read from the stream.
    pub store: Store,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Finds the destination of a submission.
    pub route: JobAssigner,
    /// Asks for the trials for which submissions wait.
    pub request_trial: TrialRequester,
    /// The name of this gateway.
    pub name: String,
}

/// The state shared by the log's tasks.
pub(crate) struct Shared {
    pub(crate) broker: Broker,
    pub(crate) topology: Topology,
    pub(crate) publisher: Publisher,
    pub(crate) store: Store,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) echoes: Echoes,
    /// Submissions that may be in the stream while no queue has their job.
    pub(crate) doubts: UnconfirmedSubmissions,
    /// Deferred submissions, which wait for the turn of their tenant.
    pub(crate) turns: Turns,
    pub(crate) route: JobAssigner,
    pub(crate) request_trial: TrialRequester,
    /// The name of this gateway.
    pub(crate) name: String,
    /// Notes of submissions that are about to be published.
    notes: Mutex<std::collections::HashMap<judging::ids::SubmissionId, SubmissionMetadata>>,
    /// The monotonic time, in milliseconds, at which the replica was last at the end of the stream.
    current_at: AtomicU64,

    /// The monotonic time until which the stream is read only over AMQP.
    chunks_not_before: AtomicU64,
    /// How long attaching has been failing, in milliseconds, or 0 while the replica is attached.
    unusable: AtomicU64,
    /// Whether a confirmed message was not read back in time, and no other message has arrived
    /// since.
    missed: AtomicBool,
    /// Whether the replica is waiting for a history, or has yet to hand its old data over to one.
    lacks_history: watch::Sender<bool>,
    standing: summary::OwnReplicaSummary,
    /// Set while the replica reads a stream that has everything that the replica has.
    pub(crate) attachment: watch::Sender<Option<Attachment>>,
    pub(crate) outage: outage::Outage,
    cleaner: OnceLock<Cleaner>,
    /// The retention of the stream that the replica last attached to.
    retention: Mutex<StreamRetention>,
}

/// Metadata that is sent with a submission but is not part of it.
#[derive(Clone, Debug, Default)]
pub struct SubmissionMetadata {
    /// Where to send a reply with the verdict.
    pub reply: Option<ReplyTo>,

    /// The time after which the verdict is no longer needed.
    pub expires_at: Option<judging::ids::Timestamp>,
}

/// The event log of a gateway. Cheap to clone.
#[derive(Clone)]
pub struct StreamLog {
    pub(crate) shared: Arc<Shared>,
    reads: EmbeddedEventLog,
}

impl StreamLog {
    /// Creates a log whose replica is the store in `parts`. Also start [`run`], or no event is ever
    /// read back.
    #[must_use]
    pub fn new(parts: StreamLogDependencies) -> Self {
        Self {
            reads: parts.store.event_log(),
            shared: Arc::new(Shared {
                broker: parts.broker,
                topology: parts.topology,
                publisher: parts.publisher,
                store: parts.store,
                clock: parts.clock,
                route: parts.route,
                request_trial: parts.request_trial,
                name: parts.name,
                echoes: Echoes::default(),
                doubts: UnconfirmedSubmissions::default(),
                turns: Turns::default(),
                notes: Mutex::default(),
                current_at: AtomicU64::new(0),

                chunks_not_before: AtomicU64::new(0),
                unusable: AtomicU64::new(0),
                missed: AtomicBool::new(false),
                lacks_history: watch::Sender::new(false),
                standing: summary::OwnReplicaSummary::default(),
                attachment: watch::Sender::new(None),
                outage: outage::Outage::default(),
                cleaner: OnceLock::new(),
                retention: Mutex::new(StreamRetention::LONGEST),
            }),
        }
    }

    /// Keeps a note for a submission that is about to be appended; its message will carry it.
    pub fn attach_metadata(
        &self,
        submission: judging::ids::SubmissionId,
        note: SubmissionMetadata,
    ) {
        self.shared.notes.lock().insert(submission, note);
    }

    /// Drops the note of a submission that was not appended after all.
    pub fn remove_metadata(&self, submission: judging::ids::SubmissionId) {
        self.shared.notes.lock().remove(&submission);
    }

    /// Returns the time since the replica was last at the end of the stream, or `None` if it has
    /// never been or lacks its history.
    #[must_use]
    pub fn lag(&self) -> Option<Duration> {
        self.shared.lag()
    }
}

impl EventLog for StreamLog {
    fn append(&self, events: Vec<Event>) -> BoxFuture<'static, Result<u64, LogError>> {
        let shared = Arc::clone(&self.shared);
        async move {
            let mut seq = shared.store.event_log().last_seq();
            let mut amendments = Vec::new();
            for event in events {
                match event {
                    Event::Amended(amendment) => amendments.push(*amendment),
                    event => seq = shared.append_one(event).await?.unwrap_or(seq),
                }
            }
            if !amendments.is_empty() {
                // One message is one transaction in every replica.
                let message = StreamMessage::Amended(Amendments {
                    amendments,
                    restored: false,
                });
                seq = shared.publish_event(&message, "ev.amended").await?;
            }
            Ok(seq)
        }
        .boxed()
    }

    fn append_deferred(
        &self,
        submission: Box<Submission>,
    ) -> BoxFuture<'static, Result<u64, LogError>> {
        let shared = Arc::clone(&self.shared);
        async move { shared.accept(*submission, true).await }.boxed()
    }

    fn read(&self, since: u64, limit: usize) -> Result<Vec<Arc<Sequenced>>, LogError> {
        self.reads.read(since, limit)
    }

    fn last_seq(&self) -> u64 {
        self.reads.last_seq()
    }

    fn watch(&self) -> watch::Receiver<u64> {
        self.reads.watch()
    }
}

impl Shared {
    async fn append_one(&self, event: Event) -> Result<Option<u64>, LogError> {
        match event {
            Event::SubmissionAccepted(submission) => {
                self.accept(*submission, false).await.map(Some)
            }
            Event::Judged(report) => {
                let id = report.judgement.submission;
                let submission = self.store.submission(id);
                let submission = submission.map_err(|error| LogError::Failed(error.to_string()))?;
                let submission = submission
                    .ok_or_else(|| LogError::Failed(format!("no submission {id} is known")))?;
                let (of, _) = Envelope::pack(submission);
                let judged = VerdictMessage {
                    report: *report,
                    of,
                };
                let message = StreamMessage::Judged(Box::new(judged));
                self.publish_event(&message, "ev.judged").await.map(Some)
            }
            progress => {
                self.publisher.publish_transient(self.progress(progress));
                Ok(None)
            }
        }
    }

    async fn accept(&self, submission: Submission, deferred: bool) -> Result<u64, LogError> {
        let note = self.notes.lock().remove(&submission.id);
        let note = note.unwrap_or_default();
        let destination = (self.route)(&submission);
        let untried = (destination.trial != TrialState::Passed).then(|| submission.problem.clone());
        if let Some(problem) = &untried {
            (self.request_trial)(problem);
        }
        let deferred = deferred || untried.is_some() || self.store.must_defer_judging(&submission);
        let id = submission.id;
        let queue = JobQueue::of(destination.pool, &submission);
        let key_free_at = self.key_free_at(&submission);
        let (mut envelope, large) = Envelope::pack(submission);
        envelope.key_free_at = key_free_at;
        envelope.environments = crate::environments::revision_for_jobs(&self.store);
        envelope.metadata.package = destination.package;
        envelope.metadata.untried = untried;
        envelope.metadata.reply = note.reply;
        envelope.metadata.expires_at = note.expires_at;
        envelope.deferred = deferred;
        for content in large {
            self.publish_event(&StreamMessage::Artifact(content), "ev.artifact")
                .await?;
        }
        if deferred {
            let message = StreamMessage::Accepted(Box::new(envelope));
            let key = Topology::deferred_routing_key(queue.pool.name(), queue.priority.name());
            return self.publish_event(&message, &key).await;
        }
        let key = queue.key();
        let wake = WakeNotice::of(&envelope);
        let message = StreamMessage::Accepted(Box::new(envelope));
        self.doubts.begin(id, self.now());
        let echo = match self.confirmed(&message, &key).await {
            Err(error @ (LogError::Busy | LogError::TooLarge)) => {
                self.doubts.settled(id);
                return Err(error);
            }
            confirmed => confirmed?,
        };
        self.doubts.settled(id);
        // Sent after the confirm, so that a judgehost that wakes up finds the job.
        self.publisher
            .publish_transient(wake.message(&self.topology, key));
        Ok(self.came(echo).await?.seq)
    }

    /// Returns the current sequence number if a submission's idempotency key is unused. Only
    /// gateways that expire by themselves need it.
    fn key_free_at(&self, submission: &Submission) -> Option<u64> {
        let key = submission.idempotency_key.as_ref()?;
        let seq = self.store.event_log().last_seq();
        matches!(
            self.store.idempotency_entry(&submission.tenant, key),
            Ok(None)
        )
        .then_some(seq)
    }

    /// Publishes an event and waits until it has been read back and is on disk.
    pub(crate) async fn publish_event(
        &self,
        message: &StreamMessage,
        key: &str,
    ) -> Result<u64, LogError> {
        Ok(self.came(self.confirmed(message, key).await?).await?.seq)
    }

    /// Publishes an event and waits until the broker has stored it in every bound queue.
    pub(crate) async fn confirmed(
        &self,
        message: &StreamMessage,
        key: &str,
    ) -> Result<echoes::Echo<'_>, LogError> {
        if *self.lacks_history.borrow() {
            // The event could not be read back.
            return Err(LogError::Busy);
        }
        let echo = self.echoes.expect(message.id());
        let message = Message {
            exchange: self.topology.exchange(),
            key: key.to_owned(),
            body: message.body(),
            properties: self.name_history(message.properties(self.clock.now())),
        };
        let deadline = tokio::time::Instant::now() + PUBLISH_TIMEOUT;
        let backoff = ExponentialBuilder::new().with_min_delay(REFUSED);
        let mut pauses = backoff.without_max_times().build();
        loop {
            let pause = pauses.next().unwrap_or(PUBLISH_TIMEOUT);
            let left = deadline.saturating_duration_since(tokio::time::Instant::now());
            match self.publisher.publish(message.clone(), left).await {
                Ok(()) => return Ok(echo),
                Err(PublishError::TooLarge) => return Err(LogError::TooLarge),
                // Nothing was sent, so the message is certainly not stored.
                Err(PublishError::Blocked(_)) if pause == REFUSED => return Err(LogError::Busy),
                // One queue is full or briefly has no leader. The other queues have the message, so
                // retry until all have it.
                Err(PublishError::Refused) if pause < left => tokio::time::sleep(pause).await,
                Err(error) => return Err(LogError::Failed(error.to_string())),
            }
        }
    }

    /// Waits until a confirmed event has been read back.
    async fn came(&self, echo: echoes::Echo<'_>) -> Result<ApplyResult, LogError> {
        let came = tokio::time::timeout(ECHO, echo.came()).await;
        came.map_err(|_| {
            self.mark_message_missed();
            LogError::Failed("the event did not appear in the stream in time".to_owned())
        })
    }

    /// Records that a message did not arrive from the stream in time. If no other message arrives
    /// either, the consumer is stalled although its connection is open. This can happen when the
    /// stream moves to another node.
    pub(crate) fn mark_message_missed(&self) {
        self.missed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn progress(&self, event: Event) -> Message {
        let key = format!("run.{}", event.submission());
        let message = StreamMessage::Progress(Box::new(event));
        Message {
            exchange: self.topology.live_progress_exchange(),
            key,
            body: message.body(),
            properties: message.properties(self.clock.now()).with_delivery_mode(1),
        }
    }

    /// Records how long attaching has been failing, or `None` if it works.
    fn note_unusable(&self, since: Option<Duration>) {
        let since = since.map_or(0, |since| {
            u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
        });
        self.unusable.store(since, Ordering::Relaxed);
    }

    /// Returns how long attaching to the stream has been failing.
    pub(crate) fn unusable(&self) -> Duration {
        Duration::from_millis(self.unusable.load(Ordering::Relaxed))
    }

    pub(crate) fn now(&self) -> crate::rules::Millis {
        self.clock.monotonic_ms()
    }

    /// Returns a receiver that changes when more events are on disk.
    pub(crate) fn store_grown(&self) -> watch::Receiver<u64> {
        self.store.event_log().watch()
    }

    /// See [`StreamLog::lag`].
    pub(crate) fn lag(&self) -> Option<Duration> {
        match self.current_at.load(Ordering::Relaxed) {
            0 => None,
            _ if *self.lacks_history.borrow() => None,
            at => Some(
                self.clock
                    .monotonic()
                    .saturating_sub(Duration::from_millis(at)),
            ),
        }
    }

    /// Records that the replica is at the end of the stream.
    pub(crate) fn mark_caught_up(&self) {
        self.mark_caught_up_at(self.now());
    }

    /// Records that the replica has everything that the stream had at this time.
    fn mark_caught_up_at(&self, at: crate::rules::Millis) {
        self.current_at.fetch_max(at.max(1), Ordering::Relaxed);
    }
}
