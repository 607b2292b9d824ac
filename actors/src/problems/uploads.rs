//! Changing the library while it is in use: packages that are uploaded, their versions, and their deletion.
//!
//! **Invariants**: the newest version of an uploaded problem is the one that is judged with, and stands before a package of the
//! same id in the configured directories; one change at a time; a judgement under way keeps the package it began with, files
//! included, also when the version is deleted meanwhile.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::{fs, io};

use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::packages::{
    self, Leniency, MOST_HANDED_IN, PackageError, PackageWarning, ProblemPackage,
};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::inventory::{Entry, Fate, Inventory, MAX_DELETIONS, Mark};
use super::versions::{Incoming, Version, Versions};
use super::wanted::Wanted;
use super::{BrokenPackage, ProblemLibrary, broken};

/// The uploaded part of a library.
#[derive(Debug)]
pub(super) struct Uploads {
    pub(super) versions: Versions,
    pub(super) changes: Mutex<Changes>,
    /// What is here and what was deleted; changes only while `changes` is locked.
    pub(super) inventory: watch::Sender<Arc<Inventory>>,
    /// What other gateways have.
    pub(super) wanted: Mutex<Wanted>,
}

#[derive(Debug, Default)]
pub(super) struct Changes {
    /// Packages that were loaded once: a judgement may hold one of them.
    loaded: HashMap<(ProblemId, ContentHash), Weak<ProblemPackage>>,
    /// Deleted versions whose files are still there.
    deleted: Vec<(ProblemId, ContentHash)>,
    /// No files are removed while this has other owners.
    pause: Arc<()>,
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
        let warnings = std::mem::take(&mut package.warnings);
        if !package.misnamed.is_empty() {
            // They go, so that every program that reads it later sees the same package.
            remove_all(&package.root, &package.misnamed).map_err(UploadError::Disk)?;
            package = staged(incoming, id, &Leniency::kept())?;
        }
        let package = Arc::new(package);
        Ok(Self { package, warnings })
    }
}

/// What came of an upload.
#[derive(Clone, Debug)]
pub struct Uploaded {
    /// The package, which is judged with from now on.
    pub package: Arc<ProblemPackage>,
    /// False when this very version was there already.
    pub is_new: bool,
    /// What was odd about it.
    pub warnings: Vec<PackageWarning>,
}

/// Why a change was not made.
#[derive(Debug, thiserror::Error)]
pub enum UploadError {
    /// The library takes no uploads.
    #[error("this server takes no uploads")]
    Off,
    /// The package breaks a rule.
    #[error("{}", .0.message)]
    Package(BrokenPackage),
    /// There is no such version.
    #[error("there is no such version of the problem")]
    NoVersion,
    /// The disk failed.
    #[error("failed to keep the package: {0}")]
    Disk(io::Error),
}

