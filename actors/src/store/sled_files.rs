//! A read-only reader of the files of sled 0.34.7, the version that `Cargo.toml` pins.
//!
//! sled cannot be used to examine a damaged database. When it opens one, it silently skips what it
//! cannot read and overwrites everything after the last message that it accepts.

mod log;
mod pages;
mod tree;

pub(super) use log::{Log, SEGMENT_BYTES, snapshot_position};
#[cfg(test)]
pub(super) use pages::page_changes;
pub(super) use pages::{Pages, first_bad_blob};
pub(super) use tree::Tree;
