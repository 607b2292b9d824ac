//! `users`: a hundred clients for a minute. Each submits a new program, reads its verdict and
//! pauses for 3 to 9 seconds. The baselines are the target values.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use serde_json::{Value, json};

use super::children::Server;
use super::contestant::{Contestant, Times};
use super::figures::{Figure, Output, percentile};
use super::http_load::{drawn, on_this_thread};
use super::{idle, problems};

const CLIENTS: usize = 100;
/// A problem with one testcase, which simulates a "Run" button.
const RUN: &str = "run";

/// Measures with the usual limits.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    problems::write_sum(&dir.path().join("problems"))?;
    problems::write(&dir.path().join("problems"), RUN, 1)?;
    let server = Server::gavel(dir.path(), &[])?;
    idle::wait_for_self_tests(&server)?;
    let until = Instant::now() + Duration::from_secs(60) / output.divisor;
    let clients = (0..CLIENTS).map(|number| client(server.address, number, until));
    let all = on_this_thread(try_join_all(clients))?;
    let whole = |first| {
        all.iter()
            .skip(first)
            .step_by(2)
            .flatten()
            .map(|it| it.whole_ms)
            .collect()
    };
    let waits = Vec::from_iter(all.iter().flatten().map(|it| it.wait_ms));
    for (case, goal, mut times) in [
        ("wait in the queue, p95", 2000.0, waits),
        ("Python, one testcase, p95", 2000.0, whole(0)),
        ("C++, ten testcases, p95", 5000.0, whole(1)),
    ] {
        let figure = Figure::new("users", case, "ms", goal, percentile(&mut times, 0.95));
        output.show(&figure.with_p99(percentile(&mut times, 0.99)))?;
    }
    Ok(())
}

async fn client(address: SocketAddr, number: usize, until: Instant) -> anyhow::Result<Vec<Times>> {
    let mut all = Vec::new();
    let user = format!("user{number}");
    tokio::time::sleep(Duration::from_secs_f64(6.0 * drawn(number))).await;
    while Instant::now() < until {
        let contestant = Contestant::connect(address).await?;
        all.push(
            contestant
                .submit_as(&user, &program(number, all.len()))
                .await?,
        );
        tokio::time::sleep(Duration::from_secs_f64(
            3.0 + 6.0 * drawn((number, all.len())),
        ))
        .await;
    }
    Ok(all)
}

fn program(client: usize, round: usize) -> Value {
    const PYTHON: &str = "print(sum(map(int, input().split()))) #";
    const CPP: &str = "#include <bits/stdc++.h>\nint main() { long a, b; std::cin >> a >> b; std::cout << a + b; } //";
    let (problem, language, source) =
        [(RUN, "python3", PYTHON), (problems::SUM, "cpp", CPP)][client % 2];
    json!({"problem": problem, "language": language, "source": format!("{source} {client} {round}\n")})
}
