//! `rejudge`: how fast a rejudging of 2,000 submissions runs, and how much it delays live ones. The
//! baselines are the same server's figures of `judge`, measured before and after the rejudgings.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};

use super::children::Server;
use super::figures::{Figure, Output, median, percentile};
use super::http_load::{Connection, get, post};
use super::judge::{judge_all, one_at_a_time};
use super::problems;

const SUBMISSIONS: u32 = 2000;
/// The selected submissions arrive in this many bursts, each of which is a round of `judge`.
const BURSTS: u32 = 5;
const LIVE: u32 = 100;
/// Lets the rejudging take all slots back between two live submissions.
const BETWEEN_LIVE: Duration = Duration::from_millis(30);
/// A poll counts all submissions of the rejudging, so it is only frequent near the end.
const POLL_INTERVALS: (Duration, Duration) = (Duration::from_millis(10), Duration::from_secs(1));
const TIMEOUT: Duration = Duration::from_mins(10);

/// Measures judging and rejudging on one server.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    problems::write_sum(&dir.path().join("problems"))?;
    let gavel = Server::gavel(dir.path(), problems::OPEN_ADMISSION)?;
    if output.divisor == 1 {
        super::idle::wait_for_self_tests(&gavel)?;
    }
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(compare(&gavel, output))
}

async fn compare(gavel: &Server, output: &mut Output) -> anyhow::Result<()> {
    let address = gavel.address;
    let burst = (SUBMISSIONS / BURSTS / output.divisor) as usize;
    // The first submission compiles the program.
    judge_all(address, 1).await?;
    let mut baselines = Vec::new();
    for _ in 0..BURSTS {
        super::idle::await_rest(gavel, output)?;
        baselines.push(judge_all(address, burst).await?);
    }
    super::idle::await_rest(gavel, output)?;
    let begin = Instant::now();
    let path = start(address).await?;
    let total = await_ready(address, &path, begin).await?;
    let figure = total / begin.elapsed().as_secs_f64();
    let begin = Instant::now();
    send(address, &post(&format!("{path}/apply"), "{}")).await?;
    let apply_ms = begin.elapsed().as_secs_f64() * 1e3;
    for _ in 0..BURSTS / 2 {
        super::idle::await_rest(gavel, output)?;
        baselines.push(judge_all(address, burst).await?);
    }
    let baseline = median(&mut baselines);
    output.show(&Figure::new(
        "rejudge",
        "throughput",
        "1/s",
        baseline,
        figure,
    ))?;
    output.show(&Figure::new(
        "rejudge",
        "apply",
        "ms",
        total / figure * 1e3,
        apply_ms,
    ))?;
    compare_live(gavel, output, baseline).await
}

/// Measures the time to a live submission's verdict. `per_second` is the throughput of `judge`.
async fn compare_live(gavel: &Server, output: &mut Output, per_second: f64) -> anyhow::Result<()> {
    let address = gavel.address;
    let count = (LIVE / output.divisor) as usize;
    super::idle::await_rest(gavel, output)?;
    let alone = median(&mut one_at_a_time(address, count).await?);
    let path = start(address).await?;
    let mut beside = Vec::new();
    while beside.len() < count {
        tokio::time::sleep(BETWEEN_LIVE).await;
        beside.extend(one_at_a_time(address, 1).await?);
    }
    let ended = send(address, &post(&format!("{path}/discard"), "{}")).await?;
    ensure!(
        ended["done"] != ended["total"],
        "the rejudging ended before the measurement"
    );
    // How long a job keeps its slot while all slots are busy.
    let job_ms = std::thread::available_parallelism()?.get() as f64 / per_second * 1e3;
    let p99 = percentile(&mut beside, 0.99);
    let figure = median(&mut beside);
    output.show(&Figure::new("rejudge", "live wait", "ms", alone + job_ms, figure).with_p99(p99))
}

/// Starts a rejudging of all submissions and returns its path.
async fn start(address: SocketAddr) -> anyhow::Result<String> {
    let body = json!({"problem": problems::SUM}).to_string();
    let created = send(address, &post("/api/v1/rejudgings", &body)).await?;
    let id = created["id"].as_str().context("a response without id")?;
    Ok(format!("/api/v1/rejudgings/{id}"))
}

/// Waits for a rejudging that began at `begin`, and returns its number of submissions.
async fn await_ready(address: SocketAddr, path: &str, begin: Instant) -> anyhow::Result<f64> {
    while begin.elapsed() < TIMEOUT {
        let state = send(address, &get(path)).await?;
        let [done, total] = ["done", "total"].map(|name| state[name].as_f64().unwrap_or(0.0));
        if state["status"] == "ready" {
            return Ok(total);
        }
        let left = begin.elapsed().mul_f64((total - done) / done.max(1.0));
        tokio::time::sleep((left / 2).clamp(POLL_INTERVALS.0, POLL_INTERVALS.1)).await;
    }
    bail!("the rejudging did not end within {TIMEOUT:?}")
}

async fn send(address: SocketAddr, request: &[u8]) -> anyhow::Result<Value> {
    let (status, body) = Connection::open(address).await?.ask(request).await?;
    ensure!(
        status < 300,
        "status {status}: {}",
        String::from_utf8_lossy(&body)
    );
    Ok(serde_json::from_slice(&body)?)
}
