//! Moves rows into sled and syncs its files.

use std::fs::File;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::StoreError;
use crate::database::blobs::Blobs;
use crate::database::checkpoint::CheckpointFile;
use crate::database::free_segments::FreeSegments;
use crate::database::rows::Rows;

/// The rows, and the files that sled keeps them in.
pub(crate) struct Disk {
    pub(crate) dir: PathBuf,
    pub(crate) rows: Rows,
    pub(crate) db: sled::Db,
    pub(crate) data: File,
    pub(crate) blobs: Blobs,
    pub(crate) checkpoint: Mutex<CheckpointFile>,
    pub(crate) free_segments: Mutex<FreeSegments>,
    /// A position in sled's log at which a message begins, and after which a commit is durable.
    pub(crate) before_last_commit: AtomicU64,
}

impl Disk {
    /// Writes the outgoing rows into sled, syncs them and drops them from memory.
    pub(crate) fn take_over(&self) -> Result<(), StoreError> {
        let start = self.log_position();
        self.rows
            .store(|| self.db.flush().map(drop).map_err(StoreError::Write))?;
        self.sync()?;
        self.sync_checkpoint()?;
        if self.rows.is_sending_commit() {
            self.before_last_commit.store(start, Ordering::Release);
        }
        let end = self.log_position();
        if let Err(error) = self.free_segments.lock().save(&self.dir, &self.data, end) {
            tracing::warn!(%error, "failed to list the free segments of the store");
        }
        self.rows.forget()
    }

    /// The position in sled's log up to which it has written its file.
    pub(crate) fn log_position(&self) -> u64 {
        let last_byte = self.db.context.pagecache.log.stable_offset();
        u64::try_from(last_byte + 1).unwrap_or_default()
    }

    pub(crate) fn sync(&self) -> Result<(), StoreError> {
        self.db.flush().map_err(StoreError::Write)?;
        self.blobs.sync().map_err(StoreError::Sync)?;
        self.data.sync_data().map_err(StoreError::Sync)
    }

    /// Makes the checkpoint durable, with the current size of sled's file.
    pub(crate) fn sync_checkpoint(&self) -> Result<(), StoreError> {
        let write = || {
            let mut file = self.checkpoint.lock();
            file.checkpoint.log_bytes = self.data.metadata()?.len();
            file.write()?;
            file.handle()
        };
        let synced = write().and_then(|file| file.sync_data());
        synced.map_err(StoreError::Sync)
    }
}
