//! Tracks a judgehost's unconfirmed verdicts, and decides which to republish and when to stop
//! pulling.
//!
//! This module holds only ids. The verdicts are in the judgehost's own store.
//!
//! **Invariants**: a verdict leaves the outbox only when the broker confirms it, and its job is
//! acknowledged after that. A confirmed verdict is remembered for a while, so that a redelivered
//! job gets the same verdict instead of being judged twice.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::Hash;

use super::Millis;

/// Number of confirmed verdicts to remember. This exceeds the slots of any host and the jobs that a
/// broker redelivers in one burst.
pub const MAX_REMEMBERED_VERDICTS: usize = 4096;

/// How long to wait for a confirm before the outcome counts as unknown.
pub const CONFIRM_TIMEOUT: Millis = 10_000;

/// Delay after a refused publish, to give a full queue time to drain.
pub const RETRY_DELAY: Millis = 500;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// Due for publishing from this time on.
    Due(Millis),
    /// Published at this time and not confirmed yet.
    Sent(Millis),
}

/// The unconfirmed verdicts. `K` identifies both the judgement and the content. Two clients can
/// simultaneously submit different content with one id at two gateways, and the verdict of one must
/// not be used for the other's job.
#[derive(Clone, Debug)]
pub struct Outbox<K> {
    slots: usize,
    /// In order of creation.
    waiting: BTreeMap<u64, (K, State)>,
    order: HashMap<K, u64>,
    next: u64,
    confirmed: VecDeque<K>,
}

impl<K: Clone + Eq + Hash> Outbox<K> {
    /// Creates an empty outbox for a host with `slots` slots.
    #[must_use]
    pub fn new(slots: usize) -> Self {
        Self {
            slots,
            waiting: BTreeMap::new(),
            order: HashMap::new(),
            next: 0,
            confirmed: VecDeque::new(),
        }
    }

    /// Schedules a verdict, which must be durable in the host's store, for publishing. Also call
    /// this for each verdict found in the store at startup, and for a remembered verdict whose job
    /// is redelivered.
    pub fn put(&mut self, id: K, now: Millis) {
        if self.order.contains_key(&id) {
            return;
        }
        self.waiting
            .insert(self.next, (id.clone(), State::Due(now)));
        self.order.insert(id, self.next);
        self.next += 1;
    }

    /// Returns whether this host has a verdict for `id`.
    #[must_use]
    pub fn has(&self, id: &K) -> bool {
        self.order.contains_key(id) || self.confirmed.contains(id)
    }

    /// Returns the verdicts to publish now, oldest first, and marks them as sent.
    #[must_use]
    pub fn take_due(&mut self, now: Millis) -> Vec<K> {
        let mut due = Vec::new();
        for (id, state) in self.waiting.values_mut() {
            let is_due = match *state {
                State::Due(from) => from <= now,
                State::Sent(at) => now.saturating_sub(at) >= CONFIRM_TIMEOUT,
            };
            if is_due {
                *state = State::Sent(now);
                due.push(id.clone());
            }
        }
        due
    }

    /// Records a confirm. The verdict may now be removed from the host's store, and its job may be
    /// acknowledged.
    ///
    /// Returns the oldest remembered verdict if it was evicted to make room.
    pub fn record_confirm(&mut self, id: K) -> Option<K> {
        let order = self.order.remove(&id)?;
        self.waiting.remove(&order);
        if !self.confirmed.contains(&id) {
            self.confirmed.push_back(id);
        }
        (self.confirmed.len() > MAX_REMEMBERED_VERDICTS)
            .then(|| self.confirmed.pop_front())
            .flatten()
    }

    /// Schedules a verdict for republishing, because the broker refused it, returned it or did not
    /// respond.
    pub fn record_unconfirmed(&mut self, id: &K, now: Millis) {
        if let Some(order) = self.order.get(id)
            && let Some((_, state)) = self.waiting.get_mut(order)
        {
            *state = State::Due(now + RETRY_DELAY);
        }
    }

    /// Returns whether to stop pulling jobs. While the broker accepts no verdicts, they would only
    /// pile up.
    #[must_use]
    pub fn must_stop_pulling(&self) -> bool {
        self.waiting.len() > self.slots
    }

    /// Returns the number of unconfirmed verdicts.
    #[must_use]
    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Returns whether all verdicts are confirmed, so that draining can finish.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outbox(numbers: std::ops::RangeInclusive<usize>) -> Outbox<usize> {
        let mut outbox = Outbox::new(2);
        for number in numbers {
            outbox.put(number, 0);
        }
        outbox
    }

    #[test]
    fn verdict_is_republished_only_when_its_confirm_is_lost() {
        let mut outbox = outbox(1..=3);
        assert_eq!(outbox.take_due(0), [1, 2, 3]);
        assert!(outbox.take_due(100).is_empty());
        assert_eq!(outbox.record_confirm(2), None);
        outbox.record_unconfirmed(&1, 100);
        assert!(outbox.take_due(599).is_empty());
        assert_eq!(outbox.take_due(600), [1]);
        assert_eq!(outbox.take_due(CONFIRM_TIMEOUT), [3]);
    }

    #[test]
    fn pulling_stops_while_unconfirmed_verdicts_exceed_the_slots() {
        assert!(!outbox(1..=2).must_stop_pulling());
        let mut full = outbox(1..=3);
        assert!(full.must_stop_pulling());
        full.record_confirm(1);
        assert!(!full.must_stop_pulling());
    }

    #[test]
    fn confirmed_verdicts_are_remembered_and_can_be_republished() {
        let mut outbox = outbox(1..=1);
        outbox.record_confirm(1);
        assert!(outbox.is_empty() && outbox.has(&1) && !outbox.has(&2));
        assert!(
            outbox.take_due(99_999).is_empty(),
            "confirmed, so not again by itself"
        );
        outbox.put(1, 100_000);
        assert_eq!(outbox.take_due(100_000), [1], "asked for again");
        outbox.record_confirm(1);
        assert_eq!(outbox.confirmed.len(), 1);
    }

    #[test]
    fn remembered_verdicts_are_bounded() {
        let mut outbox = outbox(0..=MAX_REMEMBERED_VERDICTS);
        let forgotten: Vec<_> = (0..=MAX_REMEMBERED_VERDICTS)
            .filter_map(|number| outbox.record_confirm(number))
            .collect();
        assert_eq!(forgotten, [0]);
        assert!(!outbox.has(&0) && outbox.has(&1));
    }
}
