//! Limits the log that a start replays, by advancing sled's snapshot on a thread of its own.
//!
//! Reopening sled would write a snapshot too, but all requests would wait for as long as a start
//! takes, which grows with the store.
//!
//! **Invariants**: no read or commit waits for the thread or fails because of it. The log has a
//! commit number after the snapshot's position, where the inspection looks for it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Instant;

use crate::database::disk::Disk;
use crate::database::sled_files::{Log, SEGMENT_BYTES, advance_snapshot};

/// A snapshot takes time in proportion to the store, so the limit is at least this share of it.
const FILE_SHARE: u64 = 64;

/// Starts the thread when it is due, and stops it when dropped.
#[derive(Default)]
pub(crate) struct ReplayLimit {
    thread: Option<JoinHandle<()>>,
    /// The log position of the last attempt. One that has failed is not repeated at once.
    attempted: u64,
    must_stop: Arc<AtomicBool>,
}

impl ReplayLimit {
    /// Starts to advance the snapshot if the log after it is longer than `bytes`.
    pub(crate) fn enforce(&mut self, disk: &Arc<Disk>, bytes: u64) {
        let end = disk.before_last_commit.load(Ordering::Acquire) / SEGMENT_BYTES * SEGMENT_BYTES;
        let checkpoint = disk.checkpoint.lock().checkpoint;
        let unreplayed = end.saturating_sub(checkpoint.snapshot.max(self.attempted));
        let limit = bytes.max(checkpoint.log_bytes / FILE_SHARE);
        let is_running = |thread: &JoinHandle<()>| !thread.is_finished();
        if unreplayed <= limit || self.thread.as_ref().is_some_and(is_running) {
            return;
        }
        self.join();
        self.attempted = end;
        let disk = Arc::clone(disk);
        let must_stop = Arc::clone(&self.must_stop);
        let body = move || {
            let began = Instant::now();
            match advance(&disk, end, &|| must_stop.load(Ordering::Relaxed)) {
                Ok(()) => tracing::debug!(end, took = ?began.elapsed(), "advanced the snapshot"),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => warn(&error),
            }
        };
        let thread = std::thread::Builder::new().name("store-replay".to_owned());
        self.thread = thread.spawn(body).inspect_err(warn).ok();
    }

    /// Waits for the thread.
    pub(crate) fn join(&mut self) {
        if let Some(Err(_)) = self.thread.take().map(JoinHandle::join) {
            warn(&io::Error::other("its thread has panicked"));
        }
    }
}

impl Drop for ReplayLimit {
    fn drop(&mut self) {
        // The thread keeps sled's files open, and writes into their directory.
        self.must_stop.store(true, Ordering::Relaxed);
        self.join();
    }
}

/// Advances the snapshot and then the checkpoint to the last segment boundary up to `end`, which is
/// from [`Disk::before_last_commit`].
pub(crate) fn advance(disk: &Disk, end: u64, must_stop: &dyn Fn() -> bool) -> io::Result<()> {
    let position = advance_snapshot(&disk.dir, &Log::open(&disk.dir)?, end, must_stop)?;
    let mut file = disk.checkpoint.lock();
    file.checkpoint.snapshot = position;
    file.write()
}

fn warn(error: &io::Error) {
    tracing::warn!(%error, "failed to summarise the store's log; the next start may take longer");
}
