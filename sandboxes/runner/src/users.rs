//! Sets up the user namespace that lets a shim build sandboxes without root.
//!
//! With subordinate users (`/etc/subuid`), the host's `newuidmap` and `newgidmap` write the maps,
//! and programs run as users that no other process has. Without them, the kernel lets a process map
//! only its own user. Programs then run as the daemon's user, and other mechanisms protect its
//! files and processes: see `worker.rs` and `init.rs`. The host chooses between the two.

use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};
use std::process::Command;

use runner::protocol::{Isolation, UserMap, UserMapping};

use crate::faults::{Step, StepContext};
use crate::sys;

/// The maximum length of an error message that is reported from a mapping program.
const COMPLAINT: usize = 400;

/// Enters a user namespace if one is needed, with all capabilities in it. `uid` is the programs'
/// user. This process must still be dumpable, because the maps are written through its files in
/// `proc`.
pub(crate) fn enter(users: &UserMapping, uid: Option<u32>, proc: &OwnedFd) -> Step<()> {
    match users {
        UserMapping::Host => Ok(()),
        UserMapping::Single => single(uid.unwrap_or(0), proc),
        UserMapping::Subordinate(map) => subordinate(map),
    }
}

/// Continues in a child that is PID 1 of a new namespace, and returns its `/proc`. The calling
/// process only waits for the child, which dies with it.
///
/// A worker starts the parent of a fork server in its own PID namespace. It may return to that only
/// if its user namespace owns it.
pub(crate) fn own_processes(isolation: &mut Isolation) -> Result<OwnedFd> {
    sys::unshare(libc::CLONE_NEWPID | libc::CLONE_NEWNS)?;
    let child = sys::fork()?;
    if child != 0 {
        if let Isolation::Native { root, .. } = isolation {
            *root = Vec::new();
            sys::return_memory();
        }
        let has_succeeded = matches!(sys::wait(child, 0), Ok(Some((_, 0, _))));
        sys::exit_now(i32::from(!has_succeeded));
    }
    sys::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL.cast_unsigned().into())?;
    sys::mount("none", "/", "", libc::MS_REC | libc::MS_PRIVATE, "")?;
    let flags = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC;
    sys::mount("proc", "/proc", "proc", flags, "")?;
    sys::open("/proc", libc::O_RDONLY | libc::O_DIRECTORY)
}

fn single(inside: u32, proc: &OwnedFd) -> Step<()> {
    // SAFETY: neither call takes pointers or fails.
    let (uid, gid) = unsafe { (libc::geteuid(), libc::getegid()) };
    sys::unshare(libc::CLONE_NEWUSER).step("make a user namespace")?;
    let write = |path: &str, text: &str| {
        let file = sys::openat(proc.as_raw_fd(), &sys::c(path)?, libc::O_WRONLY, 0)?;
        sys::write_all(file.as_raw_fd(), text.as_bytes())
    };
    // The kernel requires this before an unprivileged user can write a group map.
    write("self/setgroups", "deny").step("disable setgroups")?;
    write("self/uid_map", &format!("{inside} {uid} 1")).step("map our own user")?;
    write("self/gid_map", &format!("{inside} {gid} 1")).step("map our own group")
}

fn subordinate(map: &UserMap) -> Step<()> {
    let (ours, theirs) = sys::stream_pair().step("make the mapper's socket")?;
    let shim = std::process::id();
    // Fork before leaving the host's user namespace, because the mapping programs are privileged
    // only there.
    let mapper = sys::fork().step("fork the mapper")?;
    if mapper == 0 {
        drop(ours);
        let mut byte = [0_u8];
        let begun = sys::read(theirs.as_raw_fd(), &mut byte);
        let complaint = match begun {
            Ok(1) => write_maps(map, shim).err().unwrap_or_default(),
            _ => "the shim is gone".to_owned(),
        };
        let _ = sys::write_all(theirs.as_raw_fd(), complaint.as_bytes());
        sys::exit_now(0);
    }
    drop(theirs);
    let made = sys::unshare(libc::CLONE_NEWUSER).step("make a user namespace");
    let complaint = made.and_then(|()| {
        sys::write_all(ours.as_raw_fd(), &[1]).step("ask the mapper")?;
        let mut complaint = [0_u8; COMPLAINT];
        let length =
            sys::read(ours.as_raw_fd(), &mut complaint).step("read the mapper's result")?;
        Ok(String::from_utf8_lossy(&complaint[..length]).into_owned())
    });
    drop(ours);
    sys::wait(mapper, 0).step("reap the mapper")?;
    match complaint?.trim() {
        "" => Ok(()),
        complaint => {
            Err(Error::other(complaint.to_owned())).step("map the daemon's subordinate users")
        }
    }
}

