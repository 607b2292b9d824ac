//! The rules of the cluster as pure cores: no broker, no clock, no task. Time and facts are arguments, decisions are answers.
//!
//! The gateways and judgehosts act on what these say, and the simulation runs thousands of broken clusters through the very same
//! code. Times are [`Millis`] of a monotonic clock; nothing here compares clocks of two machines.

pub mod deferral;
pub mod delivery;
pub mod host_health;
pub mod journal;
pub mod leadership;
pub mod outbox;
pub mod passing;
pub mod presence;
pub mod repair;
pub mod replica;
pub mod replies;
pub mod sweeper;

/// Milliseconds of a monotonic clock, injected by the caller.
pub type Millis = u64;
