//! The code that runs in an init process.
//!
//! **Invariant:** an init shares the memory of its shim, which keeps running. It must therefore
//! write only to its own stack. It does not allocate or panic, and it makes raw system calls
//! because libc's `errno` belongs to the shim. Only `close` goes through libc, and it cannot fail
//! for the files that an init opens.

use std::ffi::CStr;
use std::io::{Error, ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use libc::{c_int, c_long, c_void};

use super::plan::Plan;
use super::{
    BIND, DONE, HIDE, KILL, LONGEST, PROTECT_PROC, REVEAL_PROC, SHOW, SOCKET_PAIR, TERMINALS,
};
use crate::handover;
use crate::sys;
use crate::sys::bare::{self, at};

/// The descriptor of the init's end of the socket.
const SOCKET: RawFd = 3;

/// The arguments that the shim passes to an init.
pub(super) struct Given {
    pub(super) plan: &'static Plan,
    pub(super) socket: RawFd,
}

/// The entry point of an init.
pub(super) extern "C" fn entry(argument: *mut c_void) -> c_int {
    // SAFETY: the shim passes a `Given` and does not touch it until this process has been reaped.
    let given = unsafe { &*argument.cast::<Given>() };
    let outcome = match prepare(given) {
        Ok(entrance) => welcome(entrance).and_then(|()| serve(given.plan)),
        Err(error) => report(&Err(error)),
    };
    let _ = plain(libc::SYS_exit_group, outcome.is_err().into(), 0);
    1
}

/// Makes a system call without pointer arguments.
fn plain(number: c_long, first: c_long, second: c_long) -> Result<()> {
    // SAFETY: this module passes only calls that follow no pointers.
    unsafe { bare::call(number, [first, second, 0, 0, 0]) }.map(drop)
}

fn open(path: &CStr, flags: c_int) -> Result<OwnedFd> {
    let flags = libc::O_RDONLY | libc::O_CLOEXEC | flags;
    let arguments = [libc::AT_FDCWD.into(), at(path), flags.into(), 0, 0];
    // SAFETY: the path is NUL-terminated.
    let opened = unsafe { bare::call(libc::SYS_openat, arguments) }?;
    let opened = RawFd::try_from(opened).map_err(|_| Error::from_raw_os_error(libc::EBADF))?;
    sys::owned(opened)
}

fn welcome(entrance: [OwnedFd; 3]) -> Result<()> {
    let descriptors = entrance.each_ref().map(AsRawFd::as_raw_fd);
    let sent = handover::send(SOCKET, &[DONE], &descriptors);
    drop(entrance);
    sent
}

fn serve(plan: &Plan) -> Result<()> {
    loop {
        let mut request = [0_u8; LONGEST];
        let (length, [mount, ..]) = match handover::receive(SOCKET, &mut request) {
            Ok(received) => received,
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(_) => return Ok(()),
        };
        let outcome = match request.get(..length).unwrap_or_default() {
            [] => return Ok(()),
            [SOCKET_PAIR] => match send_socket_pair() {
                Ok(()) => continue,
                failed => failed,
            },
            [KILL] => kill_all(),
            [SHOW, path @ ..] => named(path).and_then(|path| show(mount.as_ref(), path)),
            [HIDE, path @ ..] => named(path).and_then(sys::detach),
            [REVEAL_PROC] => reveal_proc(plan),
            [BIND, paths @ ..] => bind_all(paths),
            [PROTECT_PROC] => protect_proc(),
            _ => sys::detach(c"/tmp").and_then(|()| mount_work(c"/tmp", plan)),
        };
        report(&outcome)?;
    }
}

fn kill_all() -> Result<()> {
    match plain(libc::SYS_kill, -1, libc::SIGKILL.into()) {
        Err(error) if error.raw_os_error() == Some(libc::ESRCH) => Ok(()),
        other => other,
    }
}

fn send_socket_pair() -> Result<()> {
    let mut pair: [RawFd; 2] = [-1; 2];
    let domain = libc::AF_UNIX.into();
    let kind = libc::SOCK_SEQPACKET.into();
    let arguments = [domain, kind, 0, pair.as_mut_ptr() as c_long, 0];
    // SAFETY: the pointer is to two integers.
    unsafe { bare::call(libc::SYS_socketpair, arguments) }?;
    let _owned = (sys::owned(pair[0])?, sys::owned(pair[1])?);
    handover::send(SOCKET, &[DONE], &pair)
}

/// Parses the path in a request. A path that was too long has lost its NUL and is rejected.
fn named(path: &[u8]) -> Result<&CStr> {
    CStr::from_bytes_with_nul(path).map_err(|_| Error::from_raw_os_error(libc::EINVAL))
}

fn show(mount: Option<&OwnedFd>, path: &CStr) -> Result<()> {
    let mount = mount.ok_or_else(|| Error::from_raw_os_error(libc::EBADF))?;
    sys::attach(mount, path)
}

fn mount_proc(target: &CStr, options: &CStr) -> Result<()> {
    // Mount it read-only, because some per-process files affect other processes. `autogroup` sets
    // the priority of the whole session, which belongs to the slot and outlives the sandbox.
    let flags = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC | libc::MS_RDONLY;
    sys::mount_named(c"proc", target, c"proc", flags, options)
}

fn reveal_proc(plan: &Plan) -> Result<()> {
    match plan.host_proc {
        Some(_) => sys::detach(c"/proc")?,
        None => mount_proc(c"/proc", c"hidepid=2")?,
    }
    let flags = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC;
    sys::mount_named(c"tmpfs", TERMINALS, c"tmpfs", flags, c"size=1m,mode=755")
}

/// Makes a bind mount for each pair of a source and a target.
fn bind_all(paths: &[u8]) -> Result<()> {
    let mut paths = paths.split_inclusive(|byte| *byte == 0);
    while let Some(source) = paths.next() {
        let target = named(paths.next().unwrap_or_default())?;
        sys::mount_named(named(source)?, target, c"", libc::MS_BIND, c"")?;
    }
    Ok(())
}

fn protect_proc() -> Result<()> {
    sys::protect(c"/proc", 0, libc::AT_RECURSIVE)?;
    // All sandboxes together share the host's limit of about 3,000 terminals.
    let options = c"newinstance,ptmxmode=666,mode=600,max=8";
    let flags = libc::MS_NOSUID | libc::MS_NOEXEC;
    sys::mount_named(c"devpts", TERMINALS, c"devpts", flags, options)
}

fn report(outcome: &Result<()>) -> Result<()> {
    match outcome {
        Ok(()) => handover::send(SOCKET, &[DONE], &[]),
        Err(error) => {
            let errno = error.raw_os_error().unwrap_or(libc::EIO);
            handover::send(SOCKET, &errno.to_le_bytes(), &[])
        }
    }
}

fn mount_work(target: &CStr, plan: &Plan) -> Result<()> {
    // Listing the directory must not change its timestamps, because `untouched.rs` uses them to
    // detect changes. `judged_output.rs` needs the access times of files.
    let flags = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NODIRATIME;
    sys::mount_named(c"tmpfs", target, c"tmpfs", flags, &plan.work_options)
}

/// Mounts the box and opens it for placing files. Only the runner may write to it. If programs run
/// as the runner's user, they see a read-only mount, and the returned descriptor refers to a
/// detached writable mount.
fn mount_box(plan: &Plan) -> Result<OwnedFd> {
    let flags = libc::MS_NOSUID | libc::MS_NODEV;
    let writable = plan.filled_box.as_ref().unwrap_or(&plan.seen_box);
    sys::mount_named(c"tmpfs", writable, c"tmpfs", flags, &plan.box_options)?;
    let place = open(writable, libc::O_DIRECTORY)?;
    if plan.filled_box.is_some() {
        sys::mount_named(writable, &plan.seen_box, c"", libc::MS_BIND, c"")?;
        sys::protect(&plan.seen_box, libc::MOUNT_ATTR_NODEV, 0)?;
        sys::detach(writable)?;
    }
    Ok(place)
}

/// Keeps the socket, and closes every other descriptor but the standard streams.
fn keep_only(socket: RawFd) -> Result<()> {
    if socket != SOCKET {
        plain(libc::SYS_dup3, socket.into(), SOCKET.into())?;
    }
    let (first, last) = (SOCKET + 1, libc::c_uint::MAX);
    plain(libc::SYS_close_range, first.into(), last.into())
}

/// Ignores `SIGCHLD`, so that the kernel reaps orphans automatically.
fn ignore_children() -> Result<()> {
    // The kernel's `struct sigaction`: handler, flags, restorer, mask.
    let action = [libc::SIG_IGN, 0, 0, 0];
    let mask_bytes = size_of::<u64>() as c_long;
    let signal = libc::SIGCHLD.into();
    let action = action.as_ptr() as c_long;
    // SAFETY: the pointer is to a whole action, which installs no handler.
    unsafe { bare::call(libc::SYS_rt_sigaction, [signal, action, 0, mask_bytes, 0]) }.map(drop)
}

/// Sets up the sandbox. Returns its PID namespace, mount namespace and box.
fn prepare(given: &Given) -> Result<[OwnedFd; 3]> {
    let plan = given.plan;
    keep_only(given.socket)?;
    // Programs must not share the init's session. Within a session, any process can send `SIGCONT`
    // to any other, regardless of its user (kill(2)).
    plain(libc::SYS_setsid, 0, 0)?;
    let prctl = libc::SYS_prctl;
    let kill = libc::SIGKILL.into();
    plain(prctl, libc::PR_SET_PDEATHSIG.into(), kill)?;
    plain(prctl, libc::PR_SET_DUMPABLE.into(), 0)?;
    sys::name_process(c"gavel-init");
    ignore_children()?;
    if plan.host_proc.is_some() {
        // Runs need a complete `/proc`. Without root, it cannot be mounted once the host's is gone.
        mount_proc(&plan.proc, c"hidepid=2")?;
    }
    mount_proc(&plan.proc, c"hidepid=2,subset=pid")?;
    if let Some(host_proc) = &plan.host_proc {
        sys::detach(host_proc)?;
    }
    mount_work(&plan.work, plan)?;
    let place = mount_box(plan)?;
    sys::chroot(&plan.tree)?;
    // SAFETY: the path is NUL-terminated.
    unsafe { bare::call(libc::SYS_chdir, [at(c"/"), 0, 0, 0, 0]) }?;
    let processes = open(c"/proc/1/ns/pid", 0)?;
    Ok([processes, open(c"/proc/1/ns/mnt", 0)?, place])
}
