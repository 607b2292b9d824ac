//! Keeps the trial runs of one party from occupying all slots. A party has at most one fewer in the
//! queue or running than their pool has slots, and the rest are held here. Pure.

use std::collections::{HashMap, VecDeque};

use judging::ids::{JudgementId, TenantId};
use judging::submissions::{Priority, Submitter};

use super::queue::Arrival;

/// Returns how many slots the trial runs of one party may use, out of `slots`.
#[must_use]
pub fn slots_for_trials(slots: usize) -> usize {
    slots.saturating_sub(1).max(1)
}

/// The unfinished trial runs of one party.
#[derive(Default)]
struct OfParty {
    /// How many are in the queue or running.
    admitted: usize,
    /// The others, each with the number of slots that its party may use in its pool.
    held: VecDeque<(Arrival, usize)>,
}

#[derive(Default)]
pub(super) struct Trials {
    parties: HashMap<(TenantId, Submitter), OfParty>,
    /// The party of each unfinished trial run, and whether the run is held.
    known: HashMap<JudgementId, ((TenantId, Submitter), bool)>,
    /// How many are held, by priority.
    held: [usize; 3],
}

impl Trials {
    /// Adds a trial run for a pool with `slots` slots. Returns a run that may be queued now.
    pub(super) fn add(&mut self, arrival: Arrival, slots: usize) -> Option<Arrival> {
        if self.known.contains_key(&arrival.judgement) {
            return None;
        }
        let whose = (arrival.owner.tenant.clone(), arrival.owner.party.clone());
        self.known.insert(arrival.judgement, (whose.clone(), true));
        self.held[arrival.priority as usize] += 1;
        let held = &mut self.parties.entry(whose.clone()).or_default().held;
        let goes_first = |run: &Arrival| run.owner.goes_first && !run.goes_last;
        let place = match goes_first(&arrival) {
            true => held.partition_point(|(other, _)| goes_first(other)),
            false => held.len(),
        };
        held.insert(place, (arrival, slots_for_trials(slots)));
        self.admit(&whose)
    }

    /// Removes a judgement that has a verdict. Returns a run that may be queued in its place.
    pub(super) fn remove(&mut self, judgement: JudgementId) -> Option<Arrival> {
        let (whose, is_held) = self.known.remove(&judgement)?;
        let party = self.parties.get_mut(&whose)?;
        if is_held {
            let mut held = party.held.iter();
            let place = held.position(|(one, _)| one.judgement == judgement)?;
            let (removed, _) = party.held.remove(place)?;
            self.held[removed.priority as usize] -= 1;
        } else {
            party.admitted -= 1;
        }
        if party.admitted == 0 && party.held.is_empty() {
            self.parties.remove(&whose);
        }
        self.admit(&whose)
    }

    /// Returns how many runs with this priority are held.
    pub(super) fn held(&self, priority: Priority) -> usize {
        self.held[priority as usize]
    }

    fn admit(&mut self, whose: &(TenantId, Submitter)) -> Option<Arrival> {
        let party = self.parties.get_mut(whose)?;
        if party.admitted >= party.held.front()?.1 {
            return None;
        }
        let (arrival, _) = party.held.pop_front()?;
        party.admitted += 1;
        self.held[arrival.priority as usize] -= 1;
        self.known.insert(arrival.judgement, (whose.clone(), false));
        Some(arrival)
    }
}
