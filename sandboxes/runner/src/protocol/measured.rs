//! The result of a run, as reported by a worker.

use bincode::{Decode, Encode};

use super::NotForked;

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Ended {
    /// Exit code.
    Code(i32),
    /// Signal.
    Signal(i32),
}

/// Why the runner stopped a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Stopped {
    /// The program reached the CPU time limit.
    Cpu,
    /// The program reached the wall time limit.
    Backend,
    /// The program used almost no CPU for too long. This never occurs with [`super::Output::Pipe`].
    Idle,
    /// The program exceeded the output limit.
    Output,
    /// The host cancelled the run.
    Cancelled,
}

/// The exit status, resource usage and output of one run.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Measured {
    /// How the first process ended.
    pub ended: Ended,
    /// Set when the runner ended it.
    pub stopped: Option<Stopped>,
    /// CPU time of the group, nanoseconds.
    pub cpu_ns: u64,
    /// Wall time, nanoseconds.
    pub wall_ns: u64,
    /// When the first process ended, nanoseconds of the worker's monotonic clock.
    pub ended_ns: u64,
    /// The bytes that a program with [`super::Output::Pipe`] wrote to any file, as counted by the
    /// kernel.
    pub piped_bytes: u64,
    /// Peak memory of the group, bytes.
    pub memory_bytes: u64,
    /// The number of processes killed at the memory limit.
    pub oom_kills: u64,
    /// The number of processes that were still alive when the first one ended.
    pub left_over: u32,
    /// Whether a fork server started the program.
    pub forked: bool,
    /// Why a fork server that was asked to start the program did not.
    pub not_forked: Option<NotForked>,
    /// Size of the standard output, at most the cap.
    pub stdout_bytes: u64,
    /// The output itself, if it is short and [`super::Output::Inline`].
    pub stdout: Vec<u8>,
    /// First bytes of the standard error.
    pub stderr: Vec<u8>,
    /// The total size of standard error.
    pub stderr_bytes: u64,
    /// Bit `i` is set if standard error contained marker `i` of the request.
    pub markers_found: u64,
}
