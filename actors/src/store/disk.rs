//! What sled has of the store, and how it gets there for good.

use std::fs::File;

use super::StoreError;
use super::blobs::Blobs;
use super::rows::Rows;

/// The rows, and the files that sled keeps them in.
pub(super) struct Disk {
    pub(super) rows: Rows,
    pub(super) db: sled::Db,
    pub(super) data: File,
    pub(super) blobs: Blobs,
}

impl Disk {
    /// Takes over the rows that are on their way.
    pub(super) fn take_over(&self) -> Result<(), StoreError> {
        self.rows
            .store(|| self.db.flush().map(drop).map_err(StoreError::Write))?;
        self.sync()?;
        self.rows.forget()
    }

    pub(super) fn sync(&self) -> Result<(), StoreError> {
        self.db.flush().map_err(StoreError::Write)?;
        self.blobs.sync().map_err(StoreError::Sync)?;
        self.data.sync_data().map_err(StoreError::Sync)
    }
}
