//! Repeats background jobs. A [`Job`] does one pass of its work. The [`Runner`] decides when the
//! next pass begins, and reports a job that keeps failing.
//!
//! **Invariant**: the passes of a job never overlap. A shutdown drops a pass at any point, so every
//! step of it must be safe to repeat.

mod runner;
mod status;
#[cfg(test)]
mod tests;

use std::time::Duration;

pub use self::runner::Runner;
pub use self::status::{JobRegistry, TaskStatus};
use crate::format_error_chain;

/// The bounds of the default backoff, for jobs with a short interval.
const MIN_FIRST_RETRY: Duration = Duration::from_millis(250);
const MIN_LONGEST_RETRY: Duration = Duration::from_secs(2);
/// The first retry of a rare job comes after this fraction of its interval.
const FIRST_RETRY_DIVISOR: u32 = 60;

/// Background work that is done in passes.
pub trait Job: 'static {
    /// Returns when the passes run. The runner asks once.
    fn schedule(&self) -> Schedule;

    /// Does the work that is due.
    fn pass(&mut self) -> impl Future<Output = Result<Next, PassError>>;

    /// Returns when work has arrived since the last pass began. The next pass then starts early,
    /// unless the last one has failed.
    fn work_arrives(&mut self) -> impl Future<Output = ()> {
        std::future::pending()
    }
}

/// When a job wants its next pass, unless work arrives first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// After the interval of its schedule.
    Interval,
    /// After this time.
    After(Duration),
    /// Not before work arrives.
    WhenWorkArrives,
}

/// Why a pass has failed. Operators read it, so it contains no secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PassError(String);

impl PassError {
    /// Names the step that failed, for a cause that does not: "delete compiled programs".
    #[must_use]
    pub fn in_step(step: &str, cause: &dyn std::error::Error) -> Self {
        Self(format!("failed to {step}: {}", format_error_chain(cause)))
    }
}

impl<E: std::error::Error> From<E> for PassError {
    fn from(error: E) -> Self {
        Self(format_error_chain(&error))
    }
}

/// The timing of a job. Each pause is counted from the end of a pass.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    first_delay: Duration,
    interval: Duration,
    min_pause: Duration,
    first_retry: Duration,
    longest_retry: Duration,
}

impl Schedule {
    /// Runs the first pass at once. The pause after a failure doubles, up to the interval or to two
    /// seconds, whichever is longer.
    #[must_use]
    pub fn every(interval: Duration) -> Self {
        Self {
            first_delay: Duration::ZERO,
            interval,
            min_pause: Duration::ZERO,
            first_retry: MIN_FIRST_RETRY.max(interval / FIRST_RETRY_DIVISOR),
            longest_retry: MIN_LONGEST_RETRY.max(interval),
        }
    }

    /// For a job that runs at the start, and then only when it has work.
    #[must_use]
    pub fn on_demand() -> Self {
        Self::every(MIN_LONGEST_RETRY)
    }

    /// Delays the first pass.
    #[must_use]
    pub fn first_after(self, first_delay: Duration) -> Self {
        Self {
            first_delay,
            ..self
        }
    }

    /// Keeps the passes apart although work arrives, so that one pass takes many changes.
    #[must_use]
    pub fn with_min_pause(self, min_pause: Duration) -> Self {
        Self { min_pause, ..self }
    }

    /// Sets the first and the longest pause after a failure, for a pass that is expensive.
    #[must_use]
    pub fn with_retries(self, first_retry: Duration, longest_retry: Duration) -> Self {
        Self {
            first_retry,
            longest_retry,
            ..self
        }
    }
}
