//! The outbox stores verdicts on disk and publishes them until the broker confirms them.
//!
//! **Invariant**: only blocking threads use the file, and never while they hold the state's lock.

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use store::event_log::LogError;
use supervision::Faults;
use supervision::clock::Clock;
use tokio::sync::{Notify, oneshot};

use super::outbox_file::{Name, OutboxFile};
use crate::messages::{JUDGED_TYPE, StreamMessage, publish_fitting};
use crate::publisher::{Message, PublishError, Publisher};
use crate::rules::{self, Millis};
use crate::topology::Topology;

/// Timeout for one publish.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between checks for due verdicts when there is no notification.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Resolves when the broker has confirmed a message.
pub(super) type Receipt = oneshot::Receiver<Result<(), LogError>>;

type ReceiptSender = oneshot::Sender<Result<(), LogError>>;

struct State {
    /// The verdicts that are not in the file yet.
    unwritten: HashMap<Name, Arc<StreamMessage>>,
    /// The verdicts in the file.
    written: HashSet<Name>,
    /// The verdicts that a task is publishing.
    in_flight: HashSet<Name>,
    /// When the oldest confirmed verdict in the file was confirmed.
    confirmed_since: Option<Instant>,
    /// Whether a write has failed since the file was last replaced.
    has_failed: bool,
    core: rules::outbox::Outbox<Name>,
    waiting: HashMap<Name, Vec<ReceiptSender>>,
}

impl State {
    fn has(&self, id: Name) -> bool {
        self.core.has(&id) && (self.written.contains(&id) || self.unwritten.contains_key(&id))
    }
}

/// The outbox of a judgehost; cheap to clone.
#[derive(Clone)]
pub(super) struct Outbox {
    state: Arc<Mutex<State>>,
    file: Arc<Mutex<OutboxFile>>,
    due: Arc<Notify>,
    publisher: Publisher,
    exchange: String,
    clock: Arc<dyn Clock>,
    faults: Faults,
}

impl Outbox {
    /// Opens the outbox and schedules its unconfirmed verdicts for publishing.
    pub(super) fn open(
        path: &Path,
        slots: usize,
        publisher: &Publisher,
        topology: &Topology,
        clock: Arc<dyn Clock>,
        faults: Faults,
    ) -> std::io::Result<Self> {
        let (file, open) = OutboxFile::open(path)?;
        let mut core = rules::outbox::Outbox::new(slots);
        for id in open {
            core.put(id, 0);
        }
        Ok(Self {
            state: Arc::new(Mutex::new(State {
                unwritten: HashMap::new(),
                written: file.names().collect(),
                in_flight: HashSet::new(),
                confirmed_since: None,
                has_failed: false,
                core,
                waiting: HashMap::new(),
            })),
            file: Arc::new(Mutex::new(file)),
            due: Arc::default(),
            publisher: publisher.clone(),
            exchange: topology.exchange(),
            clock,
            faults,
        })
    }

    fn now(&self) -> Millis {
        self.clock.monotonic_ms()
    }

    /// Sends a verdict. The receipt resolves when the broker has confirmed it.
    pub(super) fn send(&self, message: StreamMessage, id: Name) -> Receipt {
        let mut state = self.state.lock();
        // Keep the first verdict. A retried append carries the same one.
        if !state.has(id) {
            state.unwritten.insert(id, Arc::new(message));
        }
        self.schedule(&mut state, id)
    }

    /// Republishes an earlier verdict. Returns `None` if the verdict is no longer in the file.
    pub(super) fn send_again(&self, id: Name) -> Option<Receipt> {
        let mut state = self.state.lock();
        state.has(id).then(|| self.schedule(&mut state, id))
    }

    fn schedule(&self, state: &mut State, id: Name) -> Receipt {
        let (sender, receipt) = oneshot::channel();
        state.core.put(id, self.now());
        state.waiting.entry(id).or_default().push(sender);
        self.due.notify_one();
        receipt
    }

    /// Returns whether this host has a verdict for `id`.
    pub(super) fn has(&self, id: Name) -> bool {
        self.state.lock().has(id)
    }

    /// Returns whether so many verdicts are unconfirmed that no more work should start.
    pub(super) fn must_stop_pulling(&self) -> bool {
        self.state.lock().core.must_stop_pulling()
    }

    /// Removes the confirmed verdicts from the file if one is at least `max_age` old. Blocks.
    pub(super) fn compact(&self, max_age: Duration) -> std::io::Result<()> {
        let since = self.state.lock().confirmed_since;
        match since.is_some_and(|since| since.elapsed() >= max_age) {
            true => self.replace_file(),
            false => Ok(()),
        }
    }

