//! The command-line interface, with one module per subcommand.

pub(crate) mod admin;
mod app;
#[cfg(feature = "benches")]
pub(crate) mod bench;
pub(crate) mod board;
mod built_in;
mod cache;
pub(crate) mod cancel;
mod cluster;
pub(crate) mod commands;
mod contest;
mod decide;
mod demo;
pub(crate) mod doctor;
mod env;
mod evidence;
pub(crate) mod importing;
mod judge;
pub(crate) mod lint;
mod machines;
pub(crate) mod manual;
mod plain;
mod problem;
mod race;
mod rejudge;
mod reporting;
mod run;
mod scoreboard;
pub(crate) mod serve;
pub(crate) mod submit;
pub(crate) mod table;
mod user;
pub(crate) mod validate_output;
pub(crate) mod verify;
pub(crate) mod watch;
mod workspace;
mod workspace_files;
