//! Store and admission status for operators.

use actors::admission::GateStatus;
use serde::Serialize;
use store::DiskUsage;
use utoipa::ToSchema;

use crate::{Caller, Refusal, Scope, Service};

/// The status of the database.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoreView {
    last_seq: u64,
    /// The size of the database's file.
    pub bytes_on_disk: u64,
    /// The size and the growth of the whole data directory.
    disk: DiskUsage,
    waiting_appends: usize,
    /// A digest of the records. It is equal on gateways that have the same records.
    records: String,
}

impl Service {
    /// Returns the status of the store and of admission.
    pub fn store_and_admission_status(
        &self,
        caller: &Caller,
    ) -> Result<(StoreView, GateStatus), Refusal> {
        caller.require_operator(Scope::Read)?;
        let store = &self.operations.store;
        let view = StoreView {
            last_seq: self.operations.log.last_seq(),
            bytes_on_disk: store.bytes_on_disk(),
            disk: store.disk_usage(),
            waiting_appends: store.queued_request_count(),
            records: store.records_digest().unwrap_or_default(),
        };
        Ok((view, self.operations.reception.gate().status()))
    }

    /// Returns the number of submissions without a verdict, across all tenants.
    pub fn unjudged_count(&self) -> usize {
        self.operations.reception.gate().status().outstanding
    }

    /// Returns the number of slots of this server, or of all judgehosts.
    pub fn slot_count(&self) -> usize {
        let availability = &self.operations.availability;
        let mut slots = 0;
        match (&availability.members, &availability.pools) {
            (Some(members), _) => members.for_each_member(|member| slots += member.state.slots),
            (None, pools) => slots = pools.as_ref().map_or(0, |it| it.max_leases()),
        }
        slots
    }
}
