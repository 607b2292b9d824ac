//! Tracks which slots are held and which requests are waiting. Pure: it has no clock and no actor.
//!
//! There may be more slots than can be granted concurrently. Each has its own CPU, so the pool can
//! use whichever CPUs other pools leave free. The first slots are kept ready and are therefore
//! granted first.
//!
//! **Invariants**: a slot is either idle or granted. The oldest foreground request is granted
//! first. Background work never takes the last slot of a pool with several, so it cannot block a
//! submission.

use std::collections::VecDeque;

/// How urgent work is.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub enum Urgency {
    /// Work that a client is waiting for.
    Foreground,
    /// Self-tests, measuring time limits and parallel testcases. These run only when no foreground
    /// work is waiting.
    Background,
}

/// A queued request. Tickets increase across all pools of a machine.
#[derive(Debug)]
struct Asker<W> {
    ticket: u64,
    waiter: W,
}

/// The slots of one pool. `W` is the handle that wakes a waiter.
#[derive(Debug)]
pub(crate) struct SlotTable<W> {
    granted: Vec<Option<Urgency>>,
    /// The upper bound for `live`.
    max_live: usize,
    /// The current limit on granted slots. Slots above it only finish their current work.
    live: usize,
    foreground: VecDeque<Asker<W>>,
    background: VecDeque<Asker<W>>,
    closed: bool,
}

impl<W> SlotTable<W> {
    /// Creates a table of `slots` slots, of which at most `max` are granted concurrently.
    pub(crate) fn new(slots: usize, max: usize) -> Self {
        let max = max.min(slots);
        Self {
            granted: vec![None; slots],
            max_live: max,
            live: max,
            foreground: VecDeque::new(),
            background: VecDeque::new(),
            closed: false,
        }
    }

    /// Queues a request for [`SlotTable::next_grant`]. Returns the waiter as an error if the table
    /// is closed.
    pub(crate) fn ask(&mut self, urgency: Urgency, ticket: u64, waiter: W) -> Result<(), W> {
        if self.closed {
            return Err(waiter);
        }
        self.queue(urgency).push_back(Asker { ticket, waiter });
        Ok(())
    }

    /// Queues a request before all others, for a holder that released its slot temporarily.
    pub(crate) fn ask_again(&mut self, urgency: Urgency, waiter: W) -> Result<(), W> {
        if self.closed {
            return Err(waiter);
        }
        self.queue(urgency).push_front(Asker { ticket: 0, waiter });
        Ok(())
    }

    fn queue(&mut self, urgency: Urgency) -> &mut VecDeque<Asker<W>> {
        match urgency {
            Urgency::Foreground => &mut self.foreground,
            Urgency::Background => &mut self.background,
        }
    }

    /// Marks a slot as idle.
    pub(crate) fn free(&mut self, slot: usize) {
        self.granted[slot] = None;
    }

    /// Grants no more than `live` slots from now on; at least one.
    pub(crate) fn set_live(&mut self, live: usize) {
        self.live = live.clamp(1, self.max_live.max(1));
    }

    /// The current limit on granted slots.
    pub(crate) fn live(&self) -> usize {
        self.live
    }

    /// Returns the urgency and ticket of the next request, if `usable` accepts an idle slot for it.
    pub(crate) fn next_ask(
        &self,
        usable: impl Fn(usize, Urgency) -> bool,
    ) -> Option<(Urgency, u64)> {
        let (urgency, asker) = match self.foreground.front() {
            Some(asker) => (Urgency::Foreground, asker),
            None if self.background_has_capacity() => {
                (Urgency::Background, self.background.front()?)
            }
            None => return None,
        };
        self.idle(|slot| usable(slot, urgency))?;
        Some((urgency, asker.ticket))
    }

