//! The measured parts of a round.

use std::time::{Duration, Instant};

use anyhow::Context;

use super::client::eventually;
use super::playing::{PROBE, Round, Try};
use super::{CONTEST, Measured, PROBLEMS};
use crate::children::Server;
use crate::figures::{Figure, percentile};
use crate::http_load::{Connection, post};
use crate::idle::{cpu_ms, resident_mib};
use crate::ws_load::{open_all, receive_all};

impl Round {
    /// Starts the contest, has everybody fetch the problems, and plays half of the submissions.
    pub(super) async fn first_half(&self) -> anyhow::Result<Vec<Measured>> {
        self.act("start").await?;
        let began = Instant::now();
        self.in_parallel(0..self.size.readers, async |client, number| {
            client.get(&format!("{CONTEST}?summary=true")).await?;
            client.get(&format!("{CONTEST}/problems")).await?;
            client
                .get(&format!("/api/v1/problems/p{}", number % PROBLEMS))
                .await
                .map(drop)
        })
        .await?;
        let readers = self.size.readers as f64 / began.elapsed().as_secs_f64();

        let of_gateways = |read: fn(u32) -> anyhow::Result<f64>| {
            anyhow::Ok(read(self.gateways[0].pid())? + read(self.gateways[1].pid())?)
        };
        let received = || {
            self.watchers
                .iter()
                .map(|it| it.borrow().bytes)
                .sum::<usize>() as f64
        };
        let began = Instant::now();
        let cpu = of_gateways(cpu_ms)?;
        let bytes = received();
        let count = self.size.submissions / 2;
        self.submit_all(0..count).await?;
        let seconds = began.elapsed().as_secs_f64();
        let cpu = of_gateways(cpu_ms)? - cpu;
        self.check().await?;
        let kilobytes = (received() - bytes) / 1e3 / self.size.watchers as f64;
        Ok(vec![
            ("contestants at the start", "1/s", readers),
            ("submissions", "1/s", count as f64 / seconds),
            ("gateways' CPU per submission", "ms", cpu / count as f64),
            ("traffic of a watcher", "kB/s", kilobytes / seconds),
            (
                "memory of a gateway",
                "MiB",
                of_gateways(resident_mib)? / 2.0,
            ),
        ])
    }

    /// Decodes the watchers' messages only after `end`. They share one thread, so decoding one
    /// would delay the next, and the baseline's listeners decode nothing.
    async fn receive_until(&self, end: Instant) -> anyhow::Result<()> {
        for watcher in &self.watchers {
            watcher.borrow_mut().unread = Some(Vec::new());
        }
        tokio::time::sleep_until(end.into()).await;
        self.watchers
            .iter()
            .try_for_each(|it| it.borrow_mut().catch_up())
    }

    /// Times single verdicts from the judgehost to each watcher, and broadcasts of the same size.
    pub(super) async fn latency(&self) -> anyhow::Result<Figure> {
        let bare = Server::bare()?;
        let mut listeners = open_all(bare.address, self.size.watchers, None).await?;
        let mut baselines = Vec::new();
        let mut figures = Vec::new();
        for probe in 0..self.size.probes {
            let one = Try {
                team: self.size.teams + probe,
                problem: probe % PROBLEMS,
                source: PROBE,
            };
            self.submit(&mut self.client(probe), one).await?;
            let ended = eventually(async || {
                self.synthetic
                    .replace_probe(None)
                    .context("a probe was not judged")
            })
            .await?;
            self.receive_until(ended + Duration::from_secs(1)).await?;
            let arrivals: Vec<(Instant, usize)> = eventually(async || {
                let all = self
                    .watchers
                    .iter()
                    .map(|it| it.borrow().last_solve.filter(|it| it.0 > ended));
                all.collect::<Option<Vec<_>>>()
                    .context("a watcher did not get a verdict")
            })
            .await?;
            figures.extend(arrivals.iter().map(|it| (it.0 - ended).as_secs_f64() * 1e3));
            let bytes = arrivals.iter().map(|it| it.1).sum::<usize>() / arrivals.len();
            let mut connection = Connection::open(bare.address).await?;
            let request = post("/broadcast", &"x".repeat(bytes));
            let trigger = async { connection.ask(&request).await.map(drop) };
            let (sockets, latencies, _) = receive_all(listeners, trigger, |_| true).await?;
            listeners = sockets;
            baselines.extend(latencies);
        }
        bare.kill()?;
        let baseline = percentile(&mut baselines, 0.99);
        let p99 = percentile(&mut figures, 0.99);
        Ok(Figure::new("round", "verdict to watchers, p99", "ms", baseline, p99).with_p99(p99))
    }
}
