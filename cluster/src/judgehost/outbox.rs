//! The outbox stores verdicts on disk and publishes them until the broker confirms them.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use store::event_log::LogError;
use supervision::Faults;
use supervision::clock::Clock;
use tokio::sync::{Notify, oneshot};

use super::outbox_file::{Name, OutboxFile};
use crate::messages::StreamMessage;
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
    file: OutboxFile,
    core: rules::outbox::Outbox<Name>,
    waiting: HashMap<Name, Vec<ReceiptSender>>,
}

/// The outbox of a judgehost; cheap to clone.
#[derive(Clone)]
pub(super) struct Outbox {
    state: Arc<Mutex<State>>,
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
                file,
                core,
                waiting: HashMap::new(),
            })),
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
    pub(super) fn send(&self, message: &StreamMessage, id: Name) -> Receipt {
        let (sender, wait) = oneshot::channel();
        let mut state = self.state.lock();
        // Keep the first verdict. A retried append carries the same one.
        let kept = if state.core.has(&id) && state.file.read(id).is_some() {
            Ok(())
        } else {
            state.file.made(id, &message.body())
        };
        if let Err(error) = kept {
            let error = LogError::Failed(format!("failed to store a verdict: {error}"));
            // The receiver may have been dropped.
            let _ = sender.send(Err(error));
            return wait;
        }
        let now = self.now();
        state.core.put(id, now);
        state.waiting.entry(id).or_default().push(sender);
        drop(state);
        self.due.notify_one();
        wait
    }

    /// Republishes an earlier verdict. Returns `None` if the verdict is no longer in the file.
    pub(super) fn send_again(&self, id: Name) -> Option<Receipt> {
        let mut state = self.state.lock();
        state.file.read(id)?;
        let (sender, wait) = oneshot::channel();
        let now = self.now();
        state.core.put(id, now);
        state.waiting.entry(id).or_default().push(sender);
        drop(state);
        self.due.notify_one();
        Some(wait)
    }

    /// Returns whether this host has a verdict for `id`.
    pub(super) fn has(&self, id: Name) -> bool {
        let state = self.state.lock();
        state.core.has(&id) && state.file.read(id).is_some()
    }

    /// Returns whether so many verdicts are unconfirmed that no more work should start.
    pub(super) fn must_stop_pulling(&self) -> bool {
        self.state.lock().core.must_stop_pulling()
    }

    /// Removes the confirmed verdicts from the file. Blocks.
    pub(super) fn compact(&self) -> std::io::Result<()> {
        self.state.lock().file.compact()
    }

    /// Waits until everything is confirmed.
    pub(super) async fn emptied(&self) {
        while !self.state.lock().core.is_empty() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Publishes the verdicts that are due. Runs forever.
    pub(super) async fn run(&self) {
        loop {
            let due = {
                let now = self.now();
                let mut state = self.state.lock();
                let due = state.core.publish(now).into_iter();
                due.map(|id| (id, state.file.read(id))).collect::<Vec<_>>()
            };
            for (id, body) in due {
                let own = self.clone();
                // Use one task per verdict, so that a refused one does not delay the others.
                tokio::spawn(async move { own.publish(id, body).await });
            }
            // Wait for a notification or the timeout.
            let _ = tokio::time::timeout(POLL_INTERVAL, self.due.notified()).await;
        }
    }

    async fn publish(&self, id: Name, body: Option<Vec<u8>>) {
        let message =
            body.and_then(|body| StreamMessage::read(crate::messages::JUDGED, &body).ok());
        let Some(message) = message else {
            tracing::error!(judgement = %id.judgement, "a verdict in the outbox cannot be read; its job will be redelivered");
            self.ended(
                id,
                Err(LogError::Failed("the verdict cannot be read".to_owned())),
            );
            return;
        };
        let message = Message {
            exchange: self.exchange.clone(),
            key: "ev.judged".to_owned(),
            body: message.body(),
            properties: message.properties(self.clock.now()),
        };
        match self.publisher.publish(message, PUBLISH_TIMEOUT).await {
            Ok(()) => {
                self.faults.deadly("verdict-confirmed");
                self.ended(id, Ok(()));
            }
            Err(error @ (PublishError::Blocked(_) | PublishError::Unknown(_))) => {
                tracing::debug!(judgement = %id.judgement, %error, "a verdict waits in the outbox");
                let now = self.now();
                self.state.lock().core.unknown(&id, now);
            }
            Err(error) => {
                tracing::warn!(judgement = %id.judgement, %error, "the broker rejected a verdict; retrying");
                let now = self.now();
                self.state.lock().core.unknown(&id, now);
            }
        }
    }

    fn ended(&self, id: Name, result: Result<(), LogError>) {
        let mut state = self.state.lock();
        if let Err(error) = state.file.confirmed(id) {
            tracing::warn!(judgement = %id.judgement, %error, "failed to mark a verdict as confirmed; it will be published again");
        }
        state.core.confirmed(id);
        let waiting = state.waiting.remove(&id).unwrap_or_default();
        drop(state);
        for sender in waiting {
            // The receiver may have been dropped. The verdict is published either way.
            let _ = sender.send(result.clone());
        }
    }
}
