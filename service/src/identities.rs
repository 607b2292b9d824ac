//! Binds the references to problems, so that a new problem inherits nothing through its id. See
//! [`judging::identities`] for what an identity is.
//!
//! **Invariant**: before a name changes its meaning, every contest that lists it is bound.

mod listing;
mod migrating;
pub(crate) mod parts;
mod passing_on;

pub(crate) use self::listing::Requested;
