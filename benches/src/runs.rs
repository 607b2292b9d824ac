//! `runs`: small C++ programs over `POST /api/v1/runs?wait=`. The baseline compiles and spawns them
//! without a sandbox, with pipes for input and output.

use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use sandboxes::sandbox::Slot;
use serde_json::json;

use super::children::Server;
use super::figures::{Figure, Output, median, percentile};
use super::http_load::{Connection, Load, on_this_thread, post_with};
use super::problems;

const ROUNDS: usize = 5;
const SOURCE: &str = "#include <iostream>\nint main() { long a, b; std::cin >> a >> b; std::cout << a + b << std::endl; }\n";
const COMPILE: &str = "-std=gnu++23 -O2 -pipe -static -o program main.cpp";
/// The number of requests in flight per CPU, so that some are being stored while one runs.
const AHEAD: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    New,
    /// One user runs the same program repeatedly, as when running its tests.
    Same,
    /// A different user runs the same program each time, so each run gets a fresh sandbox.
    OfOthers,
}

pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let gavel = Server::gavel(
        dir.path(),
        &[
            problems::OPEN_ADMISSION,
            &["admission.run_wait_seconds=300"],
        ]
        .concat(),
    )?;
    if output.divisor == 1 {
        super::idle::wait_for_self_tests(&gavel)?;
    }
    let cpus = std::thread::available_parallelism()?.get();
    let round = Duration::from_secs(3) / output.divisor;
    compile(dir.path(), SOURCE)?;
    ours(gavel.address, Kind::Same, 1, round)?;
    for (name, kind) in [
        ("new", Kind::New),
        ("compiled before", Kind::Same),
        ("compiled before, by others", Kind::OfOthers),
    ] {
        let is_new = kind == Kind::New;
        let one = || {
            let new = is_new.then(tempfile::tempdir).transpose()?;
            new.iter()
                .try_for_each(|it| compile(it.path(), &source(true)))?;
            spawn(&mut Command::new(
                new.as_ref().unwrap_or(&dir).path().join("program"),
            ))
        };
        let [mut baselines, mut figures, mut baseline_ms, mut figure_ms] =
            [const { Vec::new() }; 4];
        for _ in 0..(ROUNDS / output.divisor as usize).max(1) {
            super::idle::await_rest(&gavel, output)?;
            baselines.push(bare(cpus, round, one)?.per_second);
            figures.push(ours(gavel.address, kind, cpus * AHEAD, round)?.per_second);
            super::idle::await_rest(&gavel, output)?;
            baseline_ms.extend(bare(1, round, one)?.latencies_ms);
            figure_ms.extend(ours(gavel.address, kind, 1, round)?.latencies_ms);
        }
        output.show(&Figure::new(
            "runs",
            format!("{name}, every CPU busy"),
            "1/s",
            median(&mut baselines),
            median(&mut figures),
        ))?;
        for (case, share) in [("p50", 0.5), ("p99", 0.99)] {
            output.show(&Figure::new(
                "runs",
                format!("{name}, one at a time, {case}"),
                "ms",
                percentile(&mut baseline_ms, share),
                percentile(&mut figure_ms, share),
            ))?;
        }
    }
    Ok(())
}

fn source(is_new: bool) -> String {
    static NUMBER: AtomicU32 = AtomicU32::new(1);
    format!(
        "{SOURCE}// {}\n",
        if is_new {
            NUMBER.fetch_add(1, Ordering::Relaxed)
        } else {
            0
        }
    )
}

fn compile(dir: &Path, source: &str) -> anyhow::Result<()> {
    std::fs::write(dir.join("main.cpp"), source)?;
    let ended = Command::new("/usr/bin/g++")
        .args(COMPILE.split(' '))
        .current_dir(dir)
        .status()?;
    ensure!(ended.success(), "the baseline program does not compile");
    Ok(())
}

/// Runs a program that adds two numbers.
pub(super) fn spawn(command: &mut Command) -> anyhow::Result<()> {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    child
        .stdin
        .take()
        .context("no input")?
        .write_all(b"1 2\n")?;
    let ended = child.wait_with_output()?;
    ensure!(
        ended.stdout == b"3\n",
        "the baseline program failed: {ended:?}"
    );
    Ok(())
}

/// Calls `one` repeatedly on each of the given CPUs.
pub(super) fn bare(
    cpus: usize,
    time: Duration,
    one: impl Fn() -> anyhow::Result<()> + Sync,
) -> anyhow::Result<Load> {
    let on_cpu = |index| {
        let mut only = rustix::thread::CpuSet::new();
        only.set(Slot::nth(index).cpu as usize);
        rustix::thread::sched_setaffinity(None, &only)?;
        let began = Instant::now();
        let mut latencies_ms = Vec::new();
        while began.elapsed() < time {
            let at = Instant::now();
            one()?;
            latencies_ms.push(at.elapsed().as_secs_f64() * 1e3);
        }
        anyhow::Ok(Load::since(began, latencies_ms))
    };
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..)
            .take(cpus)
            .map(|index| scope.spawn(move || on_cpu(index)))
            .collect();
        threads
            .into_iter()
            .try_fold(Load::default(), |mut all, thread| {
                let own = thread
                    .join()
                    .unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
                all.per_second += own.per_second;
                all.latencies_ms.extend(own.latencies_ms);
                Ok(all)
            })
    })
}

fn ours(address: SocketAddr, kind: Kind, clients: usize, time: Duration) -> anyhow::Result<Load> {
    let began = Instant::now();
    let client = async |number| {
        let mut connection = Connection::open(address).await?;
        let mut latencies_ms = Vec::new();
        while began.elapsed() < time {
            let at = Instant::now();
            let body =
                json!({"language": "cpp", "source": source(kind == Kind::New), "stdin": "1 2\n"});
            let user = if kind == Kind::OfOthers {
                format!("X-Gavel-User: {number}-{}\r\n", latencies_ms.len() % 4)
            } else {
                String::new()
            };
            let (_, response) = connection
                .json(&post_with(
                    "/api/v1/runs?wait=120",
                    &user,
                    &body.to_string(),
                ))
                .await?;
            ensure!(
                response["outcome"] == "OK" && response["stdout"] == "3\n",
                "the bench's program got {response}"
            );
            latencies_ms.push(at.elapsed().as_secs_f64() * 1e3);
        }
        Ok(latencies_ms)
    };
    let all = on_this_thread(futures_util::future::try_join_all((0..clients).map(client)))?;
    Ok(Load::since(began, all.concat()))
}
