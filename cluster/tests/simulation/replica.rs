//! A gateway's replica, the state that survives its death. It uses the model's fold.

use std::collections::{BTreeMap, HashMap};

use crate::model::{Entry, Folded, State};
use cluster::rules::replica::Position;
use judging::ids::SubmissionId;

use crate::broker::Entry as StreamEntry;
use crate::core::Core;
use crate::facts::{Fact, FactId, Verdict, acceptance};
use crate::mutation::Mutation;
use crate::records::Records;

/// Everything on disk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replica {
    pub(crate) state: State<Verdict>,
    /// The events that changed the state, in order. The first has sequence number 1.
    pub(crate) log: Vec<FactId>,
    pub(crate) facts: HashMap<FactId, Fact>,
    pub(crate) records: Records,
    pub(crate) position: Option<Position>,
    /// Whether a repair is in progress.
    pub(crate) repairing: bool,
}

impl Replica {
    /// Folds one entry of the stream, in the same transaction as its position.
    pub(crate) fn fold(
        &mut self,
        entry: &StreamEntry,
        fact: Fact,
        core: &mut Core,
    ) -> (FactId, Folded) {
        let id = FactId::of(&fact);
        let anchor = entry.message.anchor(core);
        self.position = Some(Position {
            offset: entry.offset,
            anchor,
        });
        self.break_rules(&fact, core);
        // The submission that a verdict implies is a separate event, so that the watchers of all
        // replicas see the same events.
        let brought = acceptance(&fact);
        if brought != fact && !self.state.has(&brought) {
            self.apply(&brought, core);
        }
        let folded = self.apply(&fact, core);
        if let Fact::Judged { judgement, .. } = &fact
            && let Some(verdict) = self.state.verdict(*judgement)
        {
            core.check.visible(*judgement, *verdict);
        }
        (id, folded)
    }

    fn apply(&mut self, fact: &Fact, core: &mut Core) -> Folded {
        let folded = self.state.fold(fact);
        if folded == Folded::Applied {
            let id = FactId::of(fact);
            self.log.push(id);
            self.facts.insert(id, fact.clone());
            core.check.ever_durable.insert(id);
        } else {
            core.check.counts.duplicates += 1;
        }
        folded
    }

    /// Returns the log with sequence numbers.
    pub(crate) fn numbered(&self) -> impl Iterator<Item = (u64, FactId)> + '_ {
        (1..).zip(self.log.iter().copied())
    }

    /// The newest verdict of each submission that has one, with its number.
    pub(crate) fn verdicts(&self) -> BTreeMap<SubmissionId, (u64, FactId)> {
        let mut newest = BTreeMap::new();
        for (seq, id) in self.numbered().filter(|(_, id)| id.is_verdict()) {
            let known = newest.entry(id.1.submission).or_insert((seq, id));
            if known.1.1.generation < id.1.generation {
                *known = (seq, id);
            }
        }
        newest
    }

    pub(crate) fn payload(&self, submission: SubmissionId) -> Option<u64> {
        self.state
            .submissions
            .get(&submission)
            .map(|entry| entry.payload)
    }

    fn break_rules(&mut self, fact: &Fact, core: &Core) {
        let Fact::Judged {
            judgement, payload, ..
        } = fact
        else {
            return;
        };
        let Some(entry) = self.state.submissions.get_mut(&judgement.submission) else {
            return;
        };
        if core.broken(Mutation::LastVerdictWins) && entry.payload == *payload {
            entry.verdicts.insert(judgement.generation, None);
        }
        if core.broken(Mutation::AnyContentCounts) {
            *entry = Entry {
                payload: *payload,
                ..entry.clone()
            };
        }
    }
}
