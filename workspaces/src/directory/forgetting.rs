//! Tells hosts which recordings to delete. A host may have no store, so only a gateway knows about
//! erasures and whether deletion is on hold.

use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use judging::erasures::Erasure;
use judging::ids::Timestamp;
use store::records::RecordError;
use store::retention::guard::ExpiringData;
use supervision::clock::wall_now;

use super::{WORKSPACES, WorkspaceDirectory};
use crate::link::HostOrder;
use crate::state::WorkspaceHead;

const ORDER_TIMEOUT: Duration = Duration::from_secs(5);

impl WorkspaceDirectory {
    /// Ends and deletes the workspaces of erased users. One whose host does not respond stays until
    /// the next call.
    pub async fn delete_workspaces_of_erased_users(&self) -> Result<(), RecordError> {
        let store = self.records.store();
        let mut heads = Vec::new();
        for head in self.filter_map_workspaces(|it| Some(it.head.clone())) {
            match store.erasure(&Erasure::key(&head.tenant, &head.user)) {
                Ok(Some(erasure)) if erasure.covers_time(head.created_at) => heads.push(head),
                Err(error) if !error.affects_only_one_record() => {
                    return Err(RecordError::Read(error));
                }
                // A damaged erasure deletes nothing, and does not stop those of other users.
                Ok(_) | Err(_) => {}
            }
        }
        try_join_all(heads.into_iter().map(|it| self.forget(it)))
            .await
            .map(drop)
    }

    async fn forget(&self, head: WorkspaceHead) -> Result<(), RecordError> {
        // This stores the final state, so that it is not written after the deletion. It fails if
        // the workspace has ended long ago.
        drop(self.send_order(&head, HostOrder::Cancel(head.id)).await);
        if let Err(error) = self.send_order(&head, HostOrder::Forget(head.id)).await {
            tracing::warn!(workspace = %head.id, %error, "failed to erase a workspace; retrying");
            return Ok(());
        }
        self.records.delete(&WORKSPACES.key([&head.id])).await?;
        self.entries.lock().remove(&head.id);
        Ok(())
    }

    /// Lets the hosts delete old recordings. Returns the time before which their workspaces ended,
    /// or `None` if deletion is on hold.
    pub(super) async fn expire_recordings(&self, keep: Duration) -> Option<Timestamp> {
        let store = self.records.store();
        let by_clock = wall_now() - keep;
        let before = store.expected_time().map_or(by_clock, |now| now - keep);
        let at_risk = self.filter_map_workspaces(|workspace| {
            let ended_at = workspace.status.ended_at?;
            (before..by_clock).contains(&ended_at).then_some(())
        });
        store.report_data_at_risk(ExpiringData::Workspaces, !at_risk.is_empty());
        if store.is_retention_held() {
            return None;
        }
        let hosts = Vec::from_iter(self.hosts.lock().values().cloned());
        let orders = join_all(hosts.iter().map(|it| it.order(HostOrder::Expire(before))));
        // The next sweep repeats the order.
        drop(tokio::time::timeout(ORDER_TIMEOUT, orders).await);
        Some(before)
    }
}
