//! Builds the errors that are reported to the host.

use runner::protocol::{StepFailure, StepFailureKind};

/// The outcome of a step that may fail.
pub(crate) type Step<T> = Result<T, StepFailure>;

/// Converts an I/O error into a fault that names the failed step.
pub(crate) trait StepContext<T> {
    fn step(self, name: &str) -> Step<T>;
}

impl<T> StepContext<T> for std::io::Result<T> {
    fn step(self, name: &str) -> Step<T> {
        self.map_err(|error| match error.raw_os_error() {
            Some(errno) => StepFailure {
                kind: StepFailureKind::Backend,
                step: name.to_owned(),
                errno,
            },
            None => StepFailure {
                kind: StepFailureKind::Backend,
                step: format!("{name} ({error})"),
                errno: 0,
            },
        })
    }
}

/// Creates a sandbox fault without an OS error.
pub(crate) fn broken(step: &str) -> StepFailure {
    StepFailure {
        kind: StepFailureKind::Backend,
        step: step.to_owned(),
        errno: 0,
    }
}

/// Creates the fault of a run from which the host has withheld too much time.
pub(crate) fn starved() -> StepFailure {
    StepFailure {
        kind: StepFailureKind::Starved,
        ..broken("get CPU time for a program")
    }
}

/// Creates a fault for a program's file, or a path from the host, that violates a rule.
pub(crate) fn refused(message: String) -> StepFailure {
    StepFailure {
        kind: StepFailureKind::Refused,
        step: message,
        errno: 0,
    }
}
