//! Turns the faults that the runner reports into [`BackendError`]s.

use std::io::Error;

use runner::protocol::{StepFailure, StepFailureKind};

use crate::sandbox::BackendError;

fn source(errno: i32) -> Error {
    if errno == 0 {
        Error::other("no system error")
    } else {
        Error::from_raw_os_error(errno)
    }
}

/// Converts a fault from the runner into an error.
pub(crate) fn backend_error(fault: StepFailure) -> BackendError {
    match fault.kind {
        StepFailureKind::Backend => BackendError::Runner {
            step: fault.step,
            cause: source(fault.errno),
        },
        StepFailureKind::Starved => BackendError::Starved,
        StepFailureKind::Refused => BackendError::Refused(fault.step),
        StepFailureKind::Exec => BackendError::NotExecutable {
            cause: source(fault.errno),
        },
    }
}

/// Converts an I/O error on the host into a failure of the named step.
pub(crate) fn step(step: &'static str) -> impl FnOnce(Error) -> BackendError {
    move |source| BackendError::Step { step, source }
}
