//! The databases that snapshots have replaced. Each waits in `store.previous-ID` for its handover,
//! and is then deleted, or kept as `store.aside-ID` if the history did not take all of it.
//!
//! **Invariant**: no artifact is removed while such a directory exists.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use uuid::Uuid;

use crate::artifacts::Artifacts;
use crate::database::Database;
use crate::database::checkpoint::Checkpoint;
use crate::{Shared, Store, StoreError};

const PREVIOUS: &str = "store.previous-";
const ASIDE: &str = "store.aside-";
/// A previous database that is being deleted.
const DISCARDED: &str = "store.old";
/// The list of what only a store that was set aside has.
const REPORT: &str = "not-handed-over.txt";

/// Moves the closed database of a data directory into a new previous directory.
pub(super) fn retire(data: &Path) -> io::Result<()> {
    let from = data.join("store");
    let dir = data.join(format!("{PREVIOUS}{}", Uuid::now_v7()));
    let to = dir.join("store");
    fs::DirBuilder::new().mode(0o700).create(&dir)?;
    fs::rename(&from, &to)?;
    fs::rename(Checkpoint::path(&from), Checkpoint::path(&to))?;
    File::open(dir)?.sync_all()
}

/// Whether another database may refer to the artifacts of a data directory.
pub(crate) fn exists(data: &Path) -> bool {
    [PREVIOUS, ASIDE]
        .iter()
        .any(|prefix| !list(data, prefix).is_ok_and(|found| found.is_empty()))
}

/// Returns the entries whose names begin with `prefix`, oldest first.
fn list(data: &Path, prefix: &str) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(data)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(prefix) {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}

impl Store {
    /// Returns the directories of the databases that wait for their handover, oldest first.
    ///
    /// # Errors
    /// [`StoreError`] when the data directory cannot be listed.
    pub fn stores_awaiting_handover(&self) -> Result<Vec<PathBuf>, StoreError> {
        list(self.directory(), PREVIOUS).map_err(StoreError::file(self.directory()))
    }

    /// Returns the directories that [`Store::set_aside_previous_store`] has left for the operator.
    ///
    /// # Errors
    /// [`StoreError`] when the data directory cannot be listed.
    pub fn stores_set_aside(&self) -> Result<Vec<PathBuf>, StoreError> {
        list(self.directory(), ASIDE).map_err(StoreError::file(self.directory()))
    }

    /// Opens one of the previous stores for reading. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when it does not open.
    pub fn open_previous_store(&self, dir: &Path) -> Result<Self, StoreError> {
        let own = &self.shared;
        let mut config = self.shared.config.clone();
        let artifacts = Artifacts::at(&config.dir, config.object_tier.clone())?;
        let database = Database::open(&dir.join("store"), config.cache_bytes)?;
        dir.clone_into(&mut config.dir);
        let shared = Shared::new(
            config,
            database,
            artifacts,
            &own.supervision,
            Arc::clone(&own.clock),
        )?;
        shared.intake.close();
        Ok(Self { shared })
    }

    /// Deletes a previous store. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when the file system fails.
    pub fn discard_previous_store(&self, dir: &Path) -> Result<(), StoreError> {
        let discarded = self.directory().join(DISCARDED);
        crate::DatabaseLoader::discard(&discarded)?;
        // A crash must not leave a part of it, which would look damaged.
        fs::rename(dir, &discarded).map_err(StoreError::file(dir))?;
        self.shared.artifacts.protect_for_other_databases();
        crate::DatabaseLoader::discard(&discarded)
    }

    /// Keeps a previous store for the operator. Returns the path of the report. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when the file system fails.
    pub fn set_aside_previous_store(
        &self,
        dir: &Path,
        report: &str,
    ) -> Result<PathBuf, StoreError> {
        let aside = self.directory().join(format!("{ASIDE}{}", Uuid::now_v7()));
        let moved = File::create(dir.join(REPORT)).and_then(|mut file| {
            file.write_all(report.as_bytes())?;
            file.sync_all()?;
            fs::rename(dir, &aside)
        });
        moved.map_err(StoreError::file(dir))?;
        Ok(aside.join(REPORT))
    }
}
