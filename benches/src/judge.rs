//! `judge`: submissions per second from HTTP request to verdict, for a cached C program with 10
//! testcases, using every CPU. The baseline is ten bare process spawns per submission on the same
//! CPUs.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use sandboxes::bench::{BaselineLauncher, Programs};
use sandboxes::sandbox::Slot;
use serde_json::{Value, json};

use super::children::Server;
use super::contestant::Contestant;
use super::figures::{Figure, Output, median, percentile};
use super::http_load::{Connection, get, post};
use super::problems;

const ROUNDS: usize = 5;
const SUBMISSIONS: u32 = 400;
const SENDERS: usize = 8;
const ONE_AT_A_TIME: usize = 20;
/// The polling interval for verdicts. Each poll takes CPU time from the judge, and hundreds of
/// submissions are judged between polls.
const PAUSE: Duration = Duration::from_millis(20);
const TESTCASES: f64 = problems::SUM_TESTCASES as f64;

/// Measures spawns and judgements, alternating.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    problems::write_sum(&dir.path().join("problems"))?;
    let programs =
        Programs::compile(dir.path()).context("failed to compile the baseline program")?;
    let gavel = Server::gavel(dir.path(), problems::OPEN_ADMISSION)?;
    if output.divisor == 1 {
        super::idle::wait_for_self_tests(&gavel)?;
    }
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(compare(&gavel, &programs, output))
}

async fn compare(gavel: &Server, programs: &Programs, output: &mut Output) -> anyhow::Result<()> {
    let mut spawners = Vec::new();
    for cpu in 0..u32::try_from(std::thread::available_parallelism()?.get())? {
        spawners.push(BaselineLauncher::start(
            Slot { index: cpu, cpu },
            &programs.nothing,
        )?);
    }
    let submissions = (SUBMISSIONS / output.divisor) as usize;
    // The first submission compiles the program.
    judge_all(gavel.address, 1).await?;
    judge_all(gavel.address, submissions / 2).await?;
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    let mut baseline_ms = Vec::new();
    let mut figure_ms = Vec::new();
    for _ in 0..ROUNDS {
        super::idle::await_rest(gavel, output)?;
        baselines.push(
            spawn_all(&mut spawners, submissions * problems::SUM_TESTCASES).await? / TESTCASES,
        );
        figures.push(judge_all(gavel.address, submissions).await?);
        for _ in 0..ONE_AT_A_TIME {
            let nanos = spawners[0].measure(problems::SUM_TESTCASES).await?;
            baseline_ms.push(nanos.iter().sum::<u64>() as f64 / 1e6);
            figure_ms.extend(one_at_a_time(gavel.address, 1).await?);
        }
    }
    let baseline = median(&mut baselines);
    let figure = median(&mut figures);
    output.show(&Figure::new(
        "judge",
        "every CPU busy",
        "1/s",
        baseline,
        figure,
    ))?;
    let p99 = percentile(&mut figure_ms, 0.99);
    let baseline = median(&mut baseline_ms);
    let figure = median(&mut figure_ms);
    output.show(&Figure::new("judge", "one at a time", "ms", baseline, figure).with_p99(p99))
}

/// Starts a program `number` times, shared by all CPUs; returns how many per second.
async fn spawn_all(spawners: &mut [BaselineLauncher], number: usize) -> anyhow::Result<f64> {
    let share = number / spawners.len();
    let total = share * spawners.len();
    let begin = Instant::now();
    futures_util::future::try_join_all(spawners.iter_mut().map(|baseline| baseline.measure(share)))
        .await?;
    Ok(total as f64 / begin.elapsed().as_secs_f64())
}

/// Posts `number` submissions, waits for all verdicts, returns how many per second.
pub(super) async fn judge_all(address: SocketAddr, number: usize) -> anyhow::Result<f64> {
    let begin = Instant::now();
    let share = |sender: usize| number / SENDERS + usize::from(sender < number % SENDERS);
    let senders = (0..SENDERS).map(|sender| submit(address, share(sender)));
    let ids: Vec<String> = futures_util::future::try_join_all(senders).await?.concat();
    let mut connection = Connection::open(address).await?;
    for id in &ids {
        wait_accepted(&mut connection, id).await?;
    }
    Ok(number as f64 / begin.elapsed().as_secs_f64())
}

/// Submits one program at a time and returns the milliseconds to each verdict.
pub(super) async fn one_at_a_time(address: SocketAddr, number: usize) -> anyhow::Result<Vec<f64>> {
    let mut latencies = Vec::with_capacity(number);
    for _ in 0..number {
        let contestant = Contestant::connect(address).await?;
        let begin = Instant::now();
        contestant.submit(&submission()).await?;
        latencies.push(begin.elapsed().as_secs_f64() * 1e3);
    }
    Ok(latencies)
}

fn submission() -> Value {
    json!({"problem": problems::SUM, "language": "c", "source": problems::SUM_SOURCE})
}

async fn submit(address: SocketAddr, number: usize) -> anyhow::Result<Vec<String>> {
    let request = post("/api/v1/submissions", &submission().to_string());
    let mut connection = Connection::open(address).await?;
    let mut ids = Vec::with_capacity(number);
    for _ in 0..number {
        let (status, body) = connection.ask(&request).await?;
        if status != 202 {
            bail!("status {status}: {}", String::from_utf8_lossy(&body));
        }
        let response: Value = serde_json::from_slice(&body)?;
        ids.push(
            response["id"]
                .as_str()
                .context("an answer without id")?
                .to_owned(),
        );
    }
    Ok(ids)
}

async fn wait_accepted(connection: &mut Connection, id: &str) -> anyhow::Result<()> {
    let request = get(&format!("/api/v1/submissions/{id}"));
    let deadline = Instant::now() + Duration::from_mins(2);
    while Instant::now() < deadline {
        let (_, body) = connection.ask(&request).await?;
        let response: Value = serde_json::from_slice(&body)?;
        match response["verdict"].as_str() {
            Some("AC") => return Ok(()),
            Some(other) => bail!("the bench's program got {other}: {response}"),
            None => tokio::time::sleep(PAUSE).await,
        }
    }
    bail!("no verdict within two minutes")
}
