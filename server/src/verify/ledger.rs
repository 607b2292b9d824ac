//! Measures the cost of a verification by comparing wall-clock time with the CPU time of the
//! programs it ran.
//!
//! `overheadRatio` is `elapsed × slots / programs`. *Elapsed* is the time from the first submission
//! to the last verdict, *slots* is the number of concurrent programs, and *programs* is the CPU
//! time of all runs and uncached compilations. A ratio of 1.0 means that every slot ran a
//! submission the whole time. The excess comes from validators, program startup, loading slow
//! packages and slots that are idle at the end.

use std::cell::Cell;
use std::time::{Duration, Instant};

use judging::judgements::VerdictReport;
use serde::Serialize;

/// Accumulates the cost of a verification, on one thread.
#[derive(Debug, Default)]
pub struct CostTracker {
    span: Cell<Option<(Instant, Instant)>>,
    runs: Cell<Duration>,
    compilers: Cell<Duration>,
    run_count: Cell<u64>,
    judgements: Cell<u64>,
}

/// The total cost of a verification.
#[derive(Clone, Copy, Debug, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cost {
    /// Wall-clock time from the first submission to the last verdict.
    pub wall_ms: f64,
    /// Number of programs that can run concurrently.
    pub slots: usize,
    /// CPU time of all runs of submissions.
    pub runs_cpu_ms: f64,
    /// CPU time of all compilations. Cached programs add nothing.
    pub compile_cpu_ms: f64,
    /// Number of runs.
    pub runs: u64,
    /// Number of judgements. It exceeds the number of submissions if some were rejudged on all
    /// testcases.
    pub judgements: u64,
    /// `wallMs × slots / (runsCpuMs + compileCpuMs)`; null when nothing ran.
    pub overhead_ratio: Option<f64>,
}

impl CostTracker {
    /// Records the start of a submission.
    pub fn record_submission_start(&self) {
        let now = Instant::now();
        let (first, last) = self.span.get().unwrap_or((now, now));
        self.span.set(Some((first, last)));
    }

    /// Records a verdict.
    pub fn record_verdict(&self, report: &VerdictReport) {
        let now = Instant::now();
        let first = self.span.get().map_or(now, |(first, _)| first);
        self.span.set(Some((first, now)));
        let cpu: Duration = report.runs.iter().map(|run| run.evidence.cpu).sum();
        self.runs.set(self.runs.get() + cpu);
        if let Some(compile) = report.compile.as_ref().filter(|compile| !compile.cached) {
            self.compilers.set(self.compilers.get() + compile.cpu);
        }
        self.run_count
            .set(self.run_count.get() + report.runs.len() as u64);
        self.judgements.set(self.judgements.get() + 1);
    }

    /// Returns the totals so far, for `slots` slots.
    pub fn cost(&self, slots: usize) -> Cost {
        let wall = self
            .span
            .get()
            .map_or(Duration::ZERO, |(first, last)| last - first);
        let programs = self.runs.get() + self.compilers.get();
        let ratio = wall.as_secs_f64() * slots as f64 / programs.as_secs_f64();
        Cost {
            wall_ms: millis(wall),
            slots,
            runs_cpu_ms: millis(self.runs.get()),
            compile_cpu_ms: millis(self.compilers.get()),
            runs: self.run_count.get(),
            judgements: self.judgements.get(),
            overhead_ratio: ratio
                .is_finite()
                .then(|| (ratio * 1_000.0).round() / 1_000.0),
        }
    }
}

/// Milliseconds with three decimals.
pub fn millis(duration: Duration) -> f64 {
    (duration.as_secs_f64() * 1e6).round() / 1e3
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_ledger_has_no_overhead_ratio() {
        let cost = CostTracker::default().cost(2);
        assert_eq!((cost.judgements, cost.overhead_ratio), (0, None));
    }

    #[test]
    fn milliseconds_have_three_decimals() {
        assert_eq!(millis(Duration::from_nanos(1_234_567)), 1.235);
        assert_eq!(millis(Duration::from_secs(2)), 2_000.0);
    }
}