    /// Grants a slot to the next request.
    pub(crate) fn next_grant(
        &mut self,
        usable: impl Fn(usize, Urgency) -> bool,
    ) -> Option<(W, usize, Urgency)> {
        let (urgency, _) = self.next_ask(&usable)?;
        let slot = self.idle(|slot| usable(slot, urgency))?;
        let asker = self.queue(urgency).pop_front()?;
        self.granted[slot] = Some(urgency);
        Some((asker.waiter, slot, urgency))
    }

    /// Takes an idle slot for background work without waiting. Returns `None` while foreground
    /// requests are waiting.
    pub(crate) fn take_idle(&mut self, usable: impl Fn(usize, Urgency) -> bool) -> Option<usize> {
        if self.closed || !self.foreground.is_empty() || !self.background_has_capacity() {
            return None;
        }
        let slot = self.idle(|slot| usable(slot, Urgency::Background))?;
        self.granted[slot] = Some(Urgency::Background);
        Some(slot)
    }

    /// Takes an idle slot without waiting, even the one that background work leaves free. Returns
    /// `None` while foreground requests are waiting.
    pub(crate) fn borrow_idle(&mut self, usable: impl Fn(usize) -> bool) -> Option<usize> {
        if self.closed || !self.foreground.is_empty() {
            return None;
        }
        let slot = self.idle(usable)?;
        self.granted[slot] = Some(Urgency::Foreground);
        Some(slot)
    }

    /// Removes the background requests that `is_abandoned` selects.
    pub(crate) fn forget_background(&mut self, is_abandoned: impl Fn(&W) -> bool) {
        self.background.retain(|it| !is_abandoned(&it.waiter));
    }

    fn idle(&self, usable: impl Fn(usize) -> bool) -> Option<usize> {
        if self.busy() >= self.live {
            return None;
        }
        let idle = |slot: &usize| self.granted[*slot].is_none() && usable(*slot);
        (0..self.granted.len()).find(idle)
    }

    /// Refuses all further requests and returns the queued waiters.
    pub(crate) fn close(&mut self) -> Vec<W> {
        self.closed = true;
        let foreground = std::mem::take(&mut self.foreground);
        let background = std::mem::take(&mut self.background);
        foreground
            .into_iter()
            .chain(background)
            .map(|asker| asker.waiter)
            .collect()
    }

    /// How many slots are held.
    pub(crate) fn busy(&self) -> usize {
        self.granted.iter().flatten().count()
    }

    /// Whether `slot` is held.
    pub(crate) fn is_held(&self, slot: usize) -> bool {
        self.granted[slot].is_some()
    }

    /// The number of waiting foreground requests.
    pub(crate) fn waiting(&self) -> usize {
        self.foreground.len()
    }

    /// The maximum number of slots granted concurrently.
    pub(crate) fn max_live(&self) -> usize {
        self.max_live
    }

