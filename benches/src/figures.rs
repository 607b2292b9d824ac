//! Benchmark results, printed as human-readable lines or as JSON objects.

use anstream::println;
use sandboxes::microvm::MicroVmConfig;
use serde::Serialize;

/// One case of a benchmark: the baseline and Gavel's result.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Figure {
    /// Name of the bench.
    pub(super) bench: &'static str,
    /// Name of the case within it.
    pub(super) case: String,
    /// Unit of the baseline, the figure and p99: `us`, `1/s`, ...
    pub(super) unit: &'static str,
    /// The baseline: the cost of the unavoidable work, measured in the same run.
    #[serde(rename = "floor")]
    pub(super) baseline: f64,
    /// Gavel's result.
    pub(super) figure: f64,
    /// The figure divided by the baseline.
    pub(super) ratio: f64,
    /// The 99th percentile of Gavel's result, if measured.
    pub(super) p99: Option<f64>,
}

impl Figure {
    /// Creates a result and computes its ratio.
    pub(super) fn new(
        bench: &'static str,
        case: impl Into<String>,
        unit: &'static str,
        baseline: f64,
        figure: f64,
    ) -> Self {
        Self {
            bench,
            case: case.into(),
            unit,
            baseline,
            figure,
            ratio: figure / baseline,
            p99: None,
        }
    }

    /// Adds the 99th percentile of Gavel's result.
    pub(super) fn with_p99(mut self, p99: f64) -> Self {
        self.p99 = Some(p99);
        self
    }
}

/// Prints figures as they are measured, and holds the options of the run.
pub(super) struct Output {
    pub(super) json: bool,
    /// The divisor for round counts and durations.
    pub(super) divisor: u32,
    /// The broker URL, for benchmarks that need one.
    pub(super) amqp: Option<String>,
    /// The only part to measure, for benchmarks that have parts.
    pub(super) part: Option<String>,
    /// Finds the virtual machines that are installed here.
    pub(super) machines: fn() -> anyhow::Result<MicroVmConfig>,
}

impl Output {
    /// Prints one figure.
    pub(super) fn show(&mut self, figure: &Figure) -> anyhow::Result<()> {
        if self.json {
            println!("{}", serde_json::to_string(figure)?);
            return Ok(());
        }
        let Figure {
            bench,
            case,
            unit,
            baseline,
            figure: ours,
            ratio,
            p99,
        } = figure;
        let p99 = p99.map_or_else(String::new, |p99| format!("  p99 {p99:.1} {unit}"));
        println!(
            "{bench:<10} {case:<32} baseline {baseline:>12.1} {unit}  figure {ours:>12.1} {unit}  ratio {ratio:.3}{p99}"
        );
        Ok(())
    }
}

/// Nanoseconds as microseconds.
pub(super) fn micros(nanos: &[u64]) -> Vec<f64> {
    nanos.iter().map(|nanos| *nanos as f64 / 1e3).collect()
}

/// Nanoseconds as milliseconds.
pub(super) fn millis(nanos: &[u64]) -> Vec<f64> {
    nanos.iter().map(|nanos| *nanos as f64 / 1e6).collect()
}

/// Returns the quantile `p` (0 to 1) of `values`, or 0 if there are none.
pub(super) fn percentile(values: &mut [f64], p: f64) -> f64 {
    if values.is_empty() {
        return 0.0;
    }
    values.sort_unstable_by(f64::total_cmp);
    let index = ((values.len() - 1) as f64 * p).round() as usize;
    values[index]
}

/// The median of `values`.
pub(super) fn median(values: &mut [f64]) -> f64 {
    percentile(values, 0.5)
}

#[cfg(test)]
mod tests {
    use super::{median, percentile};

    #[test]
    fn percentiles_come_from_the_sorted_values() {
        let mut values = vec![5.0, 1.0, 4.0, 2.0, 3.0];
        assert_eq!(percentile(&mut values, 0.0).to_bits(), 1.0_f64.to_bits());
        assert_eq!(median(&mut values).to_bits(), 3.0_f64.to_bits());
        assert_eq!(percentile(&mut values, 1.0).to_bits(), 5.0_f64.to_bits());
        assert_eq!(median(&mut []).to_bits(), 0.0_f64.to_bits());
    }
}
