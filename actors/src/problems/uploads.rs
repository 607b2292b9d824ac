//! Uploads, versions and deletion of packages while the library is in use.
//!
//! **Invariants**: the newest uploaded version of a problem is the active one, and overrides a
//! package with the same id in the configured directories. Changes are serialised. A running
//! judgement keeps its package and files, even if that version is deleted.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::packages::{
    self, Leniency, MAX_SUBMISSION_BYTES, PackageError, PackageWarning, ProblemPackage,
};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::changes::Changes;
use super::inventory::{Entry, Inventory, MAX_DELETIONS, Mark, VersionState};
use super::versions::{Incoming, Version, Versions};
use super::wanted::Wanted;
use super::{BrokenPackage, ProblemLibrary, broken};

/// The uploaded part of a library.
#[derive(Debug)]
pub(super) struct Uploads {
    pub(super) versions: Versions,
    pub(super) changes: Mutex<Changes>,
    /// The stored and deleted versions. It changes only while `changes` is locked.
    pub(super) inventory: watch::Sender<Arc<Inventory>>,
    /// The versions to fetch from other gateways.
    pub(super) wanted: Mutex<Wanted>,
}

/// An uploaded package that has been read and is not served yet.
#[derive(Debug)]
pub struct Staged {
    /// The package, in the directory that it was unpacked into.
    pub package: Arc<ProblemPackage>,
    warnings: Vec<PackageWarning>,
}

impl Staged {
    /// Reads the package in the directory `id` of `incoming`. Blocks: reads every byte.
    ///
    /// # Errors
    /// [`UploadError`].
    pub fn read(incoming: &Incoming, id: &ProblemId) -> Result<Self, UploadError> {
        let mut package = staged(incoming, id, &Leniency::default())?;
        check_limits(&package)?;
        super::check_function_data(&package).map_err(UploadError::Package)?;
        let warnings = std::mem::take(&mut package.warnings);
        if !package.misnamed.is_empty() {
            // Remove the misnamed files, so that every program that reads the package later sees
            // the same content.
            remove_all(&package.root, &package.misnamed).map_err(UploadError::Disk)?;
            package = staged(incoming, id, &Leniency::kept())?;
        }
        let package = Arc::new(package);
        Ok(Self { package, warnings })
    }
}

/// The result of an upload.
#[derive(Clone, Debug)]
pub struct Uploaded {
    /// The package, which is now the active one.
    pub package: Arc<ProblemPackage>,
    /// False if this exact version already existed.
    pub is_new: bool,
    /// The warnings from reading the package.
    pub warnings: Vec<PackageWarning>,
}

