//! The store: sled, folded from the log of facts. One thread writes, everybody reads.
//!
//! **Invariants**: an append resolves only after its batch survived an fdatasync; event, state and offset are one
//! transaction; nothing is read that is not durable; a panic of the store thread costs the appends in flight (they are answered
//! [`crate::event_log::LogError::Failed`]), never what was acknowledged.

mod arrivals;
mod artifacts;
mod blobs;
mod broken;
mod bundles;
mod codec;
mod convert;
mod database;
mod deferred;
mod disk;
mod excuses;
mod expiry;
mod fold;
mod followers;
#[cfg(test)]
mod golden;
mod groups;
mod intake;
mod keys;
mod layer;
mod news;
mod pages;
mod queries;
mod reads;
mod recent;
mod record_sets;
mod records;
mod redo;
mod replica;
mod retention;
mod rows;
mod rush;
#[cfg(test)]
pub(crate) mod samples;
mod snapshot;
#[cfg(test)]
mod tests;
mod unlogged;
mod views;
mod writer;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use judging::ids::JudgementId;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, watch};

pub(crate) use artifacts::Found;
pub use codec::CodecError;
pub(crate) use convert::content_of;
pub use deferred::Deferral;
pub use replica::{Aside, Folded, Position, Replicated};
pub(crate) use retention::Retire;
pub use views::{
    ContestEntry, Filter, Known, Page, PendingJudgement, Phase, State, SubmissionView,
    VerdictSummary,
};

use crate::clock::Clock;
use crate::event_log::EmbeddedEventLog;
use crate::room;
use crate::supervision::Supervision;
use artifacts::Artifacts;
use database::{Database, Opened};
use excuses::Excuses;
use intake::Intake;
use recent::Recent;

/// Where the store lives and what it may use.
#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// The data directory: the database in `store/`, artifacts in `artifacts/`.
    pub dir: PathBuf,
    /// Cache of the database. Its real use of memory is about twice this.
    pub cache_bytes: u64,
    /// Bytes of commits that sled takes over at once. Of many commits it writes each page once, and what has gone meanwhile never.
    pub redo_bytes: u64,
    /// Bytes of the disk that are kept for the verdicts of what was accepted; of a small disk a twentieth.
    pub reserve_bytes: u64,
}

impl StoreConfig {
    /// The defaults: 4 MiB of cache, so that an idle server stays small; the kernel caches the file anyway.
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self {
            dir: dir.into(),
            cache_bytes: 4 << 20,
            redo_bytes: 4 << 20,
            reserve_bytes: room::RESERVE,
        }
    }
}

