//! Binds the references to problems, so that a new problem inherits nothing through its id. See
//! [`judging::identities`] for what an identity is.
//!
//! **Invariant**: before a name changes its meaning, every contest that lists it is bound. Nothing
//! is bound while a gateway of the cluster would ignore that.

mod listing;
mod migrating;
pub(crate) mod parts;
mod passing_on;
mod report;

pub(crate) use self::listing::Requested;
pub(crate) use self::migrating::are_bound;
pub use self::report::IdentityReport;
