//! The queue of judgements for each pool. Priorities are served 6:3:1, tenants take turns within a
//! priority, and parties within a tenant. Pure.

use std::collections::btree_map::{BTreeMap, Entry};

use judging::ids::JudgementId;
use judging::submissions::{Priority, Submission};

use super::QueueDepth;
use super::restarts::Restarts;
use super::trials::Trials;
use super::turns::{TurnOwner, TurnQueue};
use super::weighted::{CLASSES, WeightedRoundRobin, Weights};
use crate::pool::PoolKind;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Place {
    pool: usize,
    class: usize,
    waiting: bool,
}

/// The index of a pool in a [`Queue`].
fn index(pool: PoolKind) -> usize {
    match pool {
        PoolKind::Container => 0,
        PoolKind::Microvm => 1,
        PoolKind::Trusted => 2,
    }
}

/// Consecutive judgements get adjacent keys, so inserting into a long queue causes no cache miss.
fn key(judgement: JudgementId) -> (u128, u32) {
    (judgement.submission.as_u128(), judgement.generation)
}

/// A judgement that waits.
#[derive(Clone, Copy, Debug)]
struct Waiting {
    judgement: JudgementId,
    attempt: u32,
}

/// A judgement to be queued.
#[derive(Clone, Debug)]
pub(super) struct Arrival {
    pub(super) pool: PoolKind,
    pub(super) judgement: JudgementId,
    pub(super) owner: TurnOwner,
    pub(super) priority: Priority,
    /// Whether it goes after all jobs of its priority, instead of in its turn.
    pub(super) goes_last: bool,
    /// See [`judging::submissions::Extras::leaves_slot`].
    pub(super) leaves_slot: bool,
    pub(super) is_run: bool,
    pub(super) attempt: u32,
}

impl Arrival {
    /// Describes the first attempt at a judgement of `submission`.
    pub(super) fn of(submission: &Submission, pool: PoolKind, judgement: JudgementId) -> Self {
        Self {
            pool,
            judgement,
            owner: TurnOwner::of(submission),
            priority: submission.priority,
            goes_last: false,
            leaves_slot: submission.extras.leaves_slot,
            is_run: submission.is_standalone_run(),
            attempt: 1,
        }
    }
}

pub(super) struct Queue {
    /// The sequence number up to which the event log has been read.
    pub(super) cursor: u64,
    choice: WeightedRoundRobin,
    /// By class.
    turns: [TurnQueue<Waiting, 3>; 3],
    restarts: Restarts,
    trials: Trials,
    /// The number of slots, by pool.
    slots: [usize; 3],
    depths: [QueueDepth; 3],
    /// All unsettled judgements, whether waiting or taken, by [`key`].
    known: BTreeMap<(u128, u32), Place>,
}

impl Queue {
    /// Creates an empty queue at this position in the event log.
    pub(super) fn new(weights: Weights, slots: impl Fn(PoolKind) -> usize, cursor: u64) -> Self {
        Self {
            cursor,
            choice: WeightedRoundRobin::new(weights),
            turns: Default::default(),
            restarts: Restarts::default(),
            trials: Trials::default(),
            slots: [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted].map(slots),
            depths: [QueueDepth::default(); 3],
            known: BTreeMap::new(),
        }
    }

    /// How many wait, for all pools together.
    pub(super) fn depth(&self) -> QueueDepth {
        let sum = |priority| {
            let queued = self
                .depths
                .iter()
                .map(|depth| depth.count_for_priority(priority));
            queued.sum::<usize>() + self.trials.held(priority) + self.restarts.held(priority)
        };
        QueueDepth {
            high: sum(Priority::High),
            normal: sum(Priority::Normal),
            low: sum(Priority::Low),
        }
    }

    /// How many wait for one pool and could start now.
    pub(super) fn depth_of(&self, pool: PoolKind) -> QueueDepth {
        self.depths[index(pool)]
    }

