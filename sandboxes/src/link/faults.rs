//! Turns the faults that the runner reports into [`WallError`]s.

use std::io::Error;

use runner::protocol::{Fault, FaultKind};

use crate::sandbox::WallError;

fn source(errno: i32) -> Error {
    if errno == 0 {
        Error::other("no system error")
    } else {
        Error::from_raw_os_error(errno)
    }
}

/// Converts a fault from the runner into an error.
pub(crate) fn wall_error(fault: Fault) -> WallError {
    match fault.kind {
        FaultKind::Wall => WallError::Runner {
            step: fault.step,
            cause: source(fault.errno),
        },
        FaultKind::Refused => WallError::Refused(fault.step),
        FaultKind::Exec => WallError::NotExecutable {
            cause: source(fault.errno),
        },
    }
}

/// Converts an I/O error on the host into a failure of the named step.
pub(crate) fn step(step: &'static str) -> impl FnOnce(Error) -> WallError {
    move |source| WallError::Step { step, source }
}
