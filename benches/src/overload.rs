//! `overload`: for two minutes, one tenant sends ten times the judge's capacity, while nine others
//! together use a tenth of it. The benchmark fails if one of the nine is refused or an accepted
//! submission gets no verdict.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until};

use super::children::Server;
use super::contestant::{Contestant, Times};
use super::figures::{Figure, Output, median, percentile};
use super::http_load::{Connection, drawn, get, on_this_thread, post_with};
use super::{idle, problems};

const SMALL: u32 = 9;
const CONNECTIONS: u32 = 16;
/// Uses a processor for 5 ms on each of ten testcases.
const SOURCE: &str = r#"#include <stdio.h>
#include <time.h>
int main(void) { long a, b; scanf("%ld %ld", &a, &b); while (clock() < 5000) {} printf("%ld\n", a + b); }"#;

/// The time of a response to the flooding tenant, and its submission id or `Retry-After`.
type FloodResponse = (Instant, Result<String, f64>);

/// Measures the small tenants alone, then during the flood.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    problems::write_sum(&dir.path().join("problems"))?;
    // As with a service's API key, only load shedding limits the flood.
    let server = Server::gavel(dir.path(), &["admission.user_bucket.burst=1000000000"])?;
    idle::wait_for_self_tests(&server)?;
    let length = Duration::from_mins(2) / output.divisor.min(4);
    let figures = on_this_thread(measure(&server, length))?;
    figures.iter().try_for_each(|figure| output.show(figure))
}

async fn measure(server: &Server, length: Duration) -> anyhow::Result<Vec<Figure>> {
    let address = server.address;
    one(address, 0).await?;
    let began = Instant::now();
    try_join_all((0..100).map(|_| one(address, 0))).await?;
    let capacity = 100.0 / began.elapsed().as_secs_f64();
    let alone = small_ones(address, capacity, length / 2).await?;
    let memory = async {
        sleep(length / 2).await;
        let half = idle::resident_mib(server.pid())?;
        sleep(length / 2).await;
        anyhow::Ok((half, idle::resident_mib(server.pid())?))
    };
    let flooding = try_join_all((0..CONNECTIONS).map(|at| flood(address, at, capacity, length)));
    let (beside, answers, (half, end)) =
        tokio::try_join!(small_ones(address, capacity, length), flooding, memory)?;
    let mut answers = answers.concat();
    answers.sort_by_key(|(at, _)| *at);
    let accepted = all_judged(address, &answers).await?;
    let (refused, right) = retry_after_accuracy(&answers);

    let wait =
        |all: &[Times]| percentile(&mut Vec::from_iter(all.iter().map(|it| it.wait_ms)), 0.95);
    let job = median(&mut Vec::from_iter(alone.iter().map(|it| it.job_ms)));
    let sent = answers.len() as f64 / length.as_secs_f64();
    let rows = [
        ("the flood, against capacity", "1/s", capacity, sent),
        (
            "wait of the small ones, p95",
            "ms",
            2.0 * wait(&alone) + job,
            wait(&beside),
        ),
        ("Retry-After that was right", "answers", refused, right),
        ("memory, half-way and at the end", "MiB", half, end),
        (
            "accepted, and judged",
            "submissions",
            accepted.0,
            accepted.1,
        ),
    ];
    Ok(rows
        .map(|(case, unit, baseline, ours)| Figure::new("overload", case, unit, baseline, ours))
        .into())
}

fn program() -> Value {
    json!({"problem": problems::SUM, "language": "c", "source": SOURCE})
}

async fn one(address: SocketAddr, tenant: u32) -> anyhow::Result<Times> {
    let contestant = Contestant::connect(address).await?;
    contestant
        .submit_as(&format!("small{tenant}"), &program())
        .await
}

async fn small_ones(
    address: SocketAddr,
    capacity: f64,
    length: Duration,
) -> anyhow::Result<Vec<Times>> {
    let until = Instant::now() + length;
    let pause = f64::from(SMALL) * 10.0 / capacity;
    let tenant = async |number| {
        let mut all = Vec::new();
        loop {
            sleep(Duration::from_secs_f64(
                2.0 * pause * drawn((number, all.len())),
            ))
            .await;
            if Instant::now() >= until {
                return anyhow::Ok(all);
            }
            all.push(one(address, number).await?);
        }
    };
    Ok(try_join_all((0..SMALL).map(&tenant))
        .await?
        .into_iter()
        .flatten()
        .collect())
}

/// Runs one connection of the flood, which ignores refusals and `Retry-After`.
async fn flood(
    address: SocketAddr,
    first: u32,
    capacity: f64,
    length: Duration,
) -> anyhow::Result<Vec<FloodResponse>> {
    let request = post_with(
        "/api/v1/submissions",
        "X-Gavel-User: flood\r\n",
        &program().to_string(),
    );
    let mut connection = Connection::open(address).await?;
    let mut answers = Vec::new();
    let began = Instant::now();
    let step = Duration::from_secs_f64(0.1 / capacity);
    let moments = (0..).map(|round| step * (first + round * CONNECTIONS));
    for at in moments.take_while(|at| *at < length) {
        sleep_until(began + at).await;
        let response = match connection.json(&request).await? {
            (429 | 503, _) => Err(connection.retry_after().context("no Retry-After")?),
            (_, body) => Ok(body["id"]
                .as_str()
                .with_context(|| body.to_string())?
                .to_owned()),
        };
        answers.push((Instant::now(), response));
    }
    Ok(answers)
}

/// Returns the number of refusals that were followed by a `202`, and how many of them predicted its
/// time to within 20% or one second.
fn retry_after_accuracy(answers: &[FloodResponse]) -> (f64, f64) {
    let mut next = None;
    let mut refused = 0.0;
    let mut right = 0.0;
    for (at, response) in answers.iter().rev() {
        match (response, next) {
            (Ok(_), _) => next = Some(*at),
            (Err(predicted), Some(next)) => {
                let real = (next - *at).as_secs_f64();
                refused += 1.0;
                right += f64::from((predicted - real).abs() <= (real / 5.0).max(1.0));
            }
            (Err(_), None) => {}
        }
    }
    (refused, right)
}

/// Waits for the flood's verdicts. Returns the numbers of accepted and of judged submissions.
async fn all_judged(address: SocketAddr, answers: &[FloodResponse]) -> anyhow::Result<(f64, f64)> {
    let accepted = Vec::from_iter(answers.iter().filter_map(|(_, it)| it.as_ref().ok()));
    let mut connection = Connection::open(address).await?;
    let mut judged = HashSet::new();
    let max_wait = Instant::now() + Duration::from_mins(5);
    for id in &accepted {
        let request = get(&format!("/api/v1/submissions/{id}"));
        while connection.json(&request).await?.1["verdict"] != "AC" {
            ensure!(Instant::now() < max_wait, "{id} was accepted and is not AC");
            sleep(Duration::from_millis(200)).await;
        }
        judged.insert(id);
    }
    Ok((accepted.len() as f64, judged.len() as f64))
}
