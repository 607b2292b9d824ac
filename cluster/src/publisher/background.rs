//! Publishes messages such as replies in the background, one after another, and retries until the
//! broker confirms them.
//!
//! These messages are not mandatory. If their queue was deleted, they have no recipient. Also, the
//! broker always returns a mandatory message to a direct reply-to address as unroutable, even if it
//! was delivered.
//!
//! **Invariants**: pending messages are bounded by their size in bytes. No message is retried for
//! longer than [`RETRY_TIMEOUT`]. A queue that refuses messages does not delay the others.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use lapin::options::BasicPublishOptions;
use lapin::{Channel, Confirmation, PublisherConfirm};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::Instant;

use super::link::Link;
use super::{CONFIRM, Message};

/// Maximum pending bytes, enough for thousands of verdicts.
const BYTES: u32 = 32 << 20;
/// Bytes counted for a message in addition to its body.
const OVERHEAD: usize = 1024;
/// How long a message is retried.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
/// Delay between attempts.
const AGAIN: Duration = Duration::from_secs(1);
/// Timeout for writing a message to the socket.
const SENDING: Duration = Duration::from_secs(1);

/// The queue of pending messages.
#[derive(Debug)]
pub(super) struct BackgroundSender {
    waiting: mpsc::UnboundedSender<PendingMessage>,
    room: Arc<Semaphore>,
}

struct PendingMessage {
    message: Message,
    until: Instant,
    /// The message's share of the byte limit, released on drop.
    _room: OwnedSemaphorePermit,
}

impl BackgroundSender {
    /// Starts the sending task on the current runtime.
    pub(super) fn start(links: watch::Receiver<Option<Arc<Link>>>) -> Self {
        let (waiting, receiver) = mpsc::unbounded_channel();
        tokio::spawn(send_all(receiver, links));
        Self {
            waiting,
            room: Arc::new(Semaphore::new(BYTES as usize)),
        }
    }

    /// Queues a message. Returns `false` if that would exceed the byte limit.
    pub(super) fn notify(&self, message: Message) -> bool {
        let bytes = u32::try_from(message.body.len() + OVERHEAD).unwrap_or(u32::MAX);
        let Ok(room) = Arc::clone(&self.room).try_acquire_many_owned(bytes) else {
            return false;
        };
        let pending = PendingMessage {
            message: message.persistent(),
            until: Instant::now() + RETRY_TIMEOUT,
            _room: room,
        };
        self.waiting.send(pending).is_ok()
    }

    /// Returns whether no message is pending.
    pub(super) fn is_flushed(&self) -> bool {
        self.room.available_permits() == BYTES as usize
    }

    /// Waits until no message is pending.
    pub(super) async fn flushed(&self) {
        // The semaphore is never closed.
        let _ = self.room.acquire_many(BYTES).await;
    }
}

async fn send_all(
    mut receiver: mpsc::UnboundedReceiver<PendingMessage>,
    links: watch::Receiver<Option<Arc<Link>>>,
) {
    let mut line = None;
    let mut open = FuturesUnordered::new();
    loop {
        let pending = tokio::select! {
            Some(left) = open.next(), if !open.is_empty() => match left {
                Some(pending) => pending,
                None => continue,
            },
            pending = receiver.recv() => match pending {
                Some(pending) => pending,
                None => return,
            },
        };
        if pending.until <= Instant::now() {
            metrics::counter!("gavel_broker_untold_total").increment(1);
            tracing::warn!(
                queue = pending.message.key,
                "dropped a reply that the broker did not accept for a minute; its recipient must request the result"
            );
            continue;
        }
        let link = links.borrow().clone();
        let sent = send(link, &mut line, &pending.message).await;
        open.push(left(pending, sent));
    }
}

/// Waits for the confirm. If there is none, returns the message for a retry after a delay.
async fn left(pending: PendingMessage, sent: Option<PublisherConfirm>) -> Option<PendingMessage> {
    if let Some(confirm) = sent
        && let Ok(Ok(Confirmation::Ack(_))) = tokio::time::timeout(CONFIRM, confirm).await
    {
        return None;
    }
    tokio::time::sleep(AGAIN).await;
    Some(pending)
}

/// A channel and its connection. The channel of an abandoned connection may still be open.
type Line = Option<(Weak<Link>, Channel)>;

async fn send(
    link: Option<Arc<Link>>,
    line: &mut Line,
    message: &Message,
) -> Option<PublisherConfirm> {
    let link = link.filter(|link| link.is_open() && link.blocked().is_none())?;
    let usable = line
        .take()
        .filter(|(of, channel)| of.ptr_eq(&Arc::downgrade(&link)) && channel.status().connected());
    let publishing = async {
        let channel = match usable {
            Some((_, channel)) => channel,
            None => link.lend().await.ok()?,
        };
        let (exchange, key) = (message.exchange.as_str(), message.key.as_str());
        let options = BasicPublishOptions::default();
        let properties = message.properties.clone();
        let publish = channel.basic_publish(
            exchange.into(),
            key.into(),
            options,
            &message.body,
            properties,
        );
        Some((publish.await.ok()?, channel))
    };
    // A channel whose publish was interrupted is not reused.
    let (confirm, channel) = tokio::time::timeout(SENDING, publishing).await.ok()??;
    *line = Some((Arc::downgrade(&link), channel));
    Some(confirm)
}