    /// Queues a judgement unless it is already known.
    pub(super) fn push(&mut self, arrival: Arrival) {
        let slots = self.slots[index(arrival.pool)];
        let admitted = match arrival.leaves_slot {
            true => self.trials.add(arrival, slots),
            false => Some(arrival),
        };
        if let Some(arrival) = admitted {
            self.insert(arrival);
        }
    }

    fn insert(&mut self, arrival: Arrival) {
        // A later attempt may crash the server, which counts against every run that has started.
        if arrival.is_run && arrival.attempt == 1 {
            self.restarts.add(&arrival, self.slots[index(arrival.pool)]);
        }
        let Arrival {
            pool,
            judgement,
            owner,
            priority,
            goes_last,
            attempt,
            ..
        } = arrival;
        let Entry::Vacant(unknown) = self.known.entry(key(judgement)) else {
            return;
        };
        let class = CLASSES
            .iter()
            .position(|known| *known == priority)
            .unwrap_or(CLASSES.len() - 1);
        let place = Place {
            pool: index(pool),
            class,
            waiting: true,
        };
        unknown.insert(place);
        let one = Waiting { judgement, attempt };
        match goes_last {
            true => self.turns[class].push_last(place.pool, one),
            false => self.turns[class].push(place.pool, &owner, one),
        }
        self.count(place, 1);
    }

    /// Requeues a taken judgement before all others of its priority.
    pub(super) fn push_front(&mut self, judgement: JudgementId, attempt: u32) {
        let Some(place) = self
            .known
            .get_mut(&key(judgement))
            .filter(|place| !place.waiting)
        else {
            return;
        };
        place.waiting = true;
        let place = *place;
        let one = Waiting { judgement, attempt };
        self.turns[place.class].push_first(place.pool, one);
        self.count(place, 1);
    }

    /// Takes the next judgement for these pools.
    pub(super) fn pop(&mut self, pools: &[PoolKind]) -> Option<(JudgementId, u32)> {
        let pools: Vec<usize> = pools.iter().map(|pool| index(*pool)).collect();
        let waits = |class: usize| {
            let mut depths = pools.iter().map(|pool| self.depths[*pool]);
            depths.any(|depth| depth.count_for_priority(CLASSES[class]) > 0)
        };
        let chosen = self.choice.next([0, 1, 2].map(waits))?;
        let class = CLASSES.iter().position(|known| *known == chosen)?;
        // A judgement can be settled while it waits.
        let is_wanted = |one: &Waiting| {
            let place = self.known.get(&key(one.judgement));
            place.is_some_and(|place| place.waiting)
        };
        let next = self.turns[class].pop(&pools, is_wanted)?;
        let place = self.known.get_mut(&key(next.judgement))?;
        place.waiting = false;
        let place = *place;
        self.count(place, -1);
        Some((next.judgement, next.attempt))
    }

    /// Returns whether a run must be stopped if it outlasts its first turn now.
    pub(super) fn should_stop(&self, judgement: JudgementId) -> bool {
        self.restarts.should_stop(judgement)
    }

    /// Takes back a run that was stopped after its first turn.
    pub(super) fn postpone(&mut self, arrival: Arrival) {
        self.known.remove(&key(arrival.judgement));
        if let Some(next) = self.restarts.stop(arrival) {
            self.insert(next);
        }
    }

    /// Removes a judgement that has a verdict.
    pub(super) fn forget(&mut self, judgement: JudgementId) {
        if let Some(place) = self.known.remove(&key(judgement))
            && place.waiting
        {
            self.count(place, -1);
        }
        if let Some(next) = self.restarts.remove(judgement) {
            self.insert(next);
        }
        if let Some(next) = self.trials.remove(judgement) {
            self.insert(next);
        }
    }

    fn count(&mut self, place: Place, by: isize) {
        let depth = &mut self.depths[place.pool];
        let slot = match CLASSES[place.class] {
            Priority::High => &mut depth.high,
            Priority::Normal => &mut depth.normal,
            Priority::Low => &mut depth.low,
        };
        *slot = slot.saturating_add_signed(by);
    }
}
