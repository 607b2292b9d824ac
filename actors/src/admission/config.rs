//! The settings of admission control and their defaults.

use serde::{Deserialize, Serialize};

use super::quota::QuotaLimits;
use super::shedding::SheddingConfig;
use super::token_bucket::BucketLimits;
use crate::breaker::BreakerConfig;

/// The configuration of admission.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AdmissionConfig {
    /// The rate limit for each user's submissions.
    pub user_bucket: BucketLimits,
    /// The rate limit for unauthenticated requests from each IP address.
    pub address_bucket: BucketLimits,
    /// The submission quota of each user; see `http.quotas`.
    pub quota: QuotaLimits,
    /// Load shedding: when to refuse submissions because too many are queued.
    pub shedding: SheddingConfig,
    /// The circuit breakers of the store, the broker and each pool.
    pub breaker: BreakerConfig,
    /// A run with `wait` is refused if its expected time in the queue exceeds this many seconds.
    pub run_wait_seconds: f64,
    /// The maximum number of users and API keys whose limits are tracked. New clients are refused
    /// while this many are active.
    pub remembered_clients: usize,
    /// The timeout for storing a submission, in seconds. A timeout counts as a failure of the
    /// store.
    pub store_timeout_seconds: u64,
}

impl Default for AdmissionConfig {
    fn default() -> Self {
        Self {
            user_bucket: BucketLimits::default(),
            address_bucket: BucketLimits {
                burst: 100,
                refill_per_second: 20.0,
            },
            quota: QuotaLimits::default(),
            shedding: SheddingConfig::default(),
            breaker: BreakerConfig::default(),
            run_wait_seconds: 5.0,
            remembered_clients: 100_000,
            store_timeout_seconds: 5,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_keys_get_defaults_and_unknown_keys_are_refused() {
        let partly: AdmissionConfig =
            serde_json::from_str(r#"{"shedding":{"high_water":10}}"#).expect("it parses");
        assert_eq!(
            (
                partly.shedding.high_water,
                partly.shedding.ends_below(),
                partly.user_bucket.burst
            ),
            (10, 5, 10)
        );
        assert!(serde_json::from_str::<AdmissionConfig>(r#"{"sheding":{}}"#).is_err());
    }
}
