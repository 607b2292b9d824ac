//! The client that requests admission, and the limits that apply to it.

use std::time::Duration;

use judging::ids::UserId;

use super::quota::QuotaLimits;
use super::token_bucket::BucketLimits;

/// Which limits apply to a client.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum LimitPolicy<T> {
    /// The configured limits.
    #[default]
    Default,
    /// No limits.
    Off,
    /// Limits specific to this client.
    Custom(T),
}

impl<T: Copy> LimitPolicy<T> {
    pub(super) fn or(self, default: T) -> Option<T> {
        match self {
            Self::Default => Some(default),
            Self::Off => None,
            Self::Custom(own) => Some(own),
        }
    }
}

/// What the API layer knows about the client. The tenant and user are in the submission.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AdmissionClient {
    /// The name of its token bucket, if not the user's. All users of an API key with a rate limit
    /// share one bucket.
    pub key: Option<UserId>,

    /// The rate limit of the user or API key.
    pub bucket: LimitPolicy<BucketLimits>,
    /// The user's quota.
    pub quota: LimitPolicy<QuotaLimits>,
    /// Whether a person is waiting for the result, so that a late result is useless.
    pub is_run: bool,
    /// If the circuit breakers of all suitable pools are open, the time until one of them is
    /// retried.
    pub pools_back_in: Option<Duration>,
}
