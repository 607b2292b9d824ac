//! A circuit breaker. Pure: time is an argument.
//!
//! It opens after `failures` consecutive failures and stays open for `open_for`. Then it is
//! half-open and allows one probe at a time. A successful probe closes it, and a failed one opens
//! it again. A probe that never reports counts as lost after `open_for`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// When a circuit breaker opens, and for how long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BreakerConfig {
    /// The number of consecutive failures that open a circuit breaker.
    pub failures: u32,
    /// How long the circuit breaker of the store or of a pool stays open, in seconds.
    pub open_seconds: u64,
}

impl Default for BreakerConfig {
    fn default() -> Self {
        Self {
            failures: 5,
            open_seconds: 30,
        }
    }
}

/// The state of a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BreakerState {
    /// All requests are allowed.
    Closed,
    /// All requests are refused.
    Open,
    /// One request is allowed as a probe.
    HalfOpen,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Closed { failures: u32 },
    Open { until: Duration },
    HalfOpen { probe_until: Option<Duration> },
}

/// One breaker. `now` is monotonic time.
#[derive(Clone, Debug)]
pub struct Breaker {
    config: BreakerConfig,
    state: State,
}

impl Breaker {
    /// A closed breaker.
    #[must_use]
    pub fn new(config: BreakerConfig) -> Self {
        Self {
            config,
            state: State::Closed { failures: 0 },
        }
    }

    fn open_for(&self) -> Duration {
        Duration::from_secs(self.config.open_seconds)
    }

    /// Returns how long a request must wait, or `None` if it is allowed now.
    #[must_use]
    pub fn wait_time(&self, now: Duration) -> Option<Duration> {
        let until = match self.state {
            State::Closed { .. } => return None,
            State::Open { until } => until,
            State::HalfOpen { probe_until } => probe_until?,
        };
        Some(until.saturating_sub(now)).filter(|wait| !wait.is_zero())
    }

    /// Records the start of a request that [`Breaker::wait_time`] allowed.
    pub fn record_start(&mut self, now: Duration) {
        if !matches!(self.state, State::Closed { .. }) {
            self.state = State::HalfOpen {
                probe_until: Some(now + self.open_for()),
            };
        }
    }

    /// Records a success and closes the breaker. While it is open, successes of earlier requests
    /// are ignored.
    pub fn record_success(&mut self) {
        if !matches!(self.state, State::Open { .. }) {
            self.state = State::Closed { failures: 0 };
        }
    }

    /// Records a failure.
    pub fn record_failure(&mut self, now: Duration) {
        let opened = State::Open {
            until: now + self.open_for(),
        };
        self.state = match self.state {
            State::Closed { failures } if failures + 1 < self.config.failures => State::Closed {
                failures: failures + 1,
            },
            State::Closed { .. } | State::HalfOpen { .. } => opened,
            // A late failure of an earlier request does not extend the open period.
            open @ State::Open { .. } => open,
        };
    }

    /// Returns the state at `now`.
    #[must_use]
    pub fn state(&self, now: Duration) -> BreakerState {
        match self.state {
            State::Closed { .. } => BreakerState::Closed,
            State::Open { until } if now < until => BreakerState::Open,
            State::Open { .. } | State::HalfOpen { .. } => BreakerState::HalfOpen,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn breaker_opens_after_five_failures_and_closes_after_a_successful_probe() {
        let mut breaker = Breaker::new(BreakerConfig::default());
        (0..4).for_each(|_| breaker.record_failure(s(1)));
        breaker.record_success();
        (0..4).for_each(|_| breaker.record_failure(s(2)));
        assert_eq!(breaker.wait_time(s(2)), None, "never five in a row");
        breaker.record_failure(s(2));
        assert_eq!(
            (breaker.state(s(2)), breaker.wait_time(s(12))),
            (BreakerState::Open, Some(s(20)))
        );
        breaker.record_success();
        assert_eq!(
            breaker.state(s(12)),
            BreakerState::Open,
            "a straggler does not close it"
        );
        assert_eq!(
            (breaker.state(s(32)), breaker.wait_time(s(32))),
            (BreakerState::HalfOpen, None)
        );
        breaker.record_start(s(32));
        assert_eq!(breaker.wait_time(s(33)), Some(s(29)), "one probe at a time");
        breaker.record_failure(s(34));
        assert_eq!(breaker.wait_time(s(34)), Some(s(30)));
        breaker.record_start(s(64));
        breaker.record_success();
        assert_eq!(
            (breaker.state(s(65)), breaker.wait_time(s(65))),
            (BreakerState::Closed, None)
        );
    }

    #[test]
    fn unreported_probe_does_not_keep_the_breaker_open_forever() {
        let mut breaker = Breaker::new(BreakerConfig {
            failures: 1,
            open_seconds: 30,
        });
        breaker.record_failure(s(0));
        breaker.record_start(s(30));
        assert_eq!(
            (breaker.wait_time(s(59)), breaker.wait_time(s(60))),
            (Some(s(1)), None)
        );
    }

    proptest! {
        /// The breaker refuses only after enough consecutive failures, reports an accurate wait,
        /// and allows at most one unreported probe at a time.
        #[test]
        fn breaker_reports_exact_waits_and_allows_one_probe_at_a_time(steps in prop::collection::vec((0u64..20, 0u8..3), 1..200)) {
            let mut breaker = Breaker::new(BreakerConfig::default());
            let mut now = Duration::ZERO;
            let mut in_a_row = 0;
            let mut probe_at = None::<Duration>;
            for (gap, step) in steps {
                now += s(gap);
                match step {
                    0 => { breaker.record_success(); in_a_row = 0; probe_at = None }
                    1 => { breaker.record_failure(now); in_a_row += 1; probe_at = None }
                    _ => match breaker.wait_time(now) {
                        Some(wait) => {
                            prop_assert!(in_a_row >= 5 || probe_at.is_some() || breaker.state(now) == BreakerState::Open);
                            prop_assert!(wait <= s(30));
                            prop_assert_eq!(breaker.wait_time(now + wait), None, "the wait is honest");
                        }
                        None => {
                            let half_open = breaker.state(now) == BreakerState::HalfOpen;
                            prop_assert!(!half_open || probe_at.is_none_or(|at| now >= at + s(30)));
                            breaker.record_start(now);
                            probe_at = half_open.then_some(now);
                        }
                    },
                }
            }
        }
    }
}
