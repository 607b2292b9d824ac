//! Detects the end of a run and checks the final state.

use std::collections::BTreeSet;

use crate::simulation::replica::Replica;
use crate::simulation::stream_events::EventId;
use crate::simulation::world::World;

impl World {
    /// Describes something that has not settled yet, if anything.
    pub(crate) fn unrest(&self) -> Option<String> {
        if let Some(gateway) = self.gateways.iter().find(|gateway| !gateway.is_settled()) {
            let left = gateway.replica.previous.len();
            return Some(format!(
                "gateway {} is {:?}, with {left} to hand over",
                gateway.index, gateway.reading
            ));
        }
        if let Some(gateway) = self.gateways.iter().find(|gateway| !gateway.is_idle()) {
            return Some(format!("gateway {} waits for answers", gateway.index));
        }
        let pending = self
            .gateways
            .iter()
            .find_map(|gateway| gateway.replica.state.pending().next());
        if let Some(pending) = pending {
            return Some(format!("{pending} is accepted and has no verdict"));
        }
        if let Some(host) = self
            .hosts
            .iter()
            .find(|host| !host.alive || !host.is_idle())
        {
            return Some(format!("judgehost {} is busy", host.index));
        }
        let left = self.broker.left();
        if !left.is_empty() {
            return Some(format!("queues are not empty: {left:?}"));
        }
        let done = |client: &crate::simulation::client::Client| client.done || client.watches();
        if !self.clients.iter().all(done) {
            return Some("a client has no answer".to_owned());
        }
        self.disagreement().or_else(|| self.lacks_a_record())
    }

    /// Describes differing replicas, an incomplete stream, or a watcher that missed an event. These
    /// are allowed temporarily.
    fn disagreement(&self) -> Option<String> {
        let first = &self.gateways[0].replica;
        for other in &self.gateways[1..] {
            if other.replica.state.submissions != first.state.submissions {
                return Some(format!(
                    "gateways 0 and {} hold different submissions or verdicts",
                    other.index
                ));
            }
        }
        let stream_events: BTreeSet<EventId> = first.stream_events.keys().copied().collect();
        // A power cut can renumber events, and only the verdict is guaranteed to
        // be delivered.
        let shown = if self.core.profile.power_cuts {
            first.verdicts().into_values().map(|(_, id)| id).collect()
        } else {
            stream_events.clone()
        };
        for client in self.clients.iter().filter(|client| client.watches()) {
            if let Some(missed) = shown.difference(&client.seen).next() {
                return Some(format!("a watcher was not shown {}", missed.name()));
            }
        }
        if !self.expired {
            let shown = crate::simulation::broker::events_of(&self.broker.stream);
            if let Some(lacks) = stream_events.iter().find(|id| !shown.contains(id)) {
                return Some(format!(
                    "the stream lacks {}, which gateway 0 has",
                    lacks.name()
                ));
            }
        }
        None
    }

    /// Checks the final state of a run.
    pub(crate) fn judge_the_end(&mut self) {
        let state = self.gateways[0].replica.state.submissions.clone();
        let core = &mut self.core;
        for (submission, payload) in core.check.accepted.clone() {
            let verdict = state
                .get(&submission)
                .filter(|entry| entry.payload == payload)
                .and_then(|entry| entry.verdicts.get(&1))
                .copied()
                .flatten();
            match verdict {
                Some(verdict) if verdict.payload == payload => {}
                found => core
                    .check
                    .fail(|| format!("{submission} was answered with 202 and ends with {found:?}")),
            }
        }
        for amendment in core.check.amendments.clone() {
            let id = &amendment.id;
            let submission = amendment.submission;
            let all = state
                .get(&submission)
                .into_iter()
                .flat_map(|entry| &entry.amendments);
            let times = all.filter(|amendment| amendment.id == *id).count();
            if times != 1 || self.gateways[0].replica.state.current(submission).is_none() {
                core.check
                    .fail(|| format!("rejudging {id} of {submission} counts {times} times"));
            }
        }
        for (judgement, seen) in core.check.visible.clone() {
            let entry = state.get(&judgement.submission);
            let verdict = entry.and_then(|entry| entry.verdicts.get(&judgement.generation));
            if verdict.copied().flatten() != Some(seen) {
                core.check
                    .fail(|| format!("the verdict of {judgement} was shown and is gone"));
            }
        }
        if !self.expired {
            let mut fresh = Replica::default();
            for entry in &self.broker.stream {
                if let Some(stream_event) = entry.message.stream_event() {
                    fresh.fold(entry, stream_event, core);
                }
            }
            if fresh.state.submissions != state {
                core.check.fail(|| {
                    "a replica made from the stream alone differs from the others".to_owned()
                });
            }
        }
    }
}
