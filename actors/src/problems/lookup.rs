//! Finds versions of packages by their content hash.

use std::path::PathBuf;
use std::sync::Arc;

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;

use super::uploads::load;
use super::{ProblemLibrary, UploadError};

impl ProblemLibrary {
    /// Returns a package with this content hash, of any problem: an active one, an overridden one,
    /// or any version that is still on disk. Its files are kept while it is held. Blocks, because
    /// an old version is read completely.
    ///
    /// # Errors
    /// [`UploadError`] if it cannot be loaded.
    pub fn with_hash(&self, hash: ContentHash) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        self.find(None, hash)
    }

    /// Like [`ProblemLibrary::with_hash`], but only among the versions of one problem. Problems of
    /// different owners can have the same content.
    ///
    /// # Errors
    /// [`UploadError`] if it cannot be loaded.
    pub fn version(
        &self,
        id: &ProblemId,
        hash: ContentHash,
    ) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        self.find(Some(id), hash)
    }

    /// Returns the directory in which an uploaded version is stored.
    #[must_use]
    pub fn version_dir(&self, id: &ProblemId, hash: ContentHash) -> Option<PathBuf> {
        Some(self.uploads().ok()?.versions.package_dir(id, hash))
    }

    fn find(
        &self,
        id: Option<&ProblemId>,
        hash: ContentHash,
    ) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        let is_it = |package: &ProblemPackage| {
            package.hash == hash && id.is_none_or(|id| package.id == *id)
        };
        let contents = self.shared.packages.read();
        let mut known = contents.by_id.values().chain(contents.covered.values());
        if let Some(package) = known.find(|package| is_it(package)) {
            return Ok(Some(Arc::clone(package)));
        }
        drop(contents);
        let Ok(uploads) = self.uploads() else {
            return Ok(None);
        };
        if let Some(package) = uploads.changes.lock().held(id, hash) {
            return Ok(Some(package));
        }
        let inventory = uploads.inventory();
        let problem = id.cloned().or_else(|| inventory.problem_of(hash));
        let Some(problem) = problem.filter(|problem| inventory.has(problem, hash)) else {
            return Ok(None);
        };
        // Not under the lock: reading hundreds of megabytes would keep uploads waiting.
        let package = load(&uploads.versions.package_dir(&problem, hash))?;
        let mut changes = uploads.changes.lock();
        if let Some(package) = changes.held(id, hash) {
            return Ok(Some(package));
        }
        let deleted = !uploads.inventory().has(&problem, hash);
        if deleted || package.hash != hash || !package.root.exists() {
            return Ok(None);
        }
        Ok(Some(changes.keep(package)))
    }
}
