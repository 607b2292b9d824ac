//! Deletes recordings. Only a gateway can order that for their age; see `directory/forgetting.rs`.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::Timestamp;
use supervision::clock::wall_now;
use uuid::Uuid;

use super::{Host, Shared};
use crate::link::Refused;
use crate::state::Reason;
use crate::terminal::recording;

impl Host {
    pub(super) async fn forget(&self, id: Uuid) -> Result<(), Refused> {
        if let Ok(running) = self.find(id) {
            running.stop(Reason::Cancelled, "it was erased").await;
            running.saved.discard().await;
            self.shared.all.lock().remove(&id);
        }
        let recording = self.shared.recording(id);
        // An app that failed or was idle leaves its files next to its recording.
        for path in [recording.with_extension("tar.gz"), recording] {
            if let Err(error) = tokio::fs::remove_file(path).await
                && error.kind() != io::ErrorKind::NotFound
            {
                return Err(Refused::NotNow(format!("failed to remove a file: {error}")));
            }
        }
        Ok(())
    }
}

impl Shared {
    /// Starts to delete the recordings beyond the size limit, and those from before a time.
    pub(super) fn sweep_recordings(self: &Arc<Self>, before: Option<Timestamp>) {
        let age = |at| wall_now().since(at);
        let keep = before.map_or(Duration::MAX, age).max(self.config.keep);
        let shared = Arc::clone(self);
        tokio::task::spawn_blocking(move || {
            recording::sweep(&shared.config.directory, keep, |path| {
                shared
                    .all
                    .lock()
                    .keys()
                    .any(|id| shared.recording(*id) == path)
            });
        });
    }
}
