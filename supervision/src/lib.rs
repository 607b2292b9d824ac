//! Actor supervision. actix does not restart an actor that panicked, not even with its own
//! `Supervisor`.
//!
//! Long-lived actors run under [`Supervision::supervise`]. They keep their address and mailbox
//! across a panic, and rebuild their state in `Supervised::restarting`. They are restarted with a
//! growing delay at most [`RestartLimit::max`] times in [`RestartLimit::window`]. Another panic is
//! escalated.
//!
//! Actors for one judgement, sandbox or session are linked children
//! ([`Supervision::spawn_linked`]). Their parent gets a [`ChildDown`] with the reason and decides
//! what to do.
//!
//! The root watchdog ([`Supervision::start_watchdog`]) pings every long-lived actor and reads every
//! thread's heartbeat. It escalates those that stay unresponsive, unless they wait for a disk.
//! Escalation calls a callback once, which drains the server and exits with a non-zero code. If
//! that takes too long, the watchdog ends the process.
//!
//! **Invariant**: an actor is never dropped while its own panic unwinds, so a second panic in
//! `stopping`, `stopped` or `Drop` does not abort the process.

#![forbid(unsafe_code)]

#[cfg(panic = "abort")]
compile_error!("supervision needs panic = \"unwind\": with abort one bug ends every judgement");

mod activity;
mod blocking_pool;
pub mod clock;
mod errors;
mod faults;
mod intensity;
pub mod jobs;
mod linked;
mod panics;
mod registry;
mod root;
mod supervised;
pub mod tasks;
#[cfg(test)]
mod tests;
mod threads;
mod tree;
mod turns;

pub use self::tree::{Escalation, Ping, Supervision};
pub use blocking_pool::blocking;
pub use errors::format_error_chain;
pub use faults::{CrashTriggers, Faults, InjectPanic, PanicPlace};
pub use intensity::{RestartDecision as RestartVerdict, RestartLimit, RestartWindow};
pub use linked::{ChildDown, ExitReason};
pub use panics::{install_panic_hook, panic_text};
pub use registry::{ActorKind, ActorStatus, RegistrationGuard, Registry};
pub use root::{Heartbeat, WatchdogConfig};