/// What failed in the store.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A directory cannot be made, opened or synced.
    #[error("failed to prepare directory {path}")]
    Directory {
        /// Which one.
        path: PathBuf,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// Another process uses the data directory.
    #[error("data directory {path} is in use by another process")]
    InUse {
        /// Which one.
        path: PathBuf,
    },
    /// The database cannot be used, and an empty one neither.
    #[error("database is broken: {0}")]
    Broken(String),
    /// A snapshot is of a replica that has read no further than this store.
    #[error("the snapshot goes no further than what is here")]
    Behind,
    /// Reading the database failed.
    #[error("failed to read from the database")]
    Read(#[source] sled::Error),
    /// Writing the database failed.
    #[error("failed to write to the database")]
    Write(#[source] sled::Error),
    /// The disk did not confirm.
    #[error("failed to sync to disk")]
    Sync(#[source] std::io::Error),
    /// An artifact cannot be read or written.
    #[error("failed to access artifact {path}")]
    Artifact {
        /// Which one.
        path: PathBuf,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// An artifact's content does not match its name.
    #[error("content of artifact {path} does not match its name")]
    ArtifactContent {
        /// Which one.
        path: PathBuf,
    },
    /// A record makes no sense.
    #[error("failed to decode a record")]
    Codec(#[from] CodecError),
    /// The operating system refused the store thread.
    #[error("failed to start the store thread")]
    Thread(#[source] std::io::Error),
    /// The store is closed, or restarting after a failure.
    #[error("store is not open")]
    NotOpen,
}

impl StoreError {
    /// Whether it failed for nothing but room on the disk.
    fn is_disk_full(&self) -> bool {
        match self {
            Self::Directory { source, .. }
            | Self::Artifact { source, .. }
            | Self::Sync(source)
            | Self::Read(sled::Error::Io(source))
            | Self::Write(sled::Error::Io(source)) => room::is_lacking(source),
            _ => false,
        }
    }

    /// Whether it is about one record or artifact, which is damaged or missing, and not about the store.
    #[must_use]
    pub fn is_of_a_record(&self) -> bool {
        match self {
            Self::ArtifactContent { .. } | Self::Codec(_) => true,
            Self::Artifact { source, .. } => {
                let is_lost = source.kind() == std::io::ErrorKind::NotFound;
                is_lost || source.raw_os_error() == Some(rustix::io::Errno::IO.raw_os_error())
            }
            _ => false,
        }
    }
}

/// The handle to read the store; cheap to clone.
#[derive(Clone)]
pub struct Store {
    pub(crate) shared: Arc<Shared>,
}

/// What the store thread and its readers share.
pub(crate) struct Shared {
    config: StoreConfig,
    moved_aside: Option<PathBuf>,
    /// `None` while it restarts and after it was closed.
    database: RwLock<Option<Database>>,
    artifacts: Artifacts,
    intake: Intake,
    recent: Recent,
    /// The newest durable sequence number.
    durable: watch::Sender<u64>,
    /// Counts changes of records.
    records: watch::Sender<u64>,
    /// Notified after each group commit.
    wakes: Mutex<Vec<Arc<Notify>>>,
    clock: Arc<dyn Clock>,
    supervision: Supervision,
    /// How often the store thread began.
    begun: AtomicU64,
    /// Whether the disk has room for more submissions.
    has_room: AtomicBool,
    /// Whether the store was closed for want of it.
    ran_full: AtomicBool,
    excuses: Excuses,
    /// Judgements that other machines are at.
    begun_elsewhere: unlogged::BegunElsewhere,
    /// Content that was kept a moment ago, before anything names it.
    kept: unlogged::Kept,
    lock: Mutex<Option<File>>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

/// So long a start waits for room on the disk: who starts a server again and again then does not take it for one that always fails.
const ROOM_PATIENCE: Duration = Duration::from_secs(10);

fn open_with_room(config: &StoreConfig, stamp: i64) -> Result<Opened, StoreError> {
    let began = Instant::now();
    loop {
        match Database::open(&config.dir.join("store"), config.cache_bytes, stamp) {
            Err(error) if error.is_disk_full() && began.elapsed() < ROOM_PATIENCE => {
                tracing::error!("the disk is full: waiting for room to open the store");
                std::thread::sleep(Duration::from_secs(1));
            }
            opened => return opened,
        }
    }
}

impl Store {
    /// Opens the store in `config.dir` and starts its thread under `supervision`.
    ///
    /// A database that is broken is moved aside as `store.corrupt-<timestamp>` with a loud error, and an empty one is opened.
    ///
    /// # Errors
    /// [`StoreError`] when the directory cannot be used or another process holds it.
    pub fn open(
        config: StoreConfig,
        supervision: &Supervision,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, StoreError> {
        let lock = writer::lock_dir(&config.dir)?;
        let stamp = clock.now().0;
        let opened = open_with_room(&config, stamp)?;
        arrivals::complete(&opened.database)?;
        let artifacts = Artifacts::open(config.dir.join("artifacts"))?;
        let excuses = Excuses::open(&config.dir);
        let kept = unlogged::Kept::new(&opened.database)?;
        let shared = Arc::new(Shared {
            durable: watch::Sender::new(writer::applied(&opened.database)?),
            database: RwLock::new(Some(opened.database)),
            artifacts,
            records: watch::Sender::new(0),
            intake: Intake::default(),
            recent: Recent::default(),
            wakes: Mutex::default(),
            clock,
            supervision: supervision.clone(),
            begun: AtomicU64::new(0),
            has_room: AtomicBool::new(true),
            ran_full: AtomicBool::new(false),
            excuses,
            begun_elsewhere: unlogged::BegunElsewhere::default(),
            kept,
            lock: Mutex::new(Some(lock)),
            thread: Mutex::default(),
            moved_aside: opened.moved_aside,
            config,
        });
        let own = Arc::clone(&shared);
        let body = move |beat: &crate::supervision::Beat| writer::run(&own, beat);
        let thread = supervision
            .supervise_thread("store", body)
            .map_err(StoreError::Thread)?;
        *shared.thread.lock() = Some(thread);
        Ok(Self { shared })
    }

    /// The log that this store is the fold of.
    #[must_use]
    pub fn log(&self) -> EmbeddedEventLog {
        EmbeddedEventLog::new(Arc::clone(&self.shared))
    }

    /// Whether the disk has room for more submissions; verdicts have a reserve.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.shared.has_room.load(Ordering::Relaxed)
    }

    /// Has what `hand_in` appends written in as few commits as their bounds allow. It must not wait for any.
    pub fn together<T>(&self, hand_in: impl FnOnce() -> T) -> T {
        self.shared.intake.gather(hand_in)
    }

    /// Notes that this process is asked to end: the attempts that end with it are no submission's fault.
    pub fn excuse(&self) {
        self.shared.excuses.keep();
    }

    /// How many attempts of a judgement ended only because the program was asked to.
    pub(crate) fn excused(&self, judgement: JudgementId) -> u32 {
        self.shared.excuses.of(judgement)
    }

    /// Writes what waits, closes the database and releases the directory. Blocks; later appends are refused, reads fail.
    pub fn close(&self) {
        self.shared.intake.close();
        if let Some(thread) = self.shared.thread.lock().take()
            && thread.join().is_err()
        {
            tracing::error!("the store thread ended in a panic");
        }
        self.shared.excuses.end();
        drop(self.shared.database.write().take());
        drop(self.shared.lock.lock().take());
    }

    /// Where a broken database was moved to when this store was opened; somebody must be told.
    #[must_use]
    pub fn moved_aside(&self) -> Option<&Path> {
        self.shared.moved_aside.as_deref()
    }

    /// The clock that its records are stamped by.
    pub fn clock(&self) -> &dyn Clock {
        &*self.shared.clock
    }

    /// Adds a notification that is given after each group commit.
    pub(crate) fn add_wake(&self, wake: Arc<Notify>) {
        self.shared.wakes.lock().push(wake);
    }
}
