//! What any long-lived process has: an allocator, log lines, signals, enough open files, and a service manager to talk to.

#[cfg(feature = "jemalloc")]
pub(crate) mod allocator;
pub(crate) mod logging;
pub(crate) mod open_files;
pub(crate) mod renewed;
pub(crate) mod service_manager;
pub(crate) mod signals;
