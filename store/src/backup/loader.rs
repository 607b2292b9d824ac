//! Fills a new database with rows, for a restore or a recovery.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use judging::ids::Timestamp;

use crate::StoreError;
use crate::database::Database;
use crate::database::checkpoint::{Checkpoint, Commit};
use crate::database::redo;
use crate::database::tables::{Table, Writes};
use crate::index::arrivals;
use crate::recovery::damage;
use crate::replica::history::RestoredRecord;
use crate::schema::codec::encode;
use crate::schema::keys;

const CACHE_BYTES: u64 = 16 << 20;
/// Rows are collected up to this size and then written and synced together.
const BATCH_BYTES: usize = 8 << 20;

/// A database that is being filled.
pub struct DatabaseLoader {
    dir: PathBuf,
    database: Database,
    batch: Writes,
    batch_bytes: usize,
}

impl DatabaseLoader {
    /// Creates a database in `dir`.
    ///
    /// # Errors
    /// [`StoreError`] if it cannot be written.
    pub fn create(dir: &Path) -> Result<Self, StoreError> {
        Ok(Self {
            dir: dir.to_owned(),
            database: Database::open(dir, CACHE_BYTES)?,
            batch: Writes::new(),
            batch_bytes: 0,
        })
    }

    /// Removes an incomplete database and its checkpoint, if they exist.
    pub(crate) fn discard(dir: &Path) -> Result<(), StoreError> {
        for removed in [
            fs::remove_file(Checkpoint::path(dir)),
            fs::remove_dir_all(dir),
        ] {
            match removed {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed.map_err(StoreError::file(dir))?,
            }
        }
        Ok(())
    }

    /// Adds rows that [`crate::ExportSink::rows`] has received. They must come in the same order.
    ///
    /// # Errors
    /// [`StoreError`] if they cannot be decoded or written.
    pub fn add_exported_rows(&mut self, rows: &[u8]) -> Result<(), StoreError> {
        redo::decode_rows(rows, |key, value| {
            self.put(key.to_vec(), value.map(<[u8]>::to_vec))
        })
    }

    /// Notes that the rows come from a backup to which the operator goes back now.
    ///
    /// # Errors
    /// [`StoreError`] if the note cannot be written.
    pub fn mark_restored(&mut self, now: Timestamp) -> Result<(), StoreError> {
        self.put(
            Table::Meta.key(keys::RESTORED),
            Some(encode(&RestoredRecord(now.0))?),
        )
    }

    /// Writes or removes a row.
    pub(crate) fn put(&mut self, key: Vec<u8>, value: Option<Vec<u8>>) -> Result<(), StoreError> {
        // The new database numbers its own commits.
        if key == Commit::key() {
            return Ok(());
        }
        self.batch_bytes += key.len() + value.as_ref().map_or(0, Vec::len);
        self.batch.insert(key, value);
        if self.batch_bytes < BATCH_BYTES {
            return Ok(());
        }
        self.batch_bytes = 0;
        self.database.load(std::mem::take(&mut self.batch))
    }

    /// Makes the database durable, and verifies that it opens.
    ///
    /// # Errors
    /// [`StoreError`] if it cannot be written.
    pub fn finish(self) -> Result<(), StoreError> {
        self.database.load(self.batch)?;
        arrivals::complete(&self.database)?;
        drop(self.database);
        // This also writes sled's snapshot, so that the first start does not read the whole log.
        Database::open(&self.dir, CACHE_BYTES).map(drop)
    }
}

/// A data directory that is being restored. No server starts on it before
/// [`RestoreGuard::complete`].
pub struct RestoreGuard {
    data: PathBuf,
    lock: File,
}

impl RestoreGuard {
    /// Locks and marks a data directory. It must be empty, missing, or left by an interrupted
    /// restore, in which case it is emptied.
    ///
    /// # Errors
    /// [`StoreError::NotEmpty`], [`StoreError::InUse`], or an error of the file system.
    pub fn begin(data: &Path) -> Result<Self, StoreError> {
        let marker = data.join(damage::RESTORING);
        let failed = StoreError::file(data);
        let is_usable = || Ok(marker.exists() || contents(data)?.is_empty());
        let ensure_usable = || match is_usable().map_err(&failed)? {
            true => Ok(()),
            false => Err(StoreError::NotEmpty {
                data: data.to_owned(),
            }),
        };
        // The first test keeps the lock file out of a directory that is refused.
        ensure_usable()?;
        let lock = crate::database::lock::lock_dir(data)?;
        ensure_usable()?;
        let restoring = Self {
            data: data.to_owned(),
            lock,
        };
        restoring.remove_contents().map_err(&failed)?;
        let marked = File::create(&marker).and_then(|_| File::open(data)?.sync_all());
        marked.map_err(&failed)?;
        Ok(restoring)
    }

    /// Makes everything that was written durable, and lets servers use the directory.
    ///
    /// # Errors
    /// If the file system fails.
    pub fn complete(&self) -> io::Result<()> {
        rustix::fs::syncfs(&self.lock)?;
        fs::remove_file(self.data.join(damage::RESTORING))?;
        File::open(&self.data)?.sync_all()
    }

    /// Leaves the directory empty after a failure.
    ///
    /// # Errors
    /// If the file system fails. The directory stays marked then.
    pub fn abort(self) -> io::Result<()> {
        self.remove_contents()?;
        fs::remove_file(self.data.join("lock"))?;
        self.complete()
    }

    fn remove_contents(&self) -> io::Result<()> {
        for path in contents(&self.data)? {
            if path.symlink_metadata()?.is_dir() {
                fs::remove_dir_all(path)?;
            } else {
                fs::remove_file(path)?;
            }
        }
        Ok(())
    }
}

/// The entries of a directory, without those that an empty data directory may have.
fn contents(data: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(data) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut paths = entries
        .map(|entry| Ok(entry?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    let ignored = ["lock", "lost+found", damage::RESTORING];
    paths.retain(|path| !ignored.iter().any(|name| path.ends_with(name)));
    Ok(paths)
}
