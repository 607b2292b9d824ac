//! The rules that every write follows: idempotency keys and `If-Match`. Both are checked inside the
//! first commit of the request, so a command needs no code for them.
//!
//! **Invariant**: a key is claimed by the commit that has the change, and by no other.

mod guard;
mod keys;
pub(crate) mod parts;
mod quota;
mod resources;
mod responses;
mod steps;

pub use self::guard::WriteGuard;
pub(crate) use self::guard::claim_key;
pub use self::keys::{Claim, Fingerprint, IdempotencyKey};
pub use self::resources::Resource;
pub use self::responses::{Replay, StoredResponse};
pub(crate) use self::steps::RequestStep;
