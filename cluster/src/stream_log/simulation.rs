//! Simulates an operator who restores, grows, shrinks and wipes a cluster under load, while its
//! stream is trimmed, truncated and recreated. The stores, snapshots, decisions, handovers,
//! accounts and janitors are real. The stream and the announcements are modelled.
//!
//! `GAVEL_SIMULATION_SEED=n` sets the first seed, and `GAVEL_SIMULATION_SEEDS=n` runs `n` seeds.

mod accounts;
mod determinism;
mod erasures;
mod gateway;
mod load;
mod process;
mod progress;
#[path = "../../tests/protocols/simulation/random.rs"]
mod random;
mod stream;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actors::contests::LoadedContestFiles;
use judging::ids::{ContentHash, Timestamp};
use store::retention::policy::RetentionConfig;
use store::{DatabaseLoader, ExportSink};
use supervision::clock::{Clock, ManualClock};

use self::gateway::{Gateway, Mode};
use self::load::Ledger;
use self::process::Setup;
use self::random::Random;
use self::stream::Stream;

const SEEDS: u64 = 6;
const OPERATIONS: usize = 7;
/// A step takes 10 ms, so submissions expire within a run.
const KEEP_SECONDS: u32 = 1;
const DAY: Duration = Duration::from_hours(24);

struct World {
    random: Random,
    clock: Arc<ManualClock>,
    stream: Arc<Stream>,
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
        let mut random = Random::new(seed);
        let clock = Arc::new(ManualClock::new(Timestamp(2_000_000)));
        let stream = Arc::new(Stream::default());
        let gateway = |number| {
            Gateway::new(Setup {
                name: format!("g{number}"),
                clock: Arc::clone(&clock),
                retention: RetentionConfig {
                    keep_seconds: KEEP_SECONDS,
                    keep_contest_days: 1,
                    max_clock_jump_days: 0,
                    ..RetentionConfig::default()
                },
                contest_files: LoadedContestFiles::default(),
                stream: Arc::clone(&stream),
            })
        };
        Self {
            gateways: (0..random.between(2, 3)).map(gateway).collect(),
            stream,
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
            self.create_operator(0).await;
            self.work(20).await;
            self.note("grow", 0);
        } else {
            self.start_all().await;
            self.create_operator(0).await;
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
            let max = self.random.below(6);
            if self.random.permille(400) || !self.request(at).await {
                self.step(at, 1 + max).await;
            }
        }
    }

    async fn operate(&mut self) {
        let at = self.random.below(self.gateways.len());
        match self.random.below(18) {
            0 | 1 => {
                self.note("stop", at);
                self.gateways[at].mode = Mode::Stopped;
            }
            2 => {
                self.note("restart", at);
                self.gateways[at].start(Mode::Gateway);
            }
            3 | 4 | 12 | 13 if !self.gateways[at].is_member() => {}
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
                        .replica_position()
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
            10 => self.offer_foreign_store(at).await,
            11 if self.gateways[at].is_serving() => {
                self.note("two days", at);
                self.clock.advance(2 * DAY);
                if self.read(at, usize::MAX).await {
                    self.clean(at).await;
                }
            }
            12 | 13 => self.outlast_period_alone(at).await,
            _ => self.restore(at).await,
        }
    }

    /// Starts the data directory of an unrelated single server as a gateway.
    async fn offer_foreign_store(&mut self, at: usize) {
        self.settle().await;
        self.note("foreign store", at);
        self.gateways[at].wipe();
        self.gateways[at].start(Mode::Alone);
        let ledger = self.ledger.clone();
        self.create_operator(at).await;
        for _ in 0..5 {
            self.clock.advance(Duration::from_millis(10));
            self.request(at).await;
        }
        self.ledger = ledger;
        self.gateways[at].start(Mode::Gateway);
        self.step(at, usize::MAX).await;
        assert!(self.gateways[at].is_refused, "a foreign store has joined");
        self.gateways[at].wipe();
        self.gateways[at].start(Mode::Gateway);
    }

    fn stop_all(&mut self) {
        self.gateways
            .iter_mut()
            .for_each(|gateway| gateway.mode = Mode::Stopped);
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
        let mut loader =
            DatabaseLoader::create(&self.gateways[at].dir.path().join("store")).unwrap();
        backup
            .0
            .iter()
            .for_each(|rows| loader.add_exported_rows(rows).unwrap());
        loader.mark_restored(self.clock.now()).unwrap();
        loader.finish().unwrap();
        self.gateways[at].start(Mode::Gateway);
        let abandoned = self.ledger.go_back_to(then);
        if self.random.permille(500) {
            self.settle().await;
            self.check_restored_accounts().await;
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
        self.start_all().await;
        self.check();
        self.check_accounts().await;
        self.check_erasures();
        self.check_progress();
    }

    /// Returns when they are at rest.
    async fn start_all(&mut self) {
        self.clock.advance(Duration::from_millis(10));
        for gateway in self
            .gateways
            .iter_mut()
            .filter(|gateway| gateway.mode != Mode::Gateway)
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
            if quiet_rounds == 3 {
                self.gateways
                    .iter_mut()
                    .for_each(|gateway| gateway.misses_next = false);
                self.ledger.has_missed = false;
                return;
            }
        }
        panic!(
            "not at rest: {:#?}",
            Vec::from_iter(self.gateways.iter().map(Gateway::peer))
        );
    }
}

/// Returns the seeds that the environment selects.
fn seeds() -> std::ops::Range<u64> {
    let number = |name| Some(std::env::var(name).ok()?.parse::<u64>().unwrap());
    let first = number("GAVEL_SIMULATION_SEED").unwrap_or(0);
    first..first + number("GAVEL_SIMULATION_SEEDS").unwrap_or(SEEDS)
}

#[tokio::test]
async fn gateways_agree_and_lose_nothing_under_random_operator_actions() {
    let mut counts = BTreeMap::new();
    for seed in seeds() {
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
