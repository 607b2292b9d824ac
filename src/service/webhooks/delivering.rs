//! One letter from its first try to its last.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::dead_letters::Numbers;
use super::sending::{Letter, SendError};
use crate::service::Service;
use crate::service::access::random_bytes;

/// The shortest and the longest pause; between them it grows by half.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(300));
/// Letters of one tenant that wait, a kilobyte each. Further ones are dead letters at once.
const WAITING: usize = 200_000;
/// Tries under way for the webhooks of one tenant's requests, a thread each.
const AT_ONCE: usize = 32;

/// What the letters of one tenant share.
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
            under_way: Semaphore::new(AT_ONCE),
            numbers: Numbers::default(),
        }
    }
}

pub(super) struct Delivery {
    pub(super) service: Arc<Service>,
    pub(super) letter: Letter,
    pub(super) sender: Arc<Sender>,
    /// Requests to its receiver that may be under way.
    pub(super) receiver: Arc<Semaphore>,
    /// Closes when the event before it, of the same submission, is settled.
    pub(super) after: Option<oneshot::Receiver<()>>,
}

impl Delivery {
    /// Returns when the letter has arrived, or is a dead letter on disk.
    pub(super) async fn settle(mut self) {
        let Err(reason) = self.tries().await else {
            return;
        };
        metrics::counter!("gavel_webhook_dead_letters_total").increment(1);
        tracing::warn!(submission = %self.letter.submission, "a webhook is a dead letter");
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
        let mut reason = "too many events waited".to_owned();
        let Ok(_place) = self.sender.waiting.try_acquire() else {
            return Err(reason);
        };
        if let Some(before) = self.after.take() {
            drop(before.await);
        }
        let (mut pause, deadline) = (
            PAUSES.0,
            Instant::now() + self.service.parts.webhooks.config.give_up_after.0,
        );
        let turn = || async {
            let own = self.receiver.acquire().await;
            // What any user can name must not hold up the tenant's own webhooks, which are few.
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
            let [chance] = random_bytes();
            sleep_until(
                deadline.min(Instant::now() + pause.mul_f64(0.5 + f64::from(chance) / 510.0)),
            )
            .await;
            pause = pause.mul_f64(1.5).min(PAUSES.1);
        }
        Err(reason)
    }
}
