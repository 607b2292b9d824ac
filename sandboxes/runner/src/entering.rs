//! The main loop of a worker forked by a shim: enter a sandbox, serve it, leave it and wait for the
//! next.
//!
//! **Invariant:** a program cannot detect whether its worker has served another sandbox. Process
//! ids, mounts, IPC objects, standard streams and every field of [`Worker`] are new for each
//! sandbox. Only state that programs cannot change is reused. If a sandbox has left a trace in the
//! worker, the worker exits.

use std::os::fd::{AsRawFd, OwnedFd};

use runner::protocol::Isolation;

use crate::channel::Channel;
use crate::descriptors::{self, ChildTable, aside};
use crate::faults::{Step, StepContext, broken};
use crate::groups::{Group, Parents};
use crate::init::Init;
use crate::jail::{First, Jail};
use crate::restricted::{Access, Restricted};
use crate::root::TREE;
use crate::slot::{FromWorker, Placement, Slot, ToWorker};
use crate::sockets::Sockets;
use crate::trusted::Trusted;
use crate::worker::{Process, Worker};
use crate::{landlock, restraint, sys};

/// A program inherits its worker's peak resident memory (getrusage(2)), which earlier programs
/// could raise through their output. A worker therefore raises its peak by this much at startup,
/// and is not reused once it exceeds that peak.
const HEADROOM_BYTES: usize = 2 << 20;

/// Runs a worker in a process that the shim has just forked, then exits.
pub(crate) fn run(slot: &Slot, placement: Placement, shim: OwnedFd) -> ! {
    sys::name_process(c"gavel-worker");
    let Ok(shim) = aside(shim) else {
        sys::exit_now(1);
    };
    let mut shim = Channel::new(shim);
    let outcome = match (&slot.setup.isolation, &slot.parents, placement) {
        (Isolation::Native { .. }, Some(parents), Placement::Group(_, group)) => {
            serve_native(slot, parents, group, &mut shim)
        }
        (
            Isolation::Trusted { base } | Isolation::Restricted { base, .. },
            _,
            Placement::Directory(name),
        ) => serve_in_directory(slot, base, &name, &mut shim),
        _ => Err(broken("find the cgroups of the slot")),
    };
    if let Err(fault) = &outcome {
        // After the sandbox was entered, the shim treats any message other than `Left` as the
        // worker's exit.
        let _ = shim.send(&FromWorker::Entered(Err(fault.clone())), &[]);
    }
    sys::exit_now(i32::from(outcome.is_err()));
}

/// Waits for the shim to assign a sandbox, and returns its descriptors.
fn next_sandbox<const N: usize>(shim: &mut Channel) -> Step<[OwnedFd; N]> {
    match shim.receive().step("receive a message from the shim")? {
        Some((ToWorker::Enter, descriptors)) => descriptors.try_into().ok(),
        _ => None,
    }
    .ok_or_else(|| broken("receive a message from the shim"))
}

/// Serves a sandbox until the host ends it.
fn serve(slot: &Slot, worker: &mut Worker<'_>, shim: &mut Channel) -> Step<()> {
    let entered = FromWorker::Entered(Ok(()));
    shim.send(&entered, &[]).step("reply to the shim")?;
    if slot.is_alone {
        shim.receive::<ToWorker>()
            .step("receive a message from the shim")?;
    }
    worker.serve()
}

fn serve_in_directory(slot: &Slot, base: &str, name: &str, shim: &mut Channel) -> Step<()> {
    let [host] = next_sandbox(shim)?;
    sys::prctl(libc::PR_SET_CHILD_SUBREAPER, 1).step("become a subreaper")?;
    let places = make_directories(base, name, slot.setup.uid)?;
    let jail = if let Isolation::Restricted {
        readable,
        landlock_abi,
        ..
    } = &slot.setup.isolation
    {
        if ChildTable::supported() != ChildTable::Shared {
            return Err(broken("use close_range"));
        }
        // This worker does not die with the shim, because one of the two has to kill the programs.
        let access = Access::new(*landlock_abi, readable, &places).step("open the toolchains")?;
        Jail::Restricted(Box::new(
            Restricted::new(slot, access).step("watch the sandbox")?,
        ))
    } else {
        restraint::tie_to_shim()?;
        Jail::Trusted(Trusted::new(&slot.proc))
    };
    let process = Process::restrict(slot)?;
    let channel = conversation(slot, host)?;
    let mut worker = Worker::assemble(slot, channel, &process, jail, places)?;
    serve(slot, &mut worker, shim)
}

