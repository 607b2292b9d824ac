//! `cluster`: the cost of going through a broker. The baseline is the bare client library on the
//! same broker in the same run.
//!
//! The benchmark uses its own topologies and deletes them at the end. Only processes of this
//! benchmark judge. Programs run in a sandbox only in the part that compares numbers of judgehosts.

mod bare;
mod client;
mod fixture;
mod fleet;
mod judgehosts;
mod latency;
mod noop_host;
mod producer;
mod reads;
mod replay;
pub(super) mod round;
mod throughput;
mod urgency;

use anyhow::bail;

use super::figures::Output;
use fixture::Fixture;

const PARTS: [&str; 7] = [
    "latency",
    "throughput",
    "reads",
    "urgency",
    "judgehosts",
    "fleet",
    "replay",
];

/// Runs the parts in sequence on the broker that `output` names.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    if let Some(part) = &output.part
        && !PARTS.contains(&part.as_str())
    {
        bail!("cluster has no part {part:?}; it has: {}", PARTS.join(", "));
    }
    let url = fixture::url(output)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let fixture = Fixture::new(url).await?;
        let measured = measure(&fixture, output).await;
        let removed = fixture.remove().await;
        measured.and(removed)
    })
}

async fn measure(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let only = output.part.clone();
    for part in PARTS {
        if only.as_deref().is_some_and(|only| only != part) {
            continue;
        }
        match part {
            "latency" => latency::measure(fixture, output).await?,
            "throughput" => throughput::measure(fixture, output).await?,
            "reads" => reads::measure(output).await?,
            "urgency" => urgency::measure(fixture, output).await?,
            "judgehosts" => judgehosts::measure(fixture, output).await?,
            "fleet" => fleet::measure(output).await?,
            _ => replay::measure(fixture, output).await?,
        }
    }
    Ok(())
}
