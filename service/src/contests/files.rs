//! Stores the changes of this server's contest files, so that every gateway has them.

use std::time::Duration;

use judging::ids::ContestId;

use super::records::FILE_READ_AT;
use crate::views::times;
use crate::{Caller, Refusal, Service};

/// The wait after a failure, such as a broker that is down or an older gateway in the cluster.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

impl Service {
    /// Stores the changes of all files, and retries until that has succeeded.
    pub async fn store_contest_files(&self) {
        let mut is_first = true;
        while !self.contests.registry.unstored().is_empty() {
            if !std::mem::replace(&mut is_first, false) {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            for id in self.contests.registry.unstored() {
                if self.access().catch_up().await.is_err() {
                    break;
                }
                let _turn = self.contests.turns.editing.lock().await;
                if let Err(error) = self.store_file(&id).await {
                    tracing::debug!(contest = %id, %error, "a contest file is not stored yet");
                }
            }
        }
    }

    /// Stores the changes of one contest's file, if there are any.
    pub(super) async fn store_file(&self, id: &ContestId) -> Result<(), Refusal> {
        let registry = &self.contests.registry;
        if registry.file_writes(id)?.is_none() {
            return Ok(());
        }
        // A write returns when this gateway has read everything before it. Another gateway may have
        // stored the same file meanwhile, followed by edits that must not be undone.
        let records = &self.contests.records;
        records.set(&FILE_READ_AT.key([id]), &times::now()).await?;
        if let Some(steps) = registry.file_writes(id)? {
            let detail = match registry.files().valid.get(id) {
                Some(file) => format!("applied the version {:.12}", file.hash()),
                None => "the file was removed".to_owned(),
            };
            self.audit(&Caller::command("server"), id, "file", &detail)
                .await?;
            self.write_contest(steps).await?;
            registry.file_writes(id)?;
        }
        Ok(())
    }
}
