//! `cluster`: the cost of going through a broker. The baseline is the bare client library on the
//! same broker in the same run.
//!
//! The benchmark uses its own topologies and deletes them at the end. Only processes of this
//! benchmark judge. Programs run in a sandbox only in the part that compares numbers of judgehosts.

mod bare;
mod client;
mod judgehosts;
mod latency;
mod noop_host;
mod producer;
mod replay;
mod stand;
mod throughput;
mod urgency;

use anyhow::bail;

use super::figures::Output;
use stand::Stand;

const PARTS: [&str; 5] = ["latency", "throughput", "urgency", "judgehosts", "replay"];

/// Runs the parts in sequence on the broker that `output` names.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    if let Some(part) = &output.part
        && !PARTS.contains(&part.as_str())
    {
        bail!("cluster has no part {part:?}; it has: {}", PARTS.join(", "));
    }
    let url = stand::url(output)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let stand = Stand::new(url).await?;
        let measured = measure(&stand, output).await;
        let removed = stand.remove().await;
        measured.and(removed)
    })
}

async fn measure(stand: &Stand, output: &mut Output) -> anyhow::Result<()> {
    let only = output.part.clone();
    for part in PARTS {
        if only.as_deref().is_some_and(|only| only != part) {
            continue;
        }
        match part {
            "latency" => latency::measure(stand, output).await?,
            "throughput" => throughput::measure(stand, output).await?,
            "urgency" => urgency::measure(stand, output).await?,
            "judgehosts" => judgehosts::measure(stand, output).await?,
            _ => replay::measure(stand, output).await?,
        }
    }
    Ok(())
}
