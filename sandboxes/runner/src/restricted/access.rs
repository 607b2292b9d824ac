//! The files that the programs of a restricted sandbox may open.

use std::cell::Cell;
use std::ffi::CStr;
use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use crate::descriptors::aside;
use crate::landlock::{self, EXECUTE, READ_DIRECTORY, READ_FILE, WRITE_FILE};
use crate::sys;

const READ: u64 = EXECUTE | READ_FILE | READ_DIRECTORY;

const DEVICES: [(&str, u64); 5] = [
    ("/dev/null", READ_FILE | WRITE_FILE),
    ("/dev/zero", READ_FILE | WRITE_FILE),
    ("/dev/full", READ_FILE | WRITE_FILE),
    ("/dev/random", READ_FILE),
    ("/dev/urandom", READ_FILE),
];

/// What the first process of a run may read about itself. The whole directory would show the host's
/// mounts and sockets.
const OWN_FILES: [(&CStr, u64); 6] = [
    (c"/proc/self/cmdline", READ_FILE),
    (c"/proc/self/fd", READ_DIRECTORY),
    (c"/proc/self/maps", READ_FILE),
    (c"/proc/self/stat", READ_FILE),
    (c"/proc/self/statm", READ_FILE),
    (c"/proc/self/status", READ_FILE),
];

/// The Landlock rules of one sandbox.
pub(crate) struct Access {
    abi: u32,
    granted: Vec<(OwnedFd, u64)>,
    /// Rules apply to inodes, and `/proc` keeps the inode of a path only while that is open.
    own_files: [Cell<Option<OwnedFd>>; OWN_FILES.len()],
}

impl Access {
    /// Opens the paths, and skips those that this user cannot reach.
    pub(crate) fn new(
        abi: u32,
        readable: &[String],
        (work, place): &(OwnedFd, OwnedFd),
    ) -> Result<Self> {
        let mut granted = vec![
            (aside(work.try_clone()?)?, landlock::all_but_devices(abi)),
            (aside(place.try_clone()?)?, READ),
        ];
        for (path, allowed) in readable
            .iter()
            .map(|path| (path.as_str(), READ))
            .chain(DEVICES)
        {
            if let Ok(file) = sys::open(path, libc::O_PATH) {
                let allowed = landlock::applicable(&file, allowed)?;
                granted.push((aside(file)?, allowed));
            }
        }
        Ok(Self {
            abi,
            granted,
            own_files: Default::default(),
        })
    }

    /// Restricts a starting program, which must share the worker's memory and descriptor table.
    /// The program dies with the worker. Does not allocate.
    pub(crate) fn enter(&self, fifos: &[RawFd]) -> Result<()> {
        let ruleset = landlock::deny_all(self.abi)?;
        for (file, allowed) in &self.granted {
            landlock::grant(&ruleset, file.as_raw_fd(), *allowed)?;
        }
        for fifo in fifos {
            landlock::grant(&ruleset, *fifo, READ_FILE | WRITE_FILE)?;
        }
        for ((path, allowed), kept) in OWN_FILES.into_iter().zip(&self.own_files) {
            let file = sys::openat(libc::AT_FDCWD, path, libc::O_PATH, 0)?;
            landlock::grant(&ruleset, file.as_raw_fd(), allowed)?;
            kept.set(Some(file));
        }
        sys::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL.cast_unsigned().into())?;
        landlock::restrict(&ruleset)
    }
}
