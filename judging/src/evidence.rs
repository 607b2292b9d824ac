//! The measurements of one run that verdicts are based on. The `actors` crate converts them from
//! the sandbox's outcome.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Exit {
    /// It returned this exit code.
    Code(i32),
    /// It was killed by this signal.
    Signal(i32),
}

/// The reason why the sandbox stopped a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Stop {
    /// CPU time reached the limit.
    CpuLimit,
    /// Wall-clock time reached the limit.
    WallLimit,
    /// The program used almost no CPU for too long: it was sleeping, waiting or deadlocked.
    Idle,
    /// The program exceeded its output limit.
    OutputLimit,
}

/// The raw counters of one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Evidence {
    /// How the program ended.
    pub exit: Exit,
    /// Set if the sandbox stopped the program.
    pub stop: Option<Stop>,
    /// CPU time of the program and everything it started.
    pub cpu: Duration,
    /// Wall-clock time.
    pub wall: Duration,
    /// Peak memory of the program and everything it started.
    pub memory_bytes: u64,
    /// Processes the kernel killed because the memory limit was reached.
    pub oom_kills: u64,
    /// Bytes written to standard output, up to the cap.
    pub output_bytes: u64,
}
