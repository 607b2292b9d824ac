//! Time formats of the API. Timestamps are ISO 8601 in UTC with milliseconds, as in the Contest
//! API. Durations are in milliseconds.

use std::time::Duration;

pub use judging::times::format_time as iso;
/// The machine's time, for ids and for the stamps of outgoing messages. Rules and stored times use
/// [`crate::Service::now`], which tests can move.
pub use supervision::clock::wall_now as now;

/// Milliseconds with three decimals.
pub fn millis(duration: Duration) -> f64 {
    // exact: microseconds below 2^53
    duration.as_micros() as f64 / 1_000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn milliseconds_keep_microseconds() {
        assert_eq!(
            millis(Duration::from_micros(1_234_567)).to_string(),
            "1234.567"
        );
    }
}
