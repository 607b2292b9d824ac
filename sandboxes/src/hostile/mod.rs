//! The attack suite, for tests and for `gavel verify --hostile`.
//!
//! A [`Attack`] is a program from `testdata/hostile/` together with the expectations in its header.
//! A [`AttackTarget`] describes a sandbox backend and which of its resources are visible from the
//! host. A [`Suite`] runs attacks on one site. Each attack produces a [`AttackResult`], which lists
//! the guarantees that the backend violated.
//!
//! **Invariant:** anything that an attack does is reported in its result. An `Err` is a failure of
//! the suite itself.

mod attack;
mod bait;
mod commit;
mod compiling;
mod head;
mod honest;
mod inspection;
mod interaction;
mod mixed;
mod neighbours;
mod reachability;
mod remains;
mod result;
mod rows;
mod site;
mod suite;
mod tools;

pub use attack::{Attack, ExpectedEvidence, KnownLimitation, Stage, load_attacks};
pub use bait::{Canaries, Listener};
pub use head::HeaderError;
pub use mixed::{CpuStats, InterferenceTest, LatencySeries, MixedReport};
pub use result::{AttackResult, verdict};
pub use rows::{AttackCategory, CATEGORIES};
pub use site::{AttackTarget, HostVisibleResources, Toolchains, first_uid};
pub use suite::{Suite, SuiteError};
