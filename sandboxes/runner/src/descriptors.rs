//! Manages the descriptors that a program starts with: its standard streams, its FIFOs and, until
//! `exec`, its executable.
//!
//! The worker does not use its own standard streams, so it puts the program's there. The child
//! shares the worker's descriptor table and then copies only these first entries. Copying and
//! closing all of the worker's descriptors would make up a tenth of a run's overhead.
//!
//! **Invariant:** every other descriptor of the worker is closed when a program is executed.

use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::protocol::FIRST_FIFO_DESCRIPTOR;

use crate::sys;

/// The descriptor of the standard error pipe, which is kept between runs.
pub(crate) const ERRORS: RawFd = 2;
/// The descriptor of the executable, which is kept between runs.
pub(crate) const PROGRAM: RawFd = 3;
/// The lowest descriptor that programs do not inherit.
const OTHERS: libc::c_uint = 4;

/// The kernel copies descriptor tables in blocks of this many entries (`BITS_PER_LONG`).
const PIECE: libc::c_int = 64;

/// Moves a long-lived descriptor out of the block of the table that is copied for every program.
pub(crate) fn aside(file: OwnedFd) -> Result<OwnedFd> {
    if file.as_raw_fd() >= PIECE {
        return Ok(file);
    }
    // SAFETY: no pointers.
    sys::owned(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_DUPFD_CLOEXEC, PIECE) })
}

/// Reserves [`PROGRAM`]. Call this before opening anything else.
pub(crate) fn reserve() -> Result<()> {
    settle(sys::memfd(c"gavel-nothing", 0)?, PROGRAM)
}

/// Duplicates `from` to `to`, with close-on-exec unless `to` is a standard stream.
fn connect(from: RawFd, to: RawFd) -> Result<()> {
    if from == to {
        return Ok(());
    }
    let flags = if to < PROGRAM { 0 } else { libc::O_CLOEXEC };
    // SAFETY: no pointers. `to` is one of the descriptors that this module owns.
    sys::check(unsafe { libc::dup3(from, to, flags) }).map(drop)
}

/// The descriptor table that a child starts with.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChildTable {
    /// The worker's table, until the child copies its first entries.
    Shared,
    /// A copy of the whole table. gVisor supports only this.
    Copied,
}

impl ChildTable {
    /// Probes the kernel's support by closing an empty range.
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

    /// Called in the child to keep only the descriptors that a program starts with. Without
    /// `close_range`, the others are still closed on `exec`, because all are opened with
    /// `O_CLOEXEC`.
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

/// Moves the FIFOs of a run above the descriptors that [`keep_fifos`] overwrites.
pub(crate) fn stage_fifos(fifos: std::vec::IntoIter<OwnedFd>) -> Result<Vec<OwnedFd>> {
    let above = usize::from(FIRST_FIFO_DESCRIPTOR) + fifos.len();
    let stage = |fifo: OwnedFd| {
        // SAFETY: no pointers.
        sys::owned(unsafe { libc::fcntl(fifo.as_raw_fd(), libc::F_DUPFD_CLOEXEC, above) })
    };
    fifos.map(stage).collect()
}

/// Called in the child instead of [`ChildTable::close_others`] if the program inherits FIFOs.
pub(crate) fn keep_fifos(fifos: &[RawFd]) -> Result<()> {
    close_from(
        OTHERS,
        libc::CLOSE_RANGE_UNSHARE | libc::CLOSE_RANGE_CLOEXEC,
    )?;
    for (fifo, place) in fifos.iter().zip(RawFd::from(FIRST_FIFO_DESCRIPTOR)..) {
        // SAFETY: no pointers. The child has its own descriptor table by now.
        sys::check_long(unsafe { libc::syscall(libc::SYS_dup3, *fifo, place, 0) })?;
    }
    Ok(())
}

fn close_from(first: libc::c_uint, flags: libc::c_uint) -> Result<()> {
    let arguments = [first, libc::c_uint::MAX, flags].map(Into::into);
    // SAFETY: no pointers.
    unsafe { sys::as_runner(libc::SYS_close_range, arguments) }.map(drop)
}

/// Moves a descriptor that is used by several runs to [`ERRORS`] or [`PROGRAM`].
pub(crate) fn settle(file: OwnedFd, place: RawFd) -> Result<()> {
    connect(file.as_raw_fd(), place)?;
    if file.as_raw_fd() == place {
        std::mem::forget(file);
    }
    Ok(())
}

/// Calls `work` with `file` as [`PROGRAM`], and then restores the executable of an earlier run.
pub(crate) fn with_program<T>(file: OwnedFd, work: impl FnOnce() -> Result<T>) -> Result<T> {
    // SAFETY: no pointers.
    let kept = sys::owned(unsafe { libc::fcntl(PROGRAM, libc::F_DUPFD_CLOEXEC, PIECE) })?;
    settle(file, PROGRAM)?;
    let result = work();
    settle(kept, PROGRAM).and(result)
}

/// Installs a run's standard input and output as descriptors 0 and 1.
pub(crate) fn lay_out(stdin: RawFd, stdout: RawFd) -> Result<()> {
    connect(stdin, 0)?;
    connect(stdout, 1)
}

/// Closes the worker's copies of a started program's streams, so that readers can see end of file.
pub(crate) fn let_go(null: &OwnedFd) -> Result<()> {
    connect(null.as_raw_fd(), 0)?;
    connect(null.as_raw_fd(), 1)
}

/// Closes the files that a sandbox's runs left in the descriptors that this module owns.
pub(crate) fn clear(null: &OwnedFd) -> Result<()> {
    (0..=PROGRAM).try_for_each(|place| connect(null.as_raw_fd(), place))
}
