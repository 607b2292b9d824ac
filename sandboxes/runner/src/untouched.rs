//! Detects with one `fstat` that programs left a work directory unchanged, to avoid listing and
//! resetting it.
//!
//! Any change to a directory or its list of entries sets its ctime to the current time, and
//! programs cannot set the ctime to anything else (inode(7)). The directory is therefore unchanged
//! if its ctime equals the recorded one and precedes the start of the first program. The clock
//! ticks only every few milliseconds. If a program starts in the same tick as the last change, the
//! check is inconclusive and the directory has to be listed.

use std::io::Result;
use std::os::fd::RawFd;

use crate::{files, sys};

/// Seconds and nanoseconds.
type Moment = (i64, i64);

/// The timestamps of a directory that a program can change.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Times {
    changed: Moment,
    accessed: Moment,
}

/// The recorded timestamps of one work directory.
pub(crate) struct Untouched {
    /// The ctime and atime when the directory was last known to be empty and reset.
    seen: Option<Times>,
    /// When the first program after that started.
    since: Option<Moment>,
}

fn look(directory: RawFd) -> Result<Times> {
    let stat = sys::fstat(directory)?;
    Ok(Times {
        changed: (stat.st_ctime, stat.st_ctime_nsec),
        accessed: (stat.st_atime, stat.st_atime_nsec),
    })
}

impl Untouched {
    /// Resets a new, empty directory. Sandboxes are created in advance, so the clock has ticked by
    /// the time the first program starts.
    pub(crate) fn of_empty(directory: RawFd) -> Result<Self> {
        files::make_plain(directory)?;
        Ok(Self {
            seen: Some(look(directory)?),
            since: None,
        })
    }

    /// Records that a program is about to start.
    pub(crate) fn begin(&mut self) {
        self.since.get_or_insert_with(sys::coarse_time);
    }

    /// Discards the recorded timestamps, because the worker itself changes the directory.
    pub(crate) fn forget(&mut self) {
        self.seen = None;
    }

    /// Records that the directory is now empty and reset.
    pub(crate) fn remember(&mut self, directory: RawFd) -> Result<()> {
        self.seen = Some(look(directory)?);
        self.since = None;
        Ok(())
    }

    /// Whether the directory is certainly unchanged.
    pub(crate) fn holds(&mut self, directory: RawFd) -> Result<bool> {
        let (Some(seen), Some(since)) = (self.seen, self.since) else {
            return Ok(false);
        };
        let holds = seen.changed < since && look(directory)? == seen;
        if holds {
            self.since = None;
        }
        Ok(holds)
    }
}
