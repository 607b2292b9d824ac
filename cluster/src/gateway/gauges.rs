//! Gauges for scaling judgehosts: the queued and running jobs of each pool, and the number of slots
//! needed. Also reports judgehosts whose speed differs. Every gateway reports the same values.

use std::collections::HashMap;
use std::time::Duration;

use actors::autoscaler::need::{PoolLoadSample, SlotBounds, SlotEstimator};
use actors::calibration::compare_judgehost_speeds;
use actors::pool::PoolKind;
use judging::judgements::VerdictReport;
use judging::submissions::Priority;
use lapin::Channel;

use super::Members;
use crate::rules::Millis;
use crate::topology::{JobQueue, Topology, depth};

/// Interval between updates.
const EVERY: Millis = 5_000;
/// The wait target for [`SlotEstimator`]. Longer waits call for more slots.
const SLO: Duration = Duration::from_secs(10);
pub(super) const KINDS: [PoolKind; 3] = [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted];
const PRIORITIES: [Priority; 3] = [Priority::High, Priority::Normal, Priority::Low];
/// More slots than any cluster has.
const NO_BOUND: usize = 1_000_000;

struct Pool {
    need: SlotEstimator,
    arrived: u64,
    service: Option<Duration>,
}

/// The state behind the gauges.
pub(super) struct Gauges {
    pools: HashMap<PoolKind, Pool>,
    sampled_at: Millis,
    /// The judgehosts that were last found to differ in speed.
    differing: Vec<String>,
}

impl Gauges {
    pub(super) fn new(now: Millis) -> Self {
        let bounds = SlotBounds {
            min: 1,
            max: NO_BOUND,
            spare: 0,
        };
        let pool = |kind| {
            let pool = Pool {
                need: SlotEstimator::new(bounds, SLO),
                arrived: 0,
                service: None,
            };
            (kind, pool)
        };
        Self {
            pools: KINDS.into_iter().map(pool).collect(),
            sampled_at: now,
            differing: Vec::new(),
        }
    }

    /// Records that a submission was accepted for a pool.
    pub(super) fn arrived(&mut self, pool: PoolKind) {
        if let Some(pool) = self.pools.get_mut(&pool) {
            pool.arrived += 1;
        }
    }

    /// Records that a judgement in a pool has ended.
    pub(super) fn judged(&mut self, pool: PoolKind, report: &VerdictReport) {
        let took = report.ended_at.since(report.started_at);
        if let Some(pool) = self.pools.get_mut(&pool) {
            // An exponential moving average, dominated by the last ten judgements.
            let mean = pool
                .service
                .map_or(took, |mean| mean.mul_f64(0.9) + took.mul_f64(0.1));
            pool.service = Some(mean);
        }
    }

    /// Counts the judgehosts whose calibration differs from the others', and logs each once.
    fn compare_speeds(&mut self, members: &Members) {
        let mut hosts = compare_judgehost_speeds(members.calibrations());
        hosts.retain(|host| host.differs);
        for host in hosts
            .iter()
            .filter(|host| !self.differing.contains(&host.judgehost))
        {
            let judgehost = &host.judgehost;
            let ratio = host.ratio;
            tracing::warn!(
                judgehost,
                ratio,
                "the speed of a judgehost differs from the others"
            );
        }
        metrics::gauge!("gavel_judgehosts_differing").set(hosts.len() as f64);
        self.differing = hosts.into_iter().map(|host| host.judgehost).collect();
    }

    /// Reads the queue depths and updates the gauges, if an update is due.
    pub(super) async fn sample(
        &mut self,
        channel: &Channel,
        topology: &Topology,
        members: &Members,
        deferred: &[(JobQueue, usize)],
        now: Millis,
    ) -> Result<(), lapin::Error> {
        let interval = now.saturating_sub(self.sampled_at);
        if interval < EVERY {
            return Ok(());
        }
        self.sampled_at = now;
        // While judgehosts cannot be heard, the gauges that depend on them keep their values.
        let running = members.is_discovery_complete().then(|| running(members));
        if running.is_some() {
            self.compare_speeds(members);
        }
        for kind in KINDS {
            let mut ready = 0;
            for priority in PRIORITIES {
                let mut waiting = 0;
                for queue in JobQueue::both(kind, priority) {
                    waiting += depth(channel, &queue.name(topology)).await?;
                }
                metrics::gauge!("gavel_pool_ready", "pool" => kind.name(), "priority" => priority.name(), "scope" => "cluster")
                    .set(f64::from(waiting));
                ready += waiting as usize;
            }
            let deferred = deferred.iter().filter(|(queue, _)| queue.pool == kind);
            let deferred: usize = deferred.map(|(_, waiting)| waiting).sum();
            metrics::gauge!("gavel_pool_deferred", "pool" => kind.name(), "scope" => "cluster")
                .set(deferred as f64);
            ready += deferred;
            let Some(running) = &running else { continue };
            let running = running.get(&kind).copied().unwrap_or(0);
            metrics::gauge!("gavel_pool_running", "pool" => kind.name(), "scope" => "cluster")
                .set(running as f64);
            let Some(pool) = self.pools.get_mut(&kind) else {
                continue;
            };
            let sample = PoolLoadSample {
                arrived: std::mem::take(&mut pool.arrived),
                interval: Duration::from_millis(interval),
                service: pool.service,
                ready,
                running,
                p95_wait: Duration::ZERO,
            };
            let advice = pool.need.advise(Duration::from_millis(now), sample);
            metrics::gauge!("gavel_slots_needed", "pool" => kind.name(), "scope" => "cluster")
                .set(advice.needed.max(running) as f64);
        }
        Ok(())
    }
}

/// Counts the running judgements in each pool. A judgehost does not announce which pool runs a
/// judgement, so all of them count towards its first pool.
fn running(members: &Members) -> HashMap<PoolKind, usize> {
    let mut running = HashMap::new();
    members.for_each_member(|member| {
        let state = member.state;
        if let Some((kind, _)) = state.backends.first() {
            *running.entry(*kind).or_default() += state.running.len();
        }
    });
    running
}
