//! A deterministic simulation of the cluster in one process: gateways, judgehosts, clients and a
//! modelled broker, with seeded faults. Every step is checked against the rules in
//! docs/operate/cluster.md (`check.rs`, `rest.rs`). Decisions are made by the same code as in real
//! processes. The choice of a history is only modelled here, and `stream_log/simulation.rs` runs
//! its real code.
//!
//! `GAVEL_SIMULATION_SEED=n` replays one seed, and `GAVEL_SIMULATION_SEEDS=n` runs `n` seeds.

mod asks;
mod attaching;
mod broker;
mod check;
mod client;

mod core;
mod faults;
mod gateway;
mod judgehost;
mod mutation;
mod passing;
mod publishing;
mod queues;
mod random;
mod records;
mod replica;
mod rest;
mod stream_events;
mod watching;
mod world;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use check::Counts;
use core::Profile;
use mutation::Mutation;
use world::World;

/// The default number of seeds. The stage `sensitivity` runs 1,000.
const SEEDS: u64 = 20;

fn from_environment(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{name} is a number, not {text:?}")),
    )
}

fn run(seed: u64, mutation: Option<Mutation>) -> Result<(Counts, u64), String> {
    let power_cuts = seed % 2 == 1;
    let profile = Profile {
        power_cuts,
        unlike: !power_cuts,
    };
    let mut world = World::new(seed, profile, mutation);
    world.run()?;
    Ok((world.core.check.counts, world.core.events))
}

/// Runs the seeds on all cores. Returns the violation with the lowest seed, or the combined
/// statistics.
fn run_all(
    seeds: std::ops::Range<u64>,
    mutation: Option<Mutation>,
) -> Result<(Counts, u64), (u64, String)> {
    let next = AtomicU64::new(seeds.start);
    let failed = AtomicU64::new(u64::MAX);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let work = || {
        let mut sum = Counts::default();
        let mut events = 0;
        let mut breach = None;
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= seeds.end || seed > failed.load(Ordering::Relaxed) {
                return (sum, events, breach);
            }
            match run(seed, mutation) {
                Ok((counts, happened)) => {
                    sum.add(counts);
                    events += happened;
                }
                Err(why) => {
                    failed.fetch_min(seed, Ordering::Relaxed);
                    breach = Some((seed, why));
                }
            }
        }
    };
    let ended = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        let joined = threads
            .into_iter()
            .map(|thread| thread.join().expect("no panic"));
        joined.collect::<Vec<_>>()
    });
    let mut sum = Counts::default();
    let mut events = 0;
    let mut breaches = Vec::new();
    for (counts, happened, breach) in ended {
        sum.add(counts);
        events += happened;
        breaches.extend(breach);
    }
    match breaches.into_iter().min() {
        Some(breach) => Err(breach),
        None => Ok((sum, events)),
    }
}

#[test]
fn no_simulation_seed_violates_an_invariant() {
    if let Some(seed) = from_environment("GAVEL_SIMULATION_SEED") {
        let outcome = run(seed, None);
        println!("seed {seed}: {outcome:?}");
        return assert!(outcome.is_ok(), "seed {seed} breaks a rule");
    }
    let seeds = from_environment("GAVEL_SIMULATION_SEEDS").unwrap_or(SEEDS);
    let begun = Instant::now();
    match run_all(0..seeds, None) {
        Ok((counts, events)) => {
            let took = begun.elapsed().as_secs_f64();
            let per_minute = seeds as f64 / took * 60.0;
            println!(
                "{seeds} seeds in {took:.1} s: {per_minute:.0} seeds per minute, {events} events, {counts:?}"
            );
        }
        Err((seed, why)) => {
            panic!("replay with GAVEL_SIMULATION_SEED={seed}: {why}")
        }
    }
}

/// A seed must always produce the same run, so that failures can be replayed.
#[test]
fn same_seed_gives_the_same_run() {
    for seed in 0..10 {
        let [first, second] = [(); 2].map(|()| run(seed, None).map(|(_, events)| events));
        assert_eq!(first, second, "seed {seed}");
    }
}

#[cfg(feature = "system-tests")]
mod sensitivity {
    use super::*;

    /// Each mutation must be caught within this many seeds.
    const SEEDS_PER_MUTATION: u64 = 3000;

    /// Checks that the harness can fail, by breaking each rule in turn.
    #[test]
    fn every_planted_fault_violates_an_invariant() {
        let mut unnoticed = Vec::new();
        let seeds = from_environment("GAVEL_SIMULATION_SEEDS").unwrap_or(SEEDS_PER_MUTATION);
        for mutation in mutation::ALL {
            match run_all(0..seeds, Some(mutation)) {
                Err((seed, why)) => println!("{mutation:?}: seed {seed}: {why}"),
                Ok(_) => unnoticed.push(mutation),
            }
        }
        assert!(
            unnoticed.is_empty(),
            "not noticed within {seeds} seeds: {unnoticed:?}"
        );
    }
}
