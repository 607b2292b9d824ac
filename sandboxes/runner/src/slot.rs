//! The state that a slot's sandboxes share, and the messages between its shim and workers.

use std::os::fd::OwnedFd;

use bincode::{Decode, Encode};
use runner::protocol::{SlotSetup, StepFailure};

use crate::groups::{Group, Parents};

/// A message from the shim to a worker.
#[derive(Encode, Decode)]
pub(crate) enum ToWorker {
    /// Serves a new sandbox. The descriptors are the host's socket and, for a native sandbox, the
    /// init's socket.
    Enter,
    /// Starts reading from the host. Only the worker of a virtual machine waits for this.
    Begin,
}

/// A message from a worker to the shim.
#[derive(Encode, Decode)]
pub(crate) enum FromWorker {
    /// The worker has entered its sandbox, or has failed and is exiting.
    Entered(Result<(), StepFailure>),
    /// The host ended the sandbox between two requests. The worker has released it and can serve
    /// another.
    Left,
}

/// The state that every worker of the slot inherits.
pub(crate) struct Slot {
    pub(crate) setup: SlotSetup,
    /// Whether a single sandbox has this kernel and all its memory to itself, as in a virtual
    /// machine.
    pub(crate) is_alone: bool,
    /// Whether the shim has called [`crate::restraint::restrict_programs`], whose effect workers
    /// inherit.
    pub(crate) is_restricted: bool,
    /// The parent cgroups of sandboxes. `None` if the backend has no cgroups.
    pub(crate) parents: Option<Parents>,
    /// The network namespace of the programs; `None` where the runner does not choose it.
    pub(crate) network: Option<OwnedFd>,
    /// The user namespace that owns the networks of runs, if the runner is root on the host.
    pub(crate) network_owner: Option<OwnedFd>,
    /// The host's `/proc`, from before the root was changed.
    pub(crate) proc: OwnedFd,
    pub(crate) null: OwnedFd,
}

/// The cgroup or directory that the shim assigns to a new worker.
pub(crate) enum Placement {
    /// A cgroup and its number within the slot.
    Group(u32, Group),
    /// The name of a restricted or trusted sandbox's directory.
    Directory(String),
}

impl Placement {
    /// The number of its group.
    pub(crate) fn number(&self) -> Option<u32> {
        match self {
            Self::Group(number, _) => Some(*number),
            Self::Directory(_) => None,
        }
    }
}