fn write_maps(map: &UserMap, shim: u32) -> std::result::Result<(), String> {
    // SAFETY: neither call takes pointers or fails.
    let (uid, gid) = unsafe { (libc::getuid(), libc::getgid()) };
    for (program, own, first) in [
        (&map.newuidmap, uid, map.first_uid),
        (&map.newgidmap, gid, map.first_gid),
    ] {
        let numbers = [shim, 0, own, 1, map.inside, first, map.count];
        let command_output = Command::new(program)
            .args(numbers.map(|number| number.to_string()))
            .output()
            .map_err(|error| format!("{program}: {error}"))?;
        if !command_output.status.success() {
            let stderr = String::from_utf8_lossy(&command_output.stderr);
            let complaint = format!("{program}: {}", stderr.trim());
            return Err(complaint.chars().take(COMPLAINT / 4).collect());
        }
    }
    Ok(())
}

/// Checks whether a sandbox can be built by trying the steps that a host may deny to an
/// unprivileged user. Writes the failed step and its error to the socket, or nothing on success.
pub(crate) fn trial(socket: &OwnedFd, args: &[String]) -> Result<()> {
    let users = match args {
        [newuidmap, newgidmap, numbers @ ..] if numbers.len() == 4 => {
            let number = |at: usize| numbers[at].parse().map_err(Error::other);
            UserMapping::Subordinate(UserMap {
                newuidmap: newuidmap.clone(),
                newgidmap: newgidmap.clone(),
                inside: number(0)?,
                first_uid: number(1)?,
                first_gid: number(2)?,
                count: number(3)?,
            })
        }
        _ => UserMapping::Single,
    };
    if let Err(fault) = attempt(&users) {
        let reason = match fault.errno {
            0 => fault.step,
            errno => format!("{}: {}", fault.step, Error::from_raw_os_error(errno)),
        };
        sys::write_all(socket.as_raw_fd(), reason.as_bytes())?;
    }
    Ok(())
}

fn attempt(users: &UserMapping) -> Step<()> {
    let proc = sys::open("/proc", libc::O_RDONLY | libc::O_DIRECTORY).step("open /proc")?;
    enter(users, Some(0), &proc)?;
    sys::unshare(libc::CLONE_NEWNET).step("make a network namespace")?;
    sys::unshare(libc::CLONE_NEWNS).step("make a mount namespace")?;
    sys::mount("none", "/", "", libc::MS_REC | libc::MS_PRIVATE, "").step("make mounts private")?;
    let others =
        libc::CLONE_NEWPID | libc::CLONE_NEWIPC | libc::CLONE_NEWUTS | libc::CLONE_NEWCGROUP;
    sys::unshare(others).step("make namespaces")?;
    let child = sys::fork().step("fork into them")?;
    if child == 0 {
        let mounted = sys::mount("proc", "/proc", "proc", 0, "hidepid=2,subset=pid");
        let errno = mounted.err().and_then(|error| error.raw_os_error());
        sys::exit_now(errno.unwrap_or(0));
    }
    match sys::wait(child, 0).step("wait for the trial")? {
        Some((_, status, _)) if libc::WIFEXITED(status) && libc::WEXITSTATUS(status) != 0 => {
            Err(Error::from_raw_os_error(libc::WEXITSTATUS(status)))
                .step("mount /proc (is part of the host's covered by other mounts?)")
        }
        _ => Ok(()),
    }?;
    sys::mount("tmpfs", "/", "tmpfs", 0, "").step("mount a file system in memory")
}
