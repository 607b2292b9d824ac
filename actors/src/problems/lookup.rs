//! Finds and loads versions by their content hash, and chooses the one that judges a submission.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

use contests::Phase;
use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::packages::{AllowedDeviations, PackageError, ProblemPackage};
use judging::submissions::Submission;

use super::state::VersionKey;
use super::{BrokenPackage, ProblemLibrary, UploadError, broken};
use crate::contests::Contests;

/// The most versions that judgehosts fetch in advance.
const MAX_UPCOMING: usize = 128;

impl ProblemLibrary {
    /// Returns a package with this content hash, of any problem: a configured one, or any version
    /// on disk, even before its commit. Its files are kept while it is held. Blocks.
    ///
    /// # Errors
    /// [`UploadError`] if it cannot be loaded.
    pub fn find_by_hash(
        &self,
        hash: ContentHash,
    ) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        if let Some(package) = self.contents().index().by_hash.get(&hash) {
            return Ok(Some(Arc::clone(package)));
        }
        let state = self.state();
        let same = state.files.iter().filter(|(key, _)| key.1 == hash);
        let key = same
            .min_by_key(|(_, it)| it.damage.is_some())
            .map(|(key, _)| key.clone());
        drop(state);
        key.map_or(Ok(None), |key| self.load_version(&key))
    }

    /// Like [`ProblemLibrary::find_by_hash`], but only among the committed versions of one problem.
    /// Problems of different owners can have the same content.
    ///
    /// # Errors
    /// [`UploadError`] if it cannot be loaded.
    pub fn version(
        &self,
        id: &ProblemId,
        hash: ContentHash,
    ) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        if let Some(package) = self.active_or_configured(id, hash) {
            return Ok(Some(package));
        }
        let key = (id.clone(), hash);
        let state = self.state();
        if !state.exists(&key) {
            // A deleted version is found while something still uses it.
            let is_deleted =
                state.known.last_operation(id, hash).is_some() && !state.held.contains_key(&key);
            return Ok(state.loaded(&key).filter(|_| is_deleted));
        }
        drop(state);
        self.load_version(&key)
    }

    /// Returns the hash of the version in use, whether or not its files are here.
    #[must_use]
    pub fn active_version(&self, id: &ProblemId) -> Option<ContentHash> {
        let contents = self.contents();
        let loaded = contents.by_id.get(id).map(|it| it.hash);
        loaded.or_else(|| contents.awaited.get(id).copied())
    }

    /// Returns the versions of the contests that are not over, those with the nearest start first.
    #[must_use]
    pub fn upcoming_versions(
        &self,
        all: &Contests,
        now: Timestamp,
    ) -> Vec<(ProblemId, ContentHash)> {
        let mut open = Vec::from_iter(all.by_id.values().filter(|it| it.phase(now) != Phase::Over));
        open.sort_by_key(|it| it.schedule.start.0.abs_diff(now.0));
        let ids = open.into_iter().take(MAX_UPCOMING).flat_map(|contest| {
            contest
                .problems
                .iter()
                .filter_map(move |it| self.contest_problem_id_unless_deleted(contest, &it.id))
        });
        let versions = ids.filter_map(|id| self.active_version(&id).map(|hash| (id, hash)));
        let mut seen = HashSet::new();
        versions
            .filter(|it| seen.insert(it.1))
            .take(MAX_UPCOMING)
            .collect()
    }

    /// Returns the version that judges a submission: the one that was in use when it was accepted.
    /// If that is gone, or the jury has paused the problem since, it is the one in use now.
    #[must_use]
    pub fn version_for(&self, submission: &Submission) -> Option<ContentHash> {
        let id = &submission.problem;
        let extras = &submission.extras;
        let in_use = self.active_version(id);
        let is_kept = |hash: &ContentHash| {
            let key = (id.clone(), *hash);
            let is_configured = self.active_or_configured(id, *hash).is_some();
            let state = self.state();
            is_configured || state.exists(&key) && !state.is_lost(&key)
        };
        let was_paused = || {
            let records = self.shared.records.get();
            records.is_some_and(|it| {
                it.store()
                    .was_problem_paused_since_submission(submission)
                    .unwrap_or(true)
            })
        };
        let accepted = extras.accepted_with.as_deref().copied();
        let earlier = accepted.filter(|it| Some(*it) != in_use && is_kept(it) && !was_paused());
        // A job that waited while its problem was deleted must not get the next one with that id.
        let in_use = in_use
            .filter(|_| accepted == in_use || self.is_for_current_problem_with_id(submission));
        extras.pinned_problem_version().or(earlier).or(in_use)
    }

    /// Returns the directory in which an uploaded version is stored.
    #[must_use]
    pub fn version_dir(&self, id: &ProblemId, hash: ContentHash) -> Option<PathBuf> {
        Some(self.uploads().ok()?.versions.package_dir(id, hash))
    }

    /// Loads the versions in use that are on disk. Blocks.
    pub(super) fn load_awaited(&self) {
        let awaited = self.contents().awaited.clone();
        for key in awaited {
            let is_missing = self.state().missing.contains_key(&key);
            if !is_missing && let Err(error) = self.load_version(&key) {
                tracing::error!(problem = %key.0, hash = %key.1, %error, "a version is damaged");
            }
        }
    }

    fn active_or_configured(
        &self,
        id: &ProblemId,
        hash: ContentHash,
    ) -> Option<Arc<ProblemPackage>> {
        let contents = self.contents();
        let earlier = contents.directories.get(id).map(|it| &it.earlier);
        let current = [&contents.by_id, &contents.covered].map(|all| all.get(id));
        let all = current.into_iter().flatten();
        let mut all = all.chain(earlier.into_iter().flatten());
        all.find(|package| package.hash == hash).cloned()
    }

    /// Loads a version if it is on disk. Blocks.
    pub(super) fn load_version(
        &self,
        key: &VersionKey,
    ) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        match self.state().files.get(key).map(|it| it.loaded.upgrade()) {
            Some(None) => {}
            known => return Ok(known.flatten()),
        }
        let dir = self.uploads()?.versions.package_dir(&key.0, key.1);
        self.register(
            key,
            self.shared
                .cache
                .load(&dir, &AllowedDeviations::for_imported()),
        )
    }

    /// Notes the result of loading a version, and returns the instance that its users share.
    /// Returns `None` if its files were removed meanwhile.
    pub(super) fn register(
        &self,
        key: &VersionKey,
        loaded: Result<ProblemPackage, PackageError>,
    ) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        let (id, hash) = key;
        let root = self.uploads()?.versions.package_dir(id, *hash);
        let mut state = self.state();
        let Some(files) = state.files.get_mut(key) else {
            return Ok(None);
        };
        let checked = match loaded {
            Ok(package) if package.hash == *hash => {
                let shared = files.loaded.upgrade().unwrap_or_else(|| Arc::new(package));
                files.loaded = Arc::downgrade(&shared);
                Ok(shared)
            }
            Ok(_) => Err(BrokenPackage {
                root,
                code: "package_version_changed",
                message: format!("{id}: the files of version {hash} were changed"),
            }),
            Err(error) => Err(broken(&root, &error)),
        };
        files.damage = checked.as_ref().err().cloned();
        if let Some(hold) = state.held.get_mut(key) {
            hold.package = checked.as_ref().ok().cloned();
        }
        state.review(key);
        self.activate(&state, id);
        checked.map(Some).map_err(UploadError::Package)
    }
}
