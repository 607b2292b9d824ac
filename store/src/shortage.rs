//! Says why the store cannot write for now, so that clients are refused instead of waiting. A full
//! disk is left to `disk_space.rs`, because some writes go on then.

use std::error::Error;
use std::fs::File;
use std::io;
use std::sync::atomic::Ordering;

use rustix::io::Errno;
use supervision::Heartbeat;

use crate::Store;

/// Enough descriptors to open the database again and to commit.
const SPARE_DESCRIPTORS: usize = 32;

/// What keeps the store from writing. It recovers by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResourceShortage {
    /// The store's thread has waited for the disk for several seconds.
    #[error("the server's disk does not respond")]
    StalledDisk,
    /// The process or the host has reached its limit of open files.
    #[error("the server has too many open files")]
    Descriptors,
}

impl ResourceShortage {
    /// Returns the shortage that has caused an error.
    #[must_use]
    pub fn from_error(error: &(dyn Error + 'static)) -> Option<Self> {
        let cause: Option<&io::Error> = match error.downcast_ref() {
            Some(sled::Error::Io(cause)) => Some(cause),
            _ => error.downcast_ref(),
        };
        // Libraries that add a path to an error keep its text, but not its number.
        let is = |errno: Errno| {
            cause.is_some_and(|cause| cause.to_string().contains(&errno.to_string()))
        };
        match is(Errno::MFILE) || is(Errno::NFILE) {
            true => Some(Self::Descriptors),
            false => Self::from_error(error.source()?),
        }
    }
}

impl Store {
    /// Returns what keeps the store from writing now.
    #[must_use]
    pub fn shortage(&self) -> Option<ResourceShortage> {
        if self.shared.lacks_descriptors.load(Ordering::Relaxed) {
            return Some(ResourceShortage::Descriptors);
        }
        self.shared
            .beat
            .get()
            .is_some_and(Heartbeat::is_stalled)
            .then_some(ResourceShortage::StalledDisk)
    }

    /// Whether the disk explains that a write has timed out. A stall takes longer to be certain.
    #[must_use]
    pub fn waits_for_disk(&self) -> bool {
        self.shared
            .beat
            .get()
            .is_some_and(Heartbeat::waits_for_disk)
    }

    /// Waits for a write on behalf of a client.
    ///
    /// # Errors
    /// Fails as soon as the disk has stalled. The write can still take effect later.
    pub async fn await_unless_stalled<T>(
        &self,
        write: impl Future<Output = T>,
    ) -> Result<T, ResourceShortage> {
        let Some(beat) = self.shared.beat.get() else {
            return Ok(write.await);
        };
        tokio::select! {
            biased;
            result = write => Ok(result),
            () = beat.stalled() => Err(ResourceShortage::StalledDisk),
        }
    }
}

pub(crate) fn has_spare_descriptors() -> bool {
    let opened: io::Result<Vec<_>> = (0..SPARE_DESCRIPTORS)
        .map(|_| File::open("/dev/null"))
        .collect();
    opened
        .err()
        .and_then(|error| ResourceShortage::from_error(&error))
        .is_none()
}
