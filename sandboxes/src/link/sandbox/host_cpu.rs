//! Checks the CPU time that a virtual machine reports against what the host has given it.
//!
//! A guest's clock keeps running while the host withholds the CPU, and the guest may charge that
//! time to its program. But a program cannot have used more than the whole machine has.

use std::time::Duration;

use runner::protocol::{Fault, FaultKind, Measured, Stopped};

/// The host's counter can lag by a scheduler tick for each thread of the machine.
const LAG: Duration = Duration::from_millis(50);

/// Moves CPU time that the machine never got to the withheld time. `given` is what it got during
/// the run, on a CPU that `machines` share.
///
/// # Errors
/// Fails if the program was stopped at its CPU limit while its machine got less than half of its
/// share. The run is then tried again, like after any failure of a sandbox.
pub(super) fn correct(
    mut measured: Box<Measured>,
    given: Duration,
    machines: u64,
) -> Result<Box<Measured>, Fault> {
    let most_ns = u64::try_from((given + LAG).as_nanos()).unwrap_or(u64::MAX);
    if measured.stopped != Some(Stopped::Cpu) {
        let withheld_ns = measured.cpu_ns.saturating_sub(most_ns);
        measured.cpu_ns -= withheld_ns;
        measured.withheld_ns = measured.withheld_ns.saturating_add(withheld_ns);
    } else if measured.cpu_ns / (2 * machines) > most_ns {
        return Err(Fault {
            kind: FaultKind::Backend,
            step: "get CPU time for a virtual machine: the host is overloaded or was paused".into(),
            errno: 0,
        });
    }
    Ok(measured)
}
