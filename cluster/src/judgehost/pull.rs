//! One pull: a `basic.get` when a slot is free and something seems to wait.
//!
//! **Invariant**: a pull under way counts as a busy slot, from the decision to pull until its job is held or was not there.

use std::sync::Arc;

use actors::pool::PoolKind;

use lapin::options::BasicGetOptions;

use super::link::Link;
use super::receiving;
use super::shared::{Place, Shared, State};
use crate::rules::delivery::{Origin, Pull};
use crate::topology::JobQueue;

/// Gets a job in hand for these pools, if one waits.
pub(super) async fn fetch(shared: &Arc<Shared>, pools: &[PoolKind]) {
    if shared.outbox.must_stop_pulling() {
        return;
    }
    let Some(link) = ready_link(shared, pools) else {
        return;
    };
    let Some(turn) = link.turn().await else {
        return;
    };
    loop {
        if ready_link(shared, pools).is_none() {
            return;
        }
        let Some(under_way) = UnderWay::decide(shared, pools) else {
            return;
        };
        let (pool, queue, origin) = match under_way.place {
            Place::Jobs(queue) => (queue.pool, queue.name(&shared.topology), Origin::Job),
            Place::Quarantine(pool) => (
                pool,
                shared.topology.quarantine(pool.name()),
                Origin::Quarantine,
            ),
        };
        let options = BasicGetOptions::default();
        match turn.channel.basic_get(queue.into(), options).await {
            Ok(Some(message)) => {
                under_way.note_left(message.message_count);
                receiving::receive(shared, pool, origin, message.delivery).await;
            }
            Ok(None) => under_way.note_left(0),
            Err(error) => {
                tracing::debug!(%error, "a pull failed");
                return;
            }
        }
    }
}

/// The channels to pull over, unless a job is in hand already or this host takes none.
fn ready_link(shared: &Shared, pools: &[PoolKind]) -> Option<Arc<Link>> {
    let state = shared.state.lock();
    let in_hand = state.in_hand.iter().any(|(pool, _)| pools.contains(pool));
    if in_hand || shared.is_stopping() || !state.health.may_pull() {
        return None;
    }
    state.link.clone()
}

/// A pull that was decided on.
struct UnderWay {
    shared: Arc<Shared>,
    pull: Pull,
    place: Place,
    /// How often gateways had announced jobs there when it was decided.
    wakes: u32,
}

impl UnderWay {
    /// Decides on the next pull for these pools.
    fn decide(shared: &Arc<Shared>, pools: &[PoolKind]) -> Option<Self> {
        let now = shared.now();
        let mut state = shared.state.lock();
        let slots = state.slots(shared.slots);
        let waiting = state.waiting(pools);
        let pull = state.order.next(slots, waiting, now)?;
        let place = state.place_for(pools, pull)?;
        let wakes = state.begin_pull(place, pull);
        Some(Self {
            shared: Arc::clone(shared),
            pull,
            place,
            wakes,
        })
    }

    /// Takes note of how many jobs the broker says are left.
    fn note_left(&self, left: u32) {
        let mut state = self.shared.state.lock();
        state.note_left(self.place, self.wakes, left);
    }
}

impl State {
    /// A gateway announces a job.
    pub(super) fn note_wake(&mut self, queue: JobQueue) {
        *self.ready.entry(queue).or_default() += 1;
        let wakes = self.wakes.entry(queue).or_default();
        *wakes = wakes.wrapping_add(1);
    }

    fn wakes_of(&self, place: Place) -> u32 {
        match place {
            Place::Jobs(queue) => self.wakes.get(&queue).copied(),
            Place::Quarantine(_) => None,
        }
        .unwrap_or(0)
    }

    /// Notes that a pull is under way. Returns how often gateways have announced jobs there.
    fn begin_pull(&mut self, place: Place, pull: Pull) -> u32 {
        // Two pulls must not go for the same job.
        let ready = self.ready_in(place);
        *self.ready_mut(place) = ready.saturating_sub(1);
        self.pulls.push(pull);
        if let Place::Jobs(queue) = place {
            self.runs_are_next[queue.priority as usize] = !queue.of_runs;
        }
        self.wakes_of(place)
    }

    /// So many jobs are left; those that were announced since the pull began may not be counted yet.
    fn note_left(&mut self, place: Place, wakes: u32, left: u32) {
        let since = self.wakes_of(place).wrapping_sub(wakes);
        *self.ready_mut(place) = left.saturating_add(since);
    }
}

impl Drop for UnderWay {
    fn drop(&mut self) {
        let mut state = self.shared.state.lock();
        if let Some(at) = state.pulls.iter().position(|pull| *pull == self.pull) {
            state.pulls.swap_remove(at);
        }
    }
}

#[cfg(test)]
mod tests {
    use judging::submissions::Priority;

    use super::*;

    const POOL: PoolKind = PoolKind::Container;
    const PULL: Pull = Pull::Job(Priority::High);
    const QUEUE: JobQueue = JobQueue {
        pool: POOL,
        priority: Priority::High,
        of_runs: false,
    };
    const PLACE: Place = Place::Jobs(QUEUE);

    #[test]
    fn runs_and_submissions_take_turns() {
        let mut state = State::default();
        let both = JobQueue::both(POOL, Priority::High).repeat(2);
        both.iter().for_each(|queue| state.note_wake(*queue));
        for place in both.into_iter().map(Place::Jobs) {
            assert_eq!(state.place_for(&[POOL], PULL), Some(place));
            state.begin_pull(place, PULL);
        }
    }

    /// Seen once: the answer to a pull said "nothing left", and the job that came while it was on its way lay there for a second.
    #[test]
    fn a_job_that_comes_while_a_pull_is_under_way_is_not_forgotten() {
        let mut state = State::default();
        state.note_wake(QUEUE);
        let before = state.begin_pull(PLACE, PULL);
        assert_eq!(state.ready_in(PLACE), 0, "it is being pulled");
        state.note_wake(QUEUE);
        state.note_left(PLACE, before, 0);
        assert_eq!(state.ready_in(PLACE), 1);
    }

    #[test]
    fn a_pull_under_way_has_its_slot() {
        let mut state = State::default();
        state.begin_pull(Place::Quarantine(POOL), Pull::Quarantine);
        let slots = state.slots(2);
        assert_eq!((slots.busy, slots.quarantined), (1, true));
    }
}
