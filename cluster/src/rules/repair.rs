//! Filling a stream that lost events from a replica that has them.
//!
//! **Invariants**: a repair begins by reading the stream from its first offset and ends when every fact the replica had was seen in it,
//! at an offset the replica has passed. Published and confirmed is not enough: the stream may lose its tail once more before the
//! replica reads that far, and the replica would then resume below facts that no stream has. For the same reason "a repair is under
//! way" belongs into the replica's store, and a replica that starts with it begins the repair anew.

use std::collections::HashSet;
use std::hash::Hash;

use super::Millis;

/// How long a published fact may take to come back before it is published again.
pub const COMES_BACK_WITHIN: Millis = 5000;

/// One repair. `F` names a fact, the same for every publish of it.
#[derive(Clone, Debug)]
pub struct Repair<F> {
    /// In the order of the replica, so that a submission comes before its verdict.
    own: Vec<F>,
    unseen: HashSet<F>,
    /// The last offset when the repair began; nothing is known to be missing before it was read.
    end: Option<u64>,
    reached_end: bool,
    published: Option<Millis>,
}

impl<F: Clone + Eq + Hash> Repair<F> {
    /// Begins. `own` are the replica's facts in order, `last_in_stream` is what a probe at the end of the stream found.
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

    /// The stream showed this fact there, and it is folded and durable.
    pub fn seen(&mut self, fact: &F, offset: u64) {
        self.unseen.remove(fact);
        self.passed(offset);
    }

    /// The stream showed anything there, and it is folded and durable.
    pub fn passed(&mut self, offset: u64) {
        self.reached_end |= self.end.is_none_or(|end| offset >= end);
    }

    /// The facts to publish to the repair exchange now, in order.
    #[must_use]
    pub fn due(&mut self, now: Millis) -> Vec<F> {
        let waits = self
            .published
            .is_some_and(|published| now.saturating_sub(published) < COMES_BACK_WITHIN);
        if !self.reached_end || waits || self.unseen.is_empty() {
            return Vec::new();
        }
        self.published = Some(now);
        let missing = self.own.iter().filter(|fact| self.unseen.contains(*fact));
        missing.cloned().collect()
    }

    /// Whether the stream shows all that the replica had.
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
