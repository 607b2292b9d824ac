//! Benchmarks a sandbox backend against a baseline: the same program started without a sandbox, by
//! an equally small process on the same CPU.
//!
//! Baseline and sandboxed runs alternate within one measurement, because a machine's speed changes
//! from minute to minute. All times are medians and percentiles of single starts, in nanoseconds.

mod interactions;

use std::fs::File;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::link::embedded;
use crate::link::faults::step;
use crate::outcome::{Exit, Outcome, RunStopReason};
use crate::sandbox::{Backend, BackendError, Executable, Limits, Run, Sandbox, Slot};

pub use self::interactions::{InteractionTimes, compile_interactive_program, measure_interactions};

/// Start times with and without a sandbox.
///
/// Without a gap, each value is the mean of 20 consecutive starts, because the outcomes of short
/// runs are sent in batches. With a gap, each value is one start, from request to outcome.
#[derive(Clone, Debug, Default)]
pub struct StartTimeComparison {
    /// Baseline times, in nanoseconds per start.
    pub baseline_ns: Vec<u64>,
    /// Sandboxed times, in nanoseconds per run.
    pub figure_ns: Vec<u64>,
}

impl StartTimeComparison {
    /// Returns the sandboxed median divided by the baseline median.
    #[must_use]
    pub fn ratio(&self) -> f64 {
        as_f64(percentile(&self.figure_ns, 50)) / as_f64(percentile(&self.baseline_ns, 50).max(1))
    }
}

#[expect(
    clippy::cast_precision_loss,
    reason = "nanoseconds of one start are far below 2^53"
)]
fn as_f64(value: u64) -> f64 {
    value as f64
}

/// Returns the given percentile of `values`, or 0 if there are none.
#[must_use]
pub fn percentile(values: &[u64], percent: usize) -> u64 {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    let index = (sorted.len() * percent / 100).min(sorted.len().saturating_sub(1));
    sorted.get(index).copied().unwrap_or(0)
}

/// The compiled benchmark programs.
#[derive(Clone, Debug)]
pub struct Programs {
    /// A statically linked program that exits immediately.
    pub nothing: PathBuf,
    /// A program that loops forever.
    pub spin: PathBuf,
}

impl Programs {
    /// Compiles the programs into `directory` with `cc`.
    ///
    /// # Errors
    /// Fails if there is no C compiler or compilation fails.
    pub fn compile(directory: &Path) -> std::io::Result<Self> {
        let compile = |name: &str, source: &str| compile(directory, name, source);
        Ok(Self {
            nothing: compile("nothing", "int main(void) { return 0; }\n")?,
            spin: compile(
                "spin",
                "int main(void) { for (volatile unsigned long x = 0;; x++) {} }\n",
            )?,
        })
    }
}

fn compile(directory: &Path, name: &str, source: &str) -> std::io::Result<PathBuf> {
    let text = directory.join(format!("{name}.c"));
    let program = directory.join(name);
    std::fs::write(&text, source)?;
    let status = Command::new("cc")
        .args(["-O1", "-static"])
        .arg(&text)
        .arg("-o")
        .arg(&program)
        .status()?;
    if status.success() {
        Ok(program)
    } else {
        Err(std::io::Error::other(format!(
            "cc failed on {name}.c: {status}"
        )))
    }
}

/// Number of consecutive starts before switching between baseline and sandbox.
const BLOCK: usize = 20;

fn run(program: &Arc<File>, cpu: Duration) -> Run {
    Run {
        executable: Executable::File(Arc::clone(program)),
        args: vec!["program".to_owned()],
        env: Vec::new(),
        stdin: None,
        interaction: None,
        limits: Limits {
            cpu,
            // Generous, so that a busy machine does not fail the benchmark.
            wall: cpu * 10 + Duration::from_secs(10),
            memory_bytes: 256 << 20,
            output_bytes: 8 << 20,
            stderr_bytes: 64 << 10,
            processes: 64,
            open_files: 64,
            file_bytes: 8 << 20,
        },
        keep_work: false,
        starts_in_box: false,
        options: Default::default(),
    }
}

