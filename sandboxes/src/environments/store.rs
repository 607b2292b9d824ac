//! The directory of environments, which `gavel env` writes and running servers follow.
//!
//! `index.json` lists the environments and is replaced atomically. `builds/` has their files and is
//! mounted in sandboxes, where it cannot be listed.
//!
//! **Invariants:** a server holds a shared lock on the index that it offers, so a writer can tell
//! when its change is in effect. A build is deleted only if the index does not name it and nobody
//! holds its file in `locks/`.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::recipe::{Environment, MOUNT_POINT};
use crate::root::Bind;

const INDEX: &str = "index.json";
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
    file: File,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    format: u32,
    environments: Vec<Environment>,
}

impl EnvironmentIndex {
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
            let path = directory.join(name);
            if !path.is_dir() {
                fs::create_dir_all(&path)?;
                fs::set_permissions(&path, Permissions::from_mode(mode))?;
            }
        }
        open_or_create(&directory.join(INDEX))?;
        Ok(Self {
            directory: directory.canonicalize()?,
        })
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
    pub fn write_index(&self, mut environments: Vec<Environment>) -> io::Result<()> {
        environments.sort_by(|one, other| one.recipe.name.cmp(&other.recipe.name));
        let stored = Stored {
            format: FORMAT,
            environments,
        };
        let mut file = tempfile::NamedTempFile::new_in(&self.directory)?;
        file.write_all(&serde_json::to_vec_pretty(&stored)?)?;
        file.as_file()
            .set_permissions(Permissions::from_mode(0o644))?;
        file.as_file().sync_all()?;
        file.persist(self.directory.join(INDEX))?;
        File::open(&self.directory)?.sync_all()
    }

    /// Protects a build from [`Self::delete_unused_builds`] until the file is dropped.
    ///
    /// # Errors
    /// Fails if the lock cannot be taken.
    pub fn pin_build(&self, build: &str) -> io::Result<File> {
        let file = open_or_create(&self.directory.join("locks").join(build))?;
        file.lock_shared()?;
        Ok(file)
    }

    /// Deletes the builds that nobody uses, including those of interrupted installations.
    ///
    /// # Errors
    /// Fails if one cannot be deleted.
    pub fn delete_unused_builds(&self) -> io::Result<()> {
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
        Ok(())
    }
}

fn read_index(path: &Path) -> io::Result<EnvironmentIndex> {
    let file = File::open(path)?;
    file.lock_shared()?;
    let text = io::read_to_string(&file)?;
    let mut environments = Vec::new();
    if !text.is_empty() {
        let stored: Stored = serde_json::from_str(&text)?;
        if stored.format != FORMAT {
            return Err(io::Error::other("a later version of Gavel wrote it"));
        }
        environments = stored.environments;
    }
    Ok(EnvironmentIndex { environments, file })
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
