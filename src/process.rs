//! Process-wide setup: the allocator, logging, signals, the open file limit and systemd
//! notifications.

#[cfg(feature = "jemalloc")]
pub(crate) mod allocator;
pub(crate) mod log_queue;
mod log_targets;
pub(crate) mod logging;
pub(crate) mod open_files;
pub(crate) mod signals;
