//! Simulates records. All gateways write the same few keys concurrently, with skewed clocks. The
//! real rule decides which write wins.

use std::collections::BTreeMap;

use cluster::rules::replica::ReplicaPosition;
use judging::ids::Timestamp;
use judging::records::RecordSet;

use crate::simulation::broker::{Entry, Route};
use crate::simulation::core::Core;
use crate::simulation::faults::QUIET_AT;
use crate::simulation::gateway::Gateway;
use crate::simulation::mutation::Mutation;
use crate::simulation::replica::Replica;
use crate::simulation::stream_events::Body;
use crate::simulation::world::World;

/// The winning write of each key.
pub(crate) type Records = BTreeMap<String, RecordSet>;

/// Returns the id of a write.
pub(crate) fn name(set: &RecordSet) -> String {
    format!("{}/{}/{}", set.key, set.revision, set.value)
}

fn keep(records: &mut Records, set: &RecordSet) {
    if set.replaces(records.get(&set.key)) {
        records.insert(set.key.clone(), set.clone());
    }
}

impl Replica {
    /// Whether a write, or a later one, is on disk.
    pub(crate) fn has_record(&self, set: &RecordSet) -> bool {
        !set.replaces(self.records.get(&set.key))
    }
}

impl Gateway {
    /// Occasionally sets or deletes a record.
    pub(crate) fn write_record(&mut self, core: &mut Core) {
        if core.now > QUIET_AT || !core.random.permille(200) {
            return;
        }
        let key = core.random.below(4).to_string();
        let clock = Timestamp(core.now as i64 + 3000 * self.index as i64);
        let set = RecordSet {
            kind: "any".to_owned(),
            revision: RecordSet::next_revision(self.replica.records.get(&key), clock),
            key,
            value: if core.random.permille(300) {
                String::new()
            } else {
                core.nonce().to_string()
            },
        };
        self.publish(Route::Event, Body::Record(set), None, core);
    }

    /// Stores a write together with its position.
    pub(crate) fn fold_record(&mut self, entry: &Entry, set: &RecordSet, core: &mut Core) {
        let reached = self.replica.position.as_ref().map(|at| at.offset);
        if reached < Some(entry.offset) {
            self.replica.position = Some(ReplicaPosition {
                offset: entry.offset,
                anchor: entry.message.anchor(),
            });
            if core.broken(Mutation::RepeatedWriteCounts) {
                self.replica.records.remove(&set.key);
            }
            keep(&mut self.replica.records, set);
            keep(&mut core.check.records, set);
            core.check.counts.records += 1;
        }
        self.leaves_journal(&name(set), core);
    }
}

impl World {
    /// Returns whether a gateway other than `without` has each write that was ever on a disk, or a
    /// later one.
    pub(crate) fn records_are_kept(&self, without: Option<usize>) -> bool {
        let others = || {
            self.gateways
                .iter()
                .filter(|gateway| Some(gateway.index) != without)
        };
        self.core
            .check
            .records
            .values()
            .all(|set| others().any(|other| other.replica.has_record(set)))
    }

    /// Describes a gateway or the stream if it lacks the latest known write of a key.
    pub(crate) fn lacks_a_record(&self) -> Option<String> {
        let latest = &self.core.check.records;
        if let Some(other) = self
            .gateways
            .iter()
            .find(|gateway| gateway.replica.records != *latest)
        {
            return Some(format!("gateway {} has other records", other.index));
        }
        let mut shown = Records::new();
        for entry in &self.broker.stream {
            if let Body::Record(set) = &entry.message.body {
                keep(&mut shown, set);
            }
        }
        (!self.expired && shown != *latest).then(|| "the stream has other records".to_owned())
    }
}
