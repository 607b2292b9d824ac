//! Submissions: accepting, reading, following and cancelling them.

pub(crate) mod answers;
pub(crate) mod bad_input;
pub(crate) mod cancelling;
pub(crate) mod communication;
mod current;
pub(crate) mod fork_server;
mod invariance;
pub(crate) mod languages;
pub(crate) mod named_files;
pub(crate) mod newcomer;
pub(crate) mod samples;
pub(crate) mod sessions;
mod spreading;
pub(crate) mod warm;
