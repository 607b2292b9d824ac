//! `idle`: resident memory, CPU use and start-up time of an idle server. The baseline is the bare
//! actix server.

use std::time::Duration;

use anyhow::Context;
use serde_json::{Value, json};

use super::children::Server;
use super::figures::{Figure, Output};
use super::problems;

/// Measures an idle server after its self-tests and a first submission.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    problems::write_sum(&dir.path().join("problems"))?;
    let gavel = Server::gavel(dir.path(), &[])?;
    let bare = Server::bare()?;
    if output.divisor == 1 {
        wait_for_self_tests(&gavel)?;
    }
    judge_once(&gavel)?;
    await_rest(&gavel, output)?;
    let span = Duration::from_secs(20) / output.divisor;
    let before = (cpu_ms(gavel.pid())?, cpu_ms(bare.pid())?);
    std::thread::sleep(span);
    let after = (cpu_ms(gavel.pid())?, cpu_ms(bare.pid())?);
    let percent = |from: f64, to: f64| 100.0 * (to - from) / (span.as_secs_f64() * 1e3);
    // The kernel counts CPU time in hundredths of a second, so the baseline is at least one tick.
    let resolution = 100.0 * 0.01 / span.as_secs_f64();
    let baseline_percent = percent(before.1, after.1).max(resolution);
    let memory = (resident_mib(bare.pid())?, resident_mib(gavel.pid())?);
    let start = (millis(bare.started_in), millis(gavel.started_in));
    output.show(&Figure::new(
        "idle",
        "resident memory",
        "MiB",
        memory.0,
        memory.1,
    ))?;
    // The rest is pages of the program file, which processes share and the kernel can reclaim.
    let own = |server: &Server| status_mib(server.pid(), "RssAnon:");
    output.show(&Figure::new(
        "idle",
        "heap and stacks",
        "MiB",
        own(&bare)?,
        own(&gavel)?,
    ))?;
    output.show(&Figure::new(
        "idle",
        "CPU",
        "%",
        baseline_percent,
        percent(before.0, after.0),
    ))?;
    output.show(&Figure::new(
        "idle",
        "start to ready",
        "ms",
        start.0,
        start.1,
    ))
}

/// Judges a submission, so that the code and the caches that it needs are in memory.
fn judge_once(server: &Server) -> anyhow::Result<()> {
    let url = format!("http://{}/api/v1/submissions?wait=300", server.address);
    let body = json!({"problem": problems::SUM, "language": "c", "source": problems::SUM_SOURCE});
    let judged: Value = ureq::post(&url).send_json(&body)?.body_mut().read_json()?;
    anyhow::ensure!(judged["verdict"] == "AC", "the submission failed: {judged}");
    Ok(())
}

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}

/// Waits until no language is being tested any more.
pub(super) fn wait_for_self_tests(server: &Server) -> anyhow::Result<()> {
    let url = format!("http://{}/api/v1/languages", server.address);
    for _ in 0..3_000 {
        let text = ureq::get(&url).call()?.body_mut().read_to_string()?;
        if !text.contains("\"testing\"") && !text.contains("\"preparing\":true") {
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    anyhow::bail!("self-tests did not end within five minutes")
}

/// Waits until a server has finished its deferred work, so that the baseline has the CPUs to
/// itself. A quick run does not wait.
pub(super) fn await_rest(server: &Server, output: &Output) -> anyhow::Result<()> {
    /// Longer than the store's delay before it writes the last commits to sled.
    const QUIET: Duration = Duration::from_millis(700);
    /// The kernel counts user and system time in hundredths of a second each.
    const NOISE_MS: f64 = 20.0;
    if output.divisor > 1 {
        return Ok(());
    }
    for _ in 0..100 {
        let before = cpu_ms(server.pid())?;
        std::thread::sleep(QUIET);
        if cpu_ms(server.pid())? - before <= NOISE_MS {
            return Ok(());
        }
    }
    anyhow::bail!("the server did not come to rest within a minute")
}

pub(super) fn resident_mib(pid: u32) -> anyhow::Result<f64> {
    status_mib(pid, "VmRSS:")
}

fn status_mib(pid: u32, field: &str) -> anyhow::Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status
        .lines()
        .find(|line| line.starts_with(field))
        .with_context(|| format!("no {field}"))?;
    let kib: f64 = line
        .split_whitespace()
        .nth(1)
        .context("no number")?
        .parse()?;
    Ok(kib / 1024.0)
}

/// CPU time of a process so far, user and system.
pub(super) fn cpu_ms(pid: u32) -> anyhow::Result<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, fields) = stat.rsplit_once(") ").context("no command name")?;
    let ticks: Vec<f64> = fields
        .split(' ')
        .skip(11)
        .take(2)
        .filter_map(|tick| tick.parse().ok())
        .collect();
    Ok(ticks.iter().sum::<f64>() * 10.0)
}
