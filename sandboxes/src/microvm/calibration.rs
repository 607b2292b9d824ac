//! Measures the time factor of emulated VMs, by running a fixed program on the host and in a VM.

use std::time::Duration;

use crate::calibration::CalibrationProgram;
use crate::homes::boot_id;
use crate::link::embedded;
use crate::link::faults::step;
use crate::microvm::machine::cpu_of;
use crate::microvm::state::State;
use crate::outcome::{Exit, Outcome};
use crate::sandbox::{BackendError, Sandbox};

/// The number of measurements. The fastest counts, because other load on the host can only slow a
/// run down.
const TIMES: usize = 3;

/// Measured by the guest's clock, which keeps running while a busy host does other work.
const CPU_LIMIT: Duration = Duration::from_mins(5);

/// The plausible range of the factor. Time limits are multiplied by it, so a bad measurement must
/// not make them huge.
const BOUNDS: (f64, f64) = (1.0, 50.0);

/// The program's checksum and CPU time.
#[derive(Debug, PartialEq, Eq)]
struct Measured {
    sum: String,
    cpu: Duration,
}

/// Returns the factor cached for this VM configuration since the host last booted.
pub(crate) fn recall(state: &State, key: &str) -> Option<f64> {
    let text = state.recall("time-factor")?;
    let mut lines = text.lines();
    let same = lines.next() == Some(key) && lines.next() == Some(boot_id().as_str());
    let factor: f64 = lines.next()?.parse().ok()?;
    (same && (BOUNDS.0..=BOUNDS.1).contains(&factor)).then_some(factor)
}

/// Caches the factor.
pub(crate) fn remember(state: &State, key: &str, factor: f64) {
    state.remember("time-factor", &format!("{key}\n{}\n{factor}", boot_id()));
}

/// Measures the factor in a fresh sandbox. It uses the QEMU process's CPU time on the host, because
/// the guest's clock keeps running while the VM waits for a busy host.
pub(crate) async fn measure(sandbox: &mut dyn Sandbox, process: u32) -> Result<f64, BackendError> {
    let program = CalibrationProgram::new()?;
    let mut here = None;
    let mut there = None;
    for _ in 0..TIMES {
        keep_quickest(&mut here, natively().await?);
        let before = cpu_of(process).map_err(step("read the CPU time of a machine"))?;
        sandbox.start(program.to_run(CPU_LIMIT)).await?;
        let outcome = sandbox.finish().await?;
        let after = cpu_of(process).map_err(step("read the CPU time of a machine"))?;
        if outcome.exit != Exit::Code(0) {
            return Err(broken(&ended(&outcome)));
        }
        let text = outcome
            .stdout
            .bytes()
            .map_err(step("read the calibration program's output"))?;
        let result = Measured {
            cpu: after.saturating_sub(before),
            ..parse(&String::from_utf8_lossy(&text))?
        };
        keep_quickest(&mut there, result);
    }
    match (here, there) {
        (Some(here), Some(there)) => factor(&here, &there),
        _ => Err(broken("nothing was measured")),
    }
}

/// Describes the unexpected outcome of a program.
fn ended(outcome: &Outcome) -> String {
    format!(
        "the program ended with {:?} after {:?}, stopped: {:?}, killed for memory {} times: {}",
        outcome.exit,
        outcome.cpu,
        outcome.stop,
        outcome.oom_kills,
        String::from_utf8_lossy(&outcome.stderr).trim()
    )
}

fn broken(reason: &str) -> BackendError {
    step("compare the machine's processor with this host's")(std::io::Error::other(
        reason.to_owned(),
    ))
}

fn keep_quickest(best: &mut Option<Measured>, new: Measured) {
    if best.as_ref().is_none_or(|best| new.cpu < best.cpu) {
        *best = Some(new);
    }
}

/// Computes the factor, rounded up to a tenth so that rounding favours the program.
fn factor(here: &Measured, there: &Measured) -> Result<f64, BackendError> {
    if here.sum != there.sum {
        let here = &here.sum;
        let there = &there.sum;
        return Err(broken(&format!(
            "the checksums are different: {here} on the host, {there} in the virtual machine"
        )));
    }
    let ratio = there.cpu.as_secs_f64() / here.cpu.as_secs_f64().max(1e-6);
    Ok(((ratio * 10.0).ceil() / 10.0).clamp(BOUNDS.0, BOUNDS.1))
}

fn parse(text: &str) -> Result<Measured, BackendError> {
    let parts = text.trim().split_once(' ');
    let parsed = parts.and_then(|(sum, cpu)| {
        Some(Measured {
            sum: sum.to_owned(),
            cpu: Duration::from_nanos(cpu.parse().ok()?),
        })
    });
    parsed.ok_or_else(|| broken(&format!("the program ended with the result {text:?}")))
}

async fn natively() -> Result<Measured, BackendError> {
    let output = tokio::task::spawn_blocking(|| embedded::output(&["calibrate"]))
        .await
        .unwrap_or_else(|error| Err(std::io::Error::other(error)))
        .map_err(step("run a program on this host"))?;
    parse(&String::from_utf8_lossy(&output))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(sum: &str, millis: u64) -> Measured {
        Measured {
            sum: sum.to_owned(),
            cpu: Duration::from_millis(millis),
        }
    }

    #[test]
    fn the_factor_is_rounded_up_and_bounded() {
        assert_eq!(factor(&result("a", 100), &result("a", 321)).unwrap(), 3.3);
        assert_eq!(factor(&result("a", 100), &result("a", 90)).unwrap(), 1.0);
        assert_eq!(factor(&result("a", 1), &result("a", 9999)).unwrap(), 50.0);
        let error = factor(&result("a", 100), &result("b", 100)).unwrap_err();
        assert!(
            std::error::Error::source(&error)
                .unwrap()
                .to_string()
                .contains("different")
        );
    }

    #[test]
    fn incomplete_calibration_output_is_refused() {
        assert_eq!(parse("cafe 1000000\n").unwrap(), result("cafe", 1));
        for text in ["", "cafe", "cafe x", "1000000"] {
            parse(text).unwrap_err();
        }
    }
}
