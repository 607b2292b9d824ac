//! A reader of the files of sled 0.34.7, the version that `Cargo.toml` pins. The only file that it
//! writes is the snapshot, which is derived from the log.
//!
//! sled cannot be used to examine a damaged database. When it opens one, it silently skips what it
//! cannot read and overwrites everything after the last message that it accepts.

mod advancing;
mod comparing;
mod log;
mod pages;
mod snapshot;
mod tree;

pub(crate) use advancing::advance_snapshot;
pub(crate) use log::{Log, SEGMENT_BYTES, has_segment_header};

pub(crate) use pages::{Pages, first_bad_blob};
#[cfg(test)]
pub(crate) use pages::{end_of_last_change, page_changes};
pub(crate) use snapshot::Snapshot;
pub(crate) use tree::Tree;
