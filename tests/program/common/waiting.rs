//! Waits for a condition that the server offers no event for.

use std::time::{Duration, Instant};

/// Polls until a condition holds, for at most 20 seconds.
#[track_caller]
pub(crate) fn until(what: &str, holds: impl FnMut() -> bool) {
    within(what, Duration::from_secs(20), holds);
}

/// Polls until a condition holds, and panics after `timeout`.
#[track_caller]
pub(crate) fn within(what: &str, timeout: Duration, mut holds: impl FnMut() -> bool) {
    let begin = Instant::now();
    while !holds() {
        assert!(begin.elapsed() < timeout, "not within {timeout:?}: {what}");
        // Short states are noticed early on, and long waits leave the CPU to the server.
        let pause = begin.elapsed() / 10;
        std::thread::sleep(pause.clamp(Duration::from_millis(5), Duration::from_millis(50)));
    }
}
