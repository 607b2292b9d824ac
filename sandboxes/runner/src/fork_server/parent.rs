//! The worker's connection to a fork server's parent: a packet socket, the parent's descriptor 3.
//!
//! | worker | reply |
//! |---|---|
//! | starts the parent | `h`: the script has control and will not run the program |
//! | `l` | `r`: the libraries are loaded |
//! | `f`, and `e` with the cgroup and directory | `c` from the child, which has entered them |
//! | `s` with the three streams | the child's wait status, in four bytes |
//!
//! The child receives the descriptors, so the parent never holds an input or an output. The child
//! closes the socket before it runs the program.

use std::io::{ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::time::Duration;

use super::StartupCost;
use crate::descriptors::ERRORS;
use crate::processes::read_proc;
use crate::spawn::Launch;
use crate::{files, handover, sys};

/// How long a parent may take to fork or to report an exit before it counts as stuck.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// Fails unless a condition for forking holds.
pub(super) fn require(condition: bool) -> Result<()> {
    condition.ok_or(ErrorKind::Unsupported.into())
}

/// A file that takes a parent's standard output, and its reading end if it is a pipe.
pub(super) type Output = (Option<OwnedFd>, OwnedFd);

/// A parent process. Dropping it kills and reaps it.
pub(super) struct Parent {
    pub(super) pid: libc::pid_t,
    pub(super) socket: OwnedFd,
    /// The run for which it was started. Its descriptors are no longer valid.
    pub(super) launch: Launch,
    /// Its own standard output, until it has loaded the libraries.
    pub(super) output: Option<Output>,
    pub(super) cost: StartupCost,
    pub(super) forks: u32,
}

impl Parent {
    /// Whether its children are what `launch` would start.
    pub(super) fn suits(&self, launch: &Launch) -> bool {
        let own = &self.launch;
        (&own.program, &own.args, &own.env) == (&launch.program, &launch.args, &launch.env)
            && (own.limits, own.joins_errors) == (launch.limits, launch.joins_errors)
    }

    pub(super) fn send(&self, letter: u8, descriptors: &[RawFd]) -> Result<()> {
        handover::send(self.socket.as_raw_fd(), &[letter], descriptors)
    }

    pub(super) fn receive<const N: usize>(&self, timeout: Duration) -> Result<[u8; N]> {
        let socket = self.socket.as_raw_fd();
        if sys::poll(&mut [sys::readable(socket)], Some(timeout))? == 0 {
            return Err(ErrorKind::TimedOut.into());
        }
        let mut packet = [0; 8];
        let length = sys::read(socket, &mut packet)?;
        <[u8; N]>::try_from(&packet[..length]).map_err(|_| ErrorKind::InvalidData.into())
    }

    /// Creates a child, which waits for [`Self::release_child`].
    pub(super) fn fork(
        &mut self,
        proc: &OwnedFd,
        cgroup: &OwnedFd,
        directory: RawFd,
    ) -> Result<libc::pid_t> {
        self.forks += 1;
        self.send(b'f', &[])?;
        self.send(b'e', &[cgroup.as_raw_fd(), directory])?;
        require(self.receive(REPLY_TIMEOUT)? == *b"c")?;
        let children = read_proc(proc, &format!("{0}/task/{0}/children", self.pid))?;
        children.trim().parse().map_err(std::io::Error::other)
    }

    /// Gives the child its streams, upon which it runs the program.
    pub(super) fn release_child(&self, launch: &Launch) -> Result<()> {
        let errors = match launch.joins_errors {
            true => launch.stdout,
            false => ERRORS,
        };
        self.send(b's', &[launch.stdin, launch.stdout, errors])
    }

    /// Returns the wait status of the child, which has ended.
    pub(super) fn child_status(&self) -> Result<libc::c_int> {
        self.receive(REPLY_TIMEOUT).map(libc::c_int::from_le_bytes)
    }

    /// Fails if a library has left something through which one child could reach the next: an open
    /// file, or shared memory other than a read-only file of the root.
    pub(super) fn check_nothing_is_shared(&self, proc: &OwnedFd) -> Result<()> {
        let path = sys::c(&format!("{}/fd", self.pid))?;
        let open = sys::openat(proc.as_raw_fd(), &path, libc::O_DIRECTORY, 0)?;
        require(files::names(open.as_raw_fd(), 5)?.len() == 4)?;
        let maps = read_proc(proc, &format!("{}/maps", self.pid))?;
        require(maps.lines().all(|line| {
            let fields: Vec<_> = line.split_whitespace().collect();
            matches!(fields[..], [_, access, ..] if access.ends_with('p'))
                || matches!(fields[..], [_, "r--s", _, _, _, path] if path.starts_with("/usr/"))
        }))
    }

    /// Returns its anonymous memory in bytes. The kernel can reclaim the files that it has read.
    pub(super) fn memory_bytes(&self, proc: &OwnedFd) -> Result<u64> {
        let status = read_proc(proc, &format!("{}/status", self.pid))?;
        let mut words = status
            .split_whitespace()
            .skip_while(|word| *word != "RssAnon:");
        let kib = words.nth(1).unwrap_or_default().parse::<u64>();
        Ok(kib.map_err(std::io::Error::other)? << 10)
    }
}

impl Drop for Parent {
    fn drop(&mut self) {
        let _ = sys::kill(self.pid, libc::SIGKILL);
        let _ = sys::wait(self.pid, 0);
    }
}
