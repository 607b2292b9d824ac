//! PID 1 of a workspace. It starts programs, reports their exit and creates sockets in the
//! workspace's network namespace.
//!
//! **Invariants:** it is outside the programs' cgroups, so it responds even if they exhaust their
//! limits. It opens no file that they could have created. It exits when the host's socket closes,
//! and the kernel then kills all other processes.

mod namespaces;
mod proc_files;
mod programs;

use std::collections::HashMap;
use std::io::{ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd};

use runner::workspace::{Request, WorkspaceSandboxSetup};

use self::proc_files::ProcFiles;
use self::programs::Programs;
use crate::channel::Channel;
use crate::faults::{Step, StepContext};
use crate::sys;

pub(crate) fn run(socket: OwnedFd) -> Result<()> {
    sys::name_process(c"gavel-workspace");
    sys::block_sigpipe()?;
    let mut channel = Channel::new(socket);
    let (plan, groups): (WorkspaceSandboxSetup, _) = loop {
        match channel.buffered()? {
            Some(first) => break first,
            None if channel.fill(true)? => {}
            None => return Ok(()),
        }
    };
    match build(plan, groups) {
        Ok((programs, proc_files, master)) => send_reply(&mut channel, Ok(Some(master)))
            .and_then(|()| serve(channel, &programs, &proc_files)),
        Err(fault) => send_reply(&mut channel, Err(fault)),
    }
}

fn build(
    plan: WorkspaceSandboxSetup,
    groups: Vec<OwnedFd>,
) -> Step<(Programs, ProcFiles, OwnedFd)> {
    // Programs inherit it: when the whole host runs out of memory, they are killed first.
    std::fs::write("/proc/self/oom_score_adj", "1000").step("set the OOM score")?;
    let shares_user = plan
        .native
        .as_ref()
        .is_some_and(|isolation| isolation.programs_share_runner_user());
    let proc_files = match plan.native {
        Some(isolation) => namespaces::enter(isolation, plan.uid)?,
        None => ProcFiles::default(),
    };
    sys::prctl(libc::PR_SET_DUMPABLE, 0).step("make the process non-dumpable")?;
    let (programs, master) = Programs::new(plan.uid, shares_user, groups)?;
    Ok((programs, proc_files, master))
}

fn send_reply(channel: &mut Channel, made: Step<Option<OwnedFd>>) -> Result<()> {
    let descriptor = made
        .as_ref()
        .ok()
        .and_then(Option::as_ref)
        .map(AsRawFd::as_raw_fd);
    channel.send(&made.as_ref().map(|_| ()), descriptor.as_slice())
}

fn serve(mut channel: Channel, programs: &Programs, proc_files: &ProcFiles) -> Result<()> {
    let deaths = sys::watch_children()?;
    let mut awaited = HashMap::new();
    loop {
        while let Some((request, mut beside)) = channel.buffered()? {
            let made = match request {
                Request::Socket => tcp_socket().map(Some).step("make a socket"),
                Request::WriteProcFiles(texts) => {
                    proc_files.write(&texts).map(|()| None).step("update /proc")
                }
                Request::Start(command) => {
                    sys::stream_pair()
                        .step("make a socket")
                        .and_then(|(ours, theirs)| {
                            awaited.insert(programs.start(&command, beside.pop())?, ours);
                            Ok(Some(theirs))
                        })
                }
            };
            send_reply(&mut channel, made)?;
        }
        let mut watched = [channel.raw(), deaths.as_raw_fd()].map(|fd| libc::pollfd {
            fd,
            events: libc::POLLIN,
            revents: 0,
        });
        sys::poll(&mut watched, None)?;
        if !channel.fill(false)? {
            return Err(ErrorKind::BrokenPipe.into());
        }
        if sys::read(deaths.as_raw_fd(), &mut [0; 1024]).is_ok() {
            while let Ok(Some((pid, status, _))) = sys::wait(-1, libc::WNOHANG) {
                if let Some(socket) = awaited.remove(&pid) {
                    // The host may have stopped waiting.
                    let _ = sys::write_all(socket.as_raw_fd(), &status.to_be_bytes());
                }
            }
        }
    }
}

fn tcp_socket() -> Result<OwnedFd> {
    // SAFETY: no pointers.
    sys::owned(unsafe {
        libc::socket(
            libc::AF_INET,
            libc::SOCK_STREAM | libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK,
            0,
        )
    })
}
