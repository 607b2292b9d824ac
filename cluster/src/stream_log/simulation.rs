//! Simulates an operator who restores, grows, shrinks and wipes a cluster under load, while its
//! stream is trimmed, truncated and recreated. The stores, snapshots, decisions and handovers are
//! real. Only the stream and the announcements are modelled.
//!
//! `GAVEL_SIMULATION_SEED=n` sets the first seed, and `GAVEL_SIMULATION_SEEDS=n` runs `n` seeds.

mod gateway;
mod load;
#[path = "../../tests/protocols/simulation/random.rs"]
mod random;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::{ContentHash, Timestamp};
use store::{ExportSink, Loader};
use supervision::clock::{Clock, ManualClock};

use self::gateway::{Gateway, Mode, Stream};
use self::load::Ledger;
use self::random::Random;

const SEEDS: u64 = 6;
const OPERATIONS: usize = 7;

struct World {
    random: Random,
    clock: Arc<ManualClock>,
    stream: Stream,
    gateways: Vec<Gateway>,
    ledger: Ledger,
    backup: Option<(Backup, Ledger)>,
    counts: BTreeMap<&'static str, u64>,
}

#[derive(Clone, Default)]
struct Backup(Vec<Vec<u8>>);

impl ExportSink for Backup {
    fn rows(&mut self, rows: &[u8]) -> std::io::Result<()> {
        self.0.push(rows.to_vec());
        Ok(())
    }

    fn artifact(&mut self, _: &ContentHash, _: &[u8]) -> std::io::Result<()> {
        Err(std::io::Error::other("the load has no large values"))
    }
}

impl World {
    fn new(seed: u64) -> Self {
        let (mut random, clock) = (
            Random::new(seed),
            Arc::new(ManualClock::new(Timestamp(2_000_000))),
        );
        Self {
            gateways: (0..random.between(2, 3))
                .map(|it| Gateway::new(format!("g{it}"), Arc::clone(&clock)))
                .collect(),
            stream: Stream::default(),
            ledger: Ledger::default(),
            backup: None,
            counts: BTreeMap::new(),
            random,
            clock,
        }
    }

    /// The output of a failed test shows what happened.
    fn note(&mut self, what: &'static str, at: usize) {
        println!("{}: {what} at g{at}", self.clock.now().0);
        *self.counts.entry(what).or_default() += 1;
    }

    async fn run(&mut self) {
        if self.random.permille(400) {
            self.gateways[0].start(Mode::Alone);
            self.work(20).await;
            self.note("grow", 0);
        }
        self.settle().await;
        for _ in 0..OPERATIONS {
            let steps = self.random.below(40);
            self.work(steps).await;
            self.operate().await;
        }
        self.work(10).await;
        self.settle().await;
    }

    /// Lets clients act, and gateways proceed at their own pace.
    async fn work(&mut self, steps: usize) {
        for _ in 0..steps {
            self.clock.advance(Duration::from_millis(10));
            let at = self.random.below(self.gateways.len());
            let most = self.random.below(6);
            if self.random.permille(400) || !self.request(at).await {
                self.step(at, 1 + most).await;
            }
        }
    }

    async fn operate(&mut self) {
        let at = self.random.below(self.gateways.len());
        match self.random.below(12) {
            0 | 1 => {
                self.note("stop", at);
                self.gateways[at].mode = Mode::Stopped;
            }
            2 => {
                self.note("restart", at);
                self.gateways[at].start(Mode::Gateway);
            }
            3 => {
                self.note("time alone", at);
                self.gateways[at].start(Mode::Alone);
            }
            4 => {
                self.note("shrink", at);
                self.stop_all();
                self.gateways[at].start(Mode::Alone);
            }
            5 => {
                self.note("recreate", at);
                self.lose_stream(0);
            }
            6 => {
                self.note("truncate", at);
                let kept = self.stream.len().saturating_sub(self.random.below(12));
                self.lose_stream(kept.max(1));
            }
            7 if self.gateways[at].is_serving() => {
                self.note("trim", at);
                self.stream.trim(
                    self.gateways[at]
                        .store()
                        .position()
                        .unwrap()
                        .unwrap()
                        .offset,
                );
                self.gateways.iter_mut().for_each(Gateway::detach);
            }
            7 | 8 => {
                self.settle().await;
                self.note("wipe", at);
                self.gateways[at].wipe();
                self.gateways[at].start(Mode::Gateway);
            }
            9 => {
                self.settle().await;
                self.note("miss", at);
                self.gateways[at].misses_next = true;
                self.work(25).await;
                self.settle().await;
            }
            _ => self.restore(at).await,
        }
    }

