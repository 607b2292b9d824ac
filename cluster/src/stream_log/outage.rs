//! Detects a broker that keeps its connections open but stores nothing in the stream, as a node
//! does that has lost its majority.

use std::pin::pin;
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::{ECHO, Shared, StreamLog};
use crate::broker::BrokerState;
use crate::publisher::CONFIRM_TIMEOUT;

/// The minimum interval between checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// What a gateway knows about an outage of the stream.
#[derive(Default)]
pub(crate) struct Outage {
    suspected: Notify,
    /// Whether the broker has failed to confirm the last check.
    pub(crate) is_active: watch::Sender<bool>,
}

impl StreamLog {
    /// Starts a check of whether the broker still stores messages in the stream.
    pub fn check_for_outage(&self) {
        self.shared.outage.suspected.notify_one();
    }
}

impl Shared {
    pub(crate) fn is_connected(&self) -> bool {
        *self.broker.state().borrow() == BrokerState::Up
    }

    /// Whether this gateway can publish to the stream, as far as it knows.
    pub(crate) fn has_broker(&self) -> bool {
        self.is_connected() && !*self.outage.is_active.borrow()
    }

    /// Checks the stream whenever an outage is suspected, and until it has ended. Runs forever.
    pub(crate) async fn watch_for_outages(&self) {
        loop {
            if !*self.outage.is_active.borrow() {
                self.outage.suspected.notified().await;
            }
            if self.is_connected() {
                self.check_stream().await;
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    async fn check_stream(&self) {
        let (_, marker) = self.new_marker();
        // The longer wait lets the publisher give up a silent node and try another.
        let mut published = pin!(self.publisher.publish(marker, ECHO));
        let result = if let Ok(result) = timeout(CONFIRM_TIMEOUT, &mut published).await {
            result
        } else {
            self.set_outage(true);
            published.await
        };
        self.set_outage(result.is_err());
    }

    fn set_outage(&self, is_active: bool) {
        match (self.outage.is_active.send_replace(is_active), is_active) {
            (false, true) => tracing::warn!("the broker does not confirm messages to the stream"),
            (true, false) => tracing::info!("the broker confirms messages to the stream again"),
            _ => {}
        }
    }
}
