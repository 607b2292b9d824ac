//! Tracks leadership. A gateway is the leader for three seconds after it receives a tick from the
//! queue with a single active consumer.
//!
//! There is no vote and no lock. **Invariant**: everything that a leader does is idempotent, so two
//! simultaneous leaders are harmless. They can occur when a frozen gateway resumes or a tick is
//! still in transit. Leadership only avoids duplicate work.

use super::Millis;

/// How often each gateway publishes a tick.
pub const TICK_INTERVAL: Millis = 750;

/// How long a gateway is the leader after a tick. This exceeds the two seconds that a tick lives in
/// the queue.
pub const LEASE_DURATION: Millis = 3000;

/// Tracks whether this gateway is the leader.
#[derive(Clone, Copy, Debug, Default)]
pub struct Leadership {
    last_tick: Option<Millis>,
}

impl Leadership {
    /// Records a tick from any gateway.
    pub fn record_tick(&mut self, now: Millis) {
        self.last_tick = Some(self.last_tick.map_or(now, |last| last.max(now)));
    }

    /// Gives up leadership immediately, because the connection is lost or the gateway is draining.
    pub fn resign(&mut self) {
        self.last_tick = None;
    }

    /// Returns whether this gateway is the leader at `now`.
    #[must_use]
    pub fn is_leader(&self, now: Millis) -> bool {
        self.last_tick
            .is_some_and(|last| now.saturating_sub(last) < LEASE_DURATION)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leadership_lasts_three_seconds_after_a_tick() {
        let mut leadership = Leadership::default();
        assert!(!leadership.is_leader(0));
        leadership.record_tick(1000);
        assert!(leadership.is_leader(3999));
        assert!(!leadership.is_leader(4000));
        leadership.record_tick(4000);
        assert!(leadership.is_leader(6999));
        leadership.resign();
        assert!(!leadership.is_leader(4000));
    }
}
