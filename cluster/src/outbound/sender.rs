//! Publishes replies, and retries them with backoff while their queue is absent or full.
//!
//! **Invariants**: each queue has its own backoff and a small share of the attempts, so it does not
//! delay other queues. Every reply that is given up is logged and counted. Memory use is bounded.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use store::StoreError;
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;

use super::OutputInclusion;
use crate::publisher::{CONFIRM_TIMEOUT, Message, PublishError, Publisher};

/// The maximum number of concurrent attempts. It leaves half of the publisher's channels for
/// submissions.
const ATTEMPTS: usize = 32;
/// The maximum number of concurrent first attempts per queue, and of concurrent retries.
const ATTEMPTS_PER_QUEUE: usize = 4;
/// The delay after the first failed attempt. It doubles with each further failure.
pub(super) const INITIAL_BACKOFF: Duration = Duration::from_millis(250);
/// The longest delay between attempts.
pub(super) const MAX_BACKOFF: Duration = Duration::from_secs(15);
/// Above this number of waiting replies, those of the queues with the most are given up.
pub(super) const MAX_WAITING: usize = 50_000;
/// The maximum total size of the waiting replies that cannot be rebuilt from the store.
const MAX_BYTES: usize = 32 << 20;
/// The bytes counted for such a reply in addition to its body.
const OVERHEAD: usize = 1024;
const TOO_LARGE: &str = "it exceeds the broker's max_message_size";

/// Publishes replies. Cheap to clone.
#[derive(Clone)]
pub struct ReplySender {
    shared: Arc<Shared>,
}

struct Shared {
    publisher: Publisher,
    retry_for: Duration,
    attempts: Semaphore,
    bytes: Arc<Semaphore>,
    queues: Mutex<Queues>,
}

/// The queues that have waiting replies, each with their number.
#[derive(Default)]
struct Queues {
    by_name: HashMap<String, (Arc<Queue>, usize)>,
    waiting: usize,
}

struct Queue {
    first_attempts: Semaphore,
    retries: Semaphore,
    /// `None` while the queue takes replies.
    failure: watch::Sender<Option<Failure>>,
    has_warned: AtomicBool,
}

#[derive(Clone)]
struct Failure {
    reason: String,
    delay: Duration,
    retry_at: Instant,
}

/// The result of an attempt that did not succeed.
enum Failed {
    Temporarily(String),
    Permanently(&'static str),
    TooLarge,
}

/// Counts one reply as waiting until it is dropped.
struct Waiting<'a> {
    shared: &'a Shared,
    name: &'a str,
    queue: Arc<Queue>,
}

/// A reply that exists only in memory. Dropping it before it is settled gives it up.
struct Unsettled(Option<(String, String)>);

impl ReplySender {
    /// Creates a sender that gives a reply up after `retry_for`.
    #[must_use]
    pub fn new(publisher: Publisher, retry_for: Duration) -> Self {
        let shared = Shared {
            publisher,
            retry_for,
            attempts: Semaphore::new(ATTEMPTS),
            bytes: Arc::new(Semaphore::new(MAX_BYTES)),
            queues: Mutex::default(),
        };
        Self {
            shared: Arc::new(shared),
        }
    }

    pub(crate) fn publisher(&self) -> &Publisher {
        &self.shared.publisher
    }

    /// Sends a reply that is not stored, such as a rejection. Returns after the first attempt, and
    /// retries in the background.
    pub async fn send(&self, message: Message) {
        let queue = message.key.clone();
        let id = message.properties.message_id().as_ref();
        let id = id.map(ToString::to_string).unwrap_or_default();
        match self.attempt(message.clone()).await {
            Ok(()) => return,
            Err(Failed::Permanently(reason)) => return give_up(&queue, &id, reason),
            Err(Failed::TooLarge) => return give_up(&queue, &id, TOO_LARGE),
            Err(Failed::Temporarily(_)) => {}
        }
        let bytes = u32::try_from(message.body.len() + OVERHEAD).unwrap_or(u32::MAX);
        let Ok(permit) = Arc::clone(&self.shared.bytes).try_acquire_many_owned(bytes) else {
            return give_up(&queue, &id, "too many replies are waiting");
        };
        let own = self.clone();
        let unsettled = Unsettled(Some((queue.clone(), id.clone())));
        tokio::spawn(async move {
            own.deliver(&queue, &id, |_| async { Ok(Some(message.clone())) })
                .await;
            unsettled.settle();
            drop(permit);
        });
    }

    /// Returns when the reply `id` has been delivered or given up. `build` is called for each
    /// attempt, so that a waiting reply needs little memory. One that is too large loses its
    /// outputs.
    pub(super) async fn deliver<F: Future<Output = Result<Option<Message>, StoreError>>>(
        &self,
        queue: &str,
        id: &str,
        build: impl Fn(OutputInclusion) -> F,
    ) {
        let deadline = Instant::now() + self.shared.retry_for;
        let waiting = Waiting::new(&self.shared, queue);
        let attempt_with = async |outputs| match build(outputs).await {
            Ok(Some(message)) => self.attempt(message).await,
            Ok(None) => Err(Failed::Permanently("the verdict is no longer stored")),
            Err(error) => Err(Failed::Temporarily(error.to_string())),
        };
        let attempt = async || match attempt_with(OutputInclusion::Included).await {
            Err(Failed::TooLarge) => attempt_with(OutputInclusion::Omitted).await,
            result => result,
        };
        let turn = waiting.queue.first_attempts.acquire().await;
        let mut result = attempt().await;
        drop(turn);
        let mut turn = None;
        loop {
            match result {
                Ok(()) => return waiting.note_success(),
                Err(Failed::Permanently(reason)) => return give_up(queue, id, reason),
                Err(Failed::TooLarge) => return give_up(queue, id, TOO_LARGE),
                Err(Failed::Temporarily(reason)) => waiting.note_failure(reason),
            }
            if turn.is_none() {
                turn = Some(waiting.queue.retries.acquire().await);
            }
            if let Err(reason) = waiting.back_off(deadline).await {
                return give_up(queue, id, &reason);
            }
            result = attempt().await;
        }
    }

