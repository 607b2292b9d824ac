//! Tells the operator about time that the host withheld from programs.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// A run that lost this much, and more than half of its wall time, causes a warning.
const WARN_FROM: Duration = Duration::from_secs(2);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

static LAST_WARNING: Mutex<Option<Instant>> = Mutex::new(None);

/// Counts the time that was withheld from a run that took `wall` in all.
pub(crate) fn record(withheld: Duration, wall: Duration) {
    if withheld.is_zero() {
        return;
    }
    let withheld_ms = withheld.as_millis() as u64;
    metrics::counter!("gavel_withheld_milliseconds_total").increment(withheld_ms);
    let mut last = LAST_WARNING.lock();
    if withheld >= WARN_FROM.max(wall / 2) && last.is_none_or(|it| it.elapsed() >= WARNING_INTERVAL)
    {
        *last = Some(Instant::now());
        tracing::warn!(
            withheld_ms,
            "the host withheld the CPU from a program, which delays verdicts; \
             look for other work on this machine, a CPU quota or a pause"
        );
    }
}
