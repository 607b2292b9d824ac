//! PID 1 of a container, which is also the worker of the container's only sandbox.
//!
//! The container engine sets up namespaces, a read-only root with `/box` and `/tmp`, capabilities,
//! a seccomp filter and limits. This process adds what the engine cannot: cgroups for each run, the
//! runner's own seccomp filter and Landlock rules, and a separate user for programs. It remains
//! root inside the container, with the few capabilities that this needs. A program with the same
//! user could write to the box, signal this process or exhaust its limits.
//!
//! **Invariant:** the container ends when this process ends.

use std::io::Result;
use std::os::fd::OwnedFd;

use runner::protocol::{Isolation, ShimReply, SlotSetup};

use crate::channel::Channel;
use crate::faults::{Step, StepContext, broken};
use crate::groups::{Group, Parents};
use crate::gvisor::Gvisor;
use crate::jail::{First, Jail};
use crate::shim::first_request;
use crate::slot::Slot;
use crate::sockets::Sockets;
use crate::sys;
use crate::worker::{Process, Worker};

/// The name of the programs' cgroup, below the sandbox's cgroup.
const GROUP: &str = "run";

/// Re-executes this program without the environment variables that engines set, because gVisor
/// shows them to every program in `/proc/1/environ`.
pub(crate) fn forget_variables(args: &[String]) -> Result<()> {
    use std::os::unix::process::CommandExt;
    if std::env::vars_os().next().is_none() {
        return Ok(());
    }
    let mut again = std::process::Command::new(&args[0]);
    Err(again.args(&args[1..]).env_clear().exec())
}

/// Serves the container's sandbox until the host closes the connection.
pub(crate) fn run(reader: OwnedFd, writer: OwnedFd) -> Result<()> {
    sys::name_process(c"gavel-box");
    sys::block_sigpipe()?;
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
        // The worker consumed the channel, so send the error over the duplicate of its writing end.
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

fn prepare(setup: SlotSetup) -> Step<Slot> {
    let Isolation::Container { groups, .. } = &setup.isolation else {
        return Err(broken("use a setup that is not for a container"));
    };
    crate::restraint::limit_page_size(&setup)?;
    let parents = match groups {
        Some(groups) => Some(Parents::open(groups).step("open the sandbox's cgroups")?),
        None => None,
    };
    sys::prctl(libc::PR_SET_DUMPABLE, 0).step("make the process non-dumpable")?;
    // If the engine provides no `/dev/shm`, shared memory goes into the work directory, which has
    // size limits and is wiped.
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
        network_owner: None,
        proc: sys::open("/proc", libc::O_RDONLY | libc::O_DIRECTORY).step("open /proc")?,
        null: sys::open("/dev/null", libc::O_RDWR).step("open /dev/null")?,
    })
}

/// Restricts this process. Returns its state, the jail, the work directory and the box.
fn build(slot: &Slot) -> Step<(Process, Jail<'_>, (OwnedFd, OwnedFd))> {
    let directory = libc::O_RDONLY | libc::O_DIRECTORY;
    sys::chdir("/tmp").step("enter the work directory")?;
    let work = sys::open("/tmp", directory).step("open the work directory")?;
    let place = sys::open("/box", directory).step("open the box")?;
    let jail = match &slot.parents {
        Some(parents) => {
            let mut group = Group::make(parents, GROUP).step("create the cgroup")?;
            group.enter().step("enter the cgroup")?;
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
