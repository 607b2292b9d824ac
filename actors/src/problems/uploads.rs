//! Puts the files of new versions on disk. A version comes into use only through its record.
//!
//! **Invariant**: a version that is held is durable, and matches its hash.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use judging::ids::ProblemId;
use judging::packages::{
    self, AllowedDeviations, MAX_SUBMISSION_BYTES, PackageError, PackageWarning, ProblemPackage,
};
use parking_lot::Mutex;
use supervision::clock::wall_now;
use tokio::sync::watch;

use super::inventory::Inventory;
use super::state::VersionKey;
use super::versions::{StagingDir, Versions, fsync_tree};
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
}

impl StagedPackage {
    /// Reads the package in the directory `id` of `incoming`. Blocks: reads every byte.
    ///
    /// # Errors
    /// [`UploadError`].
    pub fn read(incoming: &StagingDir, id: &ProblemId) -> Result<Self, UploadError> {
        let mut package = staged(incoming, id, &AllowedDeviations::default())?;
        check_limits(&package)?;
        super::check_function_data(&package).map_err(UploadError::Package)?;
        let warnings = std::mem::take(&mut package.warnings);
        if !package.misnamed.is_empty() {
            // Remove the misnamed files, so that every program that reads the package later sees
            // the same content.
            remove_all(&package.root, &package.misnamed).map_err(UploadError::Disk)?;
            package = staged(incoming, id, &AllowedDeviations::for_imported())?;
        }
        let package = Arc::new(package);
        Ok(Self { package, warnings })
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
        self.link_duplicate_files(&key.0, &incoming.path().join(key.0.as_str()));
        fsync_tree(incoming.path()).map_err(UploadError::Disk)?;
        match self.place(incoming, key, false) {
            // Its files were there already, and are damaged.
            Err(UploadError::Package(_)) if incoming.path().exists() => {
                self.place(incoming, key, true)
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
            .reload(&dir, &AllowedDeviations::for_imported());
        self.register(key, loaded)?.ok_or(UploadError::NoVersion)
    }
}

/// Rejects a package whose size limits (2025-09, "Limits") exceed the maximum submission size.
fn check_limits(package: &ProblemPackage) -> Result<(), UploadError> {
    let limits = &package.limits;
    let (key, bytes) = match package.kind.submit_answer {
        true => ("output", limits.output_bytes),
        false if limits.code_given => ("code", limits.code_bytes),
        false => return Ok(()),
    };
    if bytes <= MAX_SUBMISSION_BYTES {
        return Ok(());
    }
    Err(UploadError::Package(BrokenPackage {
        root: package.root.clone(),
        code: "package_limits",
        message: format!(
            "{}/problem.yaml: limits.{key} asks for {bytes} bytes, and at most {MAX_SUBMISSION_BYTES} can be submitted",
            package.id
        ),
    }))
}

fn load_with(root: &Path, leniency: &AllowedDeviations) -> Result<ProblemPackage, UploadError> {
    packages::load_with(root, leniency)
        .map_err(|error: PackageError| UploadError::Package(broken(root, &error)))
}

/// Removes files and directories of a package.
fn remove_all(root: &Path, paths: &[PathBuf]) -> io::Result<()> {
    for path in paths.iter().map(|path| root.join(path)) {
        if path.symlink_metadata()?.is_dir() {
            fs::remove_dir_all(path)?;
        } else {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}

/// Loads the package in the directory `id` of `incoming`, and checks that it is supported.
fn staged(
    incoming: &StagingDir,
    id: &ProblemId,
    leniency: &AllowedDeviations,
) -> Result<ProblemPackage, UploadError> {
    let staged = load_with(&incoming.path().join(id.as_str()), leniency)?;
    match staged.unsupported_features().first() {
        Some(missing) => Err(UploadError::Package(BrokenPackage {
            root: staged.root.clone(),
            code: "package_unsupported",
            message: format!("{id}: {missing}"),
        })),
        None => Ok(staged),
    }
}

#[cfg(test)]
#[path = "uploads_tests.rs"]
mod tests;
