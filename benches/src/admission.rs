//! `admission`: decisions per second with 100,000 known users. The baseline looks up the same users
//! in a sharded map. Every decision admits, which is the longest path through the checks.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::hint::black_box;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use actors::admission::{
    AdmissionClient, AdmissionConfig, AdmissionGate, AdmissionTicket, LimitPolicy,
};
use anyhow::ensure;
use judging::submissions::Submission;
use serde_json::json;
use store::{Store, StoreConfig};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};

use super::figures::{Figure, Output, median};
use super::http_load::drawn;

const USERS: usize = 100_000;
const SHARDS: usize = 64;
/// The number of submissions that are admitted and then released with the timer stopped. A larger
/// batch would trigger load shedding.
const BATCH_SIZE: usize = 500;

/// Measures admission and the baseline alternately, on one thread.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let clock = SystemClock::shared();
    let supervision = Supervision::new(Faults::off(), |_| {});
    let store = Store::open(StoreConfig::new(dir.path()), &supervision, clock.clone())?;
    let gate = AdmissionGate::new(AdmissionConfig::default(), &store, clock);
    let client = AdmissionClient {
        quota: LimitPolicy::Off,
        ..AdmissionClient::default()
    };
    let keys = RandomState::new();
    let mut shards = vec![HashMap::new(); SHARDS];
    let shard = |one: &Submission| keys.hash_one(&one.user) as usize % SHARDS;
    let mut all = (0..USERS).map(submission).collect::<Result<Vec<_>, _>>()?;
    for one in &all {
        shards[shard(one)].insert(one.user.clone(), 0_u64);
    }
    let shards: Vec<_> = shards.into_iter().map(Mutex::new).collect();
    all.sort_by_cached_key(|one| drawn(&one.user).to_bits());

    let look_up = |one: &Submission| {
        shards[shard(one)]
            .lock()
            .is_ok_and(|map| black_box(map.get(&one.user)).is_some())
    };
    let decide = |one: &Submission| gate.check(one, &client).is_ok();
    let take_back = |one: &Submission| gate.refund(&AdmissionTicket::of(one), &client);
    rate(&all, decide, take_back)?;
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    for _ in 0..30 / output.divisor {
        baselines.push(rate(&all, look_up, |_| {})?);
        figures.push(rate(&all, decide, take_back)?);
    }
    store.close();
    output.show(&Figure::new(
        "admission",
        "100,000 known users",
        "1/s",
        median(&mut baselines),
        median(&mut figures),
    ))
}

fn submission(user: usize) -> serde_json::Result<Submission> {
    serde_json::from_value(json!({
        "id": uuid::Uuid::now_v7(), "problem": "p", "language": "c", "files": [], "priority": "normal", "receivedAt": 0,
        "tenant": format!("tenant-{}/", user % 100), "user": format!("user-{user}"),
    }))
}

fn rate(
    all: &[Submission],
    work: impl Fn(&Submission) -> bool,
    undo: impl Fn(&Submission),
) -> anyhow::Result<f64> {
    let mut took = Duration::ZERO;
    // Use copies, because a request that was just read is in the CPU cache.
    for some in all.chunks(BATCH_SIZE).map(<[_]>::to_vec) {
        let began = Instant::now();
        ensure!(some.iter().all(&work), "a known user was refused");
        took += began.elapsed();
        some.iter().for_each(&undo);
    }
    Ok(all.len() as f64 / took.as_secs_f64())
}
