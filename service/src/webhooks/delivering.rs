//! Delivers one webhook event, retrying with exponential backoff.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBackoff, ExponentialBuilder};
use judging::ids::SubmissionId;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::dead_letters::Numbers;
use super::endpoints::{Endpoint, Endpoints};
use super::sending::{Letter, SendError};
use super::tracking::TrackedEvent;
use crate::Service;
use crate::access::random_bytes;

/// The range in which the retry delay grows by a factor of 1.5.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_mins(5));
/// The retry delay after a day of failures. It grows to this in proportion to their duration.
const LONGEST_PAUSE: Duration = Duration::from_hours(1);
/// The number of per-request webhooks of a tenant whose status 410 is remembered.
const MAX_DISABLED: usize = 10_000;
/// The maximum number of pending deliveries per tenant, about a kilobyte each. Further events
/// immediately become dead letters.
const WAITING: usize = 200_000;
/// The maximum number of concurrent attempts for one tenant's per-request webhooks. Each uses a
/// thread.
const MAX_CONCURRENT_REQUESTS: usize = 32;

/// State shared by one tenant's deliveries.
pub(super) struct Sender {
    tenant: String,
    waiting: Semaphore,
    under_way: Semaphore,
    numbers: Numbers,
    pub(super) endpoints: Endpoints,
    /// The latest submissions whose own webhook got status 410.
    disabled: Mutex<VecDeque<SubmissionId>>,
}

impl Sender {
    pub(super) fn new(tenant: &str) -> Self {
        Self {
            tenant: tenant.to_owned(),
            waiting: Semaphore::new(WAITING),
            under_way: Semaphore::new(MAX_CONCURRENT_REQUESTS),
            numbers: Numbers::default(),
            endpoints: Endpoints::default(),
            disabled: Mutex::default(),
        }
    }
}

/// The delays between the attempts to deliver one event.
pub(super) struct RetryDelays {
    backoff: ExponentialBackoff,
    began: Instant,
}

impl RetryDelays {
    pub(super) fn new() -> Self {
        let backoff = ExponentialBuilder::new().with_factor(1.5);
        let backoff = backoff.with_min_delay(PAUSES.0).with_max_delay(PAUSES.1);
        Self {
            backoff: backoff.without_max_times().build(),
            began: Instant::now(),
        }
    }

    /// Returns the next delay, with jitter.
    pub(super) fn next_delay(&mut self) -> Duration {
        let pause = self.backoff.next().unwrap_or(PAUSES.1);
        let pause = (self.began.elapsed() / 24).clamp(pause, LONGEST_PAUSE);
        let [chance] = random_bytes();
        pause.mul_f64(0.5 + f64::from(chance) / 510.0)
    }
}

pub(super) struct Delivery {
    pub(super) service: Arc<Service>,
    pub(super) message: Letter,
    pub(super) tracked: TrackedEvent,
    pub(super) sender: Arc<Sender>,
    pub(super) endpoint: Arc<Endpoint>,
    /// Limits the concurrent requests to the receiver.
    pub(super) receiver: Arc<Semaphore>,
    /// Closes when the previous event of the same submission is settled.
    pub(super) after: Option<oneshot::Receiver<()>>,
}

impl Delivery {
    /// Returns when the event has been delivered or stored as a dead letter.
    pub(super) async fn settle(mut self) {
        let Err(reason) = self.tries().await else {
            return;
        };
        metrics::counter!("gavel_webhook_dead_letters_total").increment(1);
        if !self.tracked.has_failed() {
            self.tracked.failed(&reason, self.service.now());
        }
        let Sender {
            tenant, numbers, ..
        } = &*self.sender;
        tracing::warn!(
            tenant,
            webhook = self.message.webhook,
            submission = %self.message.submission,
            reason,
            "webhook delivery failed; storing a dead letter"
        );
        while Box::pin(
            self.service
                .webhooks()
                .keep_dead(tenant, numbers, &self.message, &reason),
        )
        .await
        .is_err()
        {
            sleep(PAUSES.0).await;
        }
    }

    async fn tries(&mut self) -> Result<(), String> {
        let mut reason = "too many deliveries were pending".to_owned();
        let Ok(_place) = self.sender.waiting.try_acquire() else {
            return Err(reason);
        };
        if let Some(before) = self.after.take() {
            drop(before.await);
        }
        if self.message.webhook.is_none()
            && self
                .sender
                .disabled
                .lock()
                .contains(&self.message.submission)
        {
            return Err(SendError::Disabled.to_string());
        }
        if self.endpoint.pause_end().is_some() {
            reason = "the receiver asked for a pause".to_owned();
        }
        let mut delays = RetryDelays::new();
        let deadline = Instant::now() + self.service.webhooks().settings.config.give_up_after.0;
        while let Some(sent) = self.attempt(deadline).await {
            metrics::counter!("gavel_webhook_tries_total", "arrived" => if sent.is_ok() { "yes" } else { "no" }).increment(1);
            match &sent {
                Ok(()) => self.tracked.delivered(self.service.now()),
                Err(SendError::Gone) => {}
                Err(error) => self.tracked.failed(&error.to_string(), self.service.now()),
            }
            match sent {
                Ok(()) | Err(SendError::Gone) => return Ok(()),
                Err(error @ SendError::Disabled) => return Err(error.to_string()),
                Err(error @ SendError::Key) if reason != error.to_string() => {
                    let Letter {
                        submission,
                        webhook,
                        ..
                    } = &self.message;
                    tracing::error!(%submission, webhook, %error, "an event cannot be signed");
                    reason = error.to_string();
                }
                Err(error) => reason = error.to_string(),
            }
            if Instant::now() >= deadline {
                break;
            }
            sleep_until(deadline.min(Instant::now() + delays.next_delay())).await;
        }
        Err(reason)
    }

    /// Makes one attempt, unless its turn comes after the deadline.
    async fn attempt(&self, deadline: Instant) -> Option<Result<(), SendError>> {
        let _permits = timeout_at(deadline, self.turn()).await.ok()?;
        let webhooks = self.service.webhooks();
        let sent = Box::pin(webhooks.send(&self.service, &self.message)).await;
        if let Err(error) = &sent {
            self.note_failure(error);
        }
        Some(sent)
    }

    /// Waits until the receiver may get a request. During a pause, it holds no permit that other
    /// endpoints need.
    async fn turn(&self) -> [Option<SemaphorePermit<'_>>; 2] {
        let _next = self.endpoint.next_in_line.acquire().await;
        loop {
            if let Some(end) = self.endpoint.pause_end() {
                sleep_until(end).await;
            }
            let own = self.receiver.acquire().await.ok();
            // Any user can add per-request webhooks, so they must not delay the tenant's own few
            // webhooks.
            let shared = match self.message.webhook {
                Some(_) => None,
                None => self.sender.under_way.acquire().await.ok(),
            };
            if self.endpoint.pause_end().is_none() {
                return [own, shared];
            }
        }
    }

    /// Applies a receiver's response to its other deliveries.
    fn note_failure(&self, error: &SendError) {
        match error {
            SendError::Status(_, Some(pause)) => self.endpoint.pause(*pause),
            SendError::Disabled if self.message.webhook.is_none() => {
                let mut disabled = self.sender.disabled.lock();
                disabled.push_front(self.message.submission);
                disabled.truncate(MAX_DISABLED);
            }
            _ => {}
        }
    }
}
