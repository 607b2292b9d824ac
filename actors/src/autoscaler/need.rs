//! Computes how many slots a pool should keep ready. Pure: time is an argument.
//!
//! `slots = ceil(λ·S/ρ + ready·S/T_drain)`. The first term serves λ arrivals per second that each
//! hold a slot for S, at utilisation ρ. The second drains the queue within T_drain. If waits still
//! stay above the objective, a quarter is added. The number rises immediately, but falls by one
//! slot at a time after a long period of low demand.
//!
//! **Invariants**: the result is between `min` and `max`, is never below the number of running
//! jobs, and never falls twice within `SCALE_DOWN_DELAY`.

use std::time::Duration;

/// The target utilisation.
const UTILISATION: f64 = 0.75;
/// The time within which the queue should drain.
const DRAIN: Duration = Duration::from_secs(30);
/// The number of consecutive samples with excessive waits after which slots are added.
const TOO_LONG: u32 = 2;
/// How long demand must stay low before a slot is removed.
const SCALE_DOWN_DELAY: Duration = Duration::from_mins(5);
/// Demand is low if it is below this fraction of the current slots.
const LOW_DEMAND_RATIO: f64 = 0.6;

/// One measurement of a pool.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PoolLoadSample {
    /// Jobs that arrived since the last sample.
    pub arrived: u64,
    /// Time since the last sample.
    pub interval: Duration,
    /// The mean time that a job holds a slot, or `None` before the first job has ended.
    pub service: Option<Duration>,
    /// The number of queued jobs.
    pub ready: usize,
    /// The number of busy slots.
    pub running: usize,
    /// The 95th percentile of queue wait.
    pub p95_wait: Duration,
}

/// The bounds for the number of ready slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlotBounds {
    /// The minimum number of ready slots.
    pub min: usize,
    /// The total number of slots.
    pub max: usize,
    /// The number of slots kept ready in addition to the busy ones.
    pub spare: usize,
}

/// The autoscaling state of one pool.
#[derive(Clone, Debug)]
pub struct SlotEstimator {
    bounds: SlotBounds,
    slo: Duration,
    current: usize,
    /// Arrivals per second, smoothed.
    rate: f64,
    too_long: u32,
    /// The time since which demand has been low.
    little_since: Option<Duration>,
}

/// The result of the calculation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScalingAdvice {
    /// The number of slots according to the formula, ignoring the bounds.
    pub needed: usize,
    /// The number of slots to keep ready.
    pub live: usize,
}

impl SlotEstimator {
    /// Starts with `min` slots. Waits above `slo` count as excessive.
    #[must_use]
    pub fn new(bounds: SlotBounds, slo: Duration) -> Self {
        let max = bounds.max.max(1);
        let bounds = SlotBounds {
            min: bounds.min.clamp(1, max),
            max,
            spare: bounds.spare,
        };
        Self {
            current: bounds.min,
            bounds,
            slo,
            rate: 0.0,
            too_long: 0,
            little_since: None,
        }
    }

    /// Updates the estimate with a new sample. `now` is monotonic time.
    pub fn advise(&mut self, now: Duration, sample: PoolLoadSample) -> ScalingAdvice {
        let formula = self.formula(sample);
        let wanted = self
            .with_waits(sample, formula)
            .max(sample.running + self.bounds.spare);
        let target = wanted.clamp(self.bounds.min, self.bounds.max);
        if target > self.current {
            self.current = target;
            self.little_since = None;
        } else {
            self.perhaps_fall(now, wanted, sample.running);
        }
        ScalingAdvice {
            needed: formula,
            live: self.current,
        }
    }

