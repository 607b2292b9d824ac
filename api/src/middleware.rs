//! What requests pass through before a handler: connection limits, authentication and bodies.

pub(crate) mod bodies;
mod browsers;
pub(crate) mod connections;
pub(crate) mod cors;
pub(crate) mod crowding;
pub(crate) mod entity_tags;
mod fingerprints;
pub(crate) mod guard;
pub(crate) mod host;
pub(crate) mod identity;
pub(crate) mod origin;
pub(crate) mod proxies;
pub(crate) mod rate_limits;
pub(crate) mod writes;
