//! The shim of a slot: a small process that prepares sandboxes. It owns what is expensive to make (network namespace, root, open
//! directories) and forks a worker for each sandbox. It is the only process that the daemon itself starts on a slot.
//!
//! **Invariants:** it is single-threaded and small, so its forks cost about 0.1 ms. When the daemon's socket closes, it destroys
//! every sandbox and exits. It is the subreaper of its workers, and reaps whatever a dead one leaves.

use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::Duration;

use runner::protocol::{Isolation, Setup, ShimReply, ShimRequest};

use crate::channel::Channel;
use crate::descriptors::aside;
use crate::faults::{Named, Step, broken};
use crate::groups::{Group, Parents};
use crate::processes::{children, kill_children};
use crate::slot::{Room, Slot, WorkerBuilt};
use crate::{restraint, root, sys, users, worker};

/// How long a killed init may take to end before the shim looks for dead programs that keep it.
const UNAIDED: Duration = Duration::from_millis(5);

struct Sandbox {
    id: u64,
    room: Room,
    worker: libc::pid_t,
    pidfd: OwnedFd,
    init: libc::pid_t,
}

/// Runs the shim to its end.
pub(crate) fn run(socket: OwnedFd) -> Result<()> {
    sys::name_process(c"gavel-shim");
    let mut channel = Channel::new(socket);
    let Some(setup) = first_request(&mut channel)? else {
        return Ok(());
    };
    let slot = match prepare_slot(setup).and_then(restricted) {
        Ok(slot) => slot,
        Err(fault) => return channel.send(&ShimReply::Ready(Err(fault)), &[]),
    };
    channel.send(&ShimReply::Ready(Ok(())), &[])?;
    let mut shim = Shim {
        channel: Some(channel),
        slot,
        sandboxes: Vec::new(),
        idle: None,
    };
    let outcome = shim.serve();
    while let Some(sandbox) = shim.sandboxes.pop() {
        let _ = shim.remove(sandbox);
    }
    if let (Some((_, group)), Some(parents)) = (&shim.idle, &shim.slot.parents) {
        let _ = group.remove(parents);
    }
    outcome
}

pub(crate) fn first_request(channel: &mut Channel) -> Result<Option<Setup>> {
    loop {
        match channel.buffered::<ShimRequest>()? {
            Some((ShimRequest::Setup(setup), _)) => return Ok(Some(*setup)),
            Some(_) => return Err(std::io::Error::from(std::io::ErrorKind::InvalidData)),
            None if !channel.fill(true)? => return Ok(None),
            None => {}
        }
    }
}

fn prepare_slot(mut setup: Setup) -> Step<Slot> {
    sys::pin(setup.cpu).step("pin to the processor")?;
    sys::prctl(libc::PR_SET_CHILD_SUBREAPER, 1).step("become a subreaper")?;
    let proc = sys::open("/proc", libc::O_RDONLY | libc::O_DIRECTORY).step("open /proc")?;
    let null = sys::open("/dev/null", libc::O_RDWR).step("open /dev/null")?;
    if let Isolation::Native { users, .. } = &setup.isolation {
        // Before this process becomes unsys::readable: mapping users needs its files in `/proc`.
        users::enter(users, setup.uid, &proc)?;
    }
    sys::prctl(libc::PR_SET_DUMPABLE, 0).step("become unsys::readable")?;
    let mut network = None;
    let parents = match &setup.isolation {
        Isolation::Native {
            groups,
            group_prefix,
            ..
        } => {
            let parents = Parents::open(groups).step("open the parent groups")?;
            let parents = parents
                .for_slot(group_prefix)
                .step("make the slot's group")?;
            network = Some(empty_network(&proc).step("make a network namespace")?);
            root::build(&setup.isolation, &[])?;
            Some(parents)
        }
        Isolation::Trusted { .. } => None,
        Isolation::Container { .. } => return Err(broken("be the shim of a container")),
    };
    if let Isolation::Native { root, .. } = &mut setup.isolation {
        // Megabytes, of which each worker and each init would get its own page tables.
        *root = Vec::new();
        sys::return_memory();
    }
    let kept = |file| aside(file).step("keep a descriptor");
    Ok(Slot {
        setup,
        is_alone: false,
        is_restricted: false,
        parents,
        network: network.map(kept).transpose()?,
        proc: kept(proc)?,
        null: kept(null)?,
    })
}

/// What programs may not have is taken from this process already, so that no worker has to do it.
fn restricted(mut slot: Slot) -> Step<Slot> {
    if slot.parents.is_some() {
        restraint::restrict_programs()?;
        slot.is_restricted = true;
    }
    Ok(slot)
}

