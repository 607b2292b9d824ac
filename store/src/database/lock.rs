//! The lock that keeps a second process out of a data directory.

use std::fs::{self, File, TryLockError};
use std::path::Path;

use crate::StoreError;

/// Locks a data directory. The lock is held across reopenings of the database.
pub(crate) fn lock_dir(dir: &Path) -> Result<File, StoreError> {
    let failed = |source| StoreError::Directory {
        path: dir.to_owned(),
        source,
    };
    fs::create_dir_all(dir).map_err(failed)?;
    let file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(dir.join("lock"))
        .map_err(failed)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(StoreError::InUse {
            path: dir.to_owned(),
        }),
        Err(TryLockError::Error(source)) => Err(failed(source)),
    }
}
