//! Moves rows into sled and syncs its files.

use std::fs::File;

use parking_lot::Mutex;

use crate::StoreError;
use crate::database::blobs::Blobs;
use crate::database::checkpoint::CheckpointFile;
use crate::database::rows::Rows;

/// The rows, and the files that sled keeps them in.
pub(crate) struct Disk {
    pub(crate) rows: Rows,
    pub(crate) db: sled::Db,
    pub(crate) data: File,
    pub(crate) blobs: Blobs,
    pub(crate) checkpoint: Mutex<CheckpointFile>,
}

impl Disk {
    /// Writes the outgoing rows into sled, syncs them and drops them from memory.
    pub(crate) fn take_over(&self) -> Result<(), StoreError> {
        self.rows
            .store(|| self.db.flush().map(drop).map_err(StoreError::Write))?;
        self.sync()?;
        self.sync_checkpoint()?;
        self.rows.forget()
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
