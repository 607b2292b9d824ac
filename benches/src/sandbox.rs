//! `sandbox`: the cost of running an empty, statically linked C program in the native sandbox. The
//! baseline is vfork, exec and wait on the same CPU from an equally small parent. It also measures
//! the accuracy of the CPU limit and the cost of a fresh sandbox.

use std::time::Duration;

use anyhow::Context;
use sandboxes::bench::{
    Programs, StartTimeComparison, compare_with_unsandboxed, measure_cpu_limit_overshoot,
    measure_sandbox_lifecycles,
};
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::root::RootPlan;
use sandboxes::sandbox::Slot;

use super::figures::{Figure, Output, median, micros, millis, percentile};

const RUNS: u32 = 4_000;
const SPACED_RUNS: u32 = 100;
const GAP: Duration = Duration::from_millis(50);
const LIMIT: Duration = Duration::from_secs(1);

/// Measures the native sandbox backend.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let programs =
        Programs::compile(dir.path()).context("failed to compile the measured programs")?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(measure(&programs, output))
}

async fn measure(programs: &Programs, output: &mut Output) -> anyhow::Result<()> {
    let backend = NativeBackend::new(NativeConfig::new(RootPlan::default()))?;
    let runs = (RUNS / output.divisor) as usize;
    let slots = [0, 1].map(Slot::nth);
    let one = compare_with_unsandboxed(&backend, slots[0], &programs.nothing, runs, Duration::ZERO)
        .await?;
    show(output, "one run, 1 slot", one)?;
    let [a, b] = slots.map(|slot| {
        compare_with_unsandboxed(&backend, slot, &programs.nothing, runs, Duration::ZERO)
    });
    let (a, b) = futures_util::future::try_join(a, b).await?;
    let both = StartTimeComparison {
        baseline_ns: [a.baseline_ns, b.baseline_ns].concat(),
        figure_ns: [a.figure_ns, b.figure_ns].concat(),
    };
    show(output, "one run, 2 slots", both)?;
    let spaced_runs = (SPACED_RUNS / output.divisor) as usize;
    let spaced =
        compare_with_unsandboxed(&backend, slots[0], &programs.nothing, spaced_runs, GAP).await?;
    show(output, "one run, 50 ms between runs", spaced)?;
    let count = if output.divisor > 1 { 2 } else { 11 };
    let mut over = millis(
        &measure_cpu_limit_overshoot(&backend, slots[0], &programs.spin, LIMIT, count).await?,
    );
    let limit = LIMIT.as_secs_f64() * 1e3;
    let figure = Figure::new(
        "sandbox",
        "CPU limit of 1 s enforced at",
        "ms",
        limit,
        limit + median(&mut over),
    );
    output.show(&figure.with_p99(limit + percentile(&mut over, 0.99)))?;
    let mut fresh = millis(&measure_sandbox_lifecycles(&backend, slots[0], runs / 10).await?);
    let mut baseline = millis(
        &compare_with_unsandboxed(
            &backend,
            slots[0],
            &programs.nothing,
            runs / 10,
            Duration::ZERO,
        )
        .await?
        .baseline_ns,
    );
    let figure = Figure::new(
        "sandbox",
        "fresh sandbox, made and removed",
        "ms",
        median(&mut baseline),
        median(&mut fresh),
    );
    output.show(&figure.with_p99(percentile(&mut fresh, 0.99)))
}

fn show(output: &mut Output, case: &str, comparison: StartTimeComparison) -> anyhow::Result<()> {
    let mut baseline = micros(&comparison.baseline_ns);
    let mut figure = micros(&comparison.figure_ns);
    let shown = Figure::new(
        "sandbox",
        case,
        "us",
        median(&mut baseline),
        median(&mut figure),
    );
    output.show(&shown.with_p99(percentile(&mut figure, 0.99)))
}
