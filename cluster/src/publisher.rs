//! Publishing so that "published" means stored: persistent, mandatory, confirmed, and again after a lost connection.
//!
//! A message is published from its caller's own task, on a confirm channel that is lent to it for that one message. So what the broker
//! says on that channel (a return, a nack, an error that closes it) is about this message and no other: the client library assigns
//! returned messages to confirms by arrival, which is wrong as soon as two are under way on one channel, and a missing exchange
//! costs its channel all its confirms.
//!
//! - **Invariant:** `Ok` means that every queue bound to the key has the message. Every error but [`PublishError::Blocked`] and
//!   [`PublishError::Unroutable`] leaves open whether some have it: send the same message with the same id again.
//! - **Invariant:** nothing waits longer than its patience, and no try longer than [`CONFIRM`]: during a resource alarm the broker
//!   stops reading without a word.

mod link;
mod telling;
mod transient;

use std::sync::Arc;
use std::time::Duration;

use lapin::BasicProperties;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, watch};
use tokio::time::Instant;

use crate::broker::Broker;
use crate::topology::Topology;
use link::{Link, Outcome};
use telling::Telling;

/// Messages under way at once, and so channels of the connection. With more of them the broker confirms fewer at a time: 256 store
/// less per second than 64.
const IN_FLIGHT: usize = 64;
/// Transient messages waiting for the socket; older ones are worth nothing soon, so more are dropped.
const TRANSIENT: usize = 1024;
/// How long one try waits for its confirm.
pub const CONFIRM: Duration = Duration::from_secs(2);
/// Between a try that failed at once and the next.
const PAUSE: Duration = Duration::from_millis(20);

/// A message and where it goes.
#[derive(Clone, Debug, Default)]
pub struct Message {
    /// The exchange; empty for the default one, whose keys are names of queues.
    pub exchange: String,
    /// The routing key.
    pub key: String,
    /// The content.
    pub body: Vec<u8>,
    /// Properties and headers; the delivery mode is set by the publisher.
    pub properties: BasicProperties,
}

/// Why a message was not published, or not surely.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PublishError {
    /// No queue is bound to its key: nothing was stored.
    #[error("no queue takes the message")]
    Unroutable,
    /// A queue refused it, for example because it is full. Other queues bound to the key may have it.
    #[error("a queue refused the message")]
    Refused,
    /// A resource alarm: the broker takes nothing, and this message was not sent.
    #[error("the broker takes no messages: {0}")]
    Blocked(String),
    /// No answer in time or a lost connection: it may or may not be stored.
    #[error("the broker did not confirm the message: {0}")]
    Unknown(String),
}

/// Publishes over one connection that it keeps up. Cheap to clone; when the last clone is gone, the connection is closed.
#[derive(Clone, Debug)]
pub struct Publisher {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    /// Timers and the client's tasks live here, whatever runtime a caller has.
    runtime: Handle,
    link: watch::Receiver<Option<Arc<Link>>>,
    slots: Semaphore,
    transient: mpsc::Sender<Message>,
    telling: Telling,
}

impl Publisher {
    /// Starts to connect, on the current tokio runtime, and goes on to whenever the connection is lost; each new connection
    /// declares the topology first.
    pub fn start(broker: &Broker, topology: &Topology) -> Self {
        let (up, link) = watch::channel(None);
        let (transient, waiting) = mpsc::channel(TRANSIENT);
        tokio::spawn(link::keep_up(broker.clone(), topology.clone(), up));
        tokio::spawn(transient::send_all(waiting, link.clone()));
        let shared = Shared {
            runtime: Handle::current(),
            link: link.clone(),
            slots: Semaphore::new(IN_FLIGHT),
            transient,
            telling: Telling::start(link),
        };
        Self {
            shared: Arc::new(shared),
        }
    }

