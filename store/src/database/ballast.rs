//! Disk space that the store occupies in advance, so that it can still commit a verdict or a
//! deletion after another program has filled the disk.
//!
//! **Invariant**: the space belongs to a file without a name. It is freed when the store thread
//! fails or the process ends, which leaves room to open the database again.

use std::fs::File;

use rustix::fs::{FallocateFlags, fallocate};

use crate::StoreConfig;
use crate::disk_space::{self, FreeSpace};

/// Half of the reserve, in addition to it.
pub(crate) struct Ballast<'a> {
    config: &'a StoreConfig,
    file: Option<File>,
    /// Whether it was last taken from a disk with plenty of room.
    is_whole: bool,
    is_lent: bool,
}

impl<'a> Ballast<'a> {
    pub(crate) fn new(config: &'a StoreConfig) -> Self {
        Self {
            config,
            file: None,
            is_whole: false,
            is_lent: false,
        }
    }

    /// Frees the space for a write on a full disk. Takes it back when the writes are over, so that
    /// the other program does not get it.
    pub(crate) fn adjust(&mut self, free_space: FreeSpace, will_write: bool) {
        match free_space {
            FreeSpace::None if will_write => {
                self.is_lent |= self.file.take().is_some();
                self.is_whole = false;
            }
            FreeSpace::Plenty if !self.is_whole => self.take(free_space),
            _ if self.is_lent && !will_write => self.take(free_space),
            _ => {}
        }
    }

    /// Blocks while the file system is frozen, so that an idle store shows the stall too. An empty
    /// write causes no I/O.
    pub(crate) fn await_disk(&self) {
        if let Some(file) = &self.file {
            let _ = rustix::io::write(file, &[]);
        }
    }

    fn take(&mut self, free_space: FreeSpace) {
        (self.file, self.is_whole, self.is_lent) = (None, free_space == FreeSpace::Plenty, false);
        let dir = &self.config.dir;
        let space = disk_space::free_and_reserved(dir, self.config.reserve_bytes);
        let bytes = space.map_or(0, |(free, reserved)| free.min(reserved / 2));
        if bytes == 0 {
            return;
        }
        let taken = tempfile::tempfile_in(dir).and_then(|file| {
            let file = &*self.file.insert(file);
            Ok(fallocate(file, FallocateFlags::empty(), 0, bytes)?)
        });
        if let Err(error) = taken {
            tracing::debug!(%error, "failed to set disk space aside");
        }
    }
}