fn open(program: &Path) -> Result<Arc<File>, BackendError> {
    File::open(program)
        .map(Arc::new)
        .map_err(step("open the program"))
}

/// Runs `program` about `count` times each without a sandbox and in a sandbox of `backend`,
/// alternating between the two. With a non-zero `gap`, it sleeps that long before every start and
/// alternates after each one.
///
/// # Errors
/// [`BackendError`] if the sandbox fails or the program does not exit with code 0.
pub async fn compare_with_unsandboxed(
    backend: &dyn Backend,
    slot: Slot,
    program: &Path,
    count: usize,
    gap: Duration,
) -> Result<StartTimeComparison, BackendError> {
    let mut baseline = BaselineLauncher::start(slot, program)?;
    let mut sandbox = backend.prepare(slot).await?;
    let file = open(program)?;
    let mut comparison = StartTimeComparison::default();
    // Warm up both sides, so that cold caches and first page faults are not measured.
    baseline
        .measure(5)
        .await
        .map_err(step("measure the baseline"))?;
    figure(&mut *sandbox, &file, 5).await?;
    let block = if gap.is_zero() { BLOCK } else { 1 };
    while comparison.figure_ns.len() < count / block {
        pause(gap).await;
        let bare = baseline.measure(block).await;
        let bare = bare.map_err(step("measure the baseline"))?;
        comparison
            .baseline_ns
            .push(bare.iter().sum::<u64>() / block as u64);
        pause(gap).await;
        comparison
            .figure_ns
            .push(figure(&mut *sandbox, &file, block).await?);
    }
    sandbox.destroy().await?;
    Ok(comparison)
}

/// Runs `program` about `count` times each in sandboxes of `backend` and of `other`, alternating
/// between the two. The runs in `other` are the baseline.
///
/// # Errors
/// [`BackendError`] if a sandbox fails or the program does not exit with code 0.
pub async fn compare_backends(
    backend: &dyn Backend,
    other: &dyn Backend,
    slot: Slot,
    program: &Path,
    count: usize,
) -> Result<StartTimeComparison, BackendError> {
    let mut baseline = other.prepare(slot).await?;
    let mut sandbox = backend.prepare(slot).await?;
    let file = open(program)?;
    let mut comparison = StartTimeComparison::default();
    // Warm up both sides.
    figure(&mut *baseline, &file, 5).await?;
    figure(&mut *sandbox, &file, 5).await?;
    while comparison.figure_ns.len() < count / BLOCK {
        let theirs = figure(&mut *baseline, &file, BLOCK).await?;
        comparison.baseline_ns.push(theirs);
        let ours = figure(&mut *sandbox, &file, BLOCK).await?;
        comparison.figure_ns.push(ours);
    }
    sandbox.destroy().await?;
    baseline.destroy().await?;
    Ok(comparison)
}

async fn pause(gap: Duration) {
    if !gap.is_zero() {
        tokio::time::sleep(gap).await;
    }
}

/// Returns the mean nanoseconds per run of `count` runs, queued as far ahead as the backend allows.
async fn figure(
    sandbox: &mut dyn Sandbox,
    program: &Arc<File>,
    count: usize,
) -> Result<u64, BackendError> {
    let mut started = 0;
    let mut finished = 0;
    let began = Instant::now();
    while finished < count {
        while started < count && started - finished < sandbox.window() {
            sandbox.start(run(program, Duration::from_secs(1))).await?;
            started += 1;
        }
        expect(&sandbox.finish().await?, None)?;
        finished += 1;
    }
    let took = began.elapsed().as_nanos() / count as u128;
    Ok(u64::try_from(took).unwrap_or(u64::MAX))
}

