//! Builds the errors that are reported to the host.

use runner::protocol::{Fault, FaultKind};

/// The outcome of a step that may fail.
pub(crate) type Step<T> = Result<T, Fault>;

/// Converts an I/O error into a fault that names the failed step.
pub(crate) trait StepContext<T> {
    fn step(self, name: &str) -> Step<T>;
}

impl<T> StepContext<T> for std::io::Result<T> {
    fn step(self, name: &str) -> Step<T> {
        self.map_err(|error| match error.raw_os_error() {
            Some(errno) => Fault {
                kind: FaultKind::Backend,
                step: name.to_owned(),
                errno,
            },
            None => Fault {
                kind: FaultKind::Backend,
                step: format!("{name} ({error})"),
                errno: 0,
            },
        })
    }
}

/// Creates a sandbox fault without an OS error.
pub(crate) fn broken(step: &str) -> Fault {
    Fault {
        kind: FaultKind::Backend,
        step: step.to_owned(),
        errno: 0,
    }
}

/// Creates the fault of a run from which the host has withheld too much time.
pub(crate) fn starved() -> Fault {
    Fault {
        kind: FaultKind::Starved,
        ..broken("get CPU time for a program")
    }
}

/// Creates a fault for a program's file, or a path from the host, that violates a rule.
pub(crate) fn refused(message: String) -> Fault {
    Fault {
        kind: FaultKind::Refused,
        step: message,
        errno: 0,
    }
}
