//! The store: a sled database built by applying the event log. One thread writes, and any thread
//! can read.
//!
//! **Invariants**: an append resolves only after its batch was synced with fdatasync. The event,
//! the resulting state and the log offset are written in one transaction. Readers only see durable
//! data. A panic of the store thread fails the appends in flight with
//! [`crate::event_log::LogError::Failed`], but never loses an acknowledged one.

#![forbid(unsafe_code)]

mod amendments;
mod artifacts;
mod backup;
pub mod bucket;
mod database;
mod derived;
pub mod disk_space;
mod disk_usage;
mod error;
pub mod event_log;
mod handle;
mod index;
mod migrations;
mod queries;
pub mod records;
mod recovery;
mod replica;
pub mod retention;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
mod schema;
mod shortage;
mod startup;
#[cfg(test)]
mod tests;
pub mod tls;
mod writer;

pub(crate) use self::handle::Shared;
pub use self::handle::{Store, StoreConfig};
pub use amendments::AmendmentEffect;
pub use artifacts::{ObjectStoreTier, artifact_path};
pub use backup::export::ExportSink;
pub use backup::installing::RestoreGuard;
pub use backup::loader::DatabaseLoader;
pub use backup::old_databases::OldDatabase;
pub use backup::progress::Progress;
pub use database::compaction::CompactionReport;
pub use database::rows::rows_read;
pub use derived::attempts::{
    AttemptGroup, AttemptResult, AttemptSummary, TimestampRange, UserAttempts,
};
pub use derived::decisions::DecisionSubject;
pub use derived::tallies::DeletedAttempts;
pub use derived::teams::ContestsWithoutTeams;
pub use derived::totals::statistics::{AttemptCounts, Distribution, ProblemStatistics, Solutions};
pub use derived::totals::unjudged::UnjudgedCounts;
pub use derived::totals::usage::{Day, TenantUsage, Usage, UsageCoverage, tenant_in_usage};
pub use disk_usage::DiskUsage;
pub use error::StoreError;
pub use migrations::Migration;
pub use queries::bodies::OutputDownloadScope;
pub use queries::heads::{CurrentResult, SubmissionHead};
pub use queries::histories::{Generation, RunSummary, SubmissionHistory};
pub use queries::verdict_cursor::VerdictCursor;
pub use queries::verdict_log::LoggedVerdict;
pub use queries::views::{
    ContestSubmissionSummary, IdempotencyEntry, PendingJudgement, SubmissionFilter,
    SubmissionListPage, SubmissionPhase, SubmissionState, SubmissionView, VerdictSummary,
};
pub use records::recent_changes::RecordKey;
pub use recovery::damage::ensure_no_interrupted_restore_or_recovery;
pub use recovery::{IntegrityReport, Losses, RevokeAccessFn, StoppedStore};
pub use replica::deleted::KEEP_REPETITIONS;
pub use replica::history::{Digest, HistoryOrigin, ReplicaHistory, ReplicaState};
pub use retention::decisions::{Accepted, Basis, Deletion, Expiry, ExpiryStart, Removal};
pub use retention::erased_text::{ERASED_TEXT_DEADLINE_MS, MAX_KEPT_COMMIT_MS};
pub use retention::erasures::ErasureStage;
pub use retention::expiry::ExpiryIndexRange;
pub use retention::tally::AttemptTally;
pub use schema::codec::CodecError;
pub use schema::event_numbers::{block_start, progress_number};
pub use schema::expiry_keys::{CleanupTarget, RetentionCategory};
pub use shortage::ResourceShortage;
pub use writer::requests::{
    ApplyResult, CleanupStep, DeferralChange, KeptRow, Position, ReplicatedEntry, UnsequencedData,
};
