//! Repairs a database at the start if its log is intact and only sled's snapshot is wrong.
//!
//! sled may already have changed pages that it found through that snapshot, so a new snapshot would
//! not be enough. The rows are copied from the log into a new database, which replaces the old one
//! as after a compaction.
//!
//! **Invariant**: nothing is changed unless a check of all rows finds no loss.

use std::path::Path;

use crate::database::compaction::files;
use crate::recovery::audit;
use crate::recovery::offline::OfflineDatabase;
use crate::{DatabaseLoader, StoreError};

/// Returns whether the database of the data directory was repaired.
pub(crate) fn rebuild_from_log(data: &Path) -> Result<bool, StoreError> {
    let dir = data.join("store");
    let database = OfflineDatabase::read(&dir, &())?;
    if !database.has_only_wrong_snapshot {
        return Ok(false);
    }
    let findings = audit::run(&database, &mut |_, _| Ok(()), &())?;
    if let Some(reason) = findings.damage().into_iter().next() {
        return Err(StoreError::damaged(&dir, reason));
    }
    tracing::warn!("the store's snapshot does not match its log: rebuilding it from the log");
    let copied = copy_rows(&database, &files::building(data)).and_then(|()| files::commit(data));
    // This installs a complete copy, and deletes an incomplete one.
    copied.and(files::resume(data))?;
    metrics::counter!("gavel_store_corruptions_total").increment(1);
    Ok(true)
}

fn copy_rows(database: &OfflineDatabase, target: &Path) -> Result<(), StoreError> {
    let mut loader = DatabaseLoader::create(target)?;
    for row in database.all() {
        let (key, value) = row?;
        loader.put(key, Some(value))?;
    }
    loader.finish()
}
