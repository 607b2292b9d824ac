//! Workspaces: sandboxes that people and agents work in, with a terminal, perhaps a port, and an end.
//!
//! A [`host::Host`] runs them. A gateway's [`directory::Directory`] knows those of all hosts and keeps their records; it reaches each host by
//! a [`link::Link`], which is the host itself or a [`tunnel`]. Who may see what is not decided here.

#![forbid(unsafe_code)]

pub mod apps;
pub mod config;
pub mod directory;
pub mod host;
mod http;
pub mod link;
mod metered;
pub mod profiles;
pub mod state;
mod terminal;
pub mod tunnel;
mod way_out;
