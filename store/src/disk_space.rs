//! Checks free disk space. Judging an accepted submission needs more writes, so new submissions are
//! refused before the disk is full.

use std::error::Error;
use std::io;
use std::path::Path;

/// The bytes reserved for the verdicts of accepted submissions, capped at a twentieth of the disk.
pub const RESERVE_BYTES: u64 = 128 << 20;
/// The same for inodes, on file systems that have a fixed number.
const RESERVED_INODES: u64 = 1024;

/// The free space relative to the reserve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FreeSpace {
    /// Too little to open a database, which must write before it can be read.
    None,
    /// Only enough to finish the accepted submissions.
    Little,
    /// Enough to accept new submissions.
    Plenty,
}

/// Compares the free space on the disk of `dir` with `reserve`. A file system that reports nothing
/// counts as having plenty.
pub fn free_space(dir: &Path, reserve: u64) -> FreeSpace {
    free_and_reserved(dir, reserve).map_or(FreeSpace::Plenty, |(free, reserved)| of(free, reserved))
}

/// Whether twice the server's reserve is left on the disk of `dir` after writing `bytes` to it.
#[must_use]
pub fn has_space_after(dir: &Path, bytes: u64) -> bool {
    free_and_reserved(dir, RESERVE_BYTES)
        .is_none_or(|(free, reserved)| free >= bytes + 2 * reserved)
}

pub(crate) fn free_and_reserved(dir: &Path, reserve: u64) -> Option<(u64, u64)> {
    let disk = rustix::fs::statvfs(dir).ok()?;
    let free = disk.f_bavail * disk.f_frsize;
    let whole = disk.f_blocks * disk.f_frsize;
    let reserved = reserve.min(whole / 20);
    let inodes = RESERVED_INODES.min(disk.f_files / 20);
    if disk.f_favail < inodes {
        // Free blocks are useless without inodes.
        return Some((free.min(reserved / inodes * disk.f_favail), reserved));
    }
    Some((free, reserved))
}

fn of(free: u64, reserve: u64) -> FreeSpace {
    if free < reserve / 4 {
        FreeSpace::None
    } else if free < reserve {
        FreeSpace::Little
    } else {
        FreeSpace::Plenty
    }
}

/// Whether the error is caused by a full disk or an exceeded disk quota.
pub fn is_disk_full(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded)
}

/// Whether a full disk is among the causes of an error.
#[must_use]
pub fn is_caused_by_full_disk(error: &(dyn Error + 'static)) -> bool {
    error.downcast_ref().is_some_and(is_disk_full)
        || matches!(error.downcast_ref(), Some(sled::Error::Io(cause)) if is_disk_full(cause))
        || error.source().is_some_and(is_caused_by_full_disk)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verdicts_have_a_reserve_that_submissions_do_not_take() {
        assert_eq!(of(1 << 30, RESERVE_BYTES), FreeSpace::Plenty);
        assert_eq!(of(100 << 20, RESERVE_BYTES), FreeSpace::Little);
        assert_eq!(of(10 << 20, RESERVE_BYTES), FreeSpace::None);
        assert_eq!(of(0, 0), FreeSpace::Plenty, "without a reserve");
    }
}
