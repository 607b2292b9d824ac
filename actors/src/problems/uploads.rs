//! Puts the files of new versions on disk. A version comes into use only through its record.
//!
//! **Invariant**: a version that is held is durable, and matches its hash.

use std::io;
use std::path::Path;
use std::sync::Arc;

use judging::ids::ProblemId;
use judging::packages::report::ImportOrigin;
use judging::packages::{
    AllowedDeviations, Gate, KnownFiles, PackageError, PackageWarning, Passed, ProblemPackage,
};
use parking_lot::Mutex;
use supervision::clock::wall_now;
use tokio::sync::watch;

use super::inventory::Inventory;
use super::state::VersionKey;
use super::versions::{StagingDir, Versions, fsync_tree_except};
use super::{BrokenPackage, ProblemLibrary, broken};

/// The directory of uploaded versions.
#[derive(Debug)]
pub(super) struct Uploads {
    pub(super) versions: Versions,
    /// Serialises changes to the directory. It is true while the list of deletions is outdated.
    pub(super) disk: Mutex<bool>,
    /// The marks that are on disk.
    pub(super) inventory: watch::Sender<Arc<Inventory>>,
}

/// An uploaded package that has been read and is not served yet.
#[derive(Debug)]
pub struct StagedPackage {
    /// The package, in the directory that it was unpacked into.
    pub package: Arc<ProblemPackage>,
    /// The warnings from reading it.
    pub warnings: Vec<PackageWarning>,
    /// What it does not use, and what the gate has converted.
    pub origin: ImportOrigin,
}

impl StagedPackage {
    /// Reads the package in the directory `id` of `incoming`, and passes it through the gate
    /// without a waiver. Blocks: reads every byte.
    ///
    /// # Errors
    /// [`UploadError`].
    pub fn read(incoming: &StagingDir, id: &ProblemId) -> Result<Self, UploadError> {
        let root = incoming.path().join(id.as_str());
        let staged = Self::through(&Gate::default(), &root, &mut KnownFiles::default());
        staged.map_err(|error| UploadError::Package(broken(&root, &error)))
    }

    /// Reads the staged package in `root` except for its `known` files, and passes it through a
    /// gate. Blocks.
    ///
    /// # Errors
    /// [`PackageError`] if it is invalid, or the gate refuses it.
    pub fn through(
        gate: &Gate<'_>,
        root: &Path,
        known: &mut KnownFiles,
    ) -> Result<Self, PackageError> {
        let leniency = AllowedDeviations {
            revision: gate.assumed_revision(),
            ..AllowedDeviations::default()
        };
        let loaded = known.load(root, &leniency)?;
        let Passed {
            mut package,
            origin,
        } = gate.pass(loaded)?;
        Ok(Self {
            warnings: std::mem::take(&mut package.warnings),
            package: Arc::new(package),
            origin,
        })
    }
}

/// An error while storing or loading a package.
#[derive(Debug, thiserror::Error)]
pub enum UploadError {
    /// Uploads are disabled.
    #[error("this server takes no uploads")]
    Off,
    /// The package breaks a rule.
    #[error("{}", .0.message)]
    Package(BrokenPackage),
    /// There is no such version.
    #[error("there is no such version of the problem")]
    NoVersion,
    /// The disk failed.
    #[error("failed to store the package: {0}")]
    Disk(io::Error),
}

impl ProblemLibrary {
    /// Enables uploads, stored in `root`, and loads the existing ones. Blocks.
    ///
    /// # Errors
    /// If the directory cannot be used.
    pub fn enable_uploads(&self, root: &Path) -> io::Result<()> {
        let (versions, inventory) = Versions::open(root)?;
        for key in versions.on_disk()? {
            let uncommitted_since = versions.undescribed_since(&key);
            let mut state = self.state();
            if let Some(since) = uncommitted_since {
                state.hold(&key, since);
                state.unsettled.insert(key.clone());
            }
            state.files.entry(key).or_default();
        }
        self.merge_newer_entries(&inventory);
        self.shared.uploads.get_or_init(|| Uploads {
            versions,
            disk: Mutex::default(),
            inventory: watch::Sender::new(Arc::new(inventory)),
        });
        self.load_awaited();
        for package in self.list() {
            self.shared.limits.adopt(&package, None);
        }
        self.shared.cache.prune();
        Ok(())
    }

