//! Gives the runs of a native sandbox a network namespace whose only interface is loopback.
//!
//! **Invariant:** only one sandbox is in the namespace at a time. Creating one is slow, so the
//! worker keeps it for its next sandbox, but only if no program has created a network socket in it.

use std::cell::Cell;
use std::ffi::CStr;
use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};

use crate::descriptors::aside;
use crate::slot::Slot;
use crate::{handover, sys};

const NETWORK: &CStr = c"self/ns/net";

/// The network of one sandbox.
pub(crate) struct Loopback<'a> {
    slot: &'a Slot,
    /// The worker's unused namespace.
    unused: &'a Cell<Option<OwnedFd>>,
    /// The namespace to return to, while the worker is in the one with loopback.
    previous: Option<OwnedFd>,
}

impl<'a> Loopback<'a> {
    pub(crate) fn new(slot: &'a Slot, unused: &'a Cell<Option<OwnedFd>>) -> Self {
        Self {
            slot,
            unused,
            previous: None,
        }
    }

    /// Moves the worker, and thus later programs, into the namespace. Does nothing if the runner is
    /// root on a host that forbids user namespaces, and may therefore not configure an interface.
    pub(crate) fn enter(&mut self) -> Result<()> {
        let proc = &self.slot.proc;
        let previous = namespace(proc, NETWORK)?;
        if let Some(unused) = self.unused.take() {
            join(&unused)?;
        } else {
            match &self.slot.network_owner {
                Some(owner) => join(&network_of(owner, proc)?)?,
                None => sys::unshare(libc::CLONE_NEWNET)?,
            }
            match bring_up() {
                Err(error) if error.raw_os_error() == Some(libc::EPERM) => return join(&previous),
                other => other?,
            }
            // Closed connections would keep their port from the next run for a minute. They still
            // do if the server is in a container whose settings are read-only.
            let setting = c"sys/net/ipv4/tcp_max_tw_buckets";
            let _ = sys::openat(proc.as_raw_fd(), setting, libc::O_WRONLY, 0)
                .and_then(|file| sys::pwrite(file.as_raw_fd(), b"0"));
        }
        self.unused.set(Some(namespace(proc, NETWORK)?));
        self.previous = Some(previous);
        Ok(())
    }

    /// Keeps the namespace from later sandboxes. Returns whether programs are in it.
    pub(crate) fn claim(&self) -> bool {
        self.unused.set(None);
        self.previous.is_some()
    }

    /// Moves the worker back.
    pub(crate) fn leave(&self) -> Result<()> {
        self.previous.as_ref().map_or(Ok(()), join)
    }
}

fn namespace(proc: &OwnedFd, path: &CStr) -> Result<OwnedFd> {
    sys::openat(proc.as_raw_fd(), path, libc::O_RDONLY, 0).and_then(aside)
}

fn join(namespace: &OwnedFd) -> Result<()> {
    sys::setns(namespace.as_raw_fd(), 0)
}

/// Creates a user namespace to own networks. Its creator may configure them, so the server does not
/// need `CAP_NET_ADMIN`, which would also apply to the host's network.
pub(crate) fn create_owner(proc: &OwnedFd) -> Result<OwnedFd> {
    in_child(|| sys::unshare(libc::CLONE_NEWUSER).and_then(|()| namespace(proc, c"self/ns/user")))
}

/// Creates a network namespace that belongs to `owner`, in a process outside the sandbox.
fn network_of(owner: &OwnedFd, proc: &OwnedFd) -> Result<OwnedFd> {
    let sandbox = namespace(proc, c"self/ns/pid_for_children")?;
    join(&namespace(proc, c"self/ns/pid")?)?;
    let network = in_child(|| {
        join(owner)?;
        sys::unshare(libc::CLONE_NEWNET)?;
        namespace(proc, NETWORK)
    });
    join(&sandbox).and(network)
}

/// Opens a namespace in a child, because a process cannot leave a user namespace.
pub(crate) fn in_child(open: impl FnOnce() -> Result<OwnedFd>) -> Result<OwnedFd> {
    let (ours, theirs) = sys::packet_pair()?;
    let child = sys::fork()?;
    if child == 0 {
        let sent = open().and_then(|namespace| {
            handover::send(theirs.as_raw_fd(), b".", &[namespace.as_raw_fd()])
        });
        sys::exit_now(
            sent.err()
                .and_then(|error| error.raw_os_error())
                .unwrap_or(0),
        );
    }
    drop(theirs);
    let (_, [opened, ..]) = handover::receive(ours.as_raw_fd(), &mut [0])?;
    let errno = sys::wait(child, 0)?.map_or(0, |(_, status, _)| libc::WEXITSTATUS(status));
    opened.ok_or_else(|| Error::from_raw_os_error(errno))
}

/// Enables the loopback interface of this process's network namespace.
pub(crate) fn bring_up() -> Result<()> {
    let (socket, _) = sys::packet_pair()?;
    // SAFETY: `ifreq` is plain data for which zero is valid.
    let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
    request.ifr_name[..2].copy_from_slice(&b"lo".map(|byte| libc::c_char::from_ne_bytes([byte])));
    request.ifr_ifru.ifru_flags = libc::IFF_UP as libc::c_short;
    // SAFETY: the pointer is to a whole `ifreq`.
    sys::check(unsafe { libc::ioctl(socket.as_raw_fd(), libc::SIOCSIFFLAGS, &raw const request) })
        .map(drop)
}
