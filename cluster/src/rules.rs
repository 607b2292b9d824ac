//! The cluster's rules as pure state machines, without a broker, clock or task. They take the time
//! and events as arguments and return decisions.
//!
//! Gateways and judgehosts carry out those decisions, and the simulation runs the same code in
//! thousands of faulty clusters. Times are [`Millis`] of a monotonic clock. Clocks of different
//! machines are never compared.

pub mod agreement;
pub mod deferral;
pub mod delivery;
pub mod handover;
pub mod history;
pub mod host_health;
pub mod journal;
pub mod leadership;
pub mod outbox;
pub mod passing;
pub mod presence;
pub mod reception;
pub mod replica;
pub mod sickness;
pub mod sweeper;
pub mod waking;
pub mod window;

/// Milliseconds of a monotonic clock, injected by the caller.
pub type Millis = u64;
