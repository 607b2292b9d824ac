//! `round`: a compressed online round through two gateways, with synthetic verdicts. One gateway is
//! killed midway. The baselines are the same round with a hundredth of the teams, and a broadcast
//! by a bare server.
//!
//! It fails if a submission is lost, or if a watcher's rows differ from a naive computation.

mod client;
mod measuring;
mod naive;
mod playing;
mod watchers;

use anyhow::Context;

use self::playing::Round;
use super::fixture::{self, Fixture};
use crate::figures::{Figure, Output};

const PROBLEMS: usize = 8;
const CONTEST: &str = "/api/v1/contests/round";

#[derive(Clone, Copy)]
struct Size {
    teams: usize,
    /// The number of people who fetch the problems at the start.
    readers: usize,
    submissions: usize,
    watchers: usize,
    /// The number of single verdicts whose way to the watchers is timed. Each has its own team.
    probes: usize,
}

/// The name, unit and value of a measurement.
type Measured = (&'static str, &'static str, f64);

/// Plays the first half of the small round, and then the whole large one.
pub(crate) fn run(output: &mut Output) -> anyhow::Result<()> {
    let percent: usize = match &output.part {
        Some(part) => part
            .parse()
            .ok()
            .filter(|it| (1..=150).contains(it))
            .context("--part must be a percentage of the full size, from 1 to 150")?,
        None if output.divisor > 1 => 1,
        None => 100,
    };
    let size = Size {
        teams: 300 * percent,
        readers: 300 * percent,
        submissions: 1000 * percent,
        watchers: 50 * percent,
        probes: percent.min(20),
    };
    let small = Size {
        teams: size.teams / 100,
        ..size
    };
    let url = fixture::url(output)?;
    let baselines = play(&url, small, async |round| round.first_half().await)?;
    play(&url, size, async |round| {
        for ((case, unit, figure), baseline) in
            round.first_half().await?.into_iter().zip(&baselines)
        {
            output.show(&Figure::new("round", case, unit, baseline.2, figure))?;
        }
        output.show(&round.latency().await?)?;
        round.second_half().await
    })
}

/// Runs `script` on a new cluster.
fn play<T>(
    url: &str,
    size: Size,
    script: impl AsyncFnOnce(&Round) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()?;
    tokio::task::LocalSet::new().block_on(&runtime, async {
        let fixture = Fixture::new(url.to_owned()).await?;
        let played = async { script(&Round::new(&fixture, size).await?).await }.await;
        let removed = fixture.remove().await;
        played.and_then(|it| removed.map(|()| it))
    })
}
