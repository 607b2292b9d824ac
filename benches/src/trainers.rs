//! `trainers`: for five minutes, 256 clients send new Python programs to the SandboxFusion route of
//! a server with default settings, using one connection per program. The baseline spawns Python
//! without a sandbox. Any refusal or wrong outcome fails the benchmark.

use std::net::SocketAddr;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::ensure;
use serde_json::json;

use super::children::Server;
use super::figures::{Figure, Output, median, percentile};
use super::http_load::{Connection, Load, drawn, on_this_thread, post};
use super::idle::{resident_mib, wait_for_self_tests};
use super::runs::{bare, spawn};

const CLIENTS: u64 = 256;
const SUM: &str = "a, b = map(int, input().split())\nprint(a + b)\n";

pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let gavel = Server::gavel(dir.path(), &[])?;
    wait_for_self_tests(&gavel)?;
    let time = Duration::from_mins(5) / output.divisor;
    let script = dir.path().join("main.py");
    std::fs::write(&script, SUM)?;
    let cpus = std::thread::available_parallelism()?.get();
    let baseline = || {
        bare(cpus, time / 60, || {
            spawn(
                Command::new("/usr/bin/python3")
                    .args(["-s", "-E"])
                    .arg(&script),
            )
        })
    };
    let before = baseline()?;
    let began = Instant::now();
    let clients = (0..CLIENTS).map(|number| client(gavel.address, number, began + time));
    let watching = async {
        let mut memory = Vec::new();
        for _ in 0..100 {
            tokio::time::sleep(time / 100).await;
            memory.push(resident_mib(gavel.pid())?);
        }
        Ok(memory)
    };
    let (all, mut memory) = on_this_thread(async {
        tokio::try_join!(futures_util::future::try_join_all(clients), watching)
    })?;
    let mut ours = Load::since(began, all.concat());
    let baseline = before.per_second.midpoint(baseline()?.per_second);
    output.show(&Figure::new(
        "trainers",
        format!("{} right answers", ours.latencies_ms.len()),
        "1/s",
        baseline,
        ours.per_second,
    ))?;
    let waited = Figure::new(
        "trainers",
        "until the answer",
        "ms",
        CLIENTS as f64 * 1e3 / baseline,
        median(&mut ours.latencies_ms),
    );
    output.show(&waited.with_p99(percentile(&mut ours.latencies_ms, 0.99)))?;
    output.show(&Figure::new(
        "trainers",
        "memory, last fifth against second",
        "MiB",
        median(&mut memory[20..40]),
        median(&mut memory[80..]),
    ))
}

async fn client(address: SocketAddr, client: u64, until: Instant) -> anyhow::Result<Vec<f64>> {
    let mut latencies_ms = Vec::new();
    while Instant::now() < until {
        let number = latencies_ms.len() as u64 * CLIENTS + client;
        let sum = format!("{}\n", number + 1);
        let (more, code, stdout) = match drawn(number) {
            ..0.002 => (
                "print('x' * 1_000_000, end='')",
                0,
                sum + &"x".repeat(1_000_000),
            ),
            ..0.05 => ("def", 1, String::new()),
            ..0.2 => ("assert a < 0", 1, sum),
            _ => ("", 0, sum),
        };
        let body = json!({"language": "python", "code": format!("{SUM}{more} # {number}"), "stdin": format!("{number} 1"), "memory_limit_MB": 1024});
        let at = Instant::now();
        let request = post("/sandboxfusion/run_code", &body.to_string());
        let (status, response) = Connection::open(address).await?.json(&request).await?;
        let run = &response["run_result"];
        let expected = if code == 0 { "Success" } else { "Failed" };
        ensure!(
            status == 200
                && response["status"] == expected
                && run["return_code"] == code
                && run["stdout"] == stdout,
            "{status}: {:.500}",
            response.to_string()
        );
        latencies_ms.push(at.elapsed().as_secs_f64() * 1e3);
    }
    Ok(latencies_ms)
}
