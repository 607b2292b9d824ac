//! The result of a run, as reported by a worker.

use std::time::Duration;

use bincode::{Decode, Encode};

use super::NotForkedReason;

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ExitKind {
    /// Exit code.
    Code(i32),
    /// Signal.
    Signal(i32),
}

/// Why the runner stopped a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum StopReason {
    /// The program reached the CPU time limit.
    Cpu,
    /// The program reached the wall time limit.
    Wall,
    /// The program used almost no CPU for too long. This never occurs with
    /// [`super::StdoutDestination::Pipe`].
    Idle,
    /// The program exceeded the output limit.
    Output,
    /// The host cancelled the run.
    Cancelled,
}

/// The exit status, resource usage and output of one run.
#[derive(Clone, Debug, Encode, Decode)]
pub struct RunMeasurements {
    /// How the first process ended.
    pub ended: ExitKind,
    /// Set when the runner ended it.
    pub stopped: Option<StopReason>,
    /// CPU time of the group, nanoseconds.
    pub cpu_ns: u64,
    /// Wall time, nanoseconds.
    pub wall_ns: u64,
    /// The part of the wall time that the host withheld.
    pub withheld_ns: u64,
    /// Whether the host may have withheld more, which this kernel does not show.
    pub may_be_starved: bool,
    /// An estimate of the time that a hypervisor stole while the program ran, which `cpu_ns` may
    /// include.
    pub stolen_ns: u64,
    /// When the first process ended, nanoseconds of the worker's monotonic clock.
    pub ended_ns: u64,
    /// The bytes that a program with [`super::StdoutDestination::Pipe`] wrote to any file, as
    /// counted by the kernel.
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
    pub not_forked: Option<NotForkedReason>,
    /// Size of the standard output, at most the cap.
    pub stdout_bytes: u64,
    /// The output itself, if it is short and [`super::StdoutDestination::Inline`].
    pub stdout: Vec<u8>,
    /// First bytes of the standard error.
    pub stderr: Vec<u8>,
    /// The total size of standard error.
    pub stderr_bytes: u64,
    /// Bit `i` is set if standard error contained marker `i` of the request.
    pub markers_found: u64,
}

impl RunMeasurements {
    /// Moves CPU time above `max_ns` to the withheld time.
    pub fn cap_cpu(&mut self, max_ns: u64) {
        let excess_ns = self.cpu_ns.saturating_sub(max_ns);
        self.cpu_ns -= excess_ns;
        self.withheld_ns = self.withheld_ns.saturating_add(excess_ns);
    }
}

/// The status of a run in progress.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct RunStatus {
    /// The number of the run.
    pub number: u64,
    /// CPU time so far, nanoseconds.
    pub cpu_ns: u64,
    /// Wall time so far, nanoseconds.
    pub wall_ns: u64,
    /// The part of it that the host, or a partner in an interaction, withheld.
    pub withheld_ns: u64,
    /// Whether all of its threads are sleeping and it has used almost no CPU since the last status
    /// update.
    pub asleep: bool,
    /// Whether it is asleep for a fixed time, and so will go on by itself.
    pub on_timer: bool,
}

/// Returns how much time the host may withhold from a run with this wall time limit, before the run
/// fails as an internal error.
#[must_use]
pub fn max_time_lost_to_host(wall_limit: Duration) -> Duration {
    wall_limit
        .saturating_mul(20)
        .saturating_add(Duration::from_secs(60))
}
