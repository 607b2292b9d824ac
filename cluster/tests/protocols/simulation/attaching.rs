//! How a gateway attaches to the stream: probe, anchor check, snapshot and handover.

use cluster::rules::replica::{StreamContinuity, classify_first_delivery, start_offset};

use crate::simulation::broker::{Entry, Op, Route};
use crate::simulation::core::Core;
use crate::simulation::gateway::{Gateway, GatewayTimer, Reading};
use crate::simulation::mutation::Mutation;
use crate::simulation::replica::Replica;
use crate::simulation::stream_events::Body;
use crate::simulation::world::World;

impl Gateway {
    /// Handles the result of the probe for the stream's last offset.
    pub(crate) fn probed(&mut self, last: Option<u64>, core: &mut Core) {
        let (Reading::Probing, Some(session)) = (self.reading, self.session) else {
            return;
        };
        let stored = self.replica.position.as_ref();
        let has_regressed =
            classify_first_delivery(stored, last, None) == StreamContinuity::Regressed;
        if has_regressed && !core.broken(Mutation::NoAnchorCheck) {
            return self.join(core);
        }
        self.consumer += 1;
        // If the stream is empty, no delivery may arrive for a long time.
        self.reading = match last {
            None => Reading::Yes,
            _ => Reading::Attached { last },
        };
        core.ask(
            self.who(),
            session,
            Op::ReadStream {
                consumer: self.consumer,
                from: start_offset(stored),
            },
        );
    }

    /// Returns whether a delivery continues the replica. Starts recovery if it does not.
    pub(crate) fn recognised(&mut self, first: Option<&Entry>, core: &mut Core) -> bool {
        let first = first.map(|entry| (entry.offset, entry.message.anchor()));
        let seen = first
            .as_ref()
            .map(|(offset, anchor)| (*offset, anchor.as_str()));
        let finding = match self.reading {
            Reading::Attached { last } => {
                classify_first_delivery(self.replica.position.as_ref(), last, seen)
            }
            _ => StreamContinuity::Resumed,
        };
        let continues = match finding {
            _ if self.replica.history != core.history => false,
            StreamContinuity::Resumed => true,
            StreamContinuity::Gap => core.broken(Mutation::GapUnnoticed),
            StreamContinuity::Regressed => core.broken(Mutation::NoAnchorCheck),
        };
        if continues {
            self.reading = Reading::Yes;
        } else {
            self.join(core);
        }
        continues
    }

    fn join(&mut self, core: &mut Core) {
        self.reading = Reading::Joining;
        self.consumer += 1;
        self.wake(GatewayTimer::Join, 50, core);
    }

    /// Publishes what the replaced replica had and this one lacks.
    pub(crate) fn hand_over(&mut self, core: &mut Core) {
        if self.reading != Reading::Yes || !self.recognised(None, core) {
            return;
        }
        let mut missing = std::mem::take(&mut self.replica.previous);
        missing.retain(|body| match body {
            Body::StreamEvent(it) => !self.replica.state.has(it),
            Body::Record(set) => !self.replica.has_record(set),
            Body::Job(_) => false,
        });
        for body in &missing {
            self.publish(Route::Repair, body.clone(), None, core);
        }
        if !core.broken(Mutation::HandoverUnverified) {
            self.replica.previous = missing;
        }
    }

    fn import(&mut self, snapshot: Replica, core: &mut Core) {
        core.check.counts.snapshots += 1;
        let old = std::mem::replace(&mut self.replica, snapshot);
        let events = old
            .log
            .iter()
            .filter(|_| !core.broken(Mutation::EventsNotHandedOver));
        let records = old
            .records
            .into_values()
            .filter(|_| !core.broken(Mutation::RecordsNotHandedOver));
        self.replica.previous = old.previous;
        self.replica.previous.extend(
            events
                .map(|id| Body::StreamEvent(old.stream_events[id].clone()))
                .chain(records.map(Body::Record)),
        );
        self.rebuilt(core.now);
        self.watchers.drop_all(self.index, core);
    }
}

impl World {
    /// Takes a peer's snapshot or starts a history, if either is possible now.
    pub(crate) fn join(&mut self, index: usize) {
        let own = &self.gateways[index];
        let core = &mut self.core;
        let (Reading::Joining, Some(session)) = (own.reading, own.session) else {
            return;
        };
        let live = self
            .gateways
            .iter()
            .filter(|gateway| gateway.alive && core.is_cut(gateway.who()).is_none());
        let mut holders = live.filter(|gateway| gateway.replica.history == core.history);
        let peer = holders
            .clone()
            .find(|gateway| gateway.reading == Reading::Yes);
        let is_trimmed = self
            .broker
            .stream
            .first()
            .is_some_and(|entry| entry.offset > 0);
        if let Some(snapshot) = peer.map(|peer| peer.replica.clone()) {
            self.gateways[index].import(snapshot, core);
        } else if !is_trimmed
            && own.replica.history == core.history
            && holders.all(|holder| holder.replica.log.len() <= own.replica.log.len())
        {
            core.check.counts.histories += 1;
            core.history += 1;
            self.expired = true;
            let replica = &mut self.gateways[index].replica;
            (replica.history, replica.position) = (core.history, None);
        } else {
            return own.wake(GatewayTimer::Join, 500, core);
        }
        self.gateways[index].reading = Reading::Probing;
        core.ask(self.gateways[index].who(), session, Op::Probe);
    }
}
