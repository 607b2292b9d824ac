//! A new gateway replays the stream from the start into an empty replica, writing each group to
//! disk before the next. The figure is events per second. The baseline is the bare client, which
//! reads, acknowledges and discards the same messages.

use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::pool::PoolKind;
use anyhow::Context;
use cluster::publisher::Publisher;
use cluster::stream_log::{self, JobAssignment, StreamLog, StreamLogDependencies};
use cluster::topology::Topology;
use futures_util::StreamExt;
use lapin::options::BasicAckOptions;
use store::event_log::EventLog;
use store::{Store, StoreConfig};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};

use super::super::figures::{Figure, Output, median};
use super::bare::{self, READ_AHEAD};
use super::client;
use super::fixture::Fixture;

const ROUNDS: usize = 3;
const EVENTS: u32 = 100_000;

pub(super) async fn measure(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let events = (EVENTS / output.divisor) as usize;
    // Discard the messages that earlier cases left in both streams.
    for topology in [&fixture.topology, &fixture.bare] {
        fixture.renew_stream(topology).await?;
    }
    bare::fill(fixture, &fixture.topology, events).await?;
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    for round in 0..ROUNDS {
        baselines.push(read(fixture, &fixture.topology, events).await?);
        figures.push(fold(fixture, round, events).await?);
    }
    let baseline = median(&mut baselines);
    let figure = median(&mut figures);
    let case = format!("replay of {events} facts");
    output.show(&Figure::new("cluster", case, "1/s", baseline, figure))
}

async fn read(fixture: &Fixture, topology: &Topology, events: usize) -> anyhow::Result<f64> {
    let connection = fixture.connect().await?;
    let begun = Instant::now();
    let stream = topology.event_stream();
    let (_channel, mut deliveries) =
        client::consume(&connection, &stream, READ_AHEAD, Some("first")).await?;
    let mut seen = 0;
    while seen < events {
        let delivery = deliveries.next().await.context("the stream ended")??;
        seen += 1;
        if seen % 250 == 0 {
            delivery.ack(BasicAckOptions { multiple: true }).await?;
        }
    }
    Ok(events as f64 / begun.elapsed().as_secs_f64())
}

async fn fold(fixture: &Fixture, round: usize, events: usize) -> anyhow::Result<f64> {
    let clock: Arc<dyn supervision::clock::Clock> = SystemClock::shared();
    let supervision = Supervision::new(Faults::off(), |_| {});
    let dir = fixture.dir(&format!("replay-{round}"))?;
    let store = Store::open(StoreConfig::new(dir), &supervision, Arc::clone(&clock))?;
    let log = StreamLog::new(StreamLogDependencies {
        broker: fixture.broker.clone(),
        topology: fixture.topology.clone(),
        publisher: Publisher::start(&fixture.broker, &fixture.topology),
        store: store.clone(),
        clock,
        route: Arc::new(|_| JobAssignment {
            pool: PoolKind::Container,
            package: None,
            trial: actors::problems::TrialState::Passed,
        }),
        request_trial: Arc::new(|_| false),
        name: "bench".to_owned(),
    });
    let begun = Instant::now();
    let reading = tokio::spawn(stream_log::run(log.clone(), Default::default()));
    let mut grown = log.watch();
    let all = grown.wait_for(|seq| *seq >= events as u64);
    let all = tokio::time::timeout(Duration::from_mins(10), all).await;
    let elapsed = begun.elapsed();
    let done = matches!(all, Ok(Ok(_)));
    reading.abort();
    let closed = tokio::task::spawn_blocking(move || store.close()).await;
    anyhow::ensure!(done, "the replica did not get to the end of the stream");
    closed?;
    Ok(events as f64 / elapsed.as_secs_f64())
}
