//! Random durations and independent generators for the chaos test.

use std::time::Duration;

pub(super) use crate::common::random::Random;

impl Random {
    /// Another seed.
    pub(super) fn split(&mut self) -> Self {
        Self::new(self.next())
    }

    /// Time until the next of events that come independently of each other, `mean` apart.
    pub(super) fn pause(&mut self, mean: f64) -> Duration {
        Duration::from_secs_f64(-mean * (1.0 - self.share()).ln())
    }

    /// Evenly between two times, in seconds.
    pub(super) fn between(&mut self, from: f64, to: f64) -> Duration {
        Duration::from_secs_f64(from + (to - from) * self.share())
    }
}