fn expect(outcome: &Outcome, stop: Option<RunStopReason>) -> Result<(), BackendError> {
    let is_expected = match stop {
        // The runner has killed the program, so its exit status says nothing.
        Some(_) => outcome.stop == stop,
        None => outcome.stop.is_none() && outcome.exit == Exit::Code(0),
    };
    if is_expected {
        return Ok(());
    }
    Err(BackendError::Lost(format!(
        "the benchmark program ended unexpectedly: {outcome:?}"
    )))
}

/// Measures how far an infinite loop overshoots a CPU limit. Each value is the cgroup's CPU time
/// minus the limit, in nanoseconds.
///
/// # Errors
/// [`BackendError`] if the sandbox fails or the program is not stopped by the CPU limit.
pub async fn measure_cpu_limit_overshoot(
    backend: &dyn Backend,
    slot: Slot,
    spin: &Path,
    limit: Duration,
    count: usize,
) -> Result<Vec<u64>, BackendError> {
    let mut sandbox = backend.prepare(slot).await?;
    let file = open(spin)?;
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        sandbox.start(run(&file, limit)).await?;
        let outcome = sandbox.finish().await?;
        expect(&outcome, Some(RunStopReason::CpuLimit))?;
        times.push(u64::try_from(outcome.cpu.saturating_sub(limit).as_nanos()).unwrap_or(u64::MAX));
    }
    sandbox.destroy().await?;
    Ok(times)
}

/// Measures how long it takes to prepare and destroy a sandbox, in nanoseconds per sandbox.
///
/// # Errors
/// [`BackendError`] if the sandbox fails.
pub async fn measure_sandbox_lifecycles(
    backend: &dyn Backend,
    slot: Slot,
    count: usize,
) -> Result<Vec<u64>, BackendError> {
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        let began = Instant::now();
        backend.prepare(slot).await?.destroy().await?;
        times.push(u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX));
    }
    Ok(times)
}

/// The small helper process that starts programs without a sandbox, for the baseline.
#[derive(Debug)]
pub struct BaselineLauncher {
    socket: tokio::net::UnixStream,
    child: std::process::Child,
}

impl BaselineLauncher {
    /// Starts the helper process for `program` on the slot's CPU.
    ///
    /// # Errors
    /// [`BackendError`] if the process cannot be started.
    pub fn start(slot: Slot, program: &Path) -> Result<Self, BackendError> {
        let start = || {
            let (ours, theirs) = UnixStream::pair()?;
            ours.set_nonblocking(true)?;
            let program = program
                .to_str()
                .ok_or_else(|| std::io::Error::other("the program's path is not UTF-8"))?;
            let child = embedded::spawn(&["floor", &slot.cpu.to_string(), program], theirs)?;
            Ok(Self {
                socket: tokio::net::UnixStream::from_std(ours)?,
                child,
            })
        };
        start().map_err(step("start the baseline process"))
    }

    /// Starts the program `count` times in sequence and returns the nanoseconds of each start.
    ///
    /// # Errors
    /// Fails if the helper process has exited.
    pub async fn measure(&mut self, count: usize) -> std::io::Result<Vec<u64>> {
        self.socket.write_all(&(count as u64).to_le_bytes()).await?;
        let mut times = Vec::with_capacity(count);
        for _ in 0..count {
            times.push(self.socket.read_u64_le().await?);
        }
        Ok(times)
    }
}

impl Drop for BaselineLauncher {
    fn drop(&mut self) {
        // A measurement takes only milliseconds, so there is no need for a graceful shutdown.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::percentile;

    #[test]
    fn percentiles_are_computed_from_sorted_values() {
        let values: Vec<u64> = (1..=100).rev().collect();
        assert_eq!(
            [50, 99, 100].map(|percent| percentile(&values, percent)),
            [51, 100, 100]
        );
        assert_eq!(percentile(&[], 50), 0);
        assert_eq!(percentile(&[7], 99), 7);
    }
}
