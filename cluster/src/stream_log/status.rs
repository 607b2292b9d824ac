//! How far a replica is, as other gateways ask for it when the stream cannot tell them.

use std::time::Instant;

use serde::{Deserialize, Serialize};
use store::StoreError;
use store::event_log::EventLog;

use super::StreamLog;

/// One uninterrupted period of reading the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attachment {
    pub(crate) since: Instant,
    /// The last offset of the stream when the replica attached.
    pub(crate) end: Option<u64>,
}

/// The state of a gateway's replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaStatus {
    /// The name of the gateway.
    pub name: String,
    /// Whether it can publish to the broker.
    pub has_broker: bool,
    /// Whether it reads the stream, and has found nothing missing there.
    pub is_attached: bool,
    /// Whether it may have changes that it has yet to hand over.
    pub is_repairing: bool,
    /// Its position in the stream.
    pub offset: Option<u64>,
    /// The sequence number of its last event.
    pub seq: u64,
    /// The digest of its records.
    pub records: String,
}

impl ReplicaStatus {
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        (self.seq, &self.records) != (other.seq, &other.records)
    }

    /// Whether this replica may have a change that `other` lacks. During a repair, offsets belong
    /// to different streams.
    pub(crate) fn may_be_ahead_of(&self, other: &Self) -> bool {
        self.differs_from(other)
            && (self.offset > other.offset || self.is_repairing || other.is_repairing)
    }
}

impl StreamLog {
    /// Returns the state of this replica.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn status(&self) -> Result<ReplicaStatus, StoreError> {
        let shared = &self.shared;
        let is_attached = shared.is_connected() && shared.attachment.borrow().is_some();
        Ok(ReplicaStatus {
            name: shared.name.clone(),
            has_broker: shared.has_broker(),
            is_attached,
            is_repairing: self.is_handing_over(),
            offset: shared
                .store
                .replica_position()?
                .map(|position| position.offset)
                .filter(|_| !self.lacks_history()),
            seq: self.last_seq(),
            records: shared.store.records_digest()?,
        })
    }
}
