//! Periodically computes how many slots each pool needs and, in local mode, keeps that many ready.
//!
//! The autoscaler samples the pools and the job source. The calculation is in [`need`].
//!
//! **Invariant**: it never interrupts a running job. A surplus slot is not refilled after its job
//! ends.

pub mod need;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use supervision::Supervision;
use supervision::clock::Clock;

use self::need::{PoolLoadSample, SlotBounds, SlotEstimator};
use crate::job_source::JobSource;
use crate::pool::{PoolHandle, Pools};

/// The mailbox capacity. The only messages are pings.
const MAILBOX: usize = 16;

/// Selects what controls the number of ready slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AutoscaleMode {
    /// This actor.
    Local,
    /// An external system that reads the computed metrics.
    External,
    /// Autoscaling is off, and the need is not computed.
    Off,
}

/// The autoscaler's settings.
#[derive(Clone, Copy, Debug)]
pub struct AutoscaleConfig {
    /// What controls the number of ready slots.
    pub mode: AutoscaleMode,
    /// The target for the 95th percentile of queue wait.
    pub slo: Duration,
    /// The sampling interval.
    pub every: Duration,
}

/// The autoscaler actor.
pub struct Autoscaler {
    config: AutoscaleConfig,
    pools: Pools,
    jobs: Arc<dyn JobSource>,
    clock: Arc<dyn Clock>,
    watched: Vec<Watched>,
}

/// The state kept for a pool between two samples.
struct Watched {
    pool: PoolHandle,
    need: SlotEstimator,
    ready: usize,
    seen_at: Duration,
}

impl Autoscaler {
    /// Starts the actor under supervision on the current arbiter.
    pub fn start(
        config: AutoscaleConfig,
        pools: &Pools,
        jobs: Arc<dyn JobSource>,
        clock: Arc<dyn Clock>,
        supervision: &Supervision,
    ) -> Addr<Self> {
        let watched = pools.all().iter().map(|pool| Watched {
            need: SlotEstimator::new(bounds(pool), config.slo),
            pool: pool.clone(),
            ready: 0,
            seen_at: clock.monotonic(),
        });
        let watched = watched.collect();
        let autoscaler = Self {
            config,
            pools: pools.clone(),
            jobs,
            clock,
            watched,
        };
        supervision.supervise("autoscaler", MAILBOX, |_| autoscaler)
    }

    fn look(&mut self) {
        let now = self.clock.monotonic();
        for watched in &mut self.watched {
            let kind = watched.pool.kind();
            let ready = self.jobs.waiting(&self.pools.kinds_served_by(kind));
            watched.look(now, ready, self.config.mode);
        }
    }
}

fn bounds(pool: &PoolHandle) -> SlotBounds {
    let target = pool.warm_slot_target();
    SlotBounds {
        min: target.min,
        max: pool.max_leases(),
        spare: target.spare,
    }
}

impl Watched {
    fn look(&mut self, now: Duration, ready: usize, mode: AutoscaleMode) {
        let name = self.pool.kind().name();
        let report = self.pool.report();
        metrics::gauge!("gavel_pool_ready", "pool" => name).set(ready as f64);
        // Only the gateways of a cluster defer jobs.
        metrics::gauge!("gavel_pool_deferred", "pool" => name).set(0);
        // Prometheus sees the first failure only if the counter existed before it.
        metrics::counter!("gavel_wall_failures_total", "wall" => self.pool.backend(), "pool" => name)
            .increment(0);
        metrics::gauge!("gavel_pool_running", "pool" => name).set(report.busy as f64);
        metrics::gauge!("gavel_pool_live", "pool" => name).set(report.live as f64);
        metrics::gauge!("gavel_pool_spares", "pool" => name).set(report.spares as f64);
        metrics::gauge!("gavel_pool_memory_bytes", "pool" => name)
            .set(report.memory_used_bytes as f64);
        if mode == AutoscaleMode::Off {
            return;
        }
        let load = self.pool.load(crate::pool::Load::sample);
        // Arrivals are the jobs that started plus the growth of the queue.
        let grown = (ready as u64).saturating_sub(self.ready as u64);
        let sample = PoolLoadSample {
            arrived: load.started + grown,
            interval: now.saturating_sub(self.seen_at),
            service: load.service,
            ready,
            running: report.busy,
            p95_wait: load.p95_wait,
        };
        (self.ready, self.seen_at) = (ready, now);
        let advice = self.need.advise(now, sample);
        metrics::gauge!("gavel_slots_needed", "pool" => name).set(advice.needed as f64);
        if mode == AutoscaleMode::Local && advice.live != report.live {
            tracing::info!(
                pool = name,
                from = report.live,
                to = advice.live,
                ready,
                needed = advice.needed,
                "changing the number of ready slots"
            );
            self.pool.set_warm_slot_count(advice.live);
        }
    }
}

impl Actor for Autoscaler {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.run_interval(self.config.every, |autoscaler, _| autoscaler.look());
    }
}

impl Supervised for Autoscaler {}

supervision::impl_supervision_handlers!(Autoscaler);