impl ProblemLibrary {
    /// Takes uploads from now on, kept below `root`, and loads those that are there. Blocks.
    ///
    /// # Errors
    /// When the directory cannot be used.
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
            // An older one is not what anybody else judges with.
            self.activate(uploads, &mut changes, problem, &inventory, 1);
        }
        Ok(())
    }

    /// A directory to unpack an upload into: the package itself goes into a directory of the problem's id in it.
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
        let mark = uploads.mark(&staged.package.id, now, Fate::Uploaded);
        let uploaded = self.place(uploads, &mut changes, incoming, &staged.package, mark)?;
        Ok(Uploaded {
            warnings: staged.warnings,
            ..uploaded
        })
    }

    /// Puts a staged package where versions are, and judges with it if it is the newest one.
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
        let package = match load(&dir) {
            Ok(package) if package.hash == hash => package,
            _ => {
                // Its files were there already, and damaged.
                uploads.versions.remove(id, hash);
                add().map_err(UploadError::Disk)?;
                load(&dir)?
            }
        };
        let package = changes.keep(package);
        changes
            .deleted
            .retain(|(problem, deleted)| problem != id || *deleted != hash);
        let mut inventory = uploads.inventory();
        let is_new = !inventory.has(id, hash);
        Arc::make_mut(&mut inventory).note(&entry(id, hash, mark));
        if inventory.versions(id).first() == Some(&hash) {
            self.shared.packages.write().set_uploaded(&package);
        }
        uploads.wanted.lock().arrived(id, hash);
        uploads.inventory.send_replace(inventory);
        uploads.reap(changes);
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
        let mut all = uploads.versions.list().map_err(UploadError::Disk)?;
        // Files of a deleted one may still be there.
        all.retain(|version| version.problem == *id && inventory.has(id, version.hash));
        Ok(all)
    }

    /// Deletes one uploaded version of a problem, or all of them. The one before becomes the one that is judged with, or the
    /// package of the configured directories, or none. Blocks.
    ///
    /// # Errors
    /// [`UploadError::NoVersion`] when there is none to delete.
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
            // Also what is known from other gateways and on its way.
            hashes.extend(uploads.wanted.lock().hashes(id));
        }
        let mark = uploads.mark(id, now, Fate::Deleted);
        let entries = hashes.into_iter().map(|hash| entry(id, hash, mark));
        self.apply(uploads, &mut changes, entries.collect())?;
        Ok(gone)
    }

    /// Takes note of deletions, and of versions here that were uploaded again, all later than what was known; and judges with what
    /// is the newest version then.
    pub(super) fn apply(
        &self,
        uploads: &Uploads,
        changes: &mut Changes,
        mut entries: Vec<Entry>,
    ) -> Result<(), UploadError> {
        entries.retain(|entry| {
            let renewed = match entry.mark.fate {
                Fate::Uploaded => uploads.versions.renew(entry),
                Fate::Deleted => Ok(()),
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
            if entry.mark.fate == Fate::Deleted && before.has(&entry.problem, entry.hash) {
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
        uploads.reap(changes);
        Ok(())
    }

    /// The package with this content hash: one that is judged with, one that an uploaded version stands before, or any version
    /// that is still on disk. Its files stay while it is held. Blocks: an old version is read whole.
    ///
    /// # Errors
    /// [`UploadError`] when it cannot be loaded.
    pub fn with_hash(&self, hash: ContentHash) -> Result<Option<Arc<ProblemPackage>>, UploadError> {
        let contents = self.shared.packages.read();
        let mut known = contents.by_id.values().chain(contents.covered.values());
        if let Some(package) = known.find(|package| package.hash == hash) {
            return Ok(Some(Arc::clone(package)));
        }
        drop(contents);
        let Ok(uploads) = self.uploads() else {
            return Ok(None);
        };
        if let Some(package) = uploads.changes.lock().held(hash) {
            return Ok(Some(package));
        }
        let Some(problem) = uploads.inventory().problem_of(hash) else {
            return Ok(None);
        };
        // Not under the lock: reading hundreds of megabytes would keep uploads waiting.
        let package = load(&uploads.versions.package_dir(&problem, hash))?;
        let mut changes = uploads.changes.lock();
        if let Some(package) = changes.held(hash) {
            return Ok(Some(package));
        }
        let deleted = !uploads.inventory().has(&problem, hash);
        if deleted || package.hash != hash || !package.root.exists() {
            return Ok(None);
        }
        Ok(Some(changes.keep(package)))
    }

    /// Keeps the files of deleted versions until the result is dropped.
    #[must_use]
    pub fn pause_removals(&self) -> Option<Arc<()>> {
        Some(Arc::clone(&self.uploads().ok()?.changes.lock().pause))
    }

    pub(super) fn uploads(&self) -> Result<&Uploads, UploadError> {
        self.shared.uploads.get().ok_or(UploadError::Off)
    }

    /// Judges with the first of the `most` newest versions that loads, or with what the configured directories have. A damaged one
    /// is wanted from other gateways.
    fn activate(
        &self,
        uploads: &Uploads,
        changes: &mut Changes,
        id: &ProblemId,
        inventory: &Inventory,
        most: usize,
    ) {
        for hash in inventory.versions(id).into_iter().take(most) {
            match load(&uploads.versions.package_dir(id, hash)) {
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

    fn report_broken(&self, broken: BrokenPackage) {
        tracing::error!(root = %broken.root.display(), code = broken.code, "{}", broken.message);
        self.shared.packages.write().broken.push(broken);
    }
}

impl Uploads {
    pub(super) fn inventory(&self) -> Arc<Inventory> {
        Arc::clone(&self.inventory.borrow())
    }

    /// A mark later than all that is known of the problem, here or elsewhere, also when clocks differ.
    fn mark(&self, id: &ProblemId, now: Timestamp, fate: Fate) -> Mark {
        let latest = self.inventory().latest(id);
        let latest = latest.max(self.wanted.lock().latest(id));
        let next = latest.map(|Timestamp(latest)| Timestamp(latest.saturating_add(1)));
        Mark {
            at: next.map_or(now, |next| next.max(now)),
            number: 0,
            fate,
        }
    }

    /// Removes the files of deleted versions that nobody judges with any more.
    fn reap(&self, changes: &mut Changes) {
        if Arc::strong_count(&changes.pause) > 1 {
            return;
        }
        let Changes {
            loaded, deleted, ..
        } = changes;
        deleted.retain(|version| {
            let held = loaded.get(version);
            let held = held.is_some_and(|held| held.strong_count() > 0);
            if !held {
                self.versions.remove(&version.0, version.1);
            }
            held
        });
        loaded.retain(|_, held| held.strong_count() > 0);
    }
}

impl Changes {
    /// A version that somebody holds, deleted or not.
    fn held(&self, hash: ContentHash) -> Option<Arc<ProblemPackage>> {
        let mut versions = self.loaded.iter();
        let (_, held) = versions.find(|((_, version), _)| *version == hash)?;
        held.upgrade()
    }

    /// The same one for all who judge with a version: its files stay until the last of them has ended.
    fn keep(&mut self, package: ProblemPackage) -> Arc<ProblemPackage> {
        let key = (package.id.clone(), package.hash);
        if let Some(held) = self.loaded.get(&key).and_then(Weak::upgrade) {
            return held;
        }
        let package = Arc::new(package);
        self.loaded.insert(key, Arc::downgrade(&package));
        package
    }
}

fn entry(id: &ProblemId, hash: ContentHash, mark: Mark) -> Entry {
    Entry {
        problem: id.clone(),
        hash,
        mark,
    }
}

/// Refuses limits that could not be kept (2025-09, "Limits"): nobody could hand in so much.
fn check_limits(package: &ProblemPackage) -> Result<(), UploadError> {
    let limits = &package.limits;
    let (key, bytes) = match package.kind.submit_answer {
        true => ("output", limits.output_bytes),
        false if limits.code_given => ("code", limits.code_bytes),
        false => return Ok(()),
    };
    if bytes <= MOST_HANDED_IN {
        return Ok(());
    }
    Err(UploadError::Package(BrokenPackage {
        root: package.root.clone(),
        code: "package_limits",
        message: format!(
            "{}/problem.yaml: limits.{key} asks for {bytes} bytes, and at most {MOST_HANDED_IN} can be handed in",
            package.id
        ),
    }))
}

/// Loads a package as it was taken in.
fn load(root: &Path) -> Result<ProblemPackage, UploadError> {
    load_with(root, &Leniency::kept())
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

/// The package in the directory `id` of `incoming`, if it can be judged with.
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
