//! What the host says to the init of a workspace: first a [`Plan`], then [`Request`]s. Each is answered by a `Result<(), Fault>`, in order.

use bincode::{Decode, Encode};

use crate::protocol::Isolation;

/// Where commands start.
pub const WORK: &str = "/work";

/// What a workspace is made of. Beside it travel the files by which programs join their control groups; beside its answer, the master of
/// the terminal.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Plan {
    /// `None` where a container engine has made the namespaces and the root.
    pub native: Option<Isolation>,
    /// User and group of the programs.
    pub uid: u32,
}

/// Something that only who is inside can do.
#[derive(Clone, Debug, Encode, Decode)]
pub enum Request {
    /// Answered with a socket that gives the program's status as wait(2) has it, once it has ended. A descriptor beside the request is its
    /// standard input and output; without one it has the terminal.
    Start(Command),
    /// Answered with a TCP socket of the workspace's network, neither bound nor connected.
    Socket,
}

/// A program to start.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Command {
    /// The first is looked for in `PATH`.
    pub args: Vec<String>,
    /// All of its variables.
    pub env: Vec<(String, String)>,
    /// Where it may run.
    pub cpus: Vec<u32>,
}