    /// Replaces the file if a write to it has failed. Blocks, also while another write is stalled.
    pub(super) fn repair(&self) -> std::io::Result<()> {
        drop(self.file.lock());
        let has_failed = self.state.lock().has_failed;
        match has_failed {
            true => self.replace_file(),
            false => Ok(()),
        }
    }

    fn replace_file(&self) -> std::io::Result<()> {
        let mut file = self.file.lock();
        file.compact()?;
        let mut state = self.state.lock();
        state.written = file.names().collect();
        state.confirmed_since = None;
        state.has_failed = false;
        Ok(())
    }

    /// Waits until everything is confirmed.
    pub(super) async fn emptied(&self) {
        while !self.state.lock().core.is_empty() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Publishes the verdicts that are due. Runs forever.
    pub(super) async fn run(&self) {
        // A restart of this task has ended those that it had spawned.
        self.state.lock().in_flight.clear();
        loop {
            for id in self.take_due() {
                // Use one task per verdict, so that a refused one does not delay the others.
                tokio::spawn(self.clone().publish(id));
            }
            // Wait for a notification or the timeout.
            let _ = tokio::time::timeout(POLL_INTERVAL, self.due.notified()).await;
        }
    }

    fn take_due(&self) -> Vec<Name> {
        let mut state = self.state.lock();
        let mut due = state.core.take_due(self.now());
        due.retain(|id| state.in_flight.insert(*id));
        due
    }

    async fn publish(self, id: Name) {
        let own = self.clone();
        let judgement = id.judgement;
        let Ok(Some(message)) = supervision::blocking(move || own.stored(id)).await else {
            tracing::error!(%judgement, "a verdict in the outbox cannot be read; its job will be redelivered");
            let error = LogError::Failed("the verdict cannot be read".to_owned());
            return self.end(id, Err(error)).await;
        };
        match publish_fitting(&self.publisher, message, PUBLISH_TIMEOUT).await {
            Ok(()) => {
                self.faults.crash_point("verdict-confirmed");
                return self.end(id, Ok(())).await;
            }
            Err(error @ PublishError::TooLarge) => {
                tracing::error!(%judgement, %error, "gave up on a verdict that cannot be shortened");
                return self.end(id, Err(LogError::TooLarge)).await;
            }
            Err(error @ (PublishError::Blocked(_) | PublishError::Unknown(_))) => {
                tracing::debug!(%judgement, %error, "a verdict waits in the outbox");
            }
            Err(error) => {
                tracing::warn!(%judgement, %error, "the broker rejected a verdict; retrying")
            }
        }
        let mut state = self.state.lock();
        state.in_flight.remove(&id);
        state.core.record_unconfirmed(&id, self.now());
    }

    /// Writes a verdict to the file or reads it from there, and returns its message. Blocks.
    fn stored(&self, id: Name) -> Option<Message> {
        let encode = |verdict: &StreamMessage| Message {
            exchange: self.exchange.clone(),
            key: "ev.judged".to_owned(),
            body: verdict.body(),
            properties: verdict.properties(self.clock.now()),
        };
        let Some(verdict) = self.state.lock().unwritten.get(&id).cloned() else {
            let body = self.file.lock().read(id)?;
            return Some(encode(&StreamMessage::read(JUDGED_TYPE, &body).ok()?));
        };
        let message = encode(&verdict);
        let mut file = self.file.lock();
        if let Err(error) = file.made(id, &message.body) {
            // If this process ends before the confirm, the job is judged again.
            tracing::warn!(judgement = %id.judgement, %error, "failed to store a verdict; sending it anyway");
            self.state.lock().has_failed = true;
        } else {
            let mut state = self.state.lock();
            state.unwritten.remove(&id);
            state.written.insert(id);
        }
        Some(message)
    }

    /// Marks a verdict as done in the file, which may compact itself. Blocks.
    fn mark_done(&self, id: Name) {
        let mut file = self.file.lock();
        let count = file.names().len();
        if let Err(error) = file.confirmed(id) {
            tracing::warn!(judgement = %id.judgement, %error, "failed to mark a verdict as confirmed; it will be published again");
            self.state.lock().has_failed = true;
        }
        let mut state = self.state.lock();
        state.confirmed_since.get_or_insert_with(Instant::now);
        if file.names().len() < count {
            state.written = file.names().collect();
        }
    }

    async fn end(&self, id: Name, result: Result<(), LogError>) {
        let own = self.clone();
        // Without the mark, the verdict is only published once more after a restart.
        let _ = supervision::blocking(move || own.mark_done(id)).await;
        let mut state = self.state.lock();
        state.in_flight.remove(&id);
        state.unwritten.remove(&id);
        if result.is_err() {
            state.written.remove(&id);
        }
        state.core.record_confirm(id);
        for sender in state.waiting.remove(&id).unwrap_or_default() {
            // The receiver may have been dropped. The verdict is published either way.
            let _ = sender.send(result.clone());
        }
    }
}
