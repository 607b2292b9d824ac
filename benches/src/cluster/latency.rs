//! The latency from a request to its 202, one request at a time. The baseline is one confirmed
//! publish of the same message to the same two kinds of queue. Gavel's response also waits until
//! the message has returned through the stream and is stored on the local disk.

use std::time::{Duration, Instant};

use cluster::topology::Topology;
use serde_json::json;

use super::super::figures::{Figure, Output, median, percentile};
use super::super::http_load::{self, Connection};
use super::super::problems;
use super::client;
use super::fixture::{Fixture, events, now};

const ROUNDS: usize = 5;
const REQUESTS: u32 = 400;
/// The number of warm-up requests, which open all channels and warm the store.
const WARM: usize = 50;

pub(super) async fn measure(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let gateway = fixture.gateway("latency").await?;
    let body = json!({"problem": problems::SUM, "language": "c", "source": problems::SUM_SOURCE});
    let request = http_load::post("/api/v1/submissions", &body.to_string());
    let mut http = Connection::open(gateway.address).await?;
    let connection = fixture.connect().await?;
    let channel = client::confirming(&connection).await?;
    let [accepted, _] = events();
    let exchange = fixture.bare.exchange();
    let key = Topology::job_routing_key("container", "normal");
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    for round in 0..=ROUNDS {
        let number = if round == 0 {
            WARM
        } else {
            (REQUESTS / output.divisor) as usize
        };
        let mut baseline = Vec::new();
        let mut figure = Vec::new();
        for _ in 0..number {
            let begun = Instant::now();
            let body = accepted.body();
            let properties = accepted.properties(now());
            client::publish(&channel, &exchange, &key, &body, properties).await?;
            baseline.push(millis(begun.elapsed()));
        }
        for _ in 0..number {
            let begun = Instant::now();
            let (status, body) = http.ask(&request).await?;
            figure.push(millis(begun.elapsed()));
            anyhow::ensure!(
                status == 202,
                "{status}: {}",
                String::from_utf8_lossy(&body)
            );
        }
        if round > 0 {
            baselines.extend(baseline);
            figures.extend(figure);
        }
    }
    let p99 = percentile(&mut figures, 0.99);
    let baseline = median(&mut baselines);
    let figure = median(&mut figures);
    output.show(&Figure::new("cluster", "202, one at a time", "ms", baseline, figure).with_p99(p99))
}

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}
