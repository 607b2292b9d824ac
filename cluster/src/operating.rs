//! What operators see and control: the status of each member, drains, and the checks of secrets
//! and of the set-up.
//!
//! **Invariants**: nothing that is derived from a secret is announced. If gateways disagree about a
//! secret, at least one of them stays ready.

mod clocks;
pub mod drains;
pub mod erasures;
mod faults;
mod pauses;
mod probe;
mod secrets;
mod self_check;
mod status;

pub use clocks::{ClockOffsetSamples, GatewayClock};
pub use faults::{Fault, FaultKind};
pub use pauses::AnnouncedPause;
pub use secrets::{SecretCheck, WRONG_SECRET_ADVICE};
pub use self_check::SelfCheck;
pub use status::{MemberStatus, SelfCheckResults};
