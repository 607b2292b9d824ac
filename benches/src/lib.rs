//! `gavel bench`: measured numbers, floor and figure in one run, alternating. A file per bench; `command.rs` lists them, and
//! docs/reference/benchmarks.md says what each floor is.
//!
//! The program that calls [`run`] is `gavel` itself: servers that are measured are further processes of the same program.

#![forbid(unsafe_code)]

mod accept;
mod admission;
mod backup;
mod bare;
mod children;
mod cluster;
mod command;
mod compare;
mod contestant;
mod figures;
mod first;
mod http_load;
mod idle;
mod interactive;
mod judge;
mod overload;
mod problems;
mod runs;
mod sandbox;
mod sessions;
mod siege;
mod trainers;
mod users;
mod walls;
mod workspaces;
mod ws_load;

pub use command::{Options, run};
