//! How many requests a group waits for. A commit costs as much as several requests, so in a rush it waits for half of the clients: the
//! other half is served while it is written. Waiting for more would leave processors idle.

use std::time::Duration;

/// How long a group waits at most.
pub(super) const LINGER: Duration = Duration::from_millis(1);
/// Clients at once that make a rush.
const FEWEST: f64 = 16.0;
/// Larger groups save little more.
const MOST: f64 = 64.0;
/// What a commit leaves of an earlier count. All clients are seen at once only now and then, when the disk is slow.
const KEPT: f64 = 0.995;

/// How many clients there are at least, by what was seen lately.
#[derive(Default)]
pub(super) struct Rush {
    clients: f64,
}

impl Rush {
    /// The requests to wait for; `None` when there is no rush.
    pub(super) fn wanted(&self) -> Option<usize> {
        (self.clients >= FEWEST).then_some((self.clients / 2.0).round() as usize)
    }

    /// So many requests were without an answer at the end of a commit.
    pub(super) fn saw(&mut self, at_once: usize) {
        self.clients = (self.clients * KEPT).max(at_once as f64).min(MOST);
    }

    /// So many requests came in a wait. Those that did not are not waited for again.
    pub(super) fn got(&mut self, came: usize) {
        self.clients = self.clients.min(2.0 * came as f64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(at_once: usize) -> Rush {
        let mut rush = Rush::default();
        rush.saw(at_once);
        rush
    }

    #[test]
    fn only_in_a_rush_half_of_the_clients_are_waited_for() {
        assert_eq!(
            [1, 15, 16, 40, 1000].map(|at_once| after(at_once).wanted()),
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
    fn a_count_that_is_not_seen_again_is_forgotten() {
        let mut rush = after(64);
        rush.saw(20);
        assert_eq!(rush.wanted(), Some(32));
        (0..300).for_each(|_| rush.saw(20));
        assert_eq!(rush.wanted(), Some(10));
    }
}
