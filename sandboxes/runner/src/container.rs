//! PID 1 of a container, which is also the worker of the container's one sandbox.
//!
//! The engine makes namespaces, the read-only root with `/box` and `/tmp` in it, capabilities, a filter and limits. This process adds
//! what the engine cannot do: groups for each run, the runner's own filter and Landlock rules, a user for the programs. It stays root
//! inside the container, with the few capabilities that this takes: a program with the same user could write to the box, signal this
//! process, or use up its limits. **Invariant:** its end is the end of the container.

use std::io::Result;
use std::os::fd::OwnedFd;

use runner::protocol::{Isolation, Setup, ShimReply};

use crate::channel::Channel;
use crate::faults::{Named, Step, broken};
use crate::groups::{Group, Parents};
use crate::gvisor::Gvisor;
use crate::jail::{First, Jail};
use crate::shim::first_request;
use crate::slot::Slot;
use crate::sockets::Sockets;
use crate::sys;
use crate::worker::{Process, Worker};

/// The group of the programs, inside the sandbox's own.
const GROUP: &str = "run";

/// Executes this program again without the environment variables that engines set: gVisor's kernel shows them to every program in
/// `/proc/1/environ`.
pub(crate) fn forget_variables(args: &[String]) -> Result<()> {
    use std::os::unix::process::CommandExt;
    if std::env::vars_os().next().is_none() {
        return Ok(());
    }
    let mut again = std::process::Command::new(&args[0]);
    Err(again.args(&args[1..]).env_clear().exec())
}

/// Serves the container's sandbox to its end.
pub(crate) fn run(reader: OwnedFd, writer: OwnedFd) -> Result<()> {
    sys::name_process(c"gavel-box");
    sys::outlive_readers()?;
    let spare = writer.try_clone()?;
    let mut channel = Channel::over_stream(reader, writer);
    let Some(setup) = first_request(&mut channel)? else {
        return Ok(());
    };
    let slot = match prepare(setup) {
        Ok(slot) => slot,
        Err(fault) => return channel.send(&ShimReply::Ready(Err(fault)), &[]),
    };
    let (process, jail, places) = match build(&slot) {
        Ok(built) => built,
        Err(fault) => return channel.send(&ShimReply::Ready(Err(fault)), &[]),
    };
    let mut worker = match Worker::assemble(&slot, channel, &process, jail, places) {
        Ok(worker) => worker,
        // The channel was given to the worker and is gone; the answer goes out over the copy of its writing end.
        Err(fault) => {
            let mut channel = Channel::over_stream(sys::open("/dev/null", libc::O_RDONLY)?, spare);
            return channel.send(&ShimReply::Ready(Err(fault)), &[]);
        }
    };
    worker.channel.send(&ShimReply::Ready(Ok(())), &[])?;
    worker
        .serve()
        .map_err(|fault| std::io::Error::other(format!("failed to {}", fault.step)))
}

fn prepare(setup: Setup) -> Step<Slot> {
    let Isolation::Container { groups, .. } = &setup.isolation else {
        return Err(broken("be anything but a container's first process"));
    };
    let parents = match groups {
        Some(groups) => Some(Parents::open(groups).step("open the sandbox's groups")?),
        None => None,
    };
    sys::prctl(libc::PR_SET_DUMPABLE, 0).step("become unreadable")?;
    // Where the engine makes none, shared memory lives in the work directory: same caps, same wipe.
    match std::os::unix::fs::symlink("/tmp", "/dev/shm") {
        Err(error) if error.kind() != std::io::ErrorKind::AlreadyExists => {
            return Err(error).step("link /dev/shm");
        }
        _ => {}
    }
    Ok(Slot {
        setup,
        is_alone: false,
        is_restricted: false,
        parents,
        network: None,
        proc: sys::open("/proc", libc::O_RDONLY | libc::O_DIRECTORY).step("open /proc")?,
        null: sys::open("/dev/null", libc::O_RDWR).step("open /dev/null")?,
    })
}

/// This process once it is restricted, the mechanism that bounds programs, work directory and box.
fn build(slot: &Slot) -> Step<(Process, Jail<'_>, (OwnedFd, OwnedFd))> {
    let directory = libc::O_RDONLY | libc::O_DIRECTORY;
    sys::chdir("/tmp").step("enter the work directory")?;
    let work = sys::open("/tmp", directory).step("open the work directory")?;
    let place = sys::open("/box", directory).step("open the box")?;
    let jail = match &slot.parents {
        Some(parents) => {
            let mut group = Group::make(parents, GROUP).step("make the group")?;
            group.enter().step("enter the group")?;
            Jail::Native {
                group,
                parents,
                first: First::Ourselves,
                sockets: Some(Sockets::count_from(&slot.proc).step("count sockets")?),
                is_alone: slot.is_alone,
            }
        }
        None => {
            let counter = match &slot.setup.isolation {
                Isolation::Container { cpu_counter, .. } => cpu_counter.as_deref(),
                _ => None,
            };
            Jail::Gvisor(Gvisor::new(&slot.proc, counter).step("open the counters")?)
        }
    };
    Ok((Process::restrict(slot)?, jail, (work, place)))
}
