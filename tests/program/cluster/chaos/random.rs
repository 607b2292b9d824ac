//! Random durations and independent generators for the chaos test.

use std::time::Duration;

pub(super) use crate::common::random::Random;

impl Random {
    /// Returns an independent generator.
    pub(super) fn split(&mut self) -> Self {
        Self::new(self.next())
    }

    /// Returns the time to the next event of a Poisson process with the mean interval `mean`.
    pub(super) fn pause(&mut self, mean: f64) -> Duration {
        Duration::from_secs_f64(-mean * (1.0 - self.share()).ln())
    }

    /// Returns a uniformly distributed duration between `from` and `to` seconds.
    pub(super) fn between(&mut self, from: f64, to: f64) -> Duration {
        Duration::from_secs_f64(from + (to - from) * self.share())
    }
}
