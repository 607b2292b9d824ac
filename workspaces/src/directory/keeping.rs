//! Background maintenance: stores updates from hosts, ends workspaces whose host is lost and
//! deletes old records. Every gateway runs all three.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use store::records::RecordError;
use uuid::Uuid;

use super::{HostOrderError, WORKSPACES, WorkspaceDirectory};
use crate::link::HostOrder;
use crate::state::{Reason, Workspace, until};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The revision of a final state that a gateway set because the host no longer reports the
/// workspace.
pub(super) const LOST_REVISION: u64 = 1 << 50;
/// How long to wait for an update from a host. A disconnected host reconnects within seconds.
const HOST_RECONNECT_TIMEOUT: Duration = Duration::from_secs(15);
const INTERVAL: Duration = Duration::from_secs(2);
/// A starting workspace goes through several states in quick succession, which one write takes.
const MIN_PAUSE: Duration = Duration::from_millis(30);
const SWEEP_INTERVAL: Duration = Duration::from_mins(1);

/// Returns the order that gives a workspace on its host the final state that a gateway has set.
pub(super) fn order_to_end(Workspace { head, status }: &Workspace) -> HostOrder {
    match status.destroyed {
        true => HostOrder::Cancel(head.id),
        false => HostOrder::EndAsLost(head.id),
    }
}

impl Workspace {
    /// Gives an app the final state of a destroyed one. A host that reports it later deletes it.
    pub fn destroy_without_host(&mut self) {
        if !self.status.has_ended() {
            self.status.end(Reason::Cancelled, "it was cancelled");
        }
        self.status.mark_destroyed();
        self.status.revision = LOST_REVISION.max(self.status.revision + 1);
    }
}

#[derive(Clone)]
struct MaintenanceJob {
    directory: Arc<WorkspaceDirectory>,
    keep: Duration,
    may_live: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    swept_at: Instant,
}

impl Job for MaintenanceJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL).with_min_pause(MIN_PAUSE)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let directory = &self.directory;
        let orphans = directory.orphans(&*self.may_live);
        let ended = join_all(orphans.into_iter().map(|it| directory.give_up(it))).await;
        let stored = directory.store_changed_workspaces().await;
        if self.swept_at.elapsed() > SWEEP_INTERVAL {
            directory.sweep(self.keep).await?;
            self.swept_at = Instant::now();
        }
        stored?;
        ended.into_iter().collect::<Result<(), _>>()?;
        Ok(Next::Interval)
    }

    async fn work_arrives(&mut self) {
        self.directory.changed.notified().await;
    }
}

impl WorkspaceDirectory {
    /// Returns the job. `may_live` is called for a host that is not connected to this gateway. It
    /// returns true if the cluster still sees the host, or if that is unknown.
    pub fn maintenance_job(
        self: Arc<Self>,
        keep: Duration,
        may_live: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    ) -> impl Job + Clone + Send {
        MaintenanceJob {
            directory: self,
            keep,
            may_live,
            swept_at: Instant::now(),
        }
    }

    /// Stores all workspaces that have changed.
    pub async fn store_changed_workspaces(&self) -> Result<(), RecordError> {
        let changed = Vec::from_iter(
            self.entries
                .lock()
                .iter()
                .filter(|it| !it.1.is_stored)
                .map(|it| *it.0),
        );
        join_all(changed.into_iter().map(|id| self.store(id)))
            .await
            .into_iter()
            .collect()
    }

    pub(super) async fn store(&self, id: Uuid) -> Result<(), RecordError> {
        let Some(now) = self.get(id) else {
            return Ok(());
        };
        self.write(&now).await?;
        // An older write may have overtaken a newer one. In that case the entry is stored again.
        if let Some(entry) = self.entries.lock().get_mut(&id) {
            entry.is_stored = entry.now.borrow().status.revision == now.status.revision;
        }
        Ok(())
    }

    /// Writes the record, unless the stored one is final or at least as recent.
    async fn write(&self, now: &Workspace) -> Result<(), RecordError> {
        let key = now.head.id.to_string();
        let stored = self.records.get(&WORKSPACES.key([&key]))?;
        let counts = match stored
            .filter(|it| it.status.has_ended() || it.status.revision >= now.status.revision)
        {
            Some(stored) => stored,
            None => self
                .records
                .set(&WORKSPACES.key([&key]), now)
                .await
                .map(|()| now.clone())?,
        };
        self.take_record(counts);
        Ok(())
    }

