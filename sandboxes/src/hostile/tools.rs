//! Shared helpers of the attack suite for compiling programs, running them and reading their
//! output.

use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use super::inspection::marker;
use super::result::{AttackResult, verdict};
use super::site::AttackTarget;
use super::suite::SuiteError;
use crate::languages::{Artifact, BaseCompileLimits, RunPlan, Sources, Toolchain, compile};
use crate::outcome::Outcome;
use crate::sandbox::{Limits, PlacedFile, Run, Sandbox};

/// Calls `act` with a fresh sandbox that has `files` in its box directory. Destroys the sandbox
/// afterwards, even if `act` fails.
pub(super) async fn within<T>(
    site: &AttackTarget,
    files: Vec<PlacedFile>,
    act: impl AsyncFnOnce(&mut dyn Sandbox) -> Result<T, SuiteError>,
) -> Result<T, SuiteError> {
    let sandbox = site.backend.prepare(site.slot).await;
    let mut sandbox = sandbox.map_err(SuiteError::Backend)?;
    let done = async {
        if !files.is_empty() {
            sandbox.place(files).await.map_err(SuiteError::Backend)?;
        }
        act(&mut *sandbox).await
    }
    .await;
    sandbox.destroy().await.map_err(SuiteError::Backend)?;
    done
}

/// Returns a program's files and the marker file.
pub(super) fn marked(plan: &RunPlan) -> Vec<PlacedFile> {
    [plan.place.clone(), vec![marker()]].concat()
}

/// Converts an I/O error on the host into a failure of the named step.
pub(super) fn host(step: &'static str) -> impl FnOnce(std::io::Error) -> SuiteError {
    move |source| SuiteError::Host { step, source }
}

/// Compiles a program, or loads it from the cache in `shelf` if the same toolchain has compiled it
/// before.
pub(super) async fn artifact(
    site: &AttackTarget,
    toolchain: &Arc<Toolchain>,
    name: &str,
    sources: &Sources,
    shelf: &Path,
) -> Result<Artifact, SuiteError> {
    let maker = format!(
        "{} {} {}",
        toolchain.language().id,
        toolchain.version(),
        toolchain.variant()
    );
    let key = blake3::hash(maker.as_bytes());
    let home = shelf.join(format!("{name}-{}", &key.to_hex()[..16]));
    let prepare = |reason: String| SuiteError::Prepare {
        program: name.to_owned(),
        reason,
    };
    if let Ok(artifact) = Artifact::open(&home) {
        return Ok(artifact);
    }
    let (site, toolchain) = site.maker(toolchain);
    let plan = toolchain
        .compile_plan(sources, &BaseCompileLimits::default())
        .map_err(|error| prepare(error.to_string()))?;
    within(site, Vec::new(), async |sandbox| {
        let report = compile(sandbox, &plan).await.map_err(SuiteError::Backend)?;
        let compiled = report
            .result
            .map_err(|failure| prepare(format!("{failure}: {}", report.message)))?;
        Artifact::write(&home, &compiled).map_err(SuiteError::Keep)
    })
    .await
}

/// Creates a run from a plan and its standard input.
pub(super) fn planned(plan: &RunPlan, stdin: &str, limits: Limits) -> Result<Run, SuiteError> {
    Ok(Run {
        executable: plan.executable.clone(),
        args: plan.args.clone(),
        env: plan.env.clone(),
        stdin: Some(Arc::new(input(stdin).map_err(host("write an input"))?)),
        interaction: None,
        limits: Limits {
            processes: limits.processes.max(plan.processes),
            file_bytes: limits.file_bytes.max(plan.file_bytes),
            ..limits
        },
        keep_work: false,
        starts_in_box: false,
        options: plan.options.clone(),
    })
}

/// Creates an input file that is world-readable, like a testcase. Programs may open `/dev/stdin`,
/// which checks the file's permissions.
fn input(text: &str) -> std::io::Result<File> {
    let file = tempfile::NamedTempFile::new()?;
    file.as_file().write_all(text.as_bytes())?;
    let everybody_reads = std::os::unix::fs::PermissionsExt::from_mode(0o644);
    file.as_file().set_permissions(everybody_reads)?;
    File::open(file.path())
}

/// Starts a run and waits for its outcome. A file that the kernel cannot execute is the program's
/// fault and never gets this far.
pub(super) async fn run(sandbox: &mut dyn Sandbox, run: Run) -> Result<Outcome, SuiteError> {
    sandbox.start(run).await.map_err(SuiteError::Backend)?;
    sandbox.finish().await.map_err(SuiteError::Backend)
}

/// Returns a run's standard output.
pub(super) fn read_back(outcome: &Outcome) -> Result<Vec<u8>, SuiteError> {
    outcome.stdout.bytes().map_err(host("read an output"))
}

/// Records the verdict and measurements of a run in `result`.
pub(super) fn note(outcome: &Outcome, toolchain: &Toolchain, result: &mut AttackResult) {
    verdict(outcome, toolchain).clone_into(&mut result.verdict);
    result.end = match outcome.stop {
        Some(stop) => format!("{:?}, stopped: {stop:?}", outcome.exit),
        None => format!("{:?}", outcome.exit),
    };
    result.measured(outcome.cpu, outcome.wall, outcome.memory_bytes);
}
