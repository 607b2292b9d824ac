//! The requests that the store thread carries out, and their arguments and results.

use std::path::PathBuf;

use judging::erasures::Erasure;
use judging::events::Event;
use judging::ids::{ContentHash, SubmissionId, Timestamp};
use judging::records::{Commit, RecordSet};
use judging::submissions::Submission;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use crate::artifacts::Found;
use crate::error::LogError;
use crate::replica::history::{Digest, HistoryOrigin, ReplicaHistory};
use crate::retention::decisions::Expiry;
use crate::schema::expiry_keys::CleanupTarget;

/// A request to the store thread.
pub(crate) enum Request {
    /// Append these events consecutively.
    Append {
        events: Vec<Event>,
        reply: oneshot::Sender<Result<u64, LogError>>,
    },
    /// Apply changes from an external log.
    Replicate {
        replication: Replication,
        reply: Reply,
    },
    /// Import a snapshot.
    Snapshot {
        snapshot: PathBuf,
        reply: SnapshotReply,
    },
    /// Apply these steps in order. Replies with the number of deleted submissions.
    Clean {
        steps: Vec<CleanupStep>,
        reply: oneshot::Sender<Result<usize, LogError>>,
    },
    /// Remove the unreferenced artifacts among these. Replies with their number.
    Sweep {
        names: Vec<Found>,
        reply: oneshot::Sender<Result<usize, LogError>>,
    },
}

impl Request {
    /// Whether it stays queued while a full disk keeps the store closed. Verdicts and the entries
    /// of a stream do. Commands fail, because their clients are waiting.
    pub(crate) fn waits_for_disk_space(&self) -> bool {
        match self {
            Self::Append { .. } | Self::Snapshot { .. } => true,
            Self::Replicate { replication, .. } => !matches!(
                replication,
                Replication::Records(_) | Replication::Commit(_) | Replication::Derive(_)
            ),
            Self::Clean { .. } | Self::Sweep { .. } => false,
        }
    }

    /// The approximate number of records that this request writes.
    pub(crate) fn records(&self) -> usize {
        match self {
            Self::Append { events, .. } => events.len(),
            Self::Replicate { replication, .. } => replication.records(),
            Self::Clean { steps, .. } => steps.len(),
            // A snapshot is not part of a transaction, so it must be alone in its group.
            Self::Snapshot { .. } => usize::MAX / 2,
            Self::Sweep { .. } => 1,
        }
    }
}

/// A read position: the offset and id of the last entry read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The offset in the log. Offsets are strictly increasing but may have gaps.
    pub offset: u64,
    /// The id of the entry at this offset. A different id there means that the log was replaced.
    pub anchor: String,
}

/// One entry of the log.
#[derive(Clone, Debug)]
pub struct ReplicatedEntry {
    /// The entry's position in the log.
    pub position: Position,
    /// When it was written.
    pub at: Timestamp,
    /// The entry's events. Empty if the entry is unreadable, in which case only the position
    /// advances.
    pub events: Vec<Event>,
    /// A change to the submissions that have no queued job yet.
    pub deferral: Option<DeferralChange>,
    /// Additional data that is not an event.
    pub aside: Option<UnsequencedData>,
    /// Whether to accept the submission even if its idempotency key was already used. Normally the
    /// first submission in the log wins and later ones are discarded. After the log has lost its
    /// tail, the order is unknown and both may have been acknowledged.
    pub restored: bool,
    /// A sequence number at which the accepting gateway found the submission's idempotency key
    /// unused. It counts only while each gateway expires by itself; see `local_expiry.rs`.
    pub key_free_at: Option<u64>,
}

/// Data in a log entry that gets no sequence number.
#[derive(Clone, Debug)]
pub enum UnsequencedData {
    /// A write of a record.
    Record(RecordSet),
    /// A commit.
    Commit(Commit),
    /// Opaque data for followers of the log. If the entry is applied, the submission's first note
    /// is kept as long as the submission.
    Note(SubmissionId, Vec<u8>),
    /// What another replica has kept of deleted submissions.
    Results(Vec<KeptRow>),
    /// Another replica has used the sequence numbers up to this one for other events.
    Skip(u64),
    /// From here on, only the log deletes replicated rows. It must be alone in its request.
    StartExpiry,
    /// A decision to delete. It must be alone in its request, because deleting reads only what
    /// earlier requests have written.
    Expiry(Expiry),
}

