//! Finds versions of packages by their content hash.

use std::path::PathBuf;
use std::sync::Arc;

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;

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
        let contents = self.shared.packages.read();
        let known = match id {
            None => contents.index().by_hash.get(&hash),
            Some(id) => [&contents.by_id, &contents.covered]
                .into_iter()
                .find_map(|packages| packages.get(id).filter(|it| it.hash == hash)),
        };
        if let Some(package) = known {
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
        let package = self.load_stored(&uploads.versions.package_dir(&problem, hash))?;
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
