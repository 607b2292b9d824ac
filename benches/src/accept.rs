//! `accept`: durable `202` responses per second over 64 connections. The baseline is a bare actix
//! server that echoes the same body.
//!
//! Judging is off, so only accepting is measured, and 1,000 submissions are queued beforehand. One
//! server runs without authentication and one checks an API key.

use std::time::Duration;

use serde_json::json;

use super::children::{Server, admin};
use super::figures::{Figure, Output, median, percentile};
use super::http_load::{self, Load};
use super::problems;

const CONNECTIONS: usize = 64;
const ROUNDS: usize = 5;

/// Measures the three servers alternately.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dirs = [tempfile::tempdir()?, tempfile::tempdir()?];
    let [open, closed] = dirs.each_ref().map(|dir| {
        problems::write_sum(&dir.path().join("problems"))?;
        Server::gavel(
            dir.path(),
            &[problems::OPEN_ADMISSION, &["pools.judging=false"]].concat(),
        )
    });
    admin(dirs[1].path(), "init")?;
    let key = format!(
        "Authorization: Bearer {}\r\n",
        admin(dirs[1].path(), "key add")?
    );
    let body = json!({"problem": problems::SUM, "language": "c", "source": problems::SUM_SOURCE})
        .to_string();
    let mut all = [
        (Server::bare()?, http_load::post("/echo", &body)),
        (open?, http_load::post("/api/v1/submissions", &body)),
        (
            closed?,
            http_load::post_with("/api/v1/submissions", &key, &body),
        ),
    ]
    .map(|(server, request)| (server, request, Vec::new(), Vec::new()));
    for (server, request, ..) in &all {
        http_load::run_count(server.address, request, 202, CONNECTIONS, 1_000)?;
    }
    let round = Duration::from_secs(4) / output.divisor;
    for _ in 0..ROUNDS {
        for (server, request, rates, latencies) in &mut all {
            let Load {
                per_second,
                latencies_ms,
            } = http_load::run(server.address, request, 202, CONNECTIONS, round)?;
            rates.push(per_second);
            latencies.extend(latencies_ms);
            super::idle::await_rest(server, output)?;
        }
    }
    let [baseline, open, closed] = all.each_mut().map(|(_, _, rates, _)| median(rates));
    for (case, rate) in [
        ("64 connections, 1000 queued", open),
        ("64 connections, with a key", closed),
    ] {
        output.show(&Figure::new("accept", case, "1/s", baseline, rate))?;
    }
    // The same requests as latencies. The baseline and the figure are medians.
    let [(.., baseline), (.., open), _] = &mut all;
    let figure = Figure::new(
        "accept",
        "64 connections, latency",
        "ms",
        median(baseline),
        median(open),
    );
    output.show(&figure.with_p99(percentile(open, 0.99)))
}
