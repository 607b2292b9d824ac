//! What the sandboxes of a slot share, and what its shim and its workers tell each other.

use std::os::fd::OwnedFd;

use bincode::{Decode, Encode};
use runner::protocol::{Fault, Setup};

use crate::groups::{Group, Parents};

/// What the shim tells a worker.
#[derive(Encode, Decode)]
pub(crate) enum ToWorker {
    /// Serve a new sandbox. The descriptors are the host's socket and, in a native sandbox, that of its init.
    Enter,
    /// Read from the host now. Only the worker of a virtual machine waits for this.
    Begin,
}

/// What a worker tells the shim.
#[derive(Encode, Decode)]
pub(crate) enum FromWorker {
    /// It is in its sandbox, or has failed and ends.
    Entered(Result<(), Fault>),
    /// The host has ended the sandbox between two requests. The worker holds nothing of it, and can serve another.
    Left,
}

/// What every worker of the slot inherits.
pub(crate) struct Slot {
    pub(crate) setup: Setup,
    /// This kernel runs nothing but one sandbox, which has all of its memory: it is a virtual machine's.
    pub(crate) is_alone: bool,
    /// The shim has done [`crate::restraint::restrict_programs`], and its workers inherit it.
    pub(crate) is_restricted: bool,
    /// Where the groups of sandboxes are made; `None` for trusted ones.
    pub(crate) parents: Option<Parents>,
    /// The network namespace of the programs; `None` where the runner does not choose it.
    pub(crate) network: Option<OwnedFd>,
    /// The host's `/proc`, from before the root was changed.
    pub(crate) proc: OwnedFd,
    pub(crate) null: OwnedFd,
}

/// What the shim has made for a new worker.
pub(crate) enum Room {
    /// Its number among those of the slot, and itself.
    Group(u32, Group),
    /// The name of a trusted sandbox's directory.
    Directory(String),
}

impl Room {
    /// The number of its group.
    pub(crate) fn number(&self) -> Option<u32> {
        match self {
            Self::Group(number, _) => Some(*number),
            Self::Directory(_) => None,
        }
    }
}
