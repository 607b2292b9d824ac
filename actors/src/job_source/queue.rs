//! The queue of judgements for each pool. Priorities are served 6:3:1, tenants take turns within a
//! priority, and parties within a tenant. Pure.

use std::collections::btree_map::{BTreeMap, Entry};

use judging::ids::{JudgementId, TenantId};
use judging::submissions::{Priority, Submission, Submitter};

use super::QueueDepth;
use super::parties::{PartyQueues, Ticket};
use super::restarts::Restarts;
use super::shares::{Shares, Turn};
use super::trials::Trials;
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

/// Where a judgement is inserted into the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Join {
    /// After its party's other jobs.
    InTurn,
    /// Before those jobs of its tenant that no person is waiting for.
    Ahead,
    /// After all jobs of the same priority.
    Last,
}

/// A judgement to be queued.
#[derive(Clone, Debug)]
pub(super) struct Arrival {
    pub(super) pool: PoolKind,
    pub(super) judgement: JudgementId,
    pub(super) tenant: TenantId,
    pub(super) party: Submitter,
    pub(super) priority: Priority,
    pub(super) join: Join,
    /// See [`judging::submissions::Extras::leaves_slot`].
    pub(super) leaves_slot: bool,
    pub(super) is_run: bool,
    pub(super) attempt: u32,
}

impl Arrival {
    /// Describes the first attempt at a judgement of `submission`.
    pub(super) fn of(submission: &Submission, pool: PoolKind, judgement: JudgementId) -> Self {
        let is_contested = submission.contest.is_some() && submission.priority == Priority::High;
        Self {
            pool,
            judgement,
            tenant: submission.tenant.clone(),
            party: submission.submitter(),
            priority: submission.priority,
            join: match submission.is_awaited_by_user() || is_contested {
                true => Join::Ahead,
                false => Join::InTurn,
            },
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
    /// Indexed by pool, then priority, then turn. Turns are numbered across all pools, so pools
    /// that are queried together behave like one queue.
    waiting: [[BTreeMap<Turn, Ticket<Waiting>>; 3]; 3],
    /// By pool, then by class.
    parties: [[PartyQueues<Waiting>; 3]; 3],
    restarts: Restarts,
    trials: Trials,
    /// The number of slots, by pool.
    slots: [usize; 3],
    depths: [QueueDepth; 3],
    /// By class.
    shares: [Shares<TenantId>; 3],
    /// All unsettled judgements, whether waiting or taken, by [`key`].
    known: BTreeMap<(u128, u32), Place>,
}

impl Queue {
    /// Creates an empty queue at this position in the event log.
    pub(super) fn new(weights: Weights, slots: impl Fn(PoolKind) -> usize, cursor: u64) -> Self {
        Self {
            cursor,
            choice: WeightedRoundRobin::new(weights),
            waiting: Default::default(),
            parties: Default::default(),
            restarts: Restarts::default(),
            trials: Trials::default(),
            slots: [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted].map(slots),
            depths: [QueueDepth::default(); 3],
            shares: Default::default(),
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
            tenant,
            party,
            priority,
            join,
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
        let waiting = self.depth().count_for_priority(CLASSES[class]);
        let one = Waiting { judgement, attempt };
        let (turn, ticket) = match join {
            Join::InTurn | Join::Ahead => (
                self.shares[class].arrive(&tenant, waiting),
                self.parties[place.pool][class].add(tenant, &party, join == Join::Ahead, one),
            ),
            Join::Last => (self.shares[class].behind_all(), Ticket::Job(one)),
        };
        self.waiting[place.pool][class].insert(turn, ticket);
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
        let turn = self.shares[place.class].before_all();
        let one = Waiting { judgement, attempt };
        self.waiting[place.pool][place.class].insert(turn, Ticket::Job(one));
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
        loop {
            let fronts = pools.iter().filter_map(|pool| {
                let (turn, _) = self.waiting[*pool][class].first_key_value()?;
                Some((*turn, *pool))
            });
            let (_, pool) = fronts.min()?;
            let (turn, ticket) = self.waiting[pool][class].pop_first()?;
            let Some(next) = self.parties[pool][class].serve(ticket) else {
                continue;
            };
            // Skip a judgement that was settled while it waited.
            if let Some(place) = self
                .known
                .get_mut(&key(next.judgement))
                .filter(|place| place.waiting)
            {
                place.waiting = false;
                let place = *place;
                self.shares[class].served(turn);
                self.count(place, -1);
                return Some((next.judgement, next.attempt));
            }
        }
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
