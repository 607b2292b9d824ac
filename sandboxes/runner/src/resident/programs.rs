//! Starts the programs of a workspace with their cgroups, CPUs, user and seccomp filter.

use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::process;

use runner::workspace::{Command, WORK_DIR};

use crate::faults::{Step, StepContext};
use crate::{restraint, seccomp, sys};

pub(super) struct Programs {
    uid: u32,
    shares_user: bool,
    groups: Vec<OwnedFd>,
    /// Kept open so that the terminal outlives each program.
    terminal: OwnedFd,
}

impl Programs {
    /// Also returns the pty master of the programs' terminal.
    pub(super) fn new(uid: u32, shares_user: bool, groups: Vec<OwnedFd>) -> Step<(Self, OwnedFd)> {
        let (master, terminal) = open_terminal(uid).step("open a terminal")?;
        restraint::forbid_privileges()?;
        sys::forbid_cores().step("forbid core files")?;
        for resource in [libc::RLIMIT_NICE, libc::RLIMIT_MEMLOCK, libc::RLIMIT_RTPRIO] {
            sys::set_limit(resource, 0).step("set a resource limit")?;
        }
        Ok((
            Self {
                uid,
                shares_user,
                groups,
                terminal,
            },
            master,
        ))
    }

    pub(super) fn start(&self, command: &Command, stream: Option<OwnedFd>) -> Step<libc::pid_t> {
        let name = command.args.first().map_or("", String::as_str);
        let copy = |stream: Option<&OwnedFd>| {
            stream
                .unwrap_or(&self.terminal)
                .try_clone()
                .step("copy a descriptor")
        };
        let mut process = process::Command::new(name);
        process
            .args(command.args.iter().skip(1))
            .env_clear()
            .envs(command.env.iter().cloned());
        process
            .stdin(copy(stream.as_ref())?)
            .stdout(copy(stream.as_ref())?)
            .stderr(copy(None)?);
        let groups: Vec<RawFd> = self.groups.iter().map(AsRawFd::as_raw_fd).collect();
        let uid = self.uid;
        let shares_user = self.shares_user;
        let cpus = command.cpus.clone();
        let has_terminal = stream.is_none();
        let confine = move || {
            groups
                .iter()
                .try_for_each(|group| sys::pwrite(*group, b"0"))?;
            run_on(&cpus)?;
            lead_session(has_terminal)?;
            become_user(uid, shares_user)?;
            sys::chdir(WORK_DIR)?;
            seccomp::load_for_workspace()
        };
        // SAFETY: this process is single-threaded, so the forked child may call any function.
        let child = unsafe { process.pre_exec(confine) }.spawn();
        Ok(child.step(&format!("start {name}"))?.id().cast_signed())
    }
}

fn open_terminal(uid: u32) -> Result<(OwnedFd, OwnedFd)> {
    let flags = libc::O_RDWR | libc::O_NOCTTY | libc::O_CLOEXEC;
    let master = sys::open("/dev/pts/ptmx", flags | libc::O_NONBLOCK)?;
    // SAFETY: no pointers.
    let terminal = unsafe {
        sys::check(libc::unlockpt(master.as_raw_fd()))?;
        sys::owned(libc::ioctl(master.as_raw_fd(), libc::TIOCGPTPEER, flags))?
    };
    std::os::unix::fs::fchown(&terminal, Some(uid), Some(uid))?;
    Ok((master, terminal))
}

fn run_on(cpus: &[u32]) -> Result<()> {
    let mut set = sys::processor(cpus.iter().copied().max().unwrap_or(0))?;
    // SAFETY: the highest CPU number fits into the set. The pointer is to a whole set, and its size
    // is passed.
    unsafe {
        cpus.iter()
            .for_each(|cpu| libc::CPU_SET(*cpu as usize, &mut set));
        sys::check(libc::sched_setaffinity(
            0,
            size_of_val(&set),
            &raw const set,
        ))
        .map(drop)
    }
}

fn lead_session(has_terminal: bool) -> Result<()> {
    // SAFETY: a set of zeros is the empty one; the other calls take no pointers.
    unsafe {
        let none: libc::sigset_t = std::mem::zeroed();
        sys::check(libc::sigprocmask(
            libc::SIG_SETMASK,
            &raw const none,
            std::ptr::null_mut(),
        ))?;
        sys::check(libc::setsid())?;
        if has_terminal {
            sys::check(libc::ioctl(0, libc::TIOCSCTTY, 0))?;
        }
    }
    Ok(())
}

fn become_user(uid: u32, shares_user: bool) -> Result<()> {
    // SAFETY: an empty list needs no pointer, and the other calls take none.
    unsafe {
        if !shares_user {
            sys::check(libc::setgroups(0, std::ptr::null()))?;
        }
        sys::check(libc::setresgid(uid, uid, uid))?;
        sys::check(libc::setresuid(uid, uid, uid)).map(drop)
    }
}
