//! Who asks for admission, and which limits apply to it.

use std::time::Duration;

use judging::ids::UserId;

use super::quota::QuotaLimits;
use super::token_bucket::BucketLimits;

/// Which limits apply to a client.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Rule<T> {
    /// Those of the configuration.
    #[default]
    Default,
    /// None.
    Off,
    /// These.
    Custom(T),
}

impl<T: Copy> Rule<T> {
    pub(super) fn or(self, default: T) -> Option<T> {
        match self {
            Self::Default => Some(default),
            Self::Off => None,
            Self::Custom(own) => Some(own),
        }
    }
}

/// Who asks, as far as the edges know. Tenant and user are in the submission.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Client {
    /// Under which name its bucket is kept, if not under the user's: all users of a key with a limit share one.
    pub key: Option<UserId>,

    /// Bucket of the user, or of the key.
    pub bucket: Rule<BucketLimits>,
    /// Quota of the user.
    pub quota: Rule<QuotaLimits>,
    /// Whether a person waits for the answer, so that it is worth nothing if it comes too late.
    pub is_run: bool,
    /// When a pool that could judge it is tried again, if the breakers of all such pools are open.
    pub pools_back_in: Option<Duration>,
}
