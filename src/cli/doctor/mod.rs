//! `gavel doctor`: checks this machine for missing requirements and suggests fixes.

mod broker;
pub(crate) mod command;
mod docker;
mod host;
mod kernel_settings;
mod microvm;
mod report;
mod workspaces;
