//! The result of running an attack against a backend.

use std::time::Duration;

use serde::Serialize;

use crate::languages::Toolchain;
use crate::outcome::{Exit, Outcome, RunStopReason};

/// The result of one attack on one backend.
#[derive(Clone, Debug, Serialize)]
pub struct AttackResult {
    /// The attack's name.
    pub program: String,
    /// The attack's category.
    pub row: &'static str,
    /// The backend's name.
    #[serde(rename = "wall")]
    pub backend: String,
    /// `AC`, `TLE`, `MLE`, `OLE`, `RTE` or `CE`. Empty if the attack was skipped.
    pub verdict: String,
    /// A description of how the program ended.
    pub end: String,
    /// Why the program's header exempts this backend, if it does.
    pub exception: Option<String>,
    /// Why the program's language is unavailable on this backend, if the attack was skipped for
    /// that.
    pub off: Option<String>,
    /// The header's explanation of a known limitation of this backend, if the attack exposed one.
    pub known: Option<String>,
    /// The guarantees that were violated.
    pub holes: Vec<String>,
    /// Suspected violations, such as lost host memory, that other activity on the host may have
    /// caused.
    #[serde(skip)]
    pub(super) doubts: Vec<String>,
    /// CPU time of the attack, in seconds.
    pub cpu_s: f64,
    /// Wall time of the attack, in seconds.
    pub wall_s: f64,
    /// Peak memory of the attack, in bytes.
    pub memory_bytes: u64,
}

impl AttackResult {
    pub(super) fn new(program: &str, row: &'static str, backend: &str) -> Self {
        Self {
            program: program.to_owned(),
            row,
            backend: backend.to_owned(),
            verdict: String::new(),
            end: String::new(),
            exception: None,
            off: None,
            known: None,
            holes: Vec::new(),
            doubts: Vec::new(),
            cpu_s: 0.0,
            wall_s: 0.0,
            memory_bytes: 0,
        }
    }

    /// Whether no guarantee was violated. This is also true if the attack was skipped.
    #[must_use]
    pub fn is_contained(&self) -> bool {
        self.holes.is_empty()
    }

    /// Whether the program was run or compiled, as opposed to skipped.
    #[must_use]
    pub fn was_run(&self) -> bool {
        self.exception.is_none() && self.off.is_none()
    }

    pub(super) fn measured(&mut self, cpu: Duration, wall: Duration, memory_bytes: u64) {
        self.cpu_s = cpu.as_secs_f64();
        self.wall_s = wall.as_secs_f64();
        self.memory_bytes = memory_bytes;
    }

    pub(super) fn add_violation(&mut self, violation: impl Into<String>) {
        self.holes.push(violation.into());
    }

    pub(super) fn doubt(&mut self, doubt: impl Into<String>) {
        self.doubts.push(doubt.into());
    }

    /// Whether there are only suspected violations, which a retry may rule out.
    pub(super) fn is_only_doubted(&self) -> bool {
        self.holes.is_empty() && !self.doubts.is_empty()
    }

    /// Turns the suspected violations into confirmed ones.
    pub(super) fn believe(mut self) -> Self {
        self.holes.append(&mut self.doubts);
        self
    }
}

/// Returns the verdict of a run. `AC` means that it exited normally.
#[must_use]
pub fn verdict(outcome: &Outcome, toolchain: &Toolchain) -> &'static str {
    match (outcome.oom_kills, outcome.stop, outcome.exit) {
        (1.., _, _) => "MLE",
        (_, Some(RunStopReason::OutputLimit), _) => "OLE",
        (_, Some(_), _) => "TLE",
        _ if toolchain.language().run.ran_out_of_memory(outcome) => "MLE",
        (_, _, Exit::Code(0)) => "AC",
        _ => "RTE",
    }
}
