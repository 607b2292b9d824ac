//! Delivers one webhook event, retrying with exponential backoff.

use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBuilder};
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::dead_letters::Numbers;
use super::sending::{Letter, SendError};
use crate::Service;
use crate::access::random_bytes;

/// The minimum and maximum retry delay. The delay grows by a factor of 1.5.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(300));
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
}

impl Sender {
    pub(super) fn new(tenant: &str) -> Self {
        Self {
            tenant: tenant.to_owned(),
            waiting: Semaphore::new(WAITING),
            under_way: Semaphore::new(MAX_CONCURRENT_REQUESTS),
            numbers: Numbers::default(),
        }
    }
}

pub(super) struct Delivery {
    pub(super) service: Arc<Service>,
    pub(super) letter: Letter,
    pub(super) sender: Arc<Sender>,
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
        tracing::warn!(submission = %self.letter.submission, "webhook delivery failed; storing a dead letter");
        let Sender {
            tenant, numbers, ..
        } = &*self.sender;
        while Box::pin(
            self.service
                .keep_dead(tenant, numbers, &self.letter, &reason),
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
        let backoff = ExponentialBuilder::new().with_factor(1.5);
        let backoff = backoff.with_min_delay(PAUSES.0).with_max_delay(PAUSES.1);
        let mut pauses = backoff.without_max_times().build();
        let deadline = Instant::now() + self.service.parts.webhooks.config.give_up_after.0;
        let turn = || async {
            let own = self.receiver.acquire().await;
            // Any user can add per-request webhooks, so they must not delay the tenant's own few
            // webhooks.
            let shared = self
                .letter
                .webhook
                .is_none()
                .then(|| self.sender.under_way.acquire());
            (own, futures_util::future::OptionFuture::from(shared).await)
        };
        while let Ok(permits) = timeout_at(deadline, turn()).await {
            let sent = Box::pin(self.service.send(&self.letter)).await;
            drop(permits);
            metrics::counter!("gavel_webhook_tries_total", "arrived" => if sent.is_ok() { "yes" } else { "no" }).increment(1);
            match sent {
                Ok(()) | Err(SendError::Gone) => return Ok(()),
                Err(error) => reason = error.to_string(),
            }
            if Instant::now() >= deadline {
                break;
            }
            let pause = pauses.next().unwrap_or(PAUSES.1);
            let [chance] = random_bytes();
            sleep_until(
                deadline.min(Instant::now() + pause.mul_f64(0.5 + f64::from(chance) / 510.0)),
            )
            .await;
        }
        Err(reason)
    }
}
