//! Waits for the scoreboards, which follow the event log with a short delay.

use std::time::Duration;

use tokio::time::Instant;

use crate::Service;

/// How long a request waits for the scoreboards.
const TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(2);

impl Service {
    /// Waits until the scoreboards include all events up to `seq`. Returns false after a timeout.
    pub(crate) async fn wait_for_scoreboards(&self, seq: u64) -> bool {
        let deadline = Instant::now() + TIMEOUT;
        while !self.scoreboards_include(seq) {
            if Instant::now() >= deadline {
                return false;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        true
    }

    fn scoreboards_include(&self, seq: u64) -> bool {
        let reached = self.contests.boards.reached();
        if reached >= seq {
            return true;
        }
        // The scoreboards never reach a sequence number whose event was deleted.
        let unread = self.contests.log.read(reached, 1);
        unread.is_ok_and(|events| events.iter().all(|event| event.seq > seq))
    }
}
