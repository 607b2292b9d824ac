//! The part of a run request that allows forking.

use bincode::{Decode, Encode};

/// How to start an interpreter once, so that it forks for each run.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ForkServer {
    /// The file name under which the interpreter loads the script while it starts.
    pub script_name: String,
    /// The script that makes the interpreter fork.
    pub script: String,
    /// The environment variable that is set to the script's directory.
    pub variable: String,
    /// The options that a run must have between the interpreter and the program's entry file.
    pub replaces: Vec<String>,
    /// The options that the parent gets instead.
    pub options: Vec<String>,
}

/// Why a run started plainly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum NotForkedReason {
    /// The sandbox backend cannot keep a parent out of the programs' reach.
    Backend,
    /// A fork could change the result with this program, interpreter or limits.
    Unsuitable,
    /// The parent did not answer in time.
    Timeout,
    /// The parent has crashed, or a system call has failed.
    Failure,
}
