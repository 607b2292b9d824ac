//! What a worker reports of a run.

use bincode::{Decode, Encode};

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Ended {
    /// Exit code.
    Code(i32),
    /// Signal.
    Signal(i32),
}

/// Why the runner stopped it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Stopped {
    /// CPU limit.
    Cpu,
    /// Wall limit.
    Wall,
    /// Nearly no CPU for too long; never with [`super::Output::Pipe`].
    Idle,
    /// Output cap.
    Output,
    /// The host said so.
    Cancelled,
}

/// What one run did.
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
    /// What a program with [`super::Output::Pipe`] wrote anywhere, as far as the kernel counts it.
    pub piped_bytes: u64,
    /// Peak memory of the group, bytes.
    pub memory_bytes: u64,
    /// Kills at the memory limit.
    pub oom_kills: u64,
    /// Processes still alive after the first one.
    pub left_over: u32,
    /// Size of the standard output, at most the cap.
    pub stdout_bytes: u64,
    /// The output itself, if it is short and [`super::Output::Inline`].
    pub stdout: Vec<u8>,
    /// First bytes of the standard error.
    pub stderr: Vec<u8>,
    /// How many there were.
    pub stderr_bytes: u64,
    /// Bit `i` is set if standard error contained marker `i` of the request.
    pub markers_found: u64,
}
