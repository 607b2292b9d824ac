//! The time that top-priority submissions wait for a slot while all slots run lowest-priority jobs
//! and many more are queued. The baseline is the duration of one such job, after which a slot must
//! be free.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use judging::ids::SubmissionId;
use judging::submissions::Priority;
use tokio::sync::mpsc;

use super::super::figures::{Figure, Output, percentile};
use super::fixture::Fixture;
use super::noop_host::{Begun, NoopHost};

/// The number of slots, the duration of each job, and the number of urgent submissions to time.
/// With a single slot, the submission at the 95th percentile arrives 5% of a job's duration before
/// the slot is free, so submitting and pulling have only that much time.
const CASES: [(usize, Duration, u32); 3] = [
    (1, Duration::from_millis(100), 200),
    (1, Duration::from_millis(1000), 60),
    (4, Duration::from_millis(100), 200),
];

pub(super) async fn measure(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    for (slots, work, urgent) in CASES {
        let baseline = work.as_secs_f64() * 1e3;
        let name = format!("urgency-{slots}-{baseline}");
        let _gateway = fixture.gateway(&name).await?;
        fixture.empty_jobs().await?;
        let urgent = (urgent / output.divisor).max(20);
        let mut waits = waits(fixture, &name, slots, work, urgent).await?;
        let case = format!("urgent wait p95, {slots} slot(s) on low of {baseline} ms");
        let p95 = percentile(&mut waits, 0.95);
        let p99 = percentile(&mut waits, 0.99);
        output.show(&Figure::new("cluster", case, "ms", baseline, p95).with_p99(p99))?;
    }
    Ok(())
}

/// Returns the milliseconds from each submission to the start of its judging.
async fn waits(
    fixture: &Fixture,
    name: &str,
    slots: usize,
    work: Duration,
    urgent: u32,
) -> anyhow::Result<Vec<f64>> {
    let (begun, mut begins) = mpsc::unbounded_channel();
    let mut low = fixture.producer(&fixture.topology).await?;
    let mut high = fixture.producer(&fixture.topology).await?;
    let outbox = fixture.dir(name)?.join("outbox");
    let _host = NoopHost::start(fixture, outbox, slots, work, begun)?;
    // Queue more jobs than can be judged during the measurement.
    let gap = (work * 3).min(Duration::from_secs(1));
    let lows = slots * (urgent as usize + 20) * 3;
    for _ in 0..lows {
        low.submit(0).await?;
    }
    low.confirmed().await?;
    wait_for_lows(&mut begins, slots * 2).await?;
    let mut sent: HashMap<SubmissionId, Instant> = HashMap::new();
    let mut waits = Vec::new();
    for turn in 0..urgent {
        // Spread the submissions evenly over a job's duration. With only ten offsets, a single one
        // would decide the 95th percentile.
        let shift = work * (turn * 37 % 100) / 100;
        tokio::time::sleep(gap + shift).await;
        let at = Instant::now();
        let id = high.submit(9).await?;
        sent.insert(id, at);
        high.verdict().await?;
        while let Ok(begun) = begins.try_recv() {
            note(&begun, &sent, &mut waits);
        }
    }
    anyhow::ensure!(
        waits.len() == urgent as usize,
        "not every urgent one was seen"
    );
    Ok(waits)
}

fn note(begun: &Begun, sent: &HashMap<SubmissionId, Instant>, waits: &mut Vec<f64>) {
    if begun.priority != Priority::High {
        return;
    }
    if let Some(at) = sent.get(&begun.submission) {
        waits.push(begun.at.duration_since(*at).as_secs_f64() * 1e3);
    }
}

async fn wait_for_lows(
    begins: &mut mpsc::UnboundedReceiver<Begun>,
    number: usize,
) -> anyhow::Result<()> {
    for _ in 0..number {
        let begun = tokio::time::timeout(Duration::from_secs(30), begins.recv()).await?;
        anyhow::ensure!(begun.is_some(), "the host ended");
    }
    Ok(())
}
