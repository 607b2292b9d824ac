//! How a gateway attaches to the stream: probe, anchor check, repair, snapshot.

use cluster::rules::repair::Repair;
use cluster::rules::replica::{Attach, Finding, attach, confirm_gap, first_delivery};

use crate::simulation::broker::{Entry, Op, Route};
use crate::simulation::core::Core;
use crate::simulation::gateway::{Gateway, GatewayTimer, Reading};
use crate::simulation::mutation::Mutation;
use crate::simulation::replica::Replica;
use crate::simulation::stream_events::{Body, EventId, StreamEvent};

impl Gateway {
    /// Handles the result of the probe for the stream's last offset.
    pub(crate) fn probed(&mut self, last: Option<u64>, core: &mut Core) {
        if self.reading != Reading::Probing {
            return;
        }
        if self.replica.repairing {
            return self.begin_repair(last, core);
        }
        let stored = self.replica.position.as_ref();
        let finding = first_delivery(stored, last, None);
        if finding == Finding::Regressed && !core.broken(Mutation::NoAnchorCheck) {
            return self.begin_repair(last, core);
        }
        if stored.is_none() && self.replica.log.is_empty() && self.replica.records.is_empty() {
            // A new gateway prefers a peer's snapshot to folding the stream itself.
            self.reading = Reading::Snapshot { last };
            return self.wake(GatewayTimer::Snapshot, 50, core);
        }
        let from = attach(stored);
        self.read_stream(from, last, core);
    }

    /// Reads the stream; `last` is what the probe found.
    pub(crate) fn read_stream(&mut self, from: Attach, last: Option<u64>, core: &mut Core) {
        let Some(session) = self.session else {
            return;
        };
        self.consumer += 1;
        // If the stream is empty or ends at this replica's position, no delivery may arrive for a
        // long time.
        let stored = self.replica.position.is_some();
        self.reading = match last {
            None if !stored => Reading::Yes,
            _ => Reading::Attached { last },
        };
        let consumer = self.consumer;
        core.ask(self.who(), session, Op::ReadStream { consumer, from });
    }

    /// Returns whether the first delivery confirms that this is the known stream. Starts recovery
    /// if it does not.
    pub(crate) fn recognised(&mut self, first: Option<&Entry>, core: &mut Core) -> bool {
        let last = match self.reading {
            Reading::Attached { last } => last,
            Reading::Confirming { last } => {
                self.confirmed(last, first.map(|entry| entry.offset), core);
                return false;
            }
            _ => return true,
        };
        let first = first.map(|entry| (entry.offset, entry.message.anchor(core)));
        let seen = first
            .as_ref()
            .map(|(offset, anchor)| (*offset, anchor.as_str()));
        match first_delivery(self.replica.position.as_ref(), last, seen) {
            _ if core.broken(Mutation::NoAnchorCheck) => {}
            Finding::Resumed => {}
            Finding::Gap if core.broken(Mutation::GapUnnoticed) => {}
            Finding::Regressed => {
                self.begin_repair(last, core);
                return false;
            }
            Finding::Gap if core.broken(Mutation::GapIsBelieved) => {
                self.confirmed(last, Some(u64::MAX), core);
                return false;
            }
            Finding::Gap => {
                self.read_stream(Attach::FromStart, last, core);
                self.reading = Reading::Confirming { last };
                return false;
            }
        }
        self.reading = Reading::Yes;
        true
    }

    /// Uses the stream's first offset to distinguish a gap from a regression.
    fn confirmed(&mut self, last: Option<u64>, first: Option<u64>, core: &mut Core) {
        if confirm_gap(self.replica.position.as_ref(), first) == Finding::Regressed {
            return self.begin_repair(last, core);
        }
        self.reading = Reading::Snapshot { last };
        self.gap = true;
        self.consumer += 1;
        self.wake(GatewayTimer::Snapshot, 50, core);
    }

    /// Handles a peer's snapshot, or `None` if no peer provided one.
    pub(crate) fn snapshot(&mut self, peer: Option<Replica>, core: &mut Core) {
        let Reading::Snapshot { last } = self.reading else {
            return;
        };
        if let Some(peer) = peer {
            core.check.counts.snapshots += 1;
            self.replica = peer;
            self.gap = false;
            self.rebuilt(core.now);
            // The peer may have numbered events differently, so make the watchers reconnect.
            self.watchers.drop_all(self.index, core);
            // Probe again, because the peer may be past the last offset that was found earlier.
            self.reading = Reading::Probing;
            if let Some(session) = self.session {
                core.ask(self.who(), session, Op::Probe);
            }
        } else if !self.gap && self.replica.position.is_none() {
            self.read_stream(Attach::FromStart, last, core);
        } else {
            self.wake(GatewayTimer::Snapshot, 1000, core);
        }
    }

    fn begin_repair(&mut self, last: Option<u64>, core: &mut Core) {
        core.check.counts.repairs += 1;
        self.replica.position = None;
        if core.broken(Mutation::NoRepair) {
            self.read_stream(Attach::FromStart, last, core);
            self.reading = Reading::Yes;
            return;
        }
        self.replica.repairing = !core.broken(Mutation::RepairForgotten);
        let own = self.replica.log.clone();
        self.repair = Some(Repair::new(own, last));
        self.shown.clear();
        self.early.clear();
        self.begin_repair_of_records(last, core);
        self.read_stream(Attach::FromStart, last, core);
        self.reading = Reading::Yes;
        self.repair_due(core);
    }

    /// Tells a running repair about an event of the stream. An amendment before its verdicts does
    /// not count, because other replicas skip it.
    pub(crate) fn repair_has_read(&mut self, stream_event: &StreamEvent, offset: u64) {
        let (Some(repair), id) = (&mut self.repair, EventId::of(stream_event)) else {
            return;
        };
        match stream_event {
            StreamEvent::Amended(it)
                if !it.is_due(&[], |of| self.shown.contains(&EventId(1, of))) =>
            {
                self.early
                    .extend(self.replica.state.has(stream_event).then_some(id));
                return repair.passed(offset);
            }
            StreamEvent::Amended(_) => {}
            _ => repair.seen(&EventId::accepted(stream_event.submission()), offset),
        }
        repair.seen(&id, offset);
        self.shown.insert(id);
    }

    pub(crate) fn repair_due(&mut self, core: &mut Core) {
        if self.repair.is_some() {
            for set in self.repair_of_records.due(core.now) {
                self.publish(Route::Repair, Body::Record(set), None, core);
            }
        }
        let due = self.repair.as_mut().map(|repair| repair.due(core.now));
        let due = due.unwrap_or_default();
        if core.broken(Mutation::RepairEndsEarly) && !due.is_empty() {
            self.repair = None;
            self.replica.repairing = false;
        }
        for id in due {
            self.publish_missing(id, core);
        }
        self.repaired();
    }

    /// Ends a repair that is done, unless amendments must be published once more.
    pub(crate) fn repaired(&mut self) {
        if self.repair.as_ref().is_some_and(Repair::is_done) && !self.early.is_empty() {
            self.repair = Some(Repair::new(std::mem::take(&mut self.early), None));
        }
        if self.repair.as_ref().is_some_and(Repair::is_done) && self.repair_of_records.is_done() {
            self.repair = None;
            self.replica.repairing = false;
        }
    }
}
