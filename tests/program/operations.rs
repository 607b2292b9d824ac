//! Operating a server: its status, backups, maintenance and audit log.

pub(crate) mod advice;
pub(crate) mod backends;
pub(crate) mod body_memory;
pub(crate) mod connections;
pub(crate) mod crash;
pub(crate) mod data;
pub(crate) mod deleting;
pub(crate) mod disk_usage;
pub(crate) mod environments;
pub(crate) mod erased_text;
pub(crate) mod every_backend;
pub(crate) mod full_disk;
pub(crate) mod keeping;
pub(crate) mod long_running;
pub(crate) mod monitoring;
pub(crate) mod panics;
pub(crate) mod pools;
pub(crate) mod private_data;
pub(crate) mod released;
pub(crate) mod restarting;
pub(crate) mod retention;
pub(crate) mod serving;
pub(crate) mod starting;
pub(crate) mod tasks;