/// Makes an empty network namespace for programs. This process enters another one, which is empty too: the sockets in the programs'
/// namespace are counted to find those that programs leave behind, and the runner's own would change that count.
fn empty_network(proc: &OwnedFd) -> Result<OwnedFd> {
    let current = || sys::openat(proc.as_raw_fd(), c"self/ns/net", libc::O_RDONLY, 0);
    sys::unshare(libc::CLONE_NEWNET)?;
    let programs = current()?;
    sys::unshare(libc::CLONE_NEWNET)?;
    Ok(programs)
}

/// The only sandbox of a virtual machine, whose worker speaks over the machine's port.
pub(crate) struct OneSandbox {
    shim: Shim,
    gate: Option<Channel>,
}

impl OneSandbox {
    /// Builds the sandbox. Its worker does not read from the port before [`Self::begin`].
    pub(crate) fn build(setup: Setup, port: OwnedFd) -> Step<Self> {
        let mut slot = prepare_slot(setup)?;
        slot.is_alone = true;
        let mut shim = Shim {
            channel: None,
            slot,
            sandboxes: Vec::new(),
            idle: None,
        };
        let (_, gate) = shim.start_worker(1, port, None, true)?;
        Ok(Self {
            shim,
            gate: Some(gate),
        })
    }

    /// Lets the worker read from the port.
    pub(crate) fn begin(&mut self) {
        self.gate = None;
    }

    /// Waits until the worker has ended.
    pub(crate) fn wait(&self) -> Result<()> {
        for sandbox in &self.shim.sandboxes {
            // Orphans that end in the meantime are reaped as well.
            while sys::wait(-1, 0)?.is_some_and(|(pid, ..)| pid != sandbox.worker) {}
        }
        Ok(())
    }
}

struct Shim {
    /// To the daemon. `None` in a forked worker, and in a virtual machine, whose one sandbox is never asked for.
    channel: Option<Channel>,
    slot: Slot,
    sandboxes: Vec<Sandbox>,
    /// The group of a sandbox that has ended, for the next one, with its number, because making and removing groups is slow. There is
    /// one however many sandboxes there were, and it is the one with the lowest number.
    idle: Option<(u32, Group)>,
}

impl Shim {
    fn serve(&mut self) -> Result<()> {
        loop {
            let Some(channel) = self.channel.as_mut() else {
                return Ok(());
            };
            if let Some((request, _)) = channel.buffered::<ShimRequest>()? {
                self.handle(request)?;
                continue;
            }
            let mut watched = vec![sys::readable(channel.raw())];
            let workers = self.sandboxes.iter().map(|it| it.pidfd.as_raw_fd());
            watched.extend(workers.map(sys::readable));
            sys::poll(&mut watched, None)?;
            // From the back: `swap_remove` then moves none that is still to be looked at.
            for index in (0..self.sandboxes.len()).rev() {
                if watched[index + 1].revents != 0 {
                    let sandbox = self.sandboxes.swap_remove(index);
                    let _ = self.remove(sandbox);
                }
            }
            if watched[0].revents != 0
                && !self
                    .channel
                    .as_mut()
                    .is_some_and(|channel| channel.fill(false).unwrap_or(false))
            {
                return Ok(());
            }
        }
    }

    fn handle(&mut self, request: ShimRequest) -> Result<()> {
        match request {
            ShimRequest::Setup(_) => {
                self.reply(&ShimReply::Ready(Err(broken("set up a slot twice"))), None)
            }
            ShimRequest::Prepare { id } => {
                let (result, socket) = match self.prepare(id) {
                    Ok(socket) => (Ok(()), Some(socket)),
                    Err(fault) => (Err(fault), None),
                };
                self.reply(&ShimReply::Prepared { id, result }, socket)
            }
            ShimRequest::Destroy { id } => {
                let result = match self.sandboxes.iter().position(|sandbox| sandbox.id == id) {
                    Some(index) => {
                        let sandbox = self.sandboxes.swap_remove(index);
                        self.remove(sandbox)
                    }
                    // Its worker had died, so it is removed already.
                    None => Ok(()),
                };
                self.reply(&ShimReply::Destroyed { id, result }, None)
            }
        }
    }

    fn reply(&mut self, reply: &ShimReply, socket: Option<OwnedFd>) -> Result<()> {
        let descriptors: Vec<_> = socket.iter().map(AsRawFd::as_raw_fd).collect();
        match self.channel.as_mut() {
            Some(channel) => channel.send(reply, &descriptors),
            None => Ok(()),
        }
    }

    fn room(&mut self, id: u64) -> Step<Room> {
        let (Isolation::Native { group_prefix, .. }, Some(parents)) =
            (&self.slot.setup.isolation, &self.slot.parents)
        else {
            return Ok(Room::Directory(id.to_string()));
        };
        if let Some((number, group)) = self.idle.take() {
            return Ok(Room::Group(number, group));
        }
        let is_taken = |number: &u32| {
            let mut rooms = self.sandboxes.iter().map(|sandbox| &sandbox.room);
            rooms.any(|room| matches!(room, Room::Group(taken, _) if taken == number))
        };
        let number = (0..).find(|number| !is_taken(number)).unwrap_or(u32::MAX);
        let group = Group::make(parents, &format!("{group_prefix}-{number}"));
        Ok(Room::Group(number, group.step("make the group")?))
    }

