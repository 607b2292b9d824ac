//! Pulls a job with `basic.get` when a slot is free and a queue appears to have one.
//!
//! **Invariant**: a pull counts as a busy slot from the decision to pull until the job is held or
//! the queue turns out to be empty.

use std::sync::Arc;

use actors::pool::PoolKind;

use lapin::options::BasicGetOptions;

use super::link::Link;
use super::receiving;
use super::shared::{Place, Shared, State};
use crate::rules::delivery::{PullTarget, SourceQueue};
use crate::topology::JobQueue;

/// Pulls a job for these pools, if one is queued, and makes it ready for the scheduler.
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
            Place::Jobs(queue) => (queue.pool, queue.name(&shared.topology), SourceQueue::Job),
            Place::Quarantine(pool) => (
                pool,
                shared.topology.quarantine_queue(pool.name()),
                SourceQueue::Quarantine,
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

/// Returns the channels to pull with, unless a job is already ready or this host accepts none.
fn ready_link(shared: &Shared, pools: &[PoolKind]) -> Option<Arc<Link>> {
    let state = shared.state.lock();
    let unstarted = state.unstarted.iter().any(|(pool, _)| pools.contains(pool));
    if unstarted || state.is_paused || shared.is_stopping() || !state.may_pull() {
        return None;
    }
    state.link.clone()
}

/// A pull in progress.
struct UnderWay {
    shared: Arc<Shared>,
    pull: PullTarget,
    place: Place,
    /// The queue's wake-up count when the pull started.
    wakes: u32,
}

impl UnderWay {
    /// Chooses the next pull for these pools.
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

    /// Records the remaining queue depth that the broker reported.
    fn note_left(&self, left: u32) {
        let mut state = self.shared.state.lock();
        state.note_left(self.place, self.wakes, left);
    }
}

impl State {
    /// Records a gateway's wake-up message for a queue.
    pub(super) fn note_wake(&mut self, queue: JobQueue) {
        *self.ready.entry(queue).or_default() += 1;
        let wakes = self.wakes.entry(queue).or_default();
        *wakes = wakes.wrapping_add(1);
    }

    /// Records a depth from the leader, which may not include the latest jobs.
    pub(super) fn note_reported(&mut self, queue: JobQueue, depth: u32) {
        let wakes = self.wakes_of(Place::Jobs(queue));
        let was_woken = self.wakes_at_report.insert(queue, wakes).unwrap_or(0) != wakes;
        let ready = self.ready.entry(queue).or_default();
        *ready = depth.max(u32::from(was_woken && *ready > 0));
    }

    fn wakes_of(&self, place: Place) -> u32 {
        match place {
            Place::Jobs(queue) => self.wakes.get(&queue).copied(),
            Place::Quarantine(_) => None,
        }
        .unwrap_or(0)
    }

    /// Records that a pull has started. Returns the queue's wake-up count.
    fn begin_pull(&mut self, place: Place, pull: PullTarget) -> u32 {
        // Two pulls must not compete for the same job.
        let ready = self.ready_in(place);
        *self.ready_mut(place) = ready.saturating_sub(1);
        self.pulls.push(pull);
        if let Place::Jobs(queue) = place {
            self.runs_are_next[queue.priority as usize] = !queue.of_runs;
        }
        self.wakes_of(place)
    }

    /// Updates the queue depth. `left` may not include the jobs that were announced since the pull
    /// started.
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
    const PULL: PullTarget = PullTarget::Job(Priority::High);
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

    /// A pull's response can report an empty queue although a job arrived in the meantime. That job
    /// must not wait a second for the next poll.
    #[test]
    fn job_that_arrives_during_a_pull_is_not_missed() {
        let mut state = State::default();
        state.note_wake(QUEUE);
        let before = state.begin_pull(PLACE, PULL);
        assert_eq!(state.ready_in(PLACE), 0, "it is being pulled");
        state.note_wake(QUEUE);
        state.note_left(PLACE, before, 0);
        assert_eq!(state.ready_in(PLACE), 1);
    }

    #[test]
    fn wake_is_cleared_only_by_the_second_report_of_an_empty_queue() {
        let mut state = State::default();
        state.note_wake(QUEUE);
        for expected in [1, 0] {
            state.note_reported(QUEUE, 0);
            assert_eq!(state.ready_in(PLACE), expected);
        }
    }

    #[test]
    fn pull_in_flight_occupies_a_slot() {
        let mut state = State::default();
        state.begin_pull(Place::Quarantine(POOL), PullTarget::Quarantine);
        let slots = state.slots(2);
        assert_eq!((slots.busy, slots.quarantined), (1, true));
    }
}
