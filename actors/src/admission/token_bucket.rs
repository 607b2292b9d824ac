//! A token bucket, stored as the time at which it will be full again (the generic cell rate
//! algorithm). Pure.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::limit_status::LimitStatus;

/// The size and refill rate of a token bucket.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BucketLimits {
    /// The number of requests allowed in a burst.
    pub burst: u32,
    /// The sustained rate, in requests per second.
    pub refill_per_second: f64,
}

impl Default for BucketLimits {
    fn default() -> Self {
        Self {
            burst: 10,
            refill_per_second: 2.0,
        }
    }
}

impl BucketLimits {
    /// The time to refill one token, or one hour if the rate is invalid.
    pub(super) fn interval(&self) -> Duration {
        let seconds = 1.0 / self.refill_per_second;
        if seconds.is_finite() && seconds > 0.0 {
            Duration::from_secs_f64(seconds.min(3600.0))
        } else {
            Duration::from_hours(1)
        }
    }
}

/// One bucket; `now` is monotonic time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TokenBucket {
    full_at: Duration,
}

impl TokenBucket {
    /// Returns the time until a token is available, or `None` if one is available now.
    #[must_use]
    pub fn wait_time(&self, limits: &BucketLimits, now: Duration) -> Option<Duration> {
        let tolerated = limits
            .interval()
            .saturating_mul(limits.burst.saturating_sub(1));
        let missing = self.full_at.saturating_sub(now);
        missing
            .checked_sub(tolerated)
            .filter(|wait| !wait.is_zero())
    }

    /// Takes a token. If none is available, the wait for the next one grows.
    pub fn take(&mut self, limits: &BucketLimits, now: Duration) {
        self.charge(limits.interval(), now);
    }

    /// Takes a token that is refilled in `refill`, even from an empty bucket.
    pub(super) fn charge(&mut self, refill: Duration, at: Duration) {
        self.full_at = self.full_at.max(at) + refill;
    }

    /// Returns how much of the limit remains.
    #[must_use]
    pub fn limit_status(
        &self,
        name: &'static str,
        limits: &BucketLimits,
        now: Duration,
    ) -> LimitStatus {
        let interval = limits.interval();
        let missing = self.full_at.saturating_sub(now);
        let used = missing.as_nanos().div_ceil(interval.as_nanos().max(1));
        let used = u32::try_from(used).unwrap_or(u32::MAX).min(limits.burst);
        LimitStatus {
            name,
            limit: limits.burst,
            window: interval.saturating_mul(limits.burst),
            left: limits.burst - used,
            more_in: missing.saturating_sub(interval * used.saturating_sub(1)),
        }
    }

    /// Refunds a token.
    pub fn refund(&mut self, limits: &BucketLimits) {
        self.full_at = self.full_at.saturating_sub(limits.interval());
    }

    /// Whether the bucket is full, so that it can be evicted without effect.
    #[must_use]
    pub fn is_full(&self, now: Duration) -> bool {
        self.full_at <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn bucket_allows_a_burst_of_ten_then_two_per_second() {
        let limits = BucketLimits::default();
        let mut bucket = TokenBucket::default();
        let now = Duration::from_secs(100);
        for _ in 0..10 {
            assert_eq!(bucket.wait_time(&limits, now), None);
            bucket.take(&limits, now);
        }
        assert_eq!(
            bucket.wait_time(&limits, now),
            Some(Duration::from_millis(500))
        );
        assert_eq!(
            bucket.wait_time(&limits, now + Duration::from_millis(499)),
            Some(Duration::from_millis(1))
        );
        assert_eq!(
            bucket.wait_time(&limits, now + Duration::from_millis(500)),
            None
        );
        assert!(bucket.is_full(now + Duration::from_secs(5)));
    }

    proptest! {
        /// Compares with a textbook token bucket: the same decisions, exact waits, and never more
        /// than burst + rate x time.
        #[test]
        fn bucket_agrees_with_a_textbook_token_bucket(burst in 1u32..20, rate in 1u32..8, gaps in prop::collection::vec(0u64..2000, 1..200)) {
            // Intervals in whole milliseconds, so that the model is exact.
            let interval_ms = 1000 / u64::from(rate);
            let limits = BucketLimits { burst, refill_per_second: 1000.0 / interval_ms as f64 };
            let mut bucket = TokenBucket::default();
            let mut now = 0;
            let mut admitted = 0;
            let mut credit_ms = u64::from(burst) * interval_ms;
            let full_ms = u64::from(burst) * interval_ms;
            for gap in gaps {
                now += gap;
                credit_ms = (credit_ms + gap).min(full_ms);
                let at = Duration::from_millis(now);
                match bucket.wait_time(&limits, at) {
                    None => {
                        prop_assert!(credit_ms >= interval_ms);
                        credit_ms -= interval_ms;
                        bucket.take(&limits, at);
                        admitted += 1;
                    }
                    Some(wait) => {
                        prop_assert_eq!(wait, Duration::from_millis(interval_ms - credit_ms));
                        prop_assert_eq!(bucket.wait_time(&limits, at + wait), None);
                        prop_assert!(bucket.wait_time(&limits, at + wait - Duration::from_nanos(1)).is_some());
                    }
                }
                prop_assert!(admitted <= u64::from(burst) + now / interval_ms);
            }
        }
    }
}
