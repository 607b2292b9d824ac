//! Workspaces are sandboxes in which people and agents work. Each has a terminal, an optional port
//! and a limited lifetime.
//!
//! A [`host::Host`] runs them. A gateway's [`directory::WorkspaceDirectory`] tracks the workspaces
//! of all hosts and stores their records. It reaches each host through a [`link::Link`], which is
//! either the local host or a [`tunnel`]. This crate does not do authorisation.

#![forbid(unsafe_code)]

pub mod apps;
pub mod asciicast;
pub mod config;
pub mod directory;
mod egress_proxy;
pub mod host;
mod http;
pub mod link;
mod metered;
pub mod profiles;
pub mod race;
pub mod registries;
pub mod state;
mod terminal;
pub mod tunnel;
