//! `walls`: the cost of one run and of one fresh sandbox with each installed sandbox backend. The
//! baseline is the same program without a sandbox on the same CPU. A backend that is not installed
//! is reported with the reason.

use std::time::Duration;

use anyhow::Context;
use sandboxes::bench::{
    Programs, StartTimeComparison, compare_backends, compare_with_unsandboxed,
    measure_sandbox_lifecycles,
};
use sandboxes::docker::{DockerBackend, DockerConfig};
use sandboxes::languages::Catalogue;
use sandboxes::microvm::MicroVmBackend;
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::restricted::{RestrictedBackend, RestrictedConfig};
use sandboxes::root::RootPlan;
use sandboxes::sandbox::{Backend, Slot};
use sandboxes::trusted::{TrustedBackend, TrustedConfig};

use super::figures::{Figure, Output, median, micros, millis, percentile};

const GAP: Duration = Duration::from_millis(50);

/// A sandbox backend, with the numbers of runs and of fresh sandboxes to measure.
struct Candidate {
    name: &'static str,
    make: fn(&Output) -> anyhow::Result<Box<dyn Backend>>,
    runs: u32,
    fresh: u32,
}

/// All sandbox backends. Add new ones here.
const CANDIDATES: &[Candidate] = &[
    Candidate {
        name: "native",
        make: |_| native(),
        runs: 4_000,
        fresh: 400,
    },
    Candidate {
        name: "restricted",
        make: |_| restricted(),
        runs: 4_000,
        fresh: 400,
    },
    Candidate {
        name: "trusted",
        make: |_| Ok(Box::new(TrustedBackend::new(TrustedConfig::default())?)),
        runs: 4_000,
        fresh: 400,
    },
    Candidate {
        name: "docker/runc",
        make: |_| docker("runc"),
        runs: 4_000,
        fresh: 30,
    },
    Candidate {
        name: "docker/runsc",
        make: |_| docker("runsc"),
        runs: 400,
        fresh: 20,
    },
    Candidate {
        name: "microvm",
        make: |output| Ok(Box::new(MicroVmBackend::new(&(output.machines)()?)?)),
        runs: 1_000,
        fresh: 20,
    },
];

fn native() -> anyhow::Result<Box<dyn Backend>> {
    let config = NativeConfig::new(RootPlan::default());
    Ok(Box::new(NativeBackend::new(config)?))
}

/// Includes the toolchains, because each of their paths adds to the cost of a run.
fn restricted() -> anyhow::Result<Box<dyn Backend>> {
    let config = RestrictedConfig::of_host(&Catalogue::load()?);
    Ok(Box::new(RestrictedBackend::new(&config)?))
}

fn docker(runtime: &str) -> anyhow::Result<Box<dyn Backend>> {
    Ok(Box::new(DockerBackend::new(DockerConfig {
        runtime: runtime.to_owned(),
        ..DockerConfig::new()
    })?))
}

/// Measures every installed sandbox backend.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let programs =
        Programs::compile(dir.path()).context("failed to compile the measured programs")?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let reference = native().ok();
    for candidate in CANDIDATES {
        match (candidate.make)(output) {
            Ok(backend) => runtime
                .block_on(measure(
                    &*backend,
                    candidate,
                    reference.as_deref(),
                    &programs,
                    output,
                ))
                .with_context(|| {
                    format!("failed to measure the sandbox backend {}", candidate.name)
                })?,
            Err(error) => {
                anstream::eprintln!("!! NOT MEASURED: {}: {error:#}", candidate.name);
            }
        }
    }
    Ok(())
}

async fn measure(
    backend: &dyn Backend,
    candidate: &Candidate,
    reference: Option<&dyn Backend>,
    programs: &Programs,
    output: &mut Output,
) -> anyhow::Result<()> {
    let runs = (candidate.runs / output.divisor) as usize;
    let name = candidate.name;
    let slot = Slot::nth(0);
    let hot =
        compare_with_unsandboxed(backend, slot, &programs.nothing, runs, Duration::ZERO).await?;
    let mut baseline = millis(&hot.baseline_ns);
    show(output, format!("{name}: one run"), &hot)?;
    let spaced =
        compare_with_unsandboxed(backend, slot, &programs.nothing, (runs / 40).max(4), GAP).await?;
    show(
        output,
        format!("{name}: one run, 50 ms between runs"),
        &spaced,
    )?;
    if let Some(native) = reference.filter(|_| name != "native") {
        let both = compare_backends(backend, native, slot, &programs.nothing, runs).await?;
        show(output, format!("{name}: one run, against native"), &both)?;
    }
    let fresh = (candidate.fresh / output.divisor).max(2) as usize;
    let mut fresh = millis(&measure_sandbox_lifecycles(backend, slot, fresh).await?);
    let case = format!("{name}: fresh sandbox");
    let shown = Figure::new(
        "walls",
        case,
        "ms",
        median(&mut baseline),
        median(&mut fresh),
    );
    output.show(&shown.with_p99(percentile(&mut fresh, 0.99)))
}

fn show(output: &mut Output, case: String, comparison: &StartTimeComparison) -> anyhow::Result<()> {
    let mut baseline = micros(&comparison.baseline_ns);
    let mut figure = micros(&comparison.figure_ns);
    let shown = Figure::new(
        "walls",
        case,
        "us",
        median(&mut baseline),
        median(&mut figure),
    );
    output.show(&shown.with_p99(percentile(&mut figure, 0.99)))
}
