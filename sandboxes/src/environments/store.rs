//! The directory of environments, which `gavel env` writes and running servers follow.
//!
//! `index.json` lists the environments and is replaced atomically. `builds/` has their files and is
//! mounted in sandboxes, where it cannot be listed. `archives/` has them as they are sent.
//!
//! **Invariants:** a server holds a shared lock on the index that it offers, so a writer can tell
//! when its change is in effect. A build is deleted only if the index does not name it and nobody
//! holds its file in `locks/`.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use super::built::{Archive, Environment, MOUNT_POINT};
use super::list::EnvironmentList;
use crate::root::Bind;

/// How long files are kept for the judgements and the transfers that have started with them.
pub const GRACE_PERIOD: Duration = Duration::from_hours(1);

const INDEX: &str = "index.json";
/// The file in `locks/` that a server holds if it stores the changes of the directory.
const STORING_SERVER: &str = "storing-server";
const FORMAT: u32 = 1;

/// A directory of environments.
#[derive(Clone, Debug)]
pub struct EnvironmentStore {
    directory: PathBuf,
}

/// The list of environments at one time.
#[derive(Debug)]
pub struct EnvironmentIndex {
    /// The environments, sorted by name.
    pub environments: Vec<Environment>,
    removed: BTreeMap<String, u64>,
    file: File,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    format: u32,
    environments: Vec<Environment>,
    #[serde(default)]
    removed: BTreeMap<String, u64>,
}

impl EnvironmentList {
    /// Returns the content of an index with this list.
    ///
    /// # Errors
    /// Fails if a path is not UTF-8.
    pub fn to_index_json(&self) -> io::Result<Vec<u8>> {
        let stored = Stored {
            format: FORMAT,
            environments: self.environments.clone(),
            removed: self.removed.clone(),
        };
        Ok(serde_json::to_vec_pretty(&stored)?)
    }
}

impl EnvironmentIndex {
    /// Returns a copy of its contents.
    #[must_use]
    pub fn to_list(&self) -> EnvironmentList {
        EnvironmentList {
            revision: 0,
            environments: self.environments.clone(),
            removed: self.removed.clone(),
        }
    }

