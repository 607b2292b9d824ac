//! Messages that somebody elsewhere waits for, and nobody here: sent in the background, one after the other, until the broker has them.
//!
//! They are not mandatory. A queue that is gone has nobody who waits, and what goes to a direct reply-to address is always returned as
//! unroutable when it is mandatory, delivered or not.
//!
//! **Invariants**: what is on its way is bounded by its bytes; nothing is tried for longer than [`PATIENCE`]; a queue that takes nothing
//! holds nobody else up.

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

/// Bytes on their way at once: thousands of verdicts.
const BYTES: u32 = 32 << 20;
/// What a message takes beside its body.
const OVERHEAD: usize = 1024;
/// How long one is tried.
const PATIENCE: Duration = Duration::from_secs(60);
/// Between two tries.
const AGAIN: Duration = Duration::from_secs(1);
/// How long one may take to the socket.
const SENDING: Duration = Duration::from_secs(1);

/// What is on its way.
#[derive(Debug)]
pub(super) struct Telling {
    waiting: mpsc::UnboundedSender<Letter>,
    room: Arc<Semaphore>,
}

struct Letter {
    message: Message,
    until: Instant,
    /// Its share of the room, given back when it is dropped.
    _room: OwnedSemaphorePermit,
}

impl Telling {
    /// Starts to send on the current runtime.
    pub(super) fn start(links: watch::Receiver<Option<Arc<Link>>>) -> Self {
        let (waiting, letters) = mpsc::unbounded_channel();
        tokio::spawn(send_all(letters, links));
        Self {
            waiting,
            room: Arc::new(Semaphore::new(BYTES as usize)),
        }
    }

    /// Whether there was room for it.
    pub(super) fn tell(&self, message: Message) -> bool {
        let bytes = u32::try_from(message.body.len() + OVERHEAD).unwrap_or(u32::MAX);
        let Ok(room) = Arc::clone(&self.room).try_acquire_many_owned(bytes) else {
            return false;
        };
        let letter = Letter {
            message: message.persistent(),
            until: Instant::now() + PATIENCE,
            _room: room,
        };
        self.waiting.send(letter).is_ok()
    }

    /// Whether nothing is on its way.
    pub(super) fn has_told(&self) -> bool {
        self.room.available_permits() == BYTES as usize
    }

    /// Waits until nothing is on its way.
    pub(super) async fn told(&self) {
        // Nobody closes it.
        let _ = self.room.acquire_many(BYTES).await;
    }
}

async fn send_all(
    mut letters: mpsc::UnboundedReceiver<Letter>,
    links: watch::Receiver<Option<Arc<Link>>>,
) {
    let mut line = None;
    let mut open = FuturesUnordered::new();
    loop {
        let letter = tokio::select! {
            Some(left) = open.next(), if !open.is_empty() => match left {
                Some(letter) => letter,
                None => continue,
            },
            letter = letters.recv() => match letter {
                Some(letter) => letter,
                None => return,
            },
        };
        if letter.until <= Instant::now() {
            metrics::counter!("gavel_broker_untold_total").increment(1);
            tracing::warn!(
                queue = letter.message.key,
                "the broker took no reply for a minute; whoever waits for it has to ask"
            );
            continue;
        }
        let link = links.borrow().clone();
        let sent = send(link, &mut line, &letter.message).await;
        open.push(left(letter, sent));
    }
}

/// What is left to do after a try: the letter again after a while, or nothing.
async fn left(letter: Letter, sent: Option<PublisherConfirm>) -> Option<Letter> {
    if let Some(confirm) = sent
        && let Ok(Ok(Confirmation::Ack(_))) = tokio::time::timeout(CONFIRM, confirm).await
    {
        return None;
    }
    tokio::time::sleep(AGAIN).await;
    Some(letter)
}

/// A channel, and the connection that it belongs to: one that was given up may still stand.
type Line = Option<(Weak<Link>, Channel)>;

async fn send(
    link: Option<Arc<Link>>,
    line: &mut Line,
    message: &Message,
) -> Option<PublisherConfirm> {
    let link = link.filter(|link| link.stands() && link.blocked().is_none())?;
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
    // A channel that was left half-way is not used again.
    let (confirm, channel) = tokio::time::timeout(SENDING, publishing).await.ok()??;
    *line = Some((Arc::downgrade(&link), channel));
    Some(confirm)
}
