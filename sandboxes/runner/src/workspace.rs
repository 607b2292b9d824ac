//! The protocol between the host and the init of a workspace. The host sends a
//! [`WorkspaceSandboxSetup`] and then [`Request`]s. Each gets a `Result<(), Fault>` as its reply,
//! in order.

use bincode::{Decode, Encode};

use crate::protocol::Isolation;

/// The directory in which commands start.
pub const WORK_DIR: &str = "/work";

/// The files in `/proc` of a native workspace whose contents come from the host.
pub const PROC_FILES: [&str; 5] = ["cpuinfo", "loadavg", "meminfo", "stat", "uptime"];

/// The setup of a workspace. It comes with the descriptors through which programs join their
/// cgroups. The reply comes with the pty master.
#[derive(Clone, Debug, Encode, Decode)]
pub struct WorkspaceSandboxSetup {
    /// The isolation to set up, or `None` if a container engine has created the namespaces and the
    /// root.
    pub native: Option<Isolation>,
    /// User and group of the programs.
    pub uid: u32,
}

/// An operation that must run inside the workspace.
#[derive(Clone, Debug, Encode, Decode)]
pub enum Request {
    /// Starts a program. The reply has a socket that delivers the wait(2) status when the program
    /// exits. A descriptor sent with the request becomes its standard input and output. Otherwise
    /// the program uses the terminal.
    Start(Command),
    /// Creates an unbound, unconnected TCP socket in the workspace's network namespace.
    Socket,
    /// Replaces the contents of the [`PROC_FILES`]. The reply has no descriptor.
    WriteProcFiles([String; 5]),
}

/// A program to start.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Command {
    /// The program and its arguments. The program is looked up in `PATH`.
    pub args: Vec<String>,
    /// The complete environment.
    pub env: Vec<(String, String)>,
    /// The CPUs on which the program may run.
    pub cpus: Vec<u32>,
}