    fn stop_all(&mut self) {
        self.gateways
            .iter_mut()
            .for_each(|it| it.mode = Mode::Stopped);
    }

    fn lose_stream(&mut self, kept: usize) {
        self.stream.truncate(kept);
        self.gateways.iter_mut().for_each(Gateway::detach);
    }

    /// Makes a backup, or goes back to it. The other gateways keep their directories.
    async fn restore(&mut self, at: usize) {
        self.settle().await;
        let Some((backup, then)) = self.backup.clone() else {
            let mut backup = Backup::default();
            self.gateways[at].store().export_all(&mut backup).unwrap();
            self.backup = Some((backup, self.ledger.clone()));
            return;
        };
        self.note("restore", at);
        self.stop_all();
        self.lose_stream(0);
        self.gateways[at].wipe();
        let mut loader = Loader::create(&self.gateways[at].dir.path().join("store")).unwrap();
        backup
            .0
            .iter()
            .for_each(|rows| loader.add_exported(rows).unwrap());
        loader.mark_restored(self.clock.now()).unwrap();
        loader.finish().unwrap();
        self.gateways[at].start(Mode::Gateway);
        let abandoned = self.ledger.go_back_to(then);
        if self.random.permille(500) {
            self.settle().await;
            for id in abandoned {
                assert!(
                    !self.gateways[at].store().has_submission(id).unwrap(),
                    "{id} came back"
                );
            }
        }
    }

    /// Starts all gateways, and checks them once they are at rest.
    async fn settle(&mut self) {
        self.clock.advance(Duration::from_millis(10));
        for gateway in self
            .gateways
            .iter_mut()
            .filter(|it| it.mode != Mode::Gateway)
        {
            gateway.start(Mode::Gateway);
        }
        let mut quiet_rounds = 0;
        for _ in 0..100 {
            let before = self.stream.end();
            for at in 0..self.gateways.len() {
                self.step(at, usize::MAX).await;
            }
            let is_quiet =
                self.stream.end() == before && self.gateways.iter().all(Gateway::is_serving);
            quiet_rounds = if is_quiet { quiet_rounds + 1 } else { 0 };
            if quiet_rounds == 2 {
                self.gateways
                    .iter_mut()
                    .for_each(|it| it.misses_next = false);
                self.ledger.has_missed = false;
                return self.check();
            }
        }
        panic!(
            "not at rest: {:#?}",
            Vec::from_iter(self.gateways.iter().map(Gateway::peer))
        );
    }
}

/// These have led to a lost update, endless waits, and a foreign server that overwrote records.
#[tokio::test]
async fn seeds_that_have_found_faults_pass() {
    for seed in [14, 22, 63, 235] {
        println!("seed {seed}");
        World::new(seed).run().await;
    }
}

#[tokio::test]
async fn gateways_agree_and_lose_nothing_whatever_the_operator_does() {
    let number = |name| {
        std::env::var(name)
            .ok()
            .map(|it| it.parse::<u64>().unwrap())
    };
    let (first, mut counts) = (
        number("GAVEL_SIMULATION_SEED").unwrap_or(0),
        BTreeMap::new(),
    );
    for seed in first..first + number("GAVEL_SIMULATION_SEEDS").unwrap_or(SEEDS) {
        println!("seed {seed}");
        let mut world = World {
            counts,
            ..World::new(seed)
        };
        world.run().await;
        counts = world.counts;
    }
    println!("{counts:?}");
}