    fn formula(&mut self, sample: PoolLoadSample) -> usize {
        let seconds = sample.interval.as_secs_f64();
        if seconds > 0.0 {
            // A moving average with equal weights, so that a burst fades gradually.
            self.rate = f64::midpoint(self.rate, sample.arrived as f64 / seconds);
        }
        let service = sample.service.unwrap_or_default().as_secs_f64();
        let need =
            self.rate * service / UTILISATION + sample.ready as f64 * service / DRAIN.as_secs_f64();
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "saturates, and is never negative"
        )]
        let slots = need.ceil() as usize;
        slots
    }

    /// Adds a quarter to the current slots if waits stay excessive.
    fn with_waits(&mut self, sample: PoolLoadSample, formula: usize) -> usize {
        if sample.p95_wait <= self.slo {
            self.too_long = 0;
            return formula;
        }
        self.too_long += 1;
        if self.too_long < TOO_LONG {
            return formula;
        }
        self.too_long = 0;
        formula.max(self.current + self.current.div_ceil(4))
    }

    /// Removes one slot if demand has been low for long enough.
    fn perhaps_fall(&mut self, now: Duration, wanted: usize, running: usize) {
        if wanted as f64 >= LOW_DEMAND_RATIO * self.current as f64 {
            self.little_since = None;
            return;
        }
        let since = *self.little_since.get_or_insert(now);
        if now.saturating_sub(since) < SCALE_DOWN_DELAY {
            return;
        }
        self.little_since = Some(now);
        self.current = (self.current - 1)
            .max(self.bounds.min)
            .max(running.min(self.current));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const S: Duration = Duration::from_secs(1);

    fn quiet() -> PoolLoadSample {
        PoolLoadSample {
            arrived: 0,
            interval: 5 * S,
            service: Some(S),
            ready: 0,
            running: 0,
            p95_wait: Duration::ZERO,
        }
    }

    fn need(min: usize, max: usize) -> SlotEstimator {
        let bounds = SlotBounds { min, max, spare: 0 };
        SlotEstimator::new(bounds, 5 * S)
    }

    #[test]
    fn needed_slots_follow_arrival_rate_and_backlog() {
        // 6 jobs per second of 1 s each at 75% utilisation, and 60 queued jobs drained within 30 s.
        let mut need = need(1, 100);
        let busy = PoolLoadSample {
            arrived: 60,
            ready: 60,
            ..quiet()
        };
        assert_eq!(
            need.advise(S, busy).needed,
            (6.0_f64 / 0.75 + 2.0).ceil() as usize
        );
        let unknown = PoolLoadSample {
            service: None,
            ..busy
        };
        assert_eq!(need.advise(2 * S, unknown).needed, 0);
    }

    #[test]
    fn scales_up_at_once_and_down_by_one_slot_every_five_minutes() {
        let mut need = need(1, 8);
        let burst = PoolLoadSample {
            ready: 240,
            ..quiet()
        };
        assert_eq!(need.advise(S, burst).live, 8);
        let mut falls = Vec::new();
        let mut before = 8;
        for tick in 1..=400_u32 {
            let live = need.advise(S + 5 * S * tick, quiet()).live;
            if live < before {
                assert_eq!(live, before - 1);
                falls.push(tick);
            }
            before = live;
        }
        assert_eq!(falls[..3], [61, 121, 181]);
        assert_eq!(before, 8 - falls.len());
    }

    #[test]
    fn two_samples_with_long_waits_add_a_quarter_more_slots() {
        let mut need = need(4, 20);
        let slow = PoolLoadSample {
            p95_wait: 6 * S,
            running: 4,
            ..quiet()
        };
        assert_eq!(need.advise(S, slow).live, 4);
        assert_eq!(need.advise(2 * S, slow).live, 5);
        assert_eq!(need.advise(3 * S, slow).live, 5);
        assert_eq!(need.advise(4 * S, slow).live, 7);
    }

    #[test]
    fn spare_slots_are_kept_in_addition_to_busy_slots() {
        let bounds = SlotBounds {
            min: 1,
            max: 4,
            spare: 1,
        };
        let mut need = SlotEstimator::new(bounds, S);
        for (running, live) in [(0, 1), (1, 2), (2, 3), (4, 4)] {
            let sample = PoolLoadSample { running, ..quiet() };
            assert_eq!(need.advise(S, sample).live, live);
        }
    }

    proptest! {
        /// The result stays within the bounds, is never below the running jobs, and never falls
        /// twice within `SCALE_DOWN_DELAY`.
        #[test]
        fn advice_stays_within_bounds_and_scales_down_slowly(
            min in 0usize..6, max in 1usize..12, spare in 0usize..3,
            samples in prop::collection::vec((0u64..200, 0usize..100, 0usize..12, 0u64..20, 1u64..200), 1..200),
        ) {
            let mut need = SlotEstimator::new(SlotBounds { min, max, spare }, 5 * S);
            let mut now = Duration::ZERO;
            let mut live = need.current;
            let mut fell = None::<Duration>;
            for (arrived, ready, running, wait, gap) in samples {
                now += Duration::from_secs(gap);
                let running = running.min(live);
                let advice = need.advise(now, PoolLoadSample {
                    arrived, ready, running,
                    interval: Duration::from_secs(gap),
                    service: Some(S),
                    p95_wait: Duration::from_secs(wait),
                });
                prop_assert!(advice.live >= min.min(max).max(1) && advice.live <= max);
                prop_assert!(advice.live >= running);
                if advice.live < live {
                    prop_assert_eq!(advice.live, live - 1);
                    prop_assert!(fell.is_none_or(|before| now - before >= SCALE_DOWN_DELAY));
                    fell = Some(now);
                }
                prop_assert!(advice.live >= advice.needed.min(max) || advice.live >= live.saturating_sub(1));
                live = advice.live;
            }
        }
    }
}
