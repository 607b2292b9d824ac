//! The life of a worker that a shim has forked: it enters the sandbox that it is sent to, serves it, and leaves it for the next.
//!
//! **Invariant:** a program cannot tell whether its worker has served another sandbox. Process ids, mounts, IPC objects, standard streams
//! and every field of [`Worker`] are new for each. What lasts is what no program can change, and the worker ends instead of leaving when
//! a sandbox has left a trace in it.

use std::os::fd::{AsRawFd, OwnedFd};

use runner::protocol::Isolation;

use crate::channel::Channel;
use crate::descriptors::{self, aside};
use crate::faults::{Named, Step, broken};
use crate::groups::{Group, Parents};
use crate::init::Init;
use crate::jail::{First, Jail};
use crate::root::TREE;
use crate::slot::{FromWorker, Room, Slot, ToWorker};
use crate::sockets::Sockets;
use crate::trusted::Trusted;
use crate::worker::{Process, Worker};
use crate::{landlock, restraint, sys};

/// A program inherits the peak of its worker's resident memory (getrusage(2)), which the programs before it could raise by what they write.
/// So a worker raises it by this much at its start, and serves no other sandbox once it has gone beyond.
const HEADROOM_BYTES: usize = 2 << 20;

/// Runs a worker to its end, in a process that the shim has just forked.
pub(crate) fn run(slot: &Slot, room: Room, shim: OwnedFd) -> ! {
    sys::name_process(c"gavel-worker");
    let Ok(shim) = aside(shim) else {
        sys::exit_now(1);
    };
    let mut shim = Channel::new(shim);
    let outcome = match (&slot.setup.isolation, &slot.parents, room) {
        (Isolation::Native { .. }, Some(parents), Room::Group(_, group)) => {
            serve_native(slot, parents, group, &mut shim)
        }
        (Isolation::Trusted { base }, _, Room::Directory(name)) => {
            serve_trusted(slot, base, &name, &mut shim)
        }
        _ => Err(broken("find the groups of the slot")),
    };
    if let Err(fault) = &outcome {
        // If the sandbox had been entered, the shim takes any message but `Left` for the worker's end.
        let _ = shim.send(&FromWorker::Entered(Err(fault.clone())), &[]);
    }
    sys::exit_now(i32::from(outcome.is_err()));
}

/// Waits until the shim has a sandbox, and returns its descriptors.
fn next_sandbox<const N: usize>(shim: &mut Channel) -> Step<[OwnedFd; N]> {
    match shim.receive().step("hear from the shim")? {
        Some((ToWorker::Enter, descriptors)) => descriptors.try_into().ok(),
        _ => None,
    }
    .ok_or_else(|| broken("hear from the shim"))
}

/// Serves a sandbox until the host ends it.
fn serve(slot: &Slot, worker: &mut Worker<'_>, shim: &mut Channel) -> Step<()> {
    let entered = FromWorker::Entered(Ok(()));
    shim.send(&entered, &[]).step("answer the shim")?;
    if slot.is_alone {
        shim.receive::<ToWorker>().step("hear from the shim")?;
    }
    worker.serve()
}

fn serve_trusted(slot: &Slot, base: &str, name: &str, shim: &mut Channel) -> Step<()> {
    restraint::tie_to_shim()?;
    let [host] = next_sandbox(shim)?;
    sys::prctl(libc::PR_SET_CHILD_SUBREAPER, 1).step("become a subreaper")?;
    let places = trusted_directories(base, name, slot.setup.uid)?;
    let jail = Jail::Trusted(Trusted::new(&slot.proc));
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
            group.count_anew().step("enter the group")?;
            process
        } else {
            group.enter().step("enter the group")?;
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
        shim.send(&FromWorker::Left, &[]).step("answer the shim")?;
    }
}

/// Enters the namespaces that hold nothing of a sandbox. That of the network is the slot's: it is empty, and making one costs more than
/// all others together.
fn lasting_namespaces(slot: &Slot, parents: &Parents) -> Step<()> {
    // On version 2 the worker stays in the shim's cgroup namespace: it could start no program in a group outside of its own.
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

/// Enters the sandbox of the init at the other end of `socket`. Returns the init, the work directory and the box.
fn enter(socket: OwnedFd) -> Step<(Init, (OwnedFd, OwnedFd))> {
    // Only where Landlock cannot keep the abstract sockets of two sandboxes apart does each get a network of its own.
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

/// Lets go of everything of a sandbox, which ends its init. Returns the group, unless a socket is left: the Landlock rules of this process
/// would not keep it from the programs of another sandbox.
fn leave(worker: Worker<'_>, outside: &OwnedFd) -> Step<Option<Group>> {
    descriptors::clear(worker.null).step("let go of the programs' streams")?;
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

/// The channel to the host, in the form that the slot's setup asks for.
fn conversation(slot: &Slot, socket: OwnedFd) -> Step<Channel> {
    let socket = aside(socket).step("keep the host's socket")?;
    if !slot.setup.over_stream {
        return Ok(Channel::new(socket));
    }
    sys::outlive_readers().step("block a signal")?;
    let writer = socket.try_clone().step("make a stream of the socket")?;
    Ok(Channel::over_stream(socket, writer))
}

fn trusted_directories(base: &str, name: &str, uid: Option<u32>) -> Step<(OwnedFd, OwnedFd)> {
    let root = format!("{base}/{name}");
    let (work, place) = (format!("{root}/work"), format!("{root}/box"));
    for path in [&root, &work, &place] {
        std::fs::create_dir(path).step("make the directories of the sandbox")?;
    }
    if let Some(uid) = uid {
        std::os::unix::fs::chown(&work, Some(uid), Some(uid))
            .step("give the work directory away")?;
    }
    sys::chdir(&work).step("enter the work directory")?;
    let flags = libc::O_RDONLY | libc::O_DIRECTORY;
    Ok((
        sys::open(&work, flags).step("open the work directory")?,
        sys::open(&place, flags).step("open the box")?,
    ))
}
