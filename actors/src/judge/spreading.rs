//! Decides when idle slots help with the testcases of a submission or the inputs of a run.
//!
//! **Invariants**: a helper never delays a job, because it is stopped as soon as one waits. It
//! shares its core with no program. The judgement's own slot does whatever is left.

#[cfg(test)]
mod tests;

use std::future::pending;
use std::time::Duration;

use futures_util::future::{LocalBoxFuture, select_all};
use sandboxes::crowding::BusyCpuGuard;
use tokio::time::{Instant, sleep};

use super::environment::JudgeEnvironment;
use super::errors::AttemptError;
use crate::pool::{PoolHandle, SlotLease};

/// How often the pace of the runs is examined, and idle slots are looked for.
const INTERVAL: Duration = Duration::from_millis(20);
/// If this many runs end in an interval, queueing them on one slot is about as fast as spreading.
const QUICK_RUNS: usize = 8;
/// How long a forked program stays on one slot. Each helper would have to start a parent too.
const FORKED_ALONE: Duration = Duration::from_millis(100);
/// The same while its runs are shorter than an interval. A few of them end before a parent starts.
const SHORT_FORKS_ALONE: Duration = Duration::from_millis(500);

/// Numbered runs that several slots can share.
pub(super) trait SharedRuns {
    /// How many runs have ended.
    fn ended(&self) -> usize;

    /// Takes the first run of a new helper, if one can start now.
    fn take_for_helper(&self) -> Option<Taken<'_>>;

    /// Lets another slot take a run, unless it has a result.
    fn requeue(&self, index: usize);
}

/// A run that a slot has taken. Dropping it without a result requeues it.
pub(super) struct Taken<'a> {
    pub(super) index: usize,
    pub(super) runs: &'a dyn SharedRuns,
}

impl Drop for Taken<'_> {
    fn drop(&mut self) {
        self.runs.requeue(self.index);
    }
}

/// The runs of one judgement, and what a helper needs for them.
pub(super) struct Spreading<'a> {
    pub(super) env: &'a JudgeEnvironment,
    pub(super) pool: &'a PoolHandle,
    pub(super) runs: &'a dyn SharedRuns,
    pub(super) memory_bytes: u64,
    pub(super) may_fork: bool,
}

impl<'a> Spreading<'a> {
    /// Calls `help` on each idle slot once the runs are slow. Never returns.
    pub(super) async fn run(
        self,
        help: impl AsyncFn(&SlotLease, Taken<'a>) -> Result<(), AttemptError>,
    ) -> ! {
        if self.env.spreads && self.pool.max_leases() > 1 {
            self.until_slow().await;
            let error = self.until_failure(&help).await;
            tracing::warn!(%error, "an additional slot failed; continuing on one slot");
        }
        pending().await
    }

    async fn until_slow(&self) {
        // A helper uses up a sandbox, which is not worth it for less work than creating one.
        let sandbox = self.pool.load(|it| it.cold_start()).unwrap_or_default();
        let alone = sandbox.max(if self.may_fork {
            FORKED_ALONE
        } else {
            INTERVAL
        });
        let began = Instant::now();
        if alone > INTERVAL {
            sleep(alone - INTERVAL).await;
        }
        loop {
            let before = self.runs.ended();
            sleep(INTERVAL).await;
            let is_early = self.may_fork && began.elapsed() < SHORT_FORKS_ALONE;
            if self.runs.ended() - before < if is_early { 1 } else { QUICK_RUNS } {
                return;
            }
        }
    }

    async fn until_failure(
        &self,
        help: &impl AsyncFn(&SlotLease, Taken<'a>) -> Result<(), AttemptError>,
    ) -> AttemptError {
        let pools = &self.env.pools;
        let mut helpers = Vec::<LocalBoxFuture<'_, Result<(), AttemptError>>>::new();
        loop {
            // A waiting job gets the slot as soon as its helper is dropped.
            while pools.has_waiting_jobs() && helpers.pop().is_some() {
                metrics::counter!("gavel_spread_interrupted_total").increment(1);
            }
            while !pools.has_waiting_jobs()
                && let Some(lease) = self.pool.try_lend_core()
                && let Some(memory) = lease.try_reserve_memory(self.memory_bytes)
                && let Some(first) = self.runs.take_for_helper()
            {
                metrics::counter!("gavel_spread_slots_total").increment(1);
                helpers.push(Box::pin(async move {
                    let _held = (memory, BusyCpuGuard::begin());
                    help(&lease, first).await
                }));
            }
            if helpers.is_empty() {
                sleep(INTERVAL).await;
                continue;
            }
            let (ended, index) = tokio::select! {
                biased;
                (ended, index, _) = select_all(&mut helpers) => (ended, index),
                () = pools.until_wanted() => continue,
                () = sleep(INTERVAL) => continue,
            };
            drop(helpers.remove(index));
            if let Err(error) = ended {
                return error;
            }
        }
    }
}
