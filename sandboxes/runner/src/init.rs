//! The init of a sandbox, PID 1 of its namespaces: it reaps orphans (by ignoring `SIGCHLD`) and does for the worker what that cannot, being
//! outside of the programs' process ids and tied by Landlock: kill every program, mount a fresh work directory, mount large files in the
//! box. It ends when the worker's socket closes, and the kernel then kills every process of the sandbox.
//!
//! It has all capabilities and the password that the filter asks for, so no program may reach it:
//!
//! - it is not dumpable, and programs do not see it in `/proc`;
//! - it has another user than the programs or, where there is only one user, gets no signals from them, because it is PID 1;
//! - the programs' filter refuses calls that change the limits or the priority of another process.

mod plan;
mod serving;
mod starting;

use std::io::{Error, ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

pub(crate) use self::starting::{Inits, Started};
use crate::descriptors::aside;
use crate::handover;

const KILL: u8 = b'k';
const FRESH_WORK: u8 = b'w';
const SHOW: u8 = b's';
const HIDE: u8 = b'h';
/// The longest request: a letter, and a path with its NUL.
const LONGEST: usize = 1100;
const DONE: u8 = b'.';

/// The worker's handle of it.
pub(crate) struct Init {
    socket: OwnedFd,
}

/// The worker's way into what the init has made.
pub(crate) struct Entrance {
    /// The namespace of process ids.
    pub(crate) processes: OwnedFd,
    /// The namespace of mounts.
    pub(crate) mounts: OwnedFd,
    /// The box, to put files into.
    pub(crate) place: OwnedFd,
}

impl Init {
    /// Waits until the init at the other end of `socket` has made its mounts.
    pub(crate) fn meet(socket: OwnedFd) -> Result<(Self, Entrance)> {
        let socket = aside(socket)?;
        let init = Self { socket };
        let [Some(processes), Some(mounts), Some(place)] = init.answer()? else {
            return Err(Error::from_raw_os_error(libc::EBADF));
        };
        let entrance = Entrance {
            processes,
            mounts,
            place,
        };
        Ok((init, entrance))
    }

    fn answer(&self) -> Result<handover::Descriptors> {
        let mut byte = [0_u8; 4];
        match handover::receive(self.socket.as_raw_fd(), &mut byte)? {
            (1, descriptors) if byte[0] == DONE => Ok(descriptors),
            (0, _) => Err(Error::new(
                ErrorKind::BrokenPipe,
                "the init of the sandbox is gone",
            )),
            _ => Err(Error::from_raw_os_error(i32::from_le_bytes(byte))),
        }
    }

    fn ask(&self, request: &[u8], descriptors: &[RawFd]) -> Result<()> {
        handover::send(self.socket.as_raw_fd(), request, descriptors)?;
        self.answer().map(drop)
    }

    /// Mounts a file at `path` in the box.
    pub(crate) fn show(&self, path: &str, mount: &OwnedFd) -> Result<()> {
        self.ask(&about(SHOW, path), &[mount.as_raw_fd()])
    }

    /// Unmounts the file at `path` in the box.
    pub(crate) fn hide(&self, path: &str) -> Result<()> {
        self.ask(&about(HIDE, path), &[])
    }

    /// Sends the kill signal to every other process of the sandbox.
    pub(crate) fn kill_all(&self) -> Result<()> {
        self.ask(&[KILL], &[])
    }

    /// Replaces the work directory. The caller holds no descriptor of the old one.
    pub(crate) fn fresh_work(&self) -> Result<()> {
        self.ask(&[FRESH_WORK], &[])
    }
}

/// A request about a file of the box. The caller has checked that the path is a plain relative one, and no program can write to the box.
fn about(letter: u8, path: &str) -> Vec<u8> {
    [&[letter], b"/box/".as_slice(), path.as_bytes(), &[0]].concat()
}
