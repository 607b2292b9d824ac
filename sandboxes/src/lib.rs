//! Runs programs in sandboxes. This crate contains the sandbox backends, the host side of the
//! runner, and the language definitions.
//!
//! It is the only crate with `unsafe`. It knows nothing about contests: it starts programs,
//! measures them and reports the outcome.

pub mod bench;
mod cache_file;
pub mod calibration;
pub mod crowding;
pub mod docker;
pub mod environments;
pub mod fifo;
mod homes;
pub mod hostile;
pub mod interaction;
pub mod languages;
mod link;
pub mod microvm;
pub mod native;
pub mod outcome;
pub mod precedence;
pub mod resources;
pub mod restricted;
pub mod revisions;
pub mod root;
pub mod sandbox;
pub mod trusted;
pub mod workspace;

pub use runner::excerpt;
