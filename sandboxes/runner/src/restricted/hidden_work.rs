//! Tells the uncounted work of a run from other work of the host.
//!
//! A child that lives between two samples and is reaped by nobody leaves no trace of its CPU time.
//! The worker therefore stops the run for a moment. If the CPU is idle then, the work was its own.

use std::time::Duration;

use crate::withheld::CpuReading;

/// The least time between two probes.
const WINDOW_NS: u64 = 250_000_000;
/// How long a probe stops the run. `/proc/stat` counts in steps of 10 ms.
pub(super) const PROBE: Duration = Duration::from_millis(50);
/// One idle probe is no proof, because other work may just have ended.
const IDLE_PROBES: u32 = 2;

/// The state of the search in one run.
#[derive(Default)]
pub(super) struct HiddenWork {
    /// The start of the window, and the CPU time of the run and the worker then.
    start: Option<(CpuReading, u64)>,
    /// How many probes in a row found the CPU idle.
    idle_probes: u32,
    /// Whether the last window had such work.
    pub(super) is_found: bool,
}

impl HiddenWork {
    pub(super) fn is_due(&self, now: u64) -> bool {
        self.start
            .is_none_or(|(start, _)| now >= start.at + WINDOW_NS)
    }

    /// Ends a window. `probe` stops the run and returns the reading at the end of that.
    pub(super) fn examine(
        &mut self,
        now: CpuReading,
        known_ns: u64,
        probe: impl FnOnce() -> Option<CpuReading>,
    ) {
        self.is_found = false;
        let Some((start, known_before)) = self.start.replace((now, known_ns)) else {
            return;
        };
        let known = known_ns.saturating_sub(known_before);
        let unknown = now.work_since(start).saturating_sub(known);
        let has_forked = now.forks > start.forks;
        let is_mostly_unknown = 2 * unknown > now.at - start.at;
        // The unknown work is the run's own only if the CPU falls idle while the run is stopped.
        if has_forked
            && is_mostly_unknown
            && let Some(after) = probe()
        {
            let is_idle = 3 * after.work_since(now) < after.at - now.at;
            self.idle_probes = if is_idle { self.idle_probes + 1 } else { 0 };
            self.is_found = self.idle_probes >= IDLE_PROBES;
            self.start = Some((after, known_ns));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each window has its forks, and the idle milliseconds in it and in its probe.
    fn is_found(windows: &[(u64, u64, u64)]) -> bool {
        let mut search = HiddenWork::default();
        let mut reading = CpuReading::default();
        search.examine(reading, 0, || None);
        let mut pass = |forks: u64, millis: u64, idle: u64| {
            reading.forks += forks;
            reading.at += millis * 1_000_000;
            reading.idle_ns += idle * 1_000_000;
            reading
        };
        for &(forks, idle, idle_in_probe) in windows {
            let now = pass(forks, 250, idle);
            search.examine(now, 0, || Some(pass(0, 50, idle_in_probe)));
        }
        search.is_found
    }

    #[test]
    fn hidden_work_is_detected_only_if_it_stops_with_the_run() {
        let own = (25, 0, 50);
        let busy = (25, 0, 0);
        let quota = (25, 200, 50);
        assert!(is_found(&[own, own]));
        assert!(is_found(&[own, quota, own]));
        assert!(!is_found(&[own, busy, own]));
        assert!(!is_found(&[own, own, quota]));
        assert!(!is_found(&[busy; 3]));
        assert!(!is_found(&[(0, 0, 50); 3]));
    }
}
