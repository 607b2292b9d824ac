//! The renames by which a compacted database replaces the old one.
//!
//! **Invariant**: one rename, in [`commit`], decides which database counts. Whoever opens the data
//! directory after a crash completes the steps that follow it.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use crate::database::checkpoint::Checkpoint;
use crate::{DatabaseLoader, StoreError};

/// The new database, once it has every commit.
const COMPLETE: &str = "store.compacted";
/// The old database, until it is deleted.
const REPLACED: &str = "store.replaced";

/// Returns the directory in which the new database is filled.
pub(crate) fn building(data: &Path) -> PathBuf {
    data.join("store.compacting")
}

/// Declares the new database complete. Both databases must be closed.
pub(crate) fn commit(data: &Path) -> Result<(), StoreError> {
    rename(data, &building(data), &data.join(COMPLETE))
}

/// Puts a complete new database in place, if there is one. Calls `reached` around each step.
pub(crate) fn install(data: &Path, reached: &dyn Fn(&str)) -> Result<(), StoreError> {
    let store = data.join("store");
    let complete = data.join(COMPLETE);
    if !exists(&complete)? {
        return Ok(());
    }
    reached("compaction.committed");
    let checkpoints = (Checkpoint::path(&building(data)), Checkpoint::path(&store));
    for ((from, to), point) in [
        (
            (store.clone(), data.join(REPLACED)),
            "compaction.moved_aside",
        ),
        (checkpoints, "compaction.checkpoint"),
        ((complete, store), "compaction.installed"),
    ] {
        if exists(&from)? {
            rename(data, &from, &to)?;
        }
        reached(point);
    }
    Ok(())
}

/// Deletes an incomplete new database and a replaced old one.
pub(super) fn clean_up(data: &Path) -> Result<(), StoreError> {
    if exists(&data.join(COMPLETE))? {
        return Ok(());
    }
    DatabaseLoader::discard(&building(data))?;
    DatabaseLoader::discard(&data.join(REPLACED))
}

/// Completes or undoes a compaction that a crash has interrupted.
pub(crate) fn resume(data: &Path) -> Result<(), StoreError> {
    install(data, &|_| {})?;
    clean_up(data)
}

/// Returns the size of the database's files.
pub(super) fn bytes(data: &Path) -> u64 {
    let dirs = ["store", "store/blobs"].map(|dir| fs::read_dir(data.join(dir)));
    let entries = dirs.into_iter().flatten().flatten().flatten();
    entries
        .filter_map(|entry| Some(entry.metadata().ok()?.len()))
        .sum()
}

fn exists(path: &Path) -> Result<bool, StoreError> {
    path.try_exists().map_err(StoreError::file(path))
}

fn rename(data: &Path, from: &Path, to: &Path) -> Result<(), StoreError> {
    let renamed = fs::rename(from, to).and_then(|()| File::open(data)?.sync_all());
    renamed.map_err(StoreError::file(from))
}