    /// Publishes and waits until every queue bound to the key has stored the message. Works on any thread.
    ///
    /// What stays unconfirmed, for [`CONFIRM`] or because the connection is lost, is published again as long as `patience` lasts:
    /// consumers see such a message twice. Many callers may publish at once; their messages keep no order.
    ///
    /// # Errors
    /// See [`PublishError`]; [`PublishError::Blocked`] comes at once.
    pub async fn publish(&self, message: Message, patience: Duration) -> Result<(), PublishError> {
        let deadline = Instant::now() + patience;
        let Some(_slot) = self.slot(deadline).await else {
            return Err(PublishError::Unknown(
                "too many messages are under way".to_owned(),
            ));
        };
        let message = message.persistent();
        // What the first try left open; the reasons of later ones are less telling.
        let mut open: Option<String> = None;
        loop {
            let link = match self.link(deadline).await {
                Some(link) if open.is_none() || Instant::now() < deadline => link,
                _ => {
                    let reason = open.unwrap_or_else(|| "no connection".to_owned());
                    return Err(PublishError::Unknown(reason));
                }
            };
            if let Some(reason) = link.blocked() {
                return Err(open.map_or(PublishError::Blocked(reason), PublishError::Unknown));
            }
            let begun = Instant::now();
            let end = deadline.min(begun + CONFIRM);
            let tried = self.before(end, link.publish(&message)).await;
            match tried {
                Some(Outcome::Stored) => return Ok(()),
                Some(Outcome::Returned) => return Err(PublishError::Unroutable),
                Some(Outcome::Refused) => return Err(PublishError::Refused),
                Some(Outcome::Lost(reason)) => {
                    open.get_or_insert(reason);
                    self.before(deadline, self.pause()).await;
                }
                None => {
                    // A caller with less patience than that proves nothing.
                    if end < deadline {
                        link.note_silence(&message.key, begun.into_std());
                    }
                    open.get_or_insert_with(|| match link.blocked() {
                        Some(reason) => format!("blocked: {reason}"),
                        None => "no confirm in time".to_owned(),
                    });
                }
            }
        }
    }

    /// Sends without asking what became of it: for progress that is worthless a moment later. Never waits; drops when the broker is
    /// away, blocked or behind.
    pub fn transient(&self, message: Message) {
        if self.shared.transient.try_send(message).is_err() {
            metrics::counter!("gavel_broker_transient_dropped_total").increment(1);
        }
    }

    /// Sends something that somebody elsewhere waits for, such as a reply, in the background: again for a minute, until the broker has it.
    /// It may come twice. `false` when too much is on its way already; then nothing was done.
    pub fn tell(&self, message: Message) -> bool {
        self.shared.telling.tell(message)
    }

    /// Waits until nothing is on its way that [`Publisher::tell`] sends.
    pub async fn told(&self) {
        self.shared.telling.told().await;
    }

    /// Whether nothing is on its way that [`Publisher::tell`] sends.
    pub(crate) fn has_told(&self) -> bool {
        self.shared.telling.has_told()
    }

    /// Leave to have one more message under way.
    async fn slot(&self, deadline: Instant) -> Option<SemaphorePermit<'_>> {
        let slots = &self.shared.slots;
        if let Ok(slot) = slots.try_acquire() {
            return Some(slot);
        }
        self.before(deadline, slots.acquire()).await?.ok()
    }

    /// A connection that stands, waiting for one if need be.
    async fn link(&self, deadline: Instant) -> Option<Arc<Link>> {
        let now = self.shared.link.borrow().clone();
        if now.as_ref().is_some_and(|link| link.stands()) {
            return now;
        }
        let mut links = self.shared.link.clone();
        let waiting = links.wait_for(|link| link.as_ref().is_some_and(|link| link.stands()));
        self.before(deadline, waiting).await?.ok()?.clone()
    }

    /// A channel that fails at once must not be replaced in a tight loop.
    async fn pause(&self) {
        let _ = self
            .before(Instant::now() + PAUSE, std::future::pending::<()>())
            .await;
    }

    /// `future`, unless the deadline comes first.
    async fn before<F: Future>(&self, deadline: Instant, future: F) -> Option<F::Output> {
        let limited = {
            // A timer belongs to the runtime it is made in, and the caller may have none.
            let _entered = self.shared.runtime.enter();
            tokio::time::timeout_at(deadline, future)
        };
        limited.await.ok()
    }
}

impl Message {
    fn persistent(mut self) -> Self {
        self.properties = self.properties.with_delivery_mode(2);
        self
    }
}
