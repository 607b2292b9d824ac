//! Restores events that the stream has lost from a replica that has them.
//!
//! **Invariants**: a repair reads the stream from its first offset. It ends only when the replica
//! has read all of its own events back from the stream. A confirm is not enough, because the stream
//! may lose its tail again before the replica reads that far, and the replica would then resume
//! with events that no stream has. For the same reason, the replica's store must record that a
//! repair is in progress, and a replica that starts in that state restarts the repair.

use std::collections::HashSet;
use std::hash::Hash;

use super::Millis;

/// How long a published event may take to appear in the stream before it is published again.
pub const COMES_BACK_WITHIN: Millis = 5000;

/// One repair. `F` identifies an event and is the same for every publish of it.
#[derive(Clone, Debug)]
pub struct Repair<F> {
    /// The replica's events in order, so that a submission precedes its verdict.
    own: Vec<F>,
    unseen: HashSet<F>,
    /// The last offset when the repair started. No event is known to be missing until it has been
    /// read.
    end: Option<u64>,
    reached_end: bool,
    published: Option<Millis>,
}

impl<F: Clone + Eq + Hash> Repair<F> {
    /// Starts a repair. `own` holds the replica's events in order, and `last_in_stream` is the
    /// stream's last offset.
    #[must_use]
    pub fn new(own: Vec<F>, last_in_stream: Option<u64>) -> Self {
        let unseen = own.iter().cloned().collect();
        Self {
            own,
            unseen,
            end: last_in_stream,
            reached_end: last_in_stream.is_none(),
            published: None,
        }
    }

    /// Records that this event was read at `offset`, and is folded and durable.
    pub fn seen(&mut self, event: &F, offset: u64) {
        self.unseen.remove(event);
        self.passed(offset);
    }

    /// Records that the message at `offset`, of any kind, is folded and durable.
    pub fn passed(&mut self, offset: u64) {
        self.reached_end |= self.end.is_none_or(|end| offset >= end);
    }

    /// Returns the events to publish to the repair exchange now, in order.
    #[must_use]
    pub fn due(&mut self, now: Millis) -> Vec<F> {
        let waits = self
            .published
            .is_some_and(|published| now.saturating_sub(published) < COMES_BACK_WITHIN);
        if !self.reached_end || waits || self.unseen.is_empty() {
            return Vec::new();
        }
        self.published = Some(now);
        let missing = self.own.iter().filter(|event| self.unseen.contains(*event));
        missing.cloned().collect()
    }

    /// Returns whether the stream contains all of the replica's events.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.reached_end && self.unseen.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_to_the_end_then_publishes_what_it_did_not_see_in_order() {
        let mut repair = Repair::new(vec![1, 2, 3, 4], Some(20));
        assert!(repair.due(0).is_empty());
        repair.seen(&2, 7);
        assert!(repair.due(0).is_empty());
        repair.seen(&9, 20);
        assert_eq!(repair.due(0), [1, 3, 4]);
        repair.seen(&3, 22);
        assert!(repair.due(4_999).is_empty());
        assert_eq!(repair.due(5_000), [1, 4]);
        assert!(!repair.is_done());
        repair.seen(&1, 23);
        repair.seen(&4, 24);
        assert!(repair.is_done());
        assert!(repair.due(90_000).is_empty());
    }

    #[test]
    fn an_empty_stream_lacks_everything_and_an_empty_replica_nothing() {
        assert_eq!(Repair::new(vec![1, 2], None).due(0), [1, 2]);
        assert!(Repair::<u8>::new(Vec::new(), None).is_done());
        assert!(!Repair::<u8>::new(Vec::new(), Some(3)).is_done());
    }
}
