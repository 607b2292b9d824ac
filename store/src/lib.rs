//! The store: a sled database built by applying the event log. One thread writes, and any thread
//! can read.
//!
//! **Invariants**: an append resolves only after its batch was synced with fdatasync. The event,
//! the resulting state and the log offset are written in one transaction. Readers only see durable
//! data. A panic of the store thread fails the appends in flight with
//! [`crate::event_log::LogError::Failed`], but never loses an acknowledged one.

#![forbid(unsafe_code)]

mod amendments;
mod arrivals;
mod artifacts;
mod audit;
mod ballast;
mod blobs;
mod bodies;
pub mod bucket;
mod bundles;
mod changes;
mod checkpoint;
mod codec;
mod commit_log;
mod commits;
mod compaction;
mod convert;
mod damage;
#[cfg(test)]
mod damage_tests;
mod database;
mod decisions;
mod deferred;
mod disk;
mod erasures;
mod error;
pub mod event_log;
mod excuses;
mod expiry;
mod expiry_keys;
mod export;
mod fold;
mod followers;
mod free_segments;
mod generations;
#[cfg(test)]
mod golden;
mod groups;
mod handle;
mod heads;
mod histories;
mod holders;
mod index;
mod inspection;
mod intake;
mod journal;
mod kept_rows;
mod keys;
mod layer;
mod layouts;
mod loader;
mod lock;
mod news;
mod numbering;
mod offline;
mod opening;
mod packs;
mod pages;
mod position;
mod progress;
mod purging;
mod queries;
#[cfg(test)]
mod read_error_tests;
mod reads;
mod recent;
mod record_sets;
pub mod records;
mod recovery;
mod redo;
mod replica;
mod requests;
mod results;
mod retention;
pub mod retention_guard;
pub mod retention_policy;
pub mod room;
mod rows;
mod run_verdicts;
mod rush;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
mod sled_files;
mod snapshot;
mod startup;
mod tables;
mod tally;
mod team_history;
#[cfg(test)]
mod tests;
mod unlogged;
mod users;
mod verdict_log;
mod verdict_metrics;
mod views;
mod writer;

pub(crate) use self::handle::Shared;
pub use self::handle::{Store, StoreConfig};
pub use amendments::Amended;
pub use artifacts::{ObjectTier, artifact_path};
pub use bodies::Fetch;
pub use codec::CodecError;
pub use compaction::Compacted;
pub use convert::content_of;
pub use damage::ensure_complete;
pub use erasures::ErasureStage;
pub use error::StoreError;
pub use expiry::IndexRange;
pub use expiry_keys::{Kind, Target};
pub use export::ExportSink;
pub use heads::{CurrentResult, Head};
pub use histories::{Generation, RunSummary, SubmissionHistory};
pub use journal::RecordKey;
pub use loader::{Loader, Restoring};
pub use numbering::{block_start, progress_number};
pub use progress::Progress;
pub use recovery::{Losses, Report, Revoke, StoppedStore};
pub use requests::{Aside, Cleanup, Deferral, Deletion, Folded, KeptRow, Position, Replicated};
pub use tally::Tally;
pub use users::Listed;
pub use verdict_log::LoggedVerdict;
pub use views::{
    ContestEntry, Filter, Known, Page, PendingJudgement, Phase, State, SubmissionView,
    VerdictSummary,
};