    /// Applies a stored record. If another gateway marked the workspace as lost, ends it so that
    /// it does not keep running unnoticed.
    fn take_record(&self, stored: Workspace) {
        let id = stored.head.id;
        let lived = self
            .entries
            .lock()
            .get(&id)
            .is_some_and(|it| !it.now.borrow().status.has_ended());
        if lived
            && stored.status.revision == LOST_REVISION
            && let Some(link) = self.link(&stored.head)
        {
            let order = order_to_end(&stored);
            tokio::spawn(async move { link.order(order).await });
        }
        self.learn(stored, false);
    }

    fn orphans(&self, may_live: &dyn Fn(&str) -> bool) -> Vec<(Workspace, &'static str)> {
        let living = Vec::from_iter(
            self.entries
                .lock()
                .values()
                .filter(|it| !it.now.borrow().status.has_ended())
                .map(|it| (it.now.borrow().clone(), it.unheard)),
        );
        let why = |(it, unheard): (Workspace, Option<Instant>)| {
            let end = it.status.expires_at.unwrap_or(it.head.created_at);
            let is_overdue = until(end + 20 * SWEEP_INTERVAL).is_zero();
            let has_time = it.status.expires_at.is_some_and(|at| !until(at).is_zero());
            match self.link(&it.head) {
                Some(link) if link.greeting().boot != it.head.boot && !it.status.saved => {
                    Some((it, "its server was restarted"))
                }
                _ if unheard?.elapsed() < HOST_RECONNECT_TIMEOUT => None,
                Some(_) => Some((it, "its host no longer reports it")),
                _ if it.status.suspended && has_time => None,
                _ if is_overdue || !may_live(&it.head.host) => Some((it, "its host was lost")),
                _ => None,
            }
        };
        living.into_iter().filter_map(why).collect()
    }

    async fn give_up(&self, (mut workspace, why): (Workspace, &str)) -> Result<(), RecordError> {
        tracing::warn!(workspace = %workspace.head.id, host = workspace.head.host, why, "a workspace has ended");
        let has_copy = workspace.status.saved;
        workspace.status.end(Reason::Failed, why);
        // A host that returns keeps the copy for a download.
        workspace.status.has_files = has_copy;
        workspace.status.lost_host = true;
        workspace.status.revision = LOST_REVISION;
        self.write(&workspace).await
    }

    /// Cancels a workspace. An app does not wait for a host that has shut down, which deletes it
    /// when it returns.
    pub async fn cancel(&self, mut workspace: Workspace) -> Result<(), HostOrderError> {
        let head = &workspace.head;
        if !workspace.status.suspended || self.link(head).is_some() {
            return self.send_order(head, HostOrder::Cancel(head.id)).await;
        }
        workspace.destroy_without_host();
        Ok(self.write(&workspace).await?)
    }

    /// Deletes the files and the recording of an app that has ended. This is the only change of a
    /// final record.
    pub async fn destroy_ended_app(&self, mut app: Workspace) -> Result<(), HostOrderError> {
        let id = app.head.id;
        self.send_order(&app.head, HostOrder::Forget(id)).await?;
        app.status.mark_destroyed();
        app.status.revision += 1;
        self.records.set(&WORKSPACES.key([&id]), &app).await?;
        self.learn(app, false);
        Ok(())
    }

    /// Applies the records that were written since the last call.
    pub(super) fn read_records(&self) -> Result<(), RecordError> {
        let mut cursor = self.cursor.lock();
        let (changed, deleted, next) = self.records.changed_workspaces(&WORKSPACES, *cursor)?;
        changed.into_iter().for_each(|it| self.take_record(it));
        for id in deleted.iter().filter_map(|key| key.parse::<Uuid>().ok()) {
            self.entries.lock().remove(&id);
        }
        *cursor = Some(next);
        Ok(())
    }

    /// Applies what other gateways have stored before a read. The sweep reports errors.
    pub(super) fn catch_up(&self) {
        drop(self.read_records());
    }

    async fn sweep(self: &Arc<Self>, keep: Duration) -> Result<(), RecordError> {
        let this = Arc::clone(self);
        supervision::blocking(move || this.read_records())
            .await
            .unwrap_or(Ok(()))?;
        self.delete_workspaces_of_erased_users().await?;
        let Some(before) = self.expire_recordings(keep).await else {
            return Ok(());
        };
        for id in self.filter_map_workspaces(|workspace| {
            (workspace.status.ended_at? <= before).then_some(workspace.head.id)
        }) {
            self.records.delete(&WORKSPACES.key([&id])).await?;
            self.entries.lock().remove(&id);
        }
        Ok(())
    }
}
