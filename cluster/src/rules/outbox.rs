//! Verdicts of a judgehost that the broker has not confirmed: which to publish again, and whether to stop pulling.
//!
//! The verdicts themselves are in the judgehost's own store; here are only their ids. **Invariants**: a verdict leaves the outbox
//! when a confirm says so and never before; the job behind it is acknowledged after that; a verdict made here is remembered for a
//! while after its confirm, so that the same job delivered again is answered with the same verdict instead of judged twice.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::Hash;

use super::Millis;

/// Verdicts remembered after their confirm: more than the slots of any host and than what a broker redelivers at once.
pub const REMEMBERED: usize = 4096;

/// How long a publish may stay without an answer before it counts as unknown.
pub const CONFIRM_WITHIN: Millis = 10_000;

/// Pause after a refused publish: a full queue does not drain faster for being asked.
pub const PAUSE: Millis = 500;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// To be published from this moment on.
    Due(Millis),
    /// Published then, without an answer yet.
    Sent(Millis),
}

/// The verdicts on their way. `K` names what was judged: the judgement *and* the content, for two clients may hand in different
/// content under one id at two gateways at once, and the verdict about one is no answer to the job of the other.
#[derive(Clone, Debug)]
pub struct Outbox<K> {
    slots: usize,
    /// In the order they were made.
    waiting: BTreeMap<u64, (K, State)>,
    order: HashMap<K, u64>,
    next: u64,
    confirmed: VecDeque<K>,
}

impl<K: Clone + Eq + Hash> Outbox<K> {
    /// An empty outbox of a host with so many slots.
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

    /// A verdict is durable in the host's own store and wants to be published; also for each one found there after a start, and for
    /// a remembered one that is asked for again.
    pub fn put(&mut self, id: K, now: Millis) {
        if self.order.contains_key(&id) {
            return;
        }
        self.waiting
            .insert(self.next, (id.clone(), State::Due(now)));
        self.order.insert(id, self.next);
        self.next += 1;
    }

    /// Whether this host has a verdict for it.
    #[must_use]
    pub fn has(&self, id: &K) -> bool {
        self.order.contains_key(id) || self.confirmed.contains(id)
    }

    /// The verdicts to publish now, oldest first. They count as sent.
    #[must_use]
    pub fn publish(&mut self, now: Millis) -> Vec<K> {
        let mut due = Vec::new();
        for (id, state) in self.waiting.values_mut() {
            let is_due = match *state {
                State::Due(from) => from <= now,
                State::Sent(at) => now.saturating_sub(at) >= CONFIRM_WITHIN,
            };
            if is_due {
                *state = State::Sent(now);
                due.push(id.clone());
            }
        }
        due
    }

    /// The broker confirmed it: it may leave the host's store and its job may be acknowledged.
    ///
    /// Returns the verdict that is now forgotten, if the memory is full.
    pub fn confirmed(&mut self, id: K) -> Option<K> {
        let order = self.order.remove(&id)?;
        self.waiting.remove(&order);
        if !self.confirmed.contains(&id) {
            self.confirmed.push_back(id);
        }
        (self.confirmed.len() > REMEMBERED)
            .then(|| self.confirmed.pop_front())
            .flatten()
    }

    /// The broker refused it, returned it or did not say: whether it is stored is unknown, so it is published again.
    pub fn unknown(&mut self, id: &K, now: Millis) {
        if let Some(order) = self.order.get(id)
            && let Some((_, state)) = self.waiting.get_mut(order)
        {
            *state = State::Due(now + PAUSE);
        }
    }

    /// Whether to take no more jobs: the broker does not take verdicts, so it would only pile up work.
    #[must_use]
    pub fn must_stop_pulling(&self) -> bool {
        self.waiting.len() > self.slots
    }

    /// How many verdicts are not confirmed.
    #[must_use]
    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Whether all are confirmed: a drain may end.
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
    fn publishes_once_until_the_answer_is_known_to_be_lost() {
        let mut outbox = outbox(1..=3);
        assert_eq!(outbox.publish(0), [1, 2, 3]);
        assert!(outbox.publish(100).is_empty());
        assert_eq!(outbox.confirmed(2), None);
        outbox.unknown(&1, 100);
        assert!(outbox.publish(599).is_empty());
        assert_eq!(outbox.publish(600), [1]);
        assert_eq!(outbox.publish(CONFIRM_WITHIN), [3]);
    }

    #[test]
    fn more_verdicts_than_slots_stop_the_pulling() {
        assert!(!outbox(1..=2).must_stop_pulling());
        let mut full = outbox(1..=3);
        assert!(full.must_stop_pulling());
        full.confirmed(1);
        assert!(!full.must_stop_pulling());
    }

    #[test]
    fn remembers_what_it_judged_after_the_confirm() {
        let mut outbox = outbox(1..=1);
        outbox.confirmed(1);
        assert!(outbox.is_empty() && outbox.has(&1) && !outbox.has(&2));
        assert!(
            outbox.publish(99_999).is_empty(),
            "confirmed, so not again by itself"
        );
        outbox.put(1, 100_000);
        assert_eq!(outbox.publish(100_000), [1], "asked for again");
        outbox.confirmed(1);
        assert_eq!(outbox.confirmed.len(), 1);
    }

    #[test]
    fn the_memory_is_bounded() {
        let mut outbox = outbox(0..=REMEMBERED);
        let forgotten: Vec<_> = (0..=REMEMBERED)
            .filter_map(|number| outbox.confirmed(number))
            .collect();
        assert_eq!(forgotten, [0]);
        assert!(!outbox.has(&0) && outbox.has(&1));
    }
}