    fn background_has_capacity(&self) -> bool {
        let held = self.granted.iter().flatten();
        let background = held.filter(|u| **u == Urgency::Background).count();
        background < self.live.saturating_sub(1).max(1)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn any(_: usize, _: Urgency) -> bool {
        true
    }

    #[test]
    fn foreground_is_served_first_and_in_order() {
        let mut table = SlotTable::new(1, 1);
        table.ask(Urgency::Background, 1, "sweep").unwrap();
        table.ask(Urgency::Foreground, 1, "first").unwrap();
        table.ask(Urgency::Foreground, 1, "second").unwrap();
        assert_eq!(
            table.next_grant(any),
            Some(("first", 0, Urgency::Foreground))
        );
        assert_eq!(table.next_grant(any), None);
        table.free(0);
        assert_eq!(
            table.next_grant(any),
            Some(("second", 0, Urgency::Foreground))
        );
        table.free(0);
        assert_eq!(
            table.next_grant(any),
            Some(("sweep", 0, Urgency::Background))
        );
    }

    #[test]
    fn background_leaves_one_slot_free() {
        let mut table = SlotTable::new(2, 2);
        table.ask(Urgency::Background, 1, 1).unwrap();
        table.ask(Urgency::Background, 1, 2).unwrap();
        assert_eq!(table.next_grant(any), Some((1, 0, Urgency::Background)));
        assert_eq!(table.next_grant(any), None);
        assert_eq!(table.take_idle(any), None);
        table.ask(Urgency::Foreground, 1, 3).unwrap();
        assert_eq!(table.next_grant(any), Some((3, 1, Urgency::Foreground)));
    }

    #[test]
    fn scaling_down_lets_busy_slots_finish_but_grants_no_more() {
        let mut table = SlotTable::new(3, 3);
        for n in 0..5 {
            table.ask(Urgency::Foreground, n, n).unwrap();
        }
        for n in 0..3 {
            assert_eq!(table.next_grant(any).unwrap().0, n);
        }
        table.set_live(1);
        table.free(2);
        table.free(1);
        assert_eq!(table.next_grant(any), None, "one is live, and held");
        table.free(0);
        assert_eq!(table.next_grant(any), Some((3, 0, Urgency::Foreground)));
        table.set_live(0);
        assert_eq!(table.live(), 1, "one slot always is");
        table.set_live(9);
        assert_eq!(table.next_grant(|slot, _| slot == 2).unwrap().1, 2);
    }

    #[test]
    fn single_live_slot_can_be_any_slot_with_an_idle_cpu() {
        let mut table = SlotTable::new(4, 2);
        table.set_live(1);
        for n in 0..4 {
            table.ask(Urgency::Foreground, n, n).unwrap();
        }
        let third = |slot: usize, _| slot == 2;
        assert_eq!(table.next_grant(third), Some((0, 2, Urgency::Foreground)));
        assert_eq!(table.next_grant(any), None, "one at once");
        table.set_live(9);
        assert_eq!(table.live(), 2, "never more than that");
        assert_eq!(table.next_grant(any), Some((1, 0, Urgency::Foreground)));
        assert_eq!(table.next_grant(any), None);
    }

    #[test]
    fn job_that_yielded_its_slot_is_served_first() {
        let mut table = SlotTable::new(1, 1);
        table.ask(Urgency::Foreground, 7, "new").unwrap();
        table.ask_again(Urgency::Foreground, "back").unwrap();
        assert_eq!(table.next_ask(any), Some((Urgency::Foreground, 0)));
        assert_eq!(table.next_grant(any).unwrap().0, "back");
        assert_eq!(table.waiting(), 1);
    }

    #[test]
    fn closing_the_table_returns_all_waiting_requests() {
        let mut table = SlotTable::new(1, 1);
        table.ask(Urgency::Background, 1, 1).unwrap();
        table.ask(Urgency::Foreground, 1, 2).unwrap();
        assert_eq!(table.close(), vec![2, 1]);
        assert_eq!(table.ask(Urgency::Foreground, 1, 3), Err(3));
        assert_eq!(table.take_idle(any), None);
    }

    proptest! {
        #[test]
        fn no_slot_is_granted_twice_and_every_request_is_served(
            slots in 1usize..4,
            steps in prop::collection::vec(0u8..5, 1..200),
        ) {
            let mut table = SlotTable::new(slots, slots);
            let mut asked = 0u32;
            let mut served = 0u32;
            let mut held: Vec<usize> = Vec::new();
            for step in steps {
                match step {
                    0 => { table.ask(Urgency::Foreground, 1, asked).unwrap(); asked += 1; }
                    1 => { table.ask(Urgency::Background, 1, asked).unwrap(); asked += 1; }
                    2 => if let Some((_, slot, _)) = table.next_grant(any) {
                        prop_assert!(!held.contains(&slot));
                        held.push(slot);
                        served += 1;
                    },
                    3 => if let Some(slot) = held.pop() { table.free(slot); },
                    _ => table.set_live(asked as usize % 5),
                }
                prop_assert_eq!(table.busy(), held.len());
            }
            for slot in held { table.free(slot); }
            while let Some((_, slot, _)) = table.next_grant(any) { table.free(slot); served += 1; }
            prop_assert_eq!(asked, served);
        }
    }
}