    fn prepare(&mut self, id: u64) -> Step<OwnedFd> {
        let (ours, theirs) = sys::stream_pair().step("make the worker's socket")?;
        let (ours, _) = self.start_worker(id, theirs, Some(ours), false)?;
        ours.ok_or_else(|| broken("keep the worker's socket"))
    }

    /// Forks a worker that speaks over `theirs`, and waits until it has built its sandbox. `ours`, the other end, is closed in the
    /// worker and returned. A gated worker reads its first request only when the returned channel is dropped.
    fn start_worker(
        &mut self,
        id: u64,
        theirs: OwnedFd,
        ours: Option<OwnedFd>,
        gated: bool,
    ) -> Step<(Option<OwnedFd>, Channel)> {
        let (status, report) = sys::stream_pair().step("make the worker's status socket")?;
        let room = self.room(id)?;
        let pid = sys::fork().step("fork the worker")?;
        if pid == 0 {
            self.channel = None;
            self.sandboxes.clear();
            self.idle = None;
            drop((ours, status));
            worker::run(&self.slot, room, theirs, report, gated);
        }
        drop((theirs, report));
        let pidfd = match sys::pidfd_open(pid) {
            Ok(pidfd) => pidfd,
            Err(error) => {
                let _ = sys::kill(pid, libc::SIGKILL);
                let _ = sys::wait(pid, 0);
                return Err(error).step("watch the worker");
            }
        };
        let mut status = Channel::new(status);
        let built = loop {
            match status
                .buffered::<WorkerBuilt>()
                .step("read the worker's status")?
            {
                Some((built, _)) => break built,
                None if status.fill(true).step("read the worker's status")? => {}
                None => {
                    break WorkerBuilt {
                        init: 0,
                        result: Err(broken("start the worker (it died)")),
                    };
                }
            }
        };
        let sandbox = Sandbox {
            id,
            room,
            worker: pid,
            pidfd,
            init: built.init,
        };
        if let Err(fault) = built.result {
            let _ = self.remove(sandbox);
            return Err(fault);
        }
        self.sandboxes.push(sandbox);
        Ok((ours, status))
    }

    /// Kills, reaps and removes everything of a sandbox.
    fn remove(&mut self, sandbox: Sandbox) -> Step<()> {
        let _ = sys::kill(sandbox.worker, libc::SIGKILL);
        sys::wait(sandbox.worker, 0).step("reap the worker")?;
        if let (Isolation::Trusted { base }, Room::Directory(name)) =
            (&self.slot.setup.isolation, &sandbox.room)
        {
            kill_children(&self.slot.proc, &self.others(&sandbox)).step("end the programs")?;
            let _ = std::fs::remove_dir_all(format!("{base}/{name}"));
            return Ok(());
        }
        if sandbox.init > 0 {
            // It may have been killed already, when the worker died. It ends only after every process of its namespace, and some of
            // those may be children of the worker, which this process has to reap now.
            let _ = sys::kill(sandbox.init, libc::SIGKILL);
            self.reap_until(sandbox.init, &sandbox)?;
        }
        if let (Room::Group(number, group), Some(parents)) = (sandbox.room, &self.slot.parents) {
            let mut emptied = (number, group.emptied(parents).step("empty the groups")?);
            if let Some(mut idle) = self.idle.take() {
                if idle.0 < emptied.0 {
                    std::mem::swap(&mut idle, &mut emptied);
                }
                idle.1.remove(parents).step("remove the groups")?;
            }
            self.idle = Some(emptied);
        }
        Ok(())
    }

    fn others(&self, gone: &Sandbox) -> Vec<libc::pid_t> {
        self.sandboxes
            .iter()
            .filter(|other| other.id != gone.id)
            .map(|other| other.worker)
            .collect()
    }

    fn reap_until(&self, wanted: libc::pid_t, sandbox: &Sandbox) -> Step<()> {
        let deadline = sys::now_ns() + 5_000_000_000;
        let others = self.others(sandbox);
        // Usually no program is left and the init ends by itself, so that no children need be listed.
        if let Ok(pidfd) = sys::pidfd_open(wanted) {
            let _ = sys::poll(&mut [sys::readable(pidfd.as_raw_fd())], Some(UNAIDED));
        }
        while sys::now_ns() < deadline {
            if sys::wait(wanted, libc::WNOHANG)
                .step("reap the init")?
                .is_some()
            {
                return Ok(());
            }
            for child in children(&self.slot.proc).unwrap_or_default() {
                if child != wanted && !others.contains(&child) {
                    let _ = sys::wait(child, libc::WNOHANG);
                }
            }
            std::thread::sleep(Duration::from_micros(100));
        }
        Err(broken("end the sandbox within 5 s"))
    }
}