fn serve_native(slot: &Slot, parents: &Parents, mut group: Group, shim: &mut Channel) -> Step<()> {
    restraint::tie_to_shim()?;
    let outside = sys::openat(slot.proc.as_raw_fd(), c"self/ns/mnt", libc::O_RDONLY, 0);
    let outside = outside.and_then(aside).step("open the slot's mounts")?;
    lasting_namespaces(slot, parents)?;
    let may_stay = !slot.is_alone && group.lasts();
    let peak = may_stay.then(|| sys::raise_peak(HEADROOM_BYTES));
    let peak = peak.transpose().step("raise the peak of memory")?;
    let mut process = None;
    loop {
        let [host, init] = next_sandbox(shim)?;
        let (init, places) = enter(init)?;
        let sockets = Sockets::count_from(&slot.proc).step("count sockets")?;
        let process = if let Some(process) = &process {
            group.reset_counters().step("enter the cgroup")?;
            process
        } else {
            group.enter().step("enter the cgroup")?;
            process.insert(Process::restrict(slot)?)
        };
        let jail = Jail::Native {
            group,
            parents,
            first: First::Init(init),
            sockets: Some(sockets),
            is_alone: slot.is_alone,
        };
        let channel = conversation(slot, host)?;
        let mut worker = Worker::assemble(slot, channel, process, jail, places)?;
        serve(slot, &mut worker, shim)?;
        group = match leave(worker, &outside)? {
            Some(group) if peak == Some(sys::peak_bytes()) => group,
            _ => return Ok(()),
        };
        shim.send(&FromWorker::Left, &[])
            .step("reply to the shim")?;
    }
}

/// Enters the namespaces that hold no sandbox state and can be reused. The empty network namespace
/// is shared by the slot, because creating one costs more than all others together.
fn lasting_namespaces(slot: &Slot, parents: &Parents) -> Step<()> {
    // With cgroup v2 the worker stays in the shim's cgroup namespace, because it could not start a
    // program in a cgroup outside its own namespace.
    let flags = match parents {
        Parents::V1 { .. } => libc::CLONE_NEWUTS | libc::CLONE_NEWCGROUP,
        Parents::V2 { .. } => libc::CLONE_NEWUTS,
    };
    sys::unshare(flags).step("make namespaces")?;
    sys::name_host(c"box").step("set the host name")?;
    match &slot.network {
        Some(network) => {
            sys::setns(network.as_raw_fd(), libc::CLONE_NEWNET).step("enter the network")
        }
        None => Err(broken("find the network of the slot")),
    }
}

/// Enters the sandbox of the init at the other end of `socket`. Returns the init, the work
/// directory and the box.
fn enter(socket: OwnedFd) -> Step<(Init, (OwnedFd, OwnedFd))> {
    // Each sandbox needs its own network namespace only if Landlock cannot isolate abstract
    // sockets.
    let flags = if landlock::scopes_sockets() {
        libc::CLONE_NEWIPC
    } else {
        libc::CLONE_NEWIPC | libc::CLONE_NEWNET
    };
    sys::unshare(flags).step("make namespaces")?;
    let (init, entrance) = Init::meet(socket).step("start the init")?;
    sys::setns(entrance.processes.as_raw_fd(), libc::CLONE_NEWPID)
        .and_then(|()| sys::setns(entrance.mounts.as_raw_fd(), libc::CLONE_NEWNS))
        .step("enter the namespaces of the init")?;
    sys::c(TREE)
        .and_then(|tree| sys::chroot(&tree))
        .step("change the root")?;
    sys::chdir("/tmp").step("enter the work directory")?;
    let work = sys::open("/tmp", libc::O_RDONLY | libc::O_DIRECTORY);
    Ok((
        init,
        (work.step("open the work directory")?, entrance.place),
    ))
}

/// Releases all resources of a sandbox, which ends its init. Returns the cgroup for reuse, unless a
/// socket remains: this process's Landlock rules would not hide that socket from the next sandbox.
fn leave(worker: Worker<'_>, outside: &OwnedFd) -> Step<Option<Group>> {
    descriptors::clear(worker.null).step("close the programs' streams")?;
    worker
        .supervisor
        .loopback
        .leave()
        .step("leave the loopback network")?;
    sys::setns(outside.as_raw_fd(), libc::CLONE_NEWNS).step("leave the sandbox")?;
    Ok(match worker.jail {
        Jail::Native {
            group,
            sockets: Some(sockets),
            ..
        } if sockets.are_gone() => Some(group),
        _ => None,
    })
}

/// Creates the channel to the host, over a socket or a stream as the slot's setup specifies.
fn conversation(slot: &Slot, socket: OwnedFd) -> Step<Channel> {
    let socket = aside(socket).step("keep the host's socket")?;
    if !slot.setup.over_stream {
        return Ok(Channel::new(socket));
    }
    sys::block_sigpipe().step("block a signal")?;
    let writer = socket.try_clone().step("make a stream of the socket")?;
    Ok(Channel::over_stream(socket, writer))
}

fn make_directories(base: &str, name: &str, uid: Option<u32>) -> Step<(OwnedFd, OwnedFd)> {
    let root = format!("{base}/{name}");
    let work = format!("{root}/work");
    let place = format!("{root}/box");
    for path in [&root, &work, &place] {
        std::fs::create_dir(path).step("make the directories of the sandbox")?;
    }
    if let Some(uid) = uid {
        std::os::unix::fs::chown(&work, Some(uid), Some(uid))
            .step("change the owner of the work directory")?;
    }
    sys::chdir(&work).step("enter the work directory")?;
    let flags = libc::O_RDONLY | libc::O_DIRECTORY;
    Ok((
        sys::open(&work, flags).step("open the work directory")?,
        sys::open(&place, flags).step("open the box")?,
    ))
}