/// The result of applying an entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ApplyResult {
    /// The newest sequence number after the entry.
    pub seq: u64,
    /// Whether its last event changed anything. A duplicate does not. For a commit, whether it is
    /// in effect.
    pub applied: bool,
    /// The digest after the entry, unless the store is already past it.
    pub digest: Option<Digest>,
}

/// A replication request to the store thread.
pub(crate) enum Replication {
    /// Apply these entries in order.
    Fold(Vec<ReplicatedEntry>),
    /// Follow this history after this position.
    Start(Box<(ReplicaHistory, HistoryOrigin, Position)>),
    /// The store is about to be changed outside its log.
    Leave,
    /// Remember that these writes were undone.
    Undone(Vec<RecordSet>),
    /// Apply these records without changing the position.
    Records(Vec<RecordSet>),
    /// Decide a commit without changing the position.
    Commit(Commit),
    /// All previously skipped entries up to the position have been applied.
    Reread,
    /// This step of the migrations is complete.
    Migrated(crate::Migration),
    /// Write derived rows of this store.
    Derive(crate::derived::Derive),
}

impl Replication {
    pub(crate) fn records(&self) -> usize {
        match self {
            Self::Fold(entries) => {
                let records = entries.iter().map(|entry| match &entry.aside {
                    Some(UnsequencedData::Commit(commit)) => {
                        1 + commit.writes.len() + commit.amendments.len()
                    }
                    _ => 1,
                });
                records.sum()
            }
            Self::Records(sets) | Self::Undone(sets) => sets.len(),

            Self::Commit(commit) => commit.writes.len() + commit.amendments.len(),
            Self::Start(_) | Self::Leave | Self::Reread | Self::Migrated(_) | Self::Derive(_) => 1,
        }
    }
}

/// Called on the store thread with the results once they are durable.
pub(crate) type Reply = Box<dyn FnOnce(Vec<ApplyResult>) + Send>;

/// A change to the set of deferred submissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeferralChange {
    /// A submission is deferred. This only applies if the same log entry accepted it.
    Deferred {
        /// The submission's id.
        submission: SubmissionId,
        /// Extra data needed to create its job. It is opaque to the store.
        note: Vec<u8>,
    },
    /// These submissions now have jobs.
    Released(Vec<SubmissionId>),
}

/// One step of a cleanup. The janitor selects it, and the store thread checks it again.
#[derive(Debug)]
pub enum CleanupStep {
    /// Apply a decision of this server. A submission that cannot be deleted yet is added to the
    /// expiry index.
    Expire(Expiry),
    /// Add a submission to the expiry index.
    Index(CleanupTarget, Box<Submission>),
    /// Move a cursor to this sequence number.
    Advance(CleanupTarget, u64),
    /// Note that the submissions of the erasure with this record key are deleted.
    NoteErased(String, Erasure),
    /// Note that these artifacts of erased submissions need no deletion any more.
    ForgetErasedFiles(Vec<ContentHash>),
    /// Note that the erasure with this record key is finished.
    FinishErasure(String, Erasure),
    /// Note that the database's files may hold erased text.
    NoteErasedText,
    /// Note that the compiled programs of the withdrawn runs up to this one are deleted.
    ForgetWithdrawnPrograms(SubmissionId),
}

/// The reply channel of a snapshot request.
pub(crate) type SnapshotReply = oneshot::Sender<Result<(), LogError>>;

/// A stored result or tally.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptRow {
    /// The key with its table's prefix.
    #[serde(with = "judging::bytes")]
    pub(crate) key: Vec<u8>,
    #[serde(with = "judging::bytes")]
    pub(crate) value: Vec<u8>,
}
