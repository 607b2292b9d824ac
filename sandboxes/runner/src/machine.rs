//! The host's protocols for a virtual machine. The *launcher* starts the machine's process and
//! kills it when the daemon exits. The *guest* is the first process inside the machine.
//!
//! Both protocols use frames without attachments. They finish before the sandbox protocol starts on
//! the same port.

use bincode::{Decode, Encode};

use crate::protocol::{SlotSetup, StepFailure};

/// The number of the first [`LaunchRequest`] descriptor in the started process. The others follow
/// in order.
pub const FIRST_INHERITED_DESCRIPTOR: i32 = 100;

/// The port's name, by which the guest finds it.
pub const VIRTIO_PORT_NAME: &str = "gavel.0";

/// The bytes that the guest writes to its port in probe mode, to show that guests can run on this
/// host.
pub const PROBE_MARKER: &[u8] = b"gavel guest runs\n";

/// The daemon's only request to the launcher. It comes with descriptors, the last of which is used
/// for standard error.
#[derive(Clone, Debug, Encode, Decode)]
pub struct LaunchRequest {
    /// The absolute path of the executable.
    pub program: String,
    /// Arguments, `argv[0]` included.
    pub args: Vec<String>,
    /// The user and group to run as. `None` keeps those of the launcher.
    pub uid: Option<u32>,
    /// The supplementary groups, if the user is changed.
    pub groups: Vec<u32>,
    /// The CPU to pin the process to.
    pub cpu: Option<u32>,
}

/// The launcher's response: the id of the started process, or the step that failed.
#[derive(Clone, Debug, Encode, Decode)]
pub struct LaunchResponse(pub Result<u32, StepFailure>);

/// A message from the host to the guest.
#[derive(Clone, Debug, Encode, Decode)]
pub enum GuestRequest {
    /// Configures the sandbox. This is sent once, as the first message. After
    /// [`GuestReply::Ready`], the machine can be paused, snapshotted and restored any number of
    /// times.
    Setup(Box<SlotSetup>),
    /// Resumes the guest. After [`GuestReply::Awake`], the port belongs to the worker.
    Wake {
        /// New entropy. Without it, a restored machine would repeat the snapshot's random numbers.
        entropy: Vec<u8>,
        /// Nanoseconds since the epoch.
        now_ns: u64,
    },
}

/// A message from the guest to the host.
#[derive(Clone, Debug, Encode, Decode)]
pub enum GuestReply {
    /// The result of mounting the root and opening the port.
    Booted(Result<(), StepFailure>),
    /// The result of building the sandbox.
    Ready(Result<(), StepFailure>),
    /// The result of resuming. On success, the worker accepts requests.
    Awake(Result<(), StepFailure>),
}
