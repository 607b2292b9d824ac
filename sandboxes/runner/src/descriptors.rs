//! The descriptors that a program starts with: its standard streams and, until it is executed, the file of the program.
//!
//! The worker does not use its own standard streams, so it puts the program's there. The child shares the worker's table of
//! descriptors until it makes a copy of only these first ones: copying everything that is open in the worker, and closing it again,
//! would cost a tenth of what a run costs beyond its program. **Invariant:** every other descriptor of the worker is closed when a
//! program is executed.

use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use crate::sys;

/// Where the pipe for standard error is, from one run to the next.
pub(crate) const ERRORS: RawFd = 2;
/// Where a program's file is, from one run to the next.
pub(crate) const PROGRAM: RawFd = 3;
/// The first descriptor that no program starts with.
const OTHERS: libc::c_uint = 4;

/// The kernel copies tables in pieces of this many (`BITS_PER_LONG`).
const PIECE: libc::c_int = 64;

/// Moves a descriptor that stays open out of the piece of the table that is copied for every program.
pub(crate) fn aside(file: OwnedFd) -> Result<OwnedFd> {
    if file.as_raw_fd() >= PIECE {
        return Ok(file);
    }
    // SAFETY: no pointers.
    sys::owned(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_DUPFD_CLOEXEC, PIECE) })
}

/// Takes [`PROGRAM`] before anything else is open.
pub(crate) fn reserve() -> Result<()> {
    settle(sys::memfd(c"gavel-nothing", 0)?, PROGRAM)
}

/// `from` at the number `to` as well; closed there when a program is executed unless `to` is a standard stream.
fn connect(from: RawFd, to: RawFd) -> Result<()> {
    if from == to {
        return Ok(());
    }
    let flags = if to < PROGRAM { 0 } else { libc::O_CLOEXEC };
    // SAFETY: no pointers. What was at `to` is one of the numbers that belong to this module.
    sys::check(unsafe { libc::dup3(from, to, flags) }).map(drop)
}

/// Which table of descriptors a child starts with.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChildTable {
    /// The worker's, until the child copies the first descriptors of it.
    Shared,
    /// A copy of the whole table. gVisor's kernel can do nothing else.
    Copied,
}

impl ChildTable {
    /// Finds out what the kernel can do, with a range that holds no descriptor.
    pub(crate) fn supported() -> Self {
        if close_from(libc::c_uint::MAX, libc::CLOSE_RANGE_UNSHARE).is_ok() {
            Self::Shared
        } else {
            Self::Copied
        }
    }

    /// The flag for `clone`.
    pub(crate) fn clone_flag(self) -> libc::c_int {
        match self {
            Self::Shared => libc::CLONE_FILES,
            Self::Copied => 0,
        }
    }

    /// In the child: keeps only the descriptors that a program starts with. A kernel without `close_range` closes the others too, when
    /// the program is executed: all of them are opened with `O_CLOEXEC`.
    pub(crate) fn close_others(self) -> Result<()> {
        match self {
            Self::Shared => close_from(OTHERS, libc::CLOSE_RANGE_UNSHARE),
            Self::Copied => match close_from(OTHERS, libc::CLOSE_RANGE_CLOEXEC) {
                Err(error) if error.raw_os_error() == Some(libc::EINVAL) => Ok(()),
                other => other,
            },
        }
    }
}

fn close_from(first: libc::c_uint, flags: libc::c_uint) -> Result<()> {
    // SAFETY: no pointers.
    let closed = unsafe { libc::syscall(libc::SYS_close_range, first, libc::c_uint::MAX, flags) };
    sys::check_long(closed).map(drop)
}

/// Moves a descriptor that serves several runs to its place, [`ERRORS`] or [`PROGRAM`].
pub(crate) fn settle(file: OwnedFd, place: RawFd) -> Result<()> {
    connect(file.as_raw_fd(), place)?;
    if file.as_raw_fd() == place {
        std::mem::forget(file);
    }
    Ok(())
}

/// Puts the streams that differ between runs in their places.
pub(crate) fn lay_out(stdin: RawFd, stdout: RawFd) -> Result<()> {
    connect(stdin, 0)?;
    connect(stdout, 1)
}

/// Closes the worker's copies of a program's streams once the program has its own, for readers that wait for their end.
pub(crate) fn let_go(null: &OwnedFd) -> Result<()> {
    connect(null.as_raw_fd(), 0)?;
    connect(null.as_raw_fd(), 1)
}

/// Closes what the runs of a sandbox have left in the places of this module.
pub(crate) fn clear(null: &OwnedFd) -> Result<()> {
    (0..=PROGRAM).try_for_each(|place| connect(null.as_raw_fd(), place))
}
