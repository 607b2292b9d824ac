//! The queue of judgements for each pool. Priorities are served 6:3:1, and tenants take turns
//! within a priority. Pure.

use std::collections::btree_map::{BTreeMap, Entry};

use judging::ids::{JudgementId, TenantId};
use judging::submissions::Priority;

use super::QueueDepth;
use super::overtaking::{Overtaking, Ticket};
use super::shares::{Shares, Turn};
use super::weighted::{CLASSES, Choice, Weights};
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
    (judgement.submission.number(), judgement.generation)
}

/// A judgement that waits.
#[derive(Clone, Copy, Debug)]
struct Waiting {
    judgement: JudgementId,
    attempt: u32,
}

/// Where a judgement is inserted into the queue.
#[derive(Clone, Copy, Debug)]
pub(super) enum Join<'a> {
    /// In a new turn, after its tenant's other jobs.
    InTurn(&'a TenantId),
    /// In its tenant's next turn, before that tenant's other jobs.
    Ahead(&'a TenantId),
    /// After all jobs of the same priority.
    Last,
}

pub(super) struct Queue {
    /// The sequence number up to which the event log has been read.
    pub(super) cursor: u64,
    choice: Choice,
    /// Indexed by pool, then priority, then turn. Turns are numbered across all pools, so pools
    /// that are queried together behave like one queue.
    waiting: [[BTreeMap<Turn, Ticket<Waiting>>; 3]; 3],
    /// By pool, then by class.
    overtaking: [[Overtaking<Waiting>; 3]; 3],
    depths: [QueueDepth; 3],
    /// By class.
    shares: [Shares; 3],
    /// All unsettled judgements, whether waiting or taken, by [`key`].
    known: BTreeMap<(u128, u32), Place>,
}

impl Queue {
    /// Creates an empty queue at this position in the event log.
    pub(super) fn new(weights: Weights, cursor: u64) -> Self {
        Self {
            cursor,
            choice: Choice::new(weights),
            waiting: Default::default(),
            overtaking: Default::default(),
            depths: [QueueDepth::default(); 3],
            shares: Default::default(),
            known: BTreeMap::new(),
        }
    }

    /// How many wait, for all pools together.
    pub(super) fn depth(&self) -> QueueDepth {
        let sum = |of: fn(&QueueDepth) -> usize| self.depths.iter().map(of).sum();
        QueueDepth {
            high: sum(|depth| depth.high),
            normal: sum(|depth| depth.normal),
            low: sum(|depth| depth.low),
        }
    }

    /// How many wait for one pool.
    pub(super) fn depth_of(&self, pool: PoolKind) -> QueueDepth {
        self.depths[index(pool)]
    }

    /// Queues a judgement unless it is already known.
    pub(super) fn push(
        &mut self,
        pool: PoolKind,
        judgement: JudgementId,
        join: Join<'_>,
        priority: Priority,
        attempt: u32,
    ) {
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
        let waiting = self.depth().of(CLASSES[class]);
        let turn = match join {
            Join::InTurn(tenant) | Join::Ahead(tenant) => {
                self.shares[class].arrive(tenant, waiting)
            }
            Join::Last => self.shares[class].behind_all(),
        };
        let one = Waiting { judgement, attempt };
        let ticket = match join {
            Join::InTurn(tenant) => Ticket::new(Some(tenant), one),
            Join::Ahead(tenant) => self.overtaking[place.pool][class].ahead(tenant, one),
            Join::Last => Ticket::new(None, one),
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
        self.waiting[place.pool][place.class].insert(turn, Ticket::new(None, one));
        self.count(place, 1);
    }

    /// Takes the next judgement for these pools.
    pub(super) fn pop(&mut self, pools: &[PoolKind]) -> Option<(JudgementId, u32)> {
        let pools: Vec<usize> = pools.iter().map(|pool| index(*pool)).collect();
        let waits = |class: usize| {
            let mut depths = pools.iter().map(|pool| self.depths[*pool]);
            depths.any(|depth| depth.of(CLASSES[class]) > 0)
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
            let Some(next) = self.overtaking[pool][class].serve(ticket) else {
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

    /// Removes a judgement that has a verdict.
    pub(super) fn forget(&mut self, judgement: JudgementId) {
        if let Some(place) = self.known.remove(&key(judgement))
            && place.waiting
        {
            self.count(place, -1);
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
