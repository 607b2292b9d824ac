//! Submissions per second from the intake, through a gateway and a stub judgehost, back to the
//! producer.
//!
//! The baseline is the bare client, which moves the same messages over the same hops in two ways.
//! In one, the same number of slots pull the jobs, as Gavel must. In the other, the broker pushes
//! them, which is the fastest way but leaves urgent jobs waiting behind long ones.

use std::time::Duration;

use tokio::sync::mpsc;

use super::super::figures::{Figure, Output, median};
use super::bare::Hops;
use super::fixture::Fixture;
use super::noop_host::NoopHost;

pub(super) const ROUNDS: usize = 3;
pub(super) const SUBMISSIONS: u32 = 3000;
/// The number of submissions in flight. It is more than a gateway processes concurrently.
pub(super) const WINDOW: usize = 128;
pub(super) const SLOTS: usize = 8;

pub(super) async fn measure(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let _gateway = fixture.gateway("throughput").await?;
    fixture.empty_jobs().await?;
    let (begun, _nobody) = mpsc::unbounded_channel();
    let outbox = fixture.dir("throughput")?.join("outbox");
    let _host = NoopHost::start(fixture, outbox, SLOTS, Duration::ZERO, begun)?;
    let mut ours = fixture.producer(&fixture.topology).await?;
    let number = (SUBMISSIONS / output.divisor) as usize;
    ours.all(number / 4, WINDOW).await?;
    for (case, slots) in [("intake to reply", SLOTS), ("intake to reply, pushed", 0)] {
        let _hops = Hops::start(fixture, slots).await?;
        let mut bare = fixture.producer(&fixture.bare).await?;
        bare.all(number / 4, WINDOW).await?;
        let mut baselines = Vec::new();
        let mut figures = Vec::new();
        for _ in 0..ROUNDS {
            baselines.push(bare.all(number, WINDOW).await?);
            figures.push(ours.all(number, WINDOW).await?);
        }
        let baseline = median(&mut baselines);
        let figure = median(&mut figures);
        output.show(&Figure::new("cluster", case, "1/s", baseline, figure))?;
    }
    Ok(())
}
