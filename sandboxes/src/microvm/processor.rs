//! Measures the frequency of the host's time stamp counter (TSC). An emulated VM uses the same
//! counter, but on a busy host its kernel fails to calibrate it and disables its clocks.

use std::time::{Duration, Instant};

/// The duration of each measurement.
const SPAN: Duration = Duration::from_millis(25);

/// Returns the frequency in kHz, from the measurement whose readings were fastest and so most
/// precise.
pub(crate) fn counter_khz() -> u64 {
    let mut least_slack = f64::MAX;
    let mut khz: f64 = 0.0;
    for _ in 0..3 {
        let begin = reading();
        std::thread::sleep(SPAN);
        let end = reading();
        let slack = begin.slack + end.slack;
        if slack < least_slack {
            let nanos = end.at.duration_since(begin.at).as_nanos() as f64;
            least_slack = slack;
            khz = (end.ticks - begin.ticks) as f64 * 1e6 / nanos;
        }
    }
    khz.round() as u64
}

/// The counter's value at an instant.
struct Reading {
    at: Instant,
    ticks: u64,
    /// The uncertainty, in ticks.
    slack: f64,
}

/// Returns the most precise of several readings, because an interrupt can delay any of them.
fn reading() -> Reading {
    let mut best = Reading {
        at: Instant::now(),
        ticks: 0,
        slack: f64::MAX,
    };
    for _ in 0..16 {
        let before = counter();
        let now = Instant::now();
        let after = counter();
        let slack = after.wrapping_sub(before) as f64;
        if slack < best.slack {
            best = Reading {
                at: now,
                ticks: before.wrapping_add(after.wrapping_sub(before) / 2),
                slack,
            };
        }
    }
    best
}

#[cfg(target_arch = "x86_64")]
fn counter() -> u64 {
    // SAFETY: every x86-64 processor has the instruction, and the kernel allows it.
    unsafe { std::arch::x86_64::_rdtsc() }
}

/// The backend does not start on other processors.
#[cfg(not(target_arch = "x86_64"))]
fn counter() -> u64 {
    0
}

/// Returns the host's CPU model and flags. A KVM snapshot can be restored only on the same CPU.
pub(crate) fn model() -> String {
    let text = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    text.lines()
        .filter(|line| line.starts_with("model name") || line.starts_with("flags"))
        .take(2)
        .collect::<Vec<_>>()
        .join("\n")
}

#[cfg(test)]
#[cfg(target_arch = "x86_64")]
mod tests {
    #[test]
    fn counter_frequency_is_plausible_and_stable() {
        let first = super::counter_khz();
        let second = super::counter_khz();
        assert!((400_000..10_000_000).contains(&first), "{first} kHz");
        assert!(first.abs_diff(second) * 1000 < first, "{first} {second}");
    }
}
