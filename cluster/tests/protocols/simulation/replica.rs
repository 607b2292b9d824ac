//! A gateway's replica, the state that survives its death. It uses the model's fold.

use std::collections::{BTreeMap, HashMap};

use crate::model::{Entry, Folded, State};
use cluster::rules::replica::ReplicaPosition;
use judging::ids::SubmissionId;

use crate::simulation::broker::Entry as StreamEntry;
use crate::simulation::core::Core;
use crate::simulation::mutation::Mutation;
use crate::simulation::records::Records;
use crate::simulation::stream_events::{Body, EventId, StreamEvent, Verdict, acceptance};

/// Everything on disk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replica {
    pub(crate) state: State<Verdict>,
    /// The events that changed the state, in order. The first has sequence number 1.
    pub(crate) log: Vec<EventId>,
    pub(crate) stream_events: HashMap<EventId, StreamEvent>,
    pub(crate) records: Records,
    pub(crate) position: Option<ReplicaPosition>,
    pub(crate) history: u32,
    /// What replaced replicas had, until this one is known to have it.
    pub(crate) previous: Vec<Body>,
}

impl Replica {
    /// Folds one entry of the stream, in the same transaction as its position.
    pub(crate) fn fold(
        &mut self,
        entry: &StreamEntry,
        stream_event: StreamEvent,
        core: &mut Core,
    ) -> (EventId, Folded) {
        let id = EventId::of(&stream_event);
        let anchor = entry.message.anchor();
        self.position = Some(ReplicaPosition {
            offset: entry.offset,
            anchor,
        });
        self.break_rules(&stream_event, core);
        // The submission that a verdict implies is a separate event, so that the watchers of all
        // replicas see the same events.
        let brought = acceptance(&stream_event);
        if brought != stream_event && !self.state.has(&brought) {
            self.apply(&brought, core);
        }
        let folded = self.apply(&stream_event, core);
        if let StreamEvent::Judged { judgement, .. } = &stream_event
            && let Some(verdict) = self.state.verdict(*judgement)
        {
            core.check.visible(*judgement, *verdict);
        }
        (id, folded)
    }

    fn apply(&mut self, stream_event: &StreamEvent, core: &mut Core) -> Folded {
        let folded = self.state.fold(stream_event);
        if folded == Folded::Applied {
            let id = EventId::of(stream_event);
            self.log.push(id);
            self.stream_events.insert(id, stream_event.clone());
            core.check.ever_durable.insert(id);
        } else {
            core.check.counts.duplicates += 1;
        }
        folded
    }

    /// Returns the log with sequence numbers.
    pub(crate) fn numbered(&self) -> impl Iterator<Item = (u64, EventId)> + '_ {
        (1..).zip(self.log.iter().copied())
    }

    /// The newest verdict of each submission that has one, with its number.
    pub(crate) fn verdicts(&self) -> BTreeMap<SubmissionId, (u64, EventId)> {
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

    fn break_rules(&mut self, stream_event: &StreamEvent, core: &Core) {
        if let StreamEvent::Amended(amendment) = stream_event
            && core.broken(Mutation::AmendmentsRepeat)
            && self.state.has(stream_event)
            && let Some(entry) = self.state.submissions.get_mut(&amendment.submission)
        {
            entry.amendments.push(amendment.clone());
        }
        let StreamEvent::Judged {
            judgement, payload, ..
        } = stream_event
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
