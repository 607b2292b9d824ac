//! The rules that every write follows: idempotency keys and `If-Match`. Both are checked inside the
//! first commit of the request, so a command needs no code for them.
//!
//! **Invariant**: a key is claimed by the commit that has the change, and by no other.

mod guard;
mod keys;
mod quota;
mod resources;
mod responses;
mod steps;

use std::sync::Arc;
use std::time::Duration;

use judging::ids::Timestamp;
use store::records::Records;

pub use self::guard::WriteGuard;
pub(crate) use self::guard::claim_key;
pub use self::keys::{Claim, Fingerprint, IdempotencyKey};
use self::quota::Quota;
pub use self::resources::Resource;
pub use self::responses::{ReplayedResponse, StoredResponse};

/// How long an idempotency key is remembered.
const KEY_LIFETIME: Duration = Duration::from_hours(24);
pub(crate) use self::steps::RequestStep;

/// Stores idempotency keys and their responses. It calls no other feature of the service.
pub(crate) struct Requests {
    records: Records,
    quota: Quota,
}

impl Requests {
    pub(crate) fn new(records: Records) -> Arc<Self> {
        Arc::new(Self {
            records,
            quota: Quota::default(),
        })
    }

    fn now(&self) -> Timestamp {
        self.records.store().clock().now()
    }
}