    /// Waits until all servers have replaced this index by a newer one. Returns whether they have.
    #[must_use]
    pub fn wait_until_unused(self, timeout: Duration) -> bool {
        let start = Instant::now();
        while self.file.try_lock().is_err() {
            if start.elapsed() > timeout {
                return false;
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        true
    }
}

impl EnvironmentStore {
    /// Opens a store, and creates it if necessary.
    ///
    /// # Errors
    /// Fails if the directory cannot be created.
    pub fn open(directory: &Path) -> io::Result<Self> {
        for (name, mode) in [("", 0o755), ("locks", 0o755), ("builds", 0o711)] {
            create_directory(&directory.join(name), mode)?;
        }
        open_or_create(&directory.join(INDEX))?;
        Ok(Self {
            directory: directory.canonicalize()?,
        })
    }

    /// Returns the store in a directory that has an index. It creates nothing.
    #[must_use]
    pub fn existing(directory: &Path) -> Option<Self> {
        let directory = directory.canonicalize().ok()?;
        directory.join(INDEX).exists().then_some(Self { directory })
    }

    /// Returns the store's absolute path.
    #[must_use]
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Returns the directory that has a subdirectory for each build.
    #[must_use]
    pub fn builds_dir(&self) -> PathBuf {
        self.directory.join("builds")
    }

    /// Whether the build of an environment is here.
    #[must_use]
    pub fn has_build(&self, environment: &Environment) -> bool {
        let build = environment.build.as_ref();
        build.is_some_and(|build| self.builds_dir().join(&build.directory).is_dir())
    }

    /// Makes a complete directory durable as the build `name`, unless that is here already. Returns
    /// the lock of [`Self::pin_build`].
    ///
    /// # Errors
    /// Fails if it cannot be moved.
    pub fn publish_build(&self, complete: &Path, name: &str) -> io::Result<File> {
        // After a power cut, no build may have files that are empty.
        rustix::fs::syncfs(File::open(complete)?)?;
        let _writing = self.lock()?;
        let pinned = self.pin_build(name)?;
        let path = self.builds_dir().join(name);
        if !path.exists() {
            fs::rename(complete, path)?;
            File::open(self.builds_dir())?.sync_all()?;
        }
        Ok(pinned)
    }

    /// Returns the directory of the archives, which may not exist yet.
    #[must_use]
    pub fn archives_dir(&self) -> PathBuf {
        self.directory.join("archives")
    }

    /// Returns the path for an archive, and creates its directory.
    ///
    /// # Errors
    /// Fails if its hash is invalid, or the directory cannot be created.
    pub fn archive_path(&self, archive: &Archive) -> io::Result<PathBuf> {
        let hash = blake3::Hash::from_hex(&archive.hash).map_err(io::Error::other)?;
        create_directory(&self.archives_dir(), 0o700)?;
        Ok(self.archives_dir().join(hash.to_string()))
    }

    /// Whether an archive is here.
    #[must_use]
    pub fn has_archive(&self, archive: &Archive) -> bool {
        self.archive_path(archive).is_ok_and(|path| path.is_file())
    }

    /// Creates a temporary file among the archives.
    ///
    /// # Errors
    /// Fails if it cannot be created.
    pub fn new_archive(&self) -> io::Result<NamedTempFile> {
        create_directory(&self.archives_dir(), 0o700)?;
        let file = NamedTempFile::new_in(self.archives_dir())?;
        file.as_file()
            .set_permissions(Permissions::from_mode(0o644))?;
        Ok(file)
    }

    /// Returns the bind mount that shows present and future builds in a sandbox.
    #[must_use]
    pub fn bind_mount(&self) -> Bind {
        Bind {
            host: self.builds_dir(),
            inside: MOUNT_POINT.into(),
            is_directory: true,
        }
    }

    /// Reads the index.
    ///
    /// # Errors
    /// Fails if it is unreadable, damaged or from a later version. The message names the file.
    pub fn read_index(&self) -> io::Result<EnvironmentIndex> {
        let path = self.directory.join(INDEX);
        read_index(&path).map_err(|error| io::Error::other(format!("{}: {error}", path.display())))
    }

    /// Whether the index has been replaced since `index` was read.
    #[must_use]
    pub fn has_changed(&self, index: &EnvironmentIndex) -> bool {
        let now = fs::metadata(self.directory.join(INDEX));
        matches!((now, index.file.metadata()), (Ok(now), Ok(old)) if now.ino() != old.ino())
    }

    /// Excludes other writers of the index until the file is dropped.
    ///
    /// # Errors
    /// Fails if the lock cannot be taken.
    pub fn lock(&self) -> io::Result<File> {
        let directory = File::open(&self.directory)?;
        directory.lock()?;
        Ok(directory)
    }

    /// Replaces the index durably. The caller holds [`Self::lock`].
    ///
    /// # Errors
    /// Fails if it cannot be written.
    pub fn write_index(&self, list: &EnvironmentList) -> io::Result<()> {
        let mut file = NamedTempFile::new_in(&self.directory)?;
        file.write_all(&list.to_index_json()?)?;
        file.as_file()
            .set_permissions(Permissions::from_mode(0o644))?;
        file.as_file().sync_all()?;
        file.persist(self.directory.join(INDEX))?;
        File::open(&self.directory)?.sync_all()
    }

    /// Protects a build from [`Self::delete_unused_files`] until the file is dropped.
    ///
    /// # Errors
    /// Fails if the lock cannot be taken.
    pub fn pin_build(&self, build: &str) -> io::Result<File> {
        let file = open_or_create(&self.directory.join("locks").join(build))?;
        file.lock_shared()?;
        Ok(file)
    }

    /// Makes [`Self::has_storing_server`] true until the file is dropped.
    ///
    /// # Errors
    /// Fails if the lock cannot be taken.
    pub fn mark_storing_server(&self) -> io::Result<File> {
        self.pin_build(STORING_SERVER)
    }

    /// Whether a running server stores the changes of this directory. The caller holds
    /// [`Self::lock`].
    #[must_use]
    pub fn has_storing_server(&self) -> bool {
        let file = File::open(self.directory.join("locks").join(STORING_SERVER));
        file.is_ok_and(|file| file.try_lock().is_err())
    }

    /// Deletes the builds and archives that nobody uses, also those of interrupted installations.
    ///
    /// # Errors
    /// Fails if one cannot be deleted.
    pub fn delete_unused_files(&self) -> io::Result<()> {
        let _writing = self.lock()?;
        let listed = self.read_index()?.environments;
        for entry in fs::read_dir(self.builds_dir())? {
            let name = entry?.file_name();
            let mut builds = listed.iter().flat_map(|environment| &environment.build);
            let lock = self.directory.join("locks").join(&name);
            if !builds.any(|build| name == build.directory.as_str())
                && File::open(&lock).is_ok_and(|file| file.try_lock().is_ok())
            {
                fs::remove_dir_all(self.builds_dir().join(name))?;
                fs::remove_file(lock)?;
            }
        }
        for entry in fs::read_dir(self.archives_dir()).into_iter().flatten() {
            let entry = entry?;
            let mut archives = listed.iter().flat_map(|environment| &environment.archive);
            let age = entry.metadata()?.modified()?.elapsed().unwrap_or_default();
            if age > GRACE_PERIOD && !archives.any(|it| entry.file_name() == it.hash.as_str()) {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    }
}

fn read_index(path: &Path) -> io::Result<EnvironmentIndex> {
    let file = File::open(path)?;
    file.lock_shared()?;
    let text = io::read_to_string(&file)?;
    let mut index = EnvironmentIndex {
        environments: Vec::new(),
        removed: BTreeMap::new(),
        file,
    };
    if !text.is_empty() {
        let stored: Stored = serde_json::from_str(&text)?;
        if stored.format != FORMAT {
            return Err(io::Error::other("a later version of Gavel wrote it"));
        }
        index.environments = stored.environments;
        index.removed = stored.removed;
    }
    Ok(index)
}

/// Root gives a new directory to the owner of its parent, who may be the user of the server.
fn create_directory(path: &Path, mode: u32) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    fs::create_dir_all(path)?;
    if rustix::process::geteuid().is_root() {
        let parent = path.join("..").metadata()?;
        // Some file systems have no owners.
        let _ = std::os::unix::fs::chown(path, Some(parent.uid()), Some(parent.gid()));
    }
    fs::set_permissions(path, Permissions::from_mode(mode))
}

/// A new file is world-readable, because `gavel env` and the server may run as different users.
fn open_or_create(path: &Path) -> io::Result<File> {
    match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let file = File::options().create(true).append(true).open(path)?;
            file.set_permissions(Permissions::from_mode(0o644))?;
            Ok(file)
        }
        opened => opened,
    }
}
