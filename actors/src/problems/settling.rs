//! Makes the disk agree with the records. A copy of each mark is kept beside the files, from which
//! a store without the record adopts the version.
//!
//! **Invariants**: only a committed version gets a description. Files stay while they are in use or
//! held for a commit.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::Timestamp;

use super::inventory::{MAX_DELETIONS, VersionMark, VersionState};
use super::state::VersionKey;
use super::uploads::Uploads;
use super::{ProblemLibrary, UploadError};

/// How long files wait for their commit, which is far longer than any request takes.
const HOLD_TIME: Duration = Duration::from_mins(15);

impl ProblemLibrary {
    /// Loads the versions that have come into use, describes committed ones and removes the files
    /// that nothing needs. Blocks.
    ///
    /// # Errors
    /// [`UploadError::Disk`]. The next call repeats what failed.
    pub fn reconcile_versions(&self) -> Result<(), UploadError> {
        let uploads = self.uploads()?;
        self.load_awaited();
        let mut has_new_deletions = uploads.disk.lock();
        let keys = std::mem::take(&mut self.state().unsettled);
        let mut result = Ok(());
        for key in keys {
            let settled = self.settle_version(uploads, &key, &mut has_new_deletions);
            if !matches!(settled, Ok(true)) {
                self.state().unsettled.insert(key);
            }
            result = result.and(settled.map(drop));
        }
        if *has_new_deletions {
            let inventory = &uploads.inventory;
            inventory.send_modify(|it| Arc::make_mut(it).forget_deletions(MAX_DELETIONS));
            let all = Arc::clone(&inventory.borrow());
            uploads
                .versions
                .keep_deletions(&all)
                .map_err(UploadError::Disk)?;
            *has_new_deletions = false;
        }
        result.map_err(UploadError::Disk)
    }

    /// Whether some files have waited too long for their commit.
    #[must_use]
    pub fn has_expired_version_holds(&self, now: Timestamp) -> bool {
        self.state()
            .held
            .values()
            .any(|it| now.since(it.since) > HOLD_TIME)
    }

    /// Gives up those files. The store must have caught up, because it may lack their commit.
    pub fn release_expired_version_holds(&self, now: Timestamp) {
        self.state()
            .held
            .retain(|_, it| now.since(it.since) <= HOLD_TIME);
    }

    /// Keeps the files of deleted versions until the result is dropped. New versions are not
    /// described meanwhile, so a backup adopts none whose commit it lacks.
    #[must_use]
    pub fn pause_version_file_removal(&self) -> Option<Arc<()>> {
        let _disk = self.uploads().ok()?.disk.lock();
        Some(Arc::clone(&self.state().pause))
    }

    /// Returns false if something is left to do.
    fn settle_version(
        &self,
        uploads: &Uploads,
        key: &VersionKey,
        has_new_deletions: &mut bool,
    ) -> io::Result<bool> {
        let mut state = self.state();
        let is_paused = Arc::strong_count(&state.pause) > 1;
        if is_paused && state.unrecorded.last_operation(&key.0, key.1).is_none() {
            return Ok(false);
        }
        let exists = state.exists(key);
        let mut mark = state.known.last_operation(&key.0, key.1);
        let stays =
            exists || is_paused || state.held.contains_key(key) || state.loaded(key).is_some();
        let is_removed = !stays && state.files.remove(key).is_some();
        if state.missing.contains_key(key) {
            mark = None;
        }
        drop(state);
        let before = uploads.inventory.borrow().last_operation(&key.0, key.1);
        if is_removed {
            uploads.versions.remove(&key.0, key.1);
            self.shared.testcases.close(key.1);
            self.shared
                .cache
                .forget(&uploads.versions.package_dir(&key.0, key.1));
        }
        if before != mark {
            match mark {
                _ if !exists => uploads.versions.remove_description(key)?,
                Some(mark) => match self.version(&key.0, key.1) {
                    Ok(Some(package)) => uploads.versions.describe(&package, mark)?,
                    // It counts as missing from now on.
                    _ => return Ok(false),
                },
                None => {}
            }
            let is_deletion = |it: &VersionMark| it.fate == VersionState::Deleted;
            *has_new_deletions |= before.iter().chain(&mark).any(is_deletion);
            uploads
                .inventory
                .send_modify(|it| Arc::make_mut(it).set(key, mark));
        }
        Ok(exists || !stays)
    }
}
