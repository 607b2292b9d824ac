//! The errors of the store, and their classification.

use std::io;
use std::path::{Path, PathBuf};

use crate::CodecError;
use crate::bucket::BucketError;
use crate::disk_space;

/// An error of the store.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A directory cannot be created, opened or synced.
    #[error("failed to prepare directory {path}")]
    Directory {
        /// The directory.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// Another process uses the data directory.
    #[error("data directory {path} is in use by another process")]
    InUse {
        /// The data directory.
        path: PathBuf,
    },
    /// A file of the store cannot be read or written.
    #[error("failed to access {path}")]
    File {
        /// The file or its directory.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The store has lost data or has changed on disk.
    #[error(
        "the store in {data} is damaged: {reason}. Nothing was deleted. Run `gavel admin recover \
         --data {}` while the server is stopped, or restore a backup",
        judging::shell::quote(.data)
    )]
    Damaged {
        /// The data directory.
        data: PathBuf,
        /// A description of the damage.
        reason: String,
    },
    /// A restore or a recovery did not finish.
    #[error("{data} is incomplete: run `gavel admin {command} --data {}` again", judging::shell::quote(.data))]
    Interrupted {
        /// The data directory.
        data: PathBuf,
        /// The subcommand that was interrupted.
        command: &'static str,
    },
    /// The directory is not a data directory.
    #[error("{data} has no store: name the server's data directory with --data")]
    NoStore {
        /// The directory.
        data: PathBuf,
    },
    /// A restore cannot set an entry of the data directory aside.
    #[error("a restore cannot replace {path}: {reason}")]
    NotReplaceable {
        /// The entry.
        path: PathBuf,
        /// The cause and the remedy.
        reason: &'static str,
    },
    /// Only one export runs at a time.
    #[error("another backup or check of this server is running")]
    ExportRunning,
    /// A compaction cannot be done now. The store is unchanged.
    #[error("the store was not compacted: {0}")]
    Compaction(&'static str),
    /// The disk has no room for a compaction. The store is unchanged.
    #[error(
        "the store was not compacted: a copy of the rows in use needs about {:.1} MiB, and the \
         disk has {:.1} MiB for it; delete more data or free some space",
        mebibytes(*.copy_bytes),
        mebibytes(*.room_bytes)
    )]
    NoRoomForCompaction {
        /// The estimated size of the new database.
        copy_bytes: u64,
        /// The disk space that a compaction may use.
        room_bytes: u64,
    },
    /// The receiver of an export has failed, or its temporary file has.
    #[error("failed to write the export")]
    Export(#[source] io::Error),
    /// A peer's snapshot or a write into sled has failed.
    #[error("database is broken: {0}")]
    Broken(String),

    /// Reading the database failed.
    #[error("failed to read from the database")]
    Read(#[source] sled::Error),
    /// sled has panicked on a page.
    #[error("the database panicked: {0}")]
    SledPanic(String),
    /// Writing the database failed.
    #[error("failed to write to the database")]
    Write(#[source] sled::Error),
    /// Syncing to disk failed.
    #[error("failed to sync to disk")]
    Sync(#[source] io::Error),
    /// An artifact cannot be read or written.
    #[error("failed to access artifact {path}")]
    Artifact {
        /// The artifact's file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// An artifact's content does not match its name.
    #[error("content of artifact {path} does not match its name")]
    ArtifactContent {
        /// The artifact's file.
        path: PathBuf,
    },
    /// The content is in the object store, which cannot be used now.
    #[error("the object store is unavailable")]
    ObjectStore(#[from] BucketError),
    /// A record cannot be encoded or decoded.
    #[error("failed to decode a record")]
    Codec(#[from] CodecError),
    /// The store thread cannot be spawned.
    #[error("failed to start the store thread")]
    Thread(#[source] io::Error),
    /// The store is closed, or restarting after a failure.
    #[error("store is not open")]
    NotOpen,
}

fn mebibytes(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

impl StoreError {
    /// Wraps I/O errors of a path.
    pub(crate) fn file(path: &Path) -> impl Fn(io::Error) -> Self + '_ {
        move |source| Self::File {
            path: path.to_owned(),
            source,
        }
    }

    /// Reports damage in `part`, a directory directly below the data directory.
    pub(crate) fn damaged(part: &Path, reason: impl Into<String>) -> Self {
        Self::Damaged {
            data: part.parent().unwrap_or(part).to_owned(),
            reason: reason.into(),
        }
    }

    /// Describes the damage if sled has met a page that it cannot read.
    pub(crate) fn unreadable_page(&self) -> Option<String> {
        let is_bad_block =
            |error: &io::Error| error.raw_os_error() == Some(rustix::io::Errno::IO.raw_os_error());
        let is_damage = match self {
            Self::Read(sled::Error::Io(error)) if is_bad_block(error) => true,
            Self::SledPanic(text) => {
                return Some(format!("a page of the database cannot be read ({text})"));
            }
            Self::Read(error) | Self::Write(error) => match error {
                sled::Error::Corruption { .. } => true,
                sled::Error::Io(error) => error.kind() == io::ErrorKind::UnexpectedEof,
                _ => false,
            },
            _ => false,
        };
        is_damage.then(|| "a page of the database cannot be read".to_owned())
    }

    /// Whether the error was caused by a full disk.
    pub(crate) fn is_disk_full(&self) -> bool {
        match self {
            Self::Directory { source, .. }
            | Self::File { source, .. }
            | Self::Artifact { source, .. }
            | Self::Sync(source)
            | Self::Read(sled::Error::Io(source))
            | Self::Write(sled::Error::Io(source)) => disk_space::is_disk_full(source),
            _ => false,
        }
    }

    /// Whether the error concerns a single damaged or missing record or artifact, rather than the
    /// whole store.
    #[must_use]
    pub fn affects_only_one_record(&self) -> bool {
        match self {
            Self::ArtifactContent { .. } | Self::Codec(_) => true,
            Self::Artifact { source, .. } => {
                let is_lost = source.kind() == io::ErrorKind::NotFound;
                is_lost || source.raw_os_error() == Some(rustix::io::Errno::IO.raw_os_error())
            }
            _ => false,
        }
    }
}

/// An error while appending to or reading from the event log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LogError {
    /// The log's queue is full, or the log is draining or restarting. The caller can retry.
    #[error("the event log is busy")]
    Busy,
    /// The operation failed. The events may or may not have been stored.
    #[error("the event log failed: {0}")]
    Failed(String),
    /// The broker takes no message of this size. Nothing was stored, and a retry cannot help.
    #[error("the event is too large for the broker")]
    TooLarge,
}

impl From<crate::ResourceShortage> for LogError {
    fn from(shortage: crate::ResourceShortage) -> Self {
        Self::Failed(shortage.to_string())
    }
}
