//! `interactive`: 10,000 two-byte exchanges between two programs on one CPU. It is measured between
//! two sandboxes, with and without the transcript recorder. The baseline is the same two programs
//! connected by a pair of pipes.

use anyhow::Context;
use sandboxes::bench::{compile_interactive_program, measure_interactions};
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::root::RootPlan;
use sandboxes::sandbox::Slot;

use super::figures::{Figure, Output, median, percentile};

const EXCHANGES: u32 = 10_000;
const ROUNDS: u32 = 20;

/// Measures the native sandbox backend.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let talk = compile_interactive_program(dir.path())
        .context("failed to compile the measured program")?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let backend = NativeBackend::new(NativeConfig::new(RootPlan::default()))?;
    let rounds = (ROUNDS / output.divisor) as usize;
    let times = runtime.block_on(measure_interactions(
        &backend,
        Slot::nth(0),
        &talk,
        EXCHANGES,
        rounds,
    ))?;
    show(output, "10,000 exchanges", &times.bare_ns, &times.direct_ns)?;
    show(
        output,
        "10,000 recorded",
        &times.bare_ns,
        &times.recorded_ns,
    )
}

fn show(output: &mut Output, case: &str, baseline: &[u64], ours: &[u64]) -> anyhow::Result<()> {
    let mut baseline = millis(baseline);
    let mut ours = millis(ours);
    let figure = Figure::new(
        "interactive",
        case,
        "ms",
        median(&mut baseline),
        median(&mut ours),
    );
    output.show(&figure.with_p99(percentile(&mut ours, 0.99)))
}

fn millis(nanos: &[u64]) -> Vec<f64> {
    nanos.iter().map(|nanos| *nanos as f64 / 1e6).collect()
}
