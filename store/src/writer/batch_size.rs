//! Decides how many requests a group commit waits for. A commit costs as much as several requests,
//! so under heavy load it waits for half of the clients. The other half is served while it is
//! written. Waiting for more would leave CPUs idle.

use std::time::Duration;

/// Maximum time that a group commit waits for more requests.
pub(crate) const LINGER: Duration = Duration::from_millis(1);
/// Minimum number of concurrent clients that counts as heavy load.
const MIN_ESTIMATE: f64 = 16.0;
/// Upper bound of the estimate. Larger groups save little more.
const MAX_ESTIMATE: f64 = 64.0;
/// Decay of the estimate per commit. It is slow because all clients are only seen together
/// occasionally, when the disk is slow.
const KEPT: f64 = 0.995;

/// Estimates a lower bound on the number of concurrent clients from recent commits.
#[derive(Default)]
pub(crate) struct LoadEstimate {
    clients: f64,
}

impl LoadEstimate {
    /// Returns the number of requests to wait for, or `None` under light load.
    pub(crate) fn wanted(&self) -> Option<usize> {
        (self.clients >= MIN_ESTIMATE).then_some((self.clients / 2.0).round() as usize)
    }

    /// Records how many requests were unacknowledged at the end of a commit.
    pub(crate) fn saw(&mut self, concurrent: usize) {
        self.clients = (self.clients * KEPT)
            .max(concurrent as f64)
            .min(MAX_ESTIMATE);
    }

    /// Records how many requests arrived during a wait, so that missing clients are not waited for
    /// again.
    pub(crate) fn got(&mut self, came: usize) {
        self.clients = self.clients.min(2.0 * came as f64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(concurrent: usize) -> LoadEstimate {
        let mut rush = LoadEstimate::default();
        rush.saw(concurrent);
        rush
    }

    #[test]
    fn writer_waits_for_half_of_the_clients_only_under_high_concurrency() {
        assert_eq!(
            [1, 15, 16, 40, 1000].map(|concurrent| after(concurrent).wanted()),
            [None, None, Some(8), Some(20), Some(32)]
        );
    }

    #[test]
    fn clients_that_have_gone_are_waited_for_once() {
        let wanted = [0, 7, 12, 32, 50].map(|came| {
            let mut rush = after(64);
            rush.got(came);
            rush.wanted()
        });
        assert_eq!(wanted, [None, None, Some(12), Some(32), Some(32)]);
    }

    #[test]
    fn concurrency_estimate_decays() {
        let mut rush = after(64);
        rush.saw(20);
        assert_eq!(rush.wanted(), Some(32));
        (0..300).for_each(|_| rush.saw(20));
        assert_eq!(rush.wanted(), Some(10));
    }
}