/// An error while uploading or deleting a package.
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
    pub fn open_uploads(&self, root: &Path) -> io::Result<()> {
        let (versions, inventory) = Versions::open(root)?;
        let inventory = Arc::new(inventory);
        let uploads = self.shared.uploads.get_or_init(|| Uploads {
            versions,
            changes: Mutex::default(),
            inventory: watch::Sender::new(Arc::clone(&inventory)),
            wanted: Mutex::default(),
        });
        let mut changes = uploads.changes.lock();
        for problem in inventory.problems() {
            // Try only the newest version, because other gateways do not judge with an older one.
            self.activate(uploads, &mut changes, problem, &inventory, 1);
        }
        self.shared.cache.prune();
        Ok(())
    }

    /// A directory to unpack an upload into: the package itself goes into a directory of the
    /// problem's id in it.
    ///
    /// # Errors
    /// [`UploadError::Off`] or [`UploadError::Disk`].
    pub fn incoming(&self) -> Result<Incoming, UploadError> {
        self.uploads()?
            .versions
            .incoming()
            .map_err(UploadError::Disk)
    }

    /// Adds a package that [`Staged::read`] has read from `incoming` as the newest version of its
    /// problem. Blocks: reads every byte.
    ///
    /// # Errors
    /// [`UploadError`].
    pub fn upload(
        &self,
        incoming: &Incoming,
        staged: Staged,
        now: Timestamp,
    ) -> Result<Uploaded, UploadError> {
        let uploads = self.uploads()?;
        let mut changes = uploads.changes.lock();
        let mark = uploads.mark(&staged.package.id, now, VersionState::Uploaded);
        let uploaded = self.place(uploads, &mut changes, incoming, &staged.package, mark)?;
        Ok(Uploaded {
            warnings: staged.warnings,
            ..uploaded
        })
    }

    /// Moves a staged package into the version store, and activates it if it is the newest version.
    pub(super) fn place(
        &self,
        uploads: &Uploads,
        changes: &mut Changes,
        incoming: &Incoming,
        staged: &ProblemPackage,
        mark: Mark,
    ) -> Result<Uploaded, UploadError> {
        let (id, hash) = (&staged.id, staged.hash);
        let add = || uploads.versions.add(incoming.path(), staged, mark);
        add().map_err(UploadError::Disk)?;
        // Its paths have changed.
        let dir = uploads.versions.package_dir(id, hash);
        let reload = || {
            let loaded = self.shared.cache.reload(&dir, &Leniency::kept());
            loaded.map_err(|error| UploadError::Package(broken(&dir, &error)))
        };
        let package = match reload() {
            Ok(package) if package.hash == hash => package,
            _ => {
                // Its files were there already, and damaged.
                uploads.versions.remove(id, hash);
                add().map_err(UploadError::Disk)?;
                reload()?
            }
        };
        let package = changes.keep(package);
        changes
            .deleted
            .retain(|(problem, deleted)| problem != id || *deleted != hash);
        let is_new = !uploads.inventory().has(id, hash);
        // In place, so that the inventory is copied only while somebody else holds it.
        uploads.inventory.send_modify(|inventory| {
            Arc::make_mut(inventory).note(&entry(id, hash, mark));
            if inventory.versions(id).first() == Some(&hash) {
                self.shared.packages.write().set_uploaded(&package);
            }
            uploads.wanted.lock().arrived(id, hash);
        });
        self.reap(uploads, changes);
        Ok(Uploaded {
            package,
            is_new,
            warnings: Vec::new(),
        })
    }

    /// The uploaded versions of a problem, the newest first.
    ///
    /// # Errors
    /// [`UploadError::Disk`] when they cannot be read.
    pub fn versions(&self, id: &ProblemId) -> Result<Vec<Version>, UploadError> {
        let Ok(uploads) = self.uploads() else {
            return Ok(Vec::new());
        };
        let inventory = uploads.inventory();
        if inventory.latest(id).is_none() {
            // The id may come from a client, and must not be used as a path unless it is known.
            return Ok(Vec::new());
        }
        let mut all = uploads.versions.of(id).map_err(UploadError::Disk)?;
        // Files of a deleted one may still be there.
        all.retain(|version| inventory.has(id, version.hash));
        Ok(all)
    }

    /// Deletes one uploaded version of a problem, or all of them. The previous version becomes
    /// active, or else the package from the configured directories, if any. Blocks.
    ///
    /// # Errors
    /// [`UploadError::NoVersion`] if there is nothing to delete.
    pub fn delete(
        &self,
        id: &ProblemId,
        only: Option<ContentHash>,
        now: Timestamp,
    ) -> Result<Vec<Version>, UploadError> {
        let uploads = self.uploads()?;
        let mut changes = uploads.changes.lock();
        let mut gone = self.versions(id)?;
        gone.retain(|version| only.is_none_or(|only| only == version.hash));
        if gone.is_empty() {
            return Err(UploadError::NoVersion);
        }
        let mut hashes: BTreeSet<_> = gone.iter().map(|version| version.hash).collect();
        if only.is_none() {
            // Also delete the versions that are still to be fetched from other gateways.
            hashes.extend(uploads.wanted.lock().hashes(id));
        }
        let mark = uploads.mark(id, now, VersionState::Deleted);
        let entries = hashes.into_iter().map(|hash| entry(id, hash, mark));
        self.apply(uploads, &mut changes, entries.collect())?;
        Ok(gone)
    }

    /// Applies deletions and repeated uploads of stored versions, and then activates the newest
    /// version. All entries must be later than the known marks.
    pub(super) fn apply(
        &self,
        uploads: &Uploads,
        changes: &mut Changes,
        mut entries: Vec<Entry>,
    ) -> Result<(), UploadError> {
        entries.retain(|entry| {
            let renewed = match entry.mark.fate {
                VersionState::Uploaded => uploads.versions.renew(entry),
                VersionState::Deleted => Ok(()),
            };
            if let Err(error) = &renewed {
                tracing::error!(problem = %entry.problem, hash = %entry.hash, %error, "a version is damaged");
                uploads.wanted.lock().want(entry);
            }
            renewed.is_ok()
        });
        let before = uploads.inventory();
        let mut inventory = Inventory::clone(&before);
        entries.iter().for_each(|entry| inventory.note(entry));
        inventory.forget_deletions(MAX_DELETIONS);
        let kept = uploads.versions.keep_deletions(&inventory);
        kept.map_err(UploadError::Disk)?;
        uploads.wanted.lock().forget_old(&inventory);
        for entry in &entries {
            if entry.mark.fate == VersionState::Deleted && before.has(&entry.problem, entry.hash) {
                changes.deleted.push((entry.problem.clone(), entry.hash));
            }
        }
        let problems: BTreeSet<_> = entries.iter().map(|entry| &entry.problem).collect();
        for id in problems {
            let active = self.get(id).filter(|_| self.is_uploaded(id));
            let active = active.map(|active| active.hash);
            if active != inventory.versions(id).first().copied() {
                self.activate(uploads, changes, id, &inventory, usize::MAX);
            }
        }
        uploads.inventory.send_replace(Arc::new(inventory));
        self.reap(uploads, changes);
        Ok(())
    }

    /// Keeps the files of deleted versions until the result is dropped.
    #[must_use]
    pub fn pause_removals(&self) -> Option<Arc<()>> {
        Some(Arc::clone(&self.uploads().ok()?.changes.lock().pause))
    }

    pub(super) fn uploads(&self) -> Result<&Uploads, UploadError> {
        self.shared.uploads.get().ok_or(UploadError::Off)
    }

    /// Activates the first of the `most` newest versions that loads, or else the package from the
    /// configured directories. A damaged version is requested from other gateways.
    fn activate(
        &self,
        uploads: &Uploads,
        changes: &mut Changes,
        id: &ProblemId,
        inventory: &Inventory,
        most: usize,
    ) {
        for hash in inventory.versions(id).into_iter().take(most) {
            match self.load_stored(&uploads.versions.package_dir(id, hash)) {
                Ok(package) if package.hash == hash => {
                    let package = changes.keep(package);
                    return self.shared.packages.write().set_uploaded(&package);
                }
                Ok(package) => self.report_broken(BrokenPackage {
                    message: format!("{id}: the files of version {hash} were changed"),
                    root: package.root,
                    code: "package_version_changed",
                }),
                Err(UploadError::Package(broken)) => self.report_broken(broken),
                Err(error) => tracing::error!(problem = %id, %error, "failed to load a version"),
            }
            if let Some(mark) = inventory.mark(id, hash) {
                uploads.wanted.lock().want(&entry(id, hash, mark));
            }
        }
        self.shared.packages.write().forget_uploaded(id);
    }

    /// Loads a stored package with all the files it was stored with.
    pub(super) fn load_stored(&self, root: &Path) -> Result<ProblemPackage, UploadError> {
        let loaded = self.shared.cache.load(root, &Leniency::kept());
        loaded.map_err(|error| UploadError::Package(broken(root, &error)))
    }

    /// Removes the files of deleted versions that are no longer in use.
    fn reap(&self, uploads: &Uploads, changes: &mut Changes) {
        for (problem, hash) in changes.take_unused() {
            uploads.versions.remove(&problem, hash);
            let root = uploads.versions.package_dir(&problem, hash);
            self.shared.cache.forget(&root);
        }
    }

    fn report_broken(&self, broken: BrokenPackage) {
        tracing::error!(root = %broken.root.display(), code = broken.code, "{}", broken.message);
        self.shared.packages.write().broken.push(broken);
    }
}

impl Uploads {
    pub(super) fn inventory(&self) -> Arc<Inventory> {
        Arc::clone(&self.inventory.borrow())
    }

    /// Creates a mark that is later than all known marks of the problem, even if clocks differ
    /// between gateways.
    fn mark(&self, id: &ProblemId, now: Timestamp, fate: VersionState) -> Mark {
        let latest = self.inventory().latest(id);
        let latest = latest.max(self.wanted.lock().latest(id));
        let next = latest.map(|Timestamp(latest)| Timestamp(latest.saturating_add(1)));
        Mark {
            at: next.map_or(now, |next| next.max(now)),
            number: 0,
            fate,
        }
    }
}

fn entry(id: &ProblemId, hash: ContentHash, mark: Mark) -> Entry {
    Entry {
        problem: id.clone(),
        hash,
        mark,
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

fn load_with(root: &Path, leniency: &Leniency) -> Result<ProblemPackage, UploadError> {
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
pub(super) fn staged(
    incoming: &Incoming,
    id: &ProblemId,
    leniency: &Leniency,
) -> Result<ProblemPackage, UploadError> {
    let staged = load_with(&incoming.path().join(id.as_str()), leniency)?;
    match staged.unsupported().first() {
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