    /// Publishes a message once.
    pub(super) async fn publish(&self, message: Message) -> Result<(), PublishError> {
        let _turn = self.shared.attempts.acquire().await;
        // With a longer timeout, a queue that does not respond would make the publisher reconnect.
        self.shared
            .publisher
            .publish(message, CONFIRM_TIMEOUT)
            .await
    }

    async fn attempt(&self, message: Message) -> Result<(), Failed> {
        let is_direct = message.key.starts_with("amq.rabbitmq.reply-to.");
        let cannot_return = is_named_by_broker(&message.key);
        match self.publish(message).await {
            Ok(()) => Ok(()),
            // The broker returns a message to a direct reply-to address even if it delivers it.
            Err(PublishError::Unroutable) if is_direct => Ok(()),
            Err(PublishError::Unroutable) if cannot_return => Err(Failed::Permanently(
                "the queue is gone, and only the broker can choose its name",
            )),
            Err(PublishError::Unroutable) => {
                Err(Failed::Temporarily("the queue does not exist".into()))
            }
            Err(PublishError::TooLarge) => Err(Failed::TooLarge),
            Err(PublishError::Refused) => Err(Failed::Temporarily("the queue is full".into())),
            Err(error) => Err(Failed::Temporarily(error.to_string())),
        }
    }
}

/// Whether the broker has chosen a queue's name, for AMQP 0.9.1 or for a dynamic source of 1.0.
pub(crate) fn is_named_by_broker(queue: &str) -> bool {
    queue.starts_with("amq.gen-") || queue.starts_with("amq.dyn-")
}

impl<'a> Waiting<'a> {
    fn new(shared: &'a Shared, name: &'a str) -> Self {
        let new = || Queue {
            first_attempts: Semaphore::new(ATTEMPTS_PER_QUEUE),
            retries: Semaphore::new(ATTEMPTS_PER_QUEUE),
            failure: watch::Sender::new(None),
            has_warned: AtomicBool::new(false),
        };
        let mut queues = shared.queues.lock();
        queues.waiting += 1;
        metrics::gauge!("gavel_replies_waiting").set(queues.waiting as f64);
        let entry = queues.by_name.entry(name.to_owned());
        let (queue, count) = entry.or_insert_with(|| (Arc::new(new()), 0));
        *count += 1;
        let queue = Arc::clone(queue);
        Self {
            shared,
            name,
            queue,
        }
    }

    fn note_success(&self) {
        self.queue
            .failure
            .send_if_modified(|failure| failure.take().is_some());
    }

    fn note_failure(&self, reason: String) {
        if !self.queue.has_warned.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                queue = self.name,
                reason,
                "failed to send a reply; retrying"
            );
        }
        let now = Instant::now();
        self.queue.failure.send_modify(|failure| {
            let delay = match failure {
                // Another reply to this queue has already begun this round.
                Some(known) if known.retry_at > now => return,
                Some(known) => (known.delay * 2).min(MAX_BACKOFF),
                None => INITIAL_BACKOFF,
            };
            *failure = Some(Failure {
                reason,
                delay,
                retry_at: now + delay,
            });
        });
    }

    /// Waits until the next attempt is due. Returns the reason if the reply must be given up.
    async fn back_off(&self, deadline: Instant) -> Result<(), String> {
        let mut failures = self.queue.failure.subscribe();
        let Some(failure) = failures.borrow().clone() else {
            return Ok(());
        };
        if Instant::now() >= deadline {
            return Err(format!("{} (amqp.reply_retry has passed)", failure.reason));
        }
        if self.shared.queues.lock().is_over_its_share(self.name) {
            return Err(format!("{} (too many replies are waiting)", failure.reason));
        }
        let recovered = async { drop(failures.wait_for(Option::is_none).await) };
        let _ = tokio::time::timeout_at(failure.retry_at.min(deadline), recovered).await;
        Ok(())
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut queues = self.shared.queues.lock();
        queues.waiting -= 1;
        metrics::gauge!("gavel_replies_waiting").set(queues.waiting as f64);
        match queues.by_name.get_mut(self.name) {
            Some((_, count @ 2..)) => *count -= 1,
            _ => drop(queues.by_name.remove(self.name)),
        }
    }
}

impl Queues {
    /// Whether too many replies are waiting, and this queue has at least the average number.
    fn is_over_its_share(&self, name: &str) -> bool {
        let own = self.by_name.get(name).map_or(0, |(_, count)| *count);
        self.waiting > MAX_WAITING && own * self.by_name.len() >= self.waiting
    }
}

impl Unsettled {
    fn settle(mut self) {
        self.0 = None;
    }
}

impl Drop for Unsettled {
    fn drop(&mut self) {
        if let Some((queue, id)) = &self.0 {
            give_up(queue, id, "the gateway is stopping");
        }
    }
}

fn give_up(queue: &str, message_id: &str, reason: &str) {
    metrics::counter!("gavel_broker_untold_total").increment(1);
    tracing::warn!(
        queue,
        message_id,
        reason,
        "gave up on a reply; its producer must request the result"
    );
}