    /// A directory to unpack an upload into: the package itself goes into a directory of the
    /// problem's id in it.
    ///
    /// # Errors
    /// [`UploadError::Off`] or [`UploadError::Disk`].
    pub fn create_staging_dir(&self) -> Result<StagingDir, UploadError> {
        self.uploads()?
            .versions
            .incoming()
            .map_err(UploadError::Disk)
    }

    /// Durably stores the package in `incoming`, and keeps it for a commit that may follow. Blocks:
    /// reads every byte.
    ///
    /// # Errors
    /// [`UploadError`], also if the package has another hash.
    pub fn store_and_hold(
        &self,
        incoming: &StagingDir,
        key: &VersionKey,
    ) -> Result<Arc<ProblemPackage>, UploadError> {
        self.store(incoming, key, &KnownFiles::default())
    }

    /// Like [`ProblemLibrary::store_and_hold`] for a package that was read in `incoming`. Its test
    /// data is not read again.
    ///
    /// # Errors
    /// [`UploadError`].
    pub fn store_staged(
        &self,
        incoming: &StagingDir,
        package: &ProblemPackage,
    ) -> Result<Arc<ProblemPackage>, UploadError> {
        self.store(
            incoming,
            &(package.id.clone(), package.hash),
            &package.known_files,
        )
    }

    fn store(
        &self,
        incoming: &StagingDir,
        key: &VersionKey,
        known: &KnownFiles,
    ) -> Result<Arc<ProblemPackage>, UploadError> {
        let root = incoming.path().join(key.0.as_str());
        let durable = self.link_duplicate_files(&key.0, &root, known);
        fsync_tree_except(incoming.path(), &durable).map_err(UploadError::Disk)?;
        let known = known.for_equal_files_in(&root);
        match self.place(incoming, key, &known, false) {
            // Its files were there already, and are damaged.
            Err(UploadError::Package(_)) if incoming.path().exists() => {
                self.place(incoming, key, &known, true)
            }
            placed => placed,
        }
    }

    /// Like [`ProblemLibrary::store_and_hold`] for files that are on disk already. Returns whether
    /// they are.
    #[must_use]
    pub fn hold_version_if_on_disk(&self, key: &VersionKey) -> bool {
        let Ok(Some(_loaded)) = self.load_version(key) else {
            return false;
        };
        self.state().hold(key, wall_now());
        true
    }

    /// Ends the hold on a version whose commit is known already.
    pub fn release_version_hold(&self, key: &VersionKey) {
        self.state().held.remove(key);
    }

    /// Returns a channel with the versions that are on this disk, and the deletions.
    ///
    /// # Errors
    /// [`UploadError::Off`].
    pub fn inventory(&self) -> Result<watch::Receiver<Arc<Inventory>>, UploadError> {
        Ok(self.uploads()?.inventory.subscribe())
    }

    pub(super) fn uploads(&self) -> Result<&Uploads, UploadError> {
        self.shared.uploads.get().ok_or(UploadError::Off)
    }

    fn place(
        &self,
        incoming: &StagingDir,
        key: &VersionKey,
        known: &KnownFiles,
        replaces: bool,
    ) -> Result<Arc<ProblemPackage>, UploadError> {
        let uploads = self.uploads()?;
        let disk = uploads.disk.lock();
        if replaces {
            uploads.versions.remove(&key.0, key.1);
            uploads
                .inventory
                .send_modify(|it| Arc::make_mut(it).set(key, None));
        }
        uploads
            .versions
            .add(incoming.path(), key)
            .map_err(UploadError::Disk)?;
        let mut state = self.state();
        state.files.entry(key.clone()).or_default();
        state.hold(key, wall_now());
        drop((state, disk));
        let dir = uploads.versions.package_dir(&key.0, key.1);
        let loaded = self
            .shared
            .cache
            .reload(&dir, &AllowedDeviations::for_imported(), known);
        self.register(key, loaded)?.ok_or(UploadError::NoVersion)
    }
}

#[cfg(test)]
#[path = "uploads_tests.rs"]
mod tests;
