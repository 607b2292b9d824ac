//! Injectable clocks: a wall clock for timestamps and a monotonic clock for durations.
//!
//! Pure logic takes times as arguments, and the code around it holds a [`Clock`]. [`SystemClock`]
//! uses tokio's monotonic clock, so pausing the runtime pauses that too.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use judging::ids::Timestamp;
use parking_lot::Mutex;

/// A source of the current time.
pub trait Clock: Send + Sync + fmt::Debug + 'static {
    /// The wall clock: milliseconds since the Unix epoch. May jump.
    fn now(&self) -> Timestamp;

    /// The time since an arbitrary fixed instant. Never decreases.
    fn monotonic(&self) -> Duration;

    /// The monotonic time in whole milliseconds, the unit that the cluster logic uses.
    fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.monotonic().as_millis()).unwrap_or(u64::MAX)
    }
}

/// The machine's clocks.
#[derive(Clone, Copy, Debug)]
pub struct SystemClock {
    start: tokio::time::Instant,
}

impl SystemClock {
    /// Creates a clock whose monotonic time starts now.
    #[must_use]
    pub fn new() -> Self {
        Self {
            start: tokio::time::Instant::now(),
        }
    }

    /// Creates a shared clock.
    #[must_use]
    pub fn shared() -> Arc<dyn Clock> {
        Arc::new(Self::new())
    }
}

impl Default for SystemClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        wall_now()
    }

    fn monotonic(&self) -> Duration {
        self.start.elapsed()
    }
}

/// Reads the system's wall clock, for code that has no [`Clock`].
#[must_use]
pub fn wall_now() -> Timestamp {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    Timestamp(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

/// A clock that only moves when it is advanced explicitly.
#[derive(Debug, Default)]
pub struct ManualClock {
    at: Mutex<(i64, Duration)>,
}

impl ManualClock {
    /// Creates a clock at wall-clock time `now` and monotonic time zero.
    #[must_use]
    pub fn new(now: Timestamp) -> Self {
        Self {
            at: Mutex::new((now.0, Duration::ZERO)),
        }
    }

    /// Advances both the wall clock and the monotonic clock.
    pub fn advance(&self, by: Duration) {
        let mut at = self.at.lock();
        at.0 =
            at.0.saturating_add(i64::try_from(by.as_millis()).unwrap_or(i64::MAX));
        at.1 = at.1.saturating_add(by);
    }
}

impl Clock for ManualClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.at.lock().0)
    }

    fn monotonic(&self) -> Duration {
        self.at.lock().1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn monotonic_time_follows_a_paused_runtime() {
        let clock = SystemClock::new();
        tokio::time::advance(Duration::from_hours(1)).await;
        assert_eq!(clock.monotonic(), Duration::from_hours(1));
    }

    #[test]
    fn a_manual_clock_advances_wall_and_monotonic_time() {
        let clock = ManualClock::new(Timestamp(5));
        clock.advance(Duration::from_millis(7));
        assert_eq!(
            (clock.now(), clock.monotonic()),
            (Timestamp(12), Duration::from_millis(7))
        );
    }
}
