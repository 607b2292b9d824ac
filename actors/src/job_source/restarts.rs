//! Keeps the long runs of a party from delaying its quick ones. Pure.
//!
//! While a party has more unfinished runs than their pool has slots, a run that outlasts its short
//! first turn is stopped. It is held here, and then rejoins the queue with its whole limit.
//!
//! **Invariants**: a run is stopped at most once, and stopped runs restart in order. A party has at
//! most one restarted run for each slot, so together they delay a new run by about one time limit.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use judging::ids::JudgementId;
use judging::submissions::Priority;

use super::queue::Arrival;
use super::turns::TurnOwner;
use crate::pool::PoolKind;

/// Identifies the runs of one party that wait in the same line.
#[derive(PartialEq, Eq, Hash)]
struct GroupKey {
    pool: PoolKind,
    priority: Priority,
    owner: TurnOwner,
}

struct Group {
    slots: usize,
    unfinished: usize,
    /// How many stopped runs are in the queue or running again.
    restarted: usize,
    stopped: VecDeque<Arrival>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    FirstTurn,
    Stopped,
    Restarted,
}

/// The unfinished runs of all parties.
#[derive(Default)]
pub(super) struct Restarts {
    groups: HashMap<Arc<GroupKey>, Group>,
    runs: HashMap<JudgementId, (Arc<GroupKey>, Stage)>,
    /// How many are held, by priority.
    held: [usize; 3],
}

impl Restarts {
    /// Adds a run for a pool with `slots` slots, unless it is known.
    pub(super) fn add(&mut self, arrival: &Arrival, slots: usize) {
        if self.runs.contains_key(&arrival.judgement) {
            return;
        }
        let key = Arc::new(GroupKey {
            pool: arrival.pool,
            priority: arrival.priority,
            owner: arrival.owner.clone(),
        });
        let group = self.groups.entry(Arc::clone(&key)).or_insert(Group {
            slots: slots.max(1),
            unfinished: 0,
            restarted: 0,
            stopped: VecDeque::new(),
        });
        group.unfinished += 1;
        self.runs.insert(arrival.judgement, (key, Stage::FirstTurn));
    }

    /// Returns whether a run must be stopped if it outlasts its turn now.
    pub(super) fn should_stop(&self, judgement: JudgementId) -> bool {
        let Some((key, Stage::FirstTurn)) = self.runs.get(&judgement) else {
            return false;
        };
        let group = self.groups.get(key);
        group.is_some_and(|group| group.unfinished > group.slots)
    }

    /// Holds a run that was stopped, unless it has a verdict. Returns a run that may be queued now.
    pub(super) fn stop(&mut self, arrival: Arrival) -> Option<Arrival> {
        let (key, stage) = self.runs.get_mut(&arrival.judgement)?;
        *stage = Stage::Stopped;
        let key = Arc::clone(key);
        self.groups.get_mut(&key)?.stopped.push_back(arrival);
        self.held[key.priority as usize] += 1;
        self.restart_next(&key)
    }

    /// Removes a judgement that has a verdict. Returns a run that may be queued in its place.
    pub(super) fn remove(&mut self, judgement: JudgementId) -> Option<Arrival> {
        let (key, stage) = self.runs.remove(&judgement)?;
        let group = self.groups.get_mut(&key)?;
        group.unfinished -= 1;
        match stage {
            Stage::FirstTurn => {}
            Stage::Stopped => {
                group.stopped.retain(|run| run.judgement != judgement);
                self.held[key.priority as usize] -= 1;
            }
            Stage::Restarted => group.restarted -= 1,
        }
        if group.unfinished == 0 {
            self.groups.remove(&key);
        }
        self.restart_next(&key)
    }

    /// Returns how many runs with this priority are held.
    pub(super) fn held(&self, priority: Priority) -> usize {
        self.held[priority as usize]
    }

    fn restart_next(&mut self, key: &Arc<GroupKey>) -> Option<Arrival> {
        let group = self.groups.get_mut(key)?;
        if group.restarted >= group.slots {
            return None;
        }
        let arrival = group.stopped.pop_front()?;
        group.restarted += 1;
        self.held[key.priority as usize] -= 1;
        let restarted = (Arc::clone(key), Stage::Restarted);
        self.runs.insert(arrival.judgement, restarted);
        Some(arrival)
    }
}
