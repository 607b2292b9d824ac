//! The history that a replica follows, and the digest by which replicas compare it.
//!
//! **Invariant**: the sequence numbers and the digest depend only on the history's snapshot and the
//! entries since. The digest covers their effects, and no encoding, batching or local time.

use std::sync::Arc;

use bincode::{Decode, Encode};
use futures_util::future::BoxFuture;
use judging::events::{Event, Sequenced};
use judging::ids::{SubmissionId, Timestamp};
use judging::records::{KindProperty, RecordSet};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::database::checkpoint::Commit;
use crate::database::tables::Table;
use crate::database::{applied, read};
use crate::event_log::LogError;
use crate::queries::heads::readable;
use crate::replica::position::position;
use crate::schema::codec::{CodecError, Record, decode_among};
use crate::schema::keys;
use crate::schema::layouts::{EventRecord, RecordRow};
use crate::writer::fold::Batch;
use crate::writer::requests::{Position, Replication};
use crate::{Store, StoreError};

/// The number of skipped ranges that are remembered.
const MAX_SKIPPED: usize = 64;

/// A snapshot, and the entries of a log that continue it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaHistory {
    /// Its identity.
    pub id: Uuid,
    /// Its predecessor, and then other histories that it replaces.
    pub earlier: Vec<Uuid>,
    /// 0 if it needs no snapshot, and otherwise higher than that of the histories that it replaces.
    pub generation: u64,
    /// When the operator last went back to a backup.
    pub restored_at: Option<Timestamp>,
    /// The offset of the marker that started it.
    pub start: u64,
}

/// What a history has done to a replica so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
pub struct Digest {
    /// A hash of all changes in their order.
    pub hash: u64,
    /// The number of entries that could change something. A replica that missed one has fewer.
    pub inputs: u64,
}

impl Digest {
    pub(crate) fn add(&mut self, bytes: &[u8]) {
        let mut hasher = blake3::Hasher::new();
        let mut hash = [0; 8];
        hasher.update(&self.hash.to_le_bytes()).update(bytes);
        hasher.finalize_xof().fill(&mut hash);
        self.hash = u64::from_le_bytes(hash);
    }

    fn add_event(&mut self, seq: u64, submission: SubmissionId, time: Timestamp) {
        self.add(
            &[
                &seq.to_le_bytes()[..],
                submission.0.as_bytes(),
                &time.0.to_le_bytes(),
            ]
            .concat(),
        );
    }
}

/// The state from which a history starts.
#[derive(Clone, Copy, Debug)]
pub enum HistoryOrigin {
    /// The store whose [`ReplicaState::snapshot`] this is.
    Snapshot(Digest),
    /// Whatever each replica has at the marker. The first digest summarises that.
    Log {
        /// Earlier events are only counted, because some replicas may have purged them.
        compared_after: u64,
    },
}

/// How a store relates to a log.
#[derive(Clone, Debug, Default)]
pub struct ReplicaState {
    /// `None` until it has read the start of a history.
    pub history: Option<ReplicaHistory>,
    /// How far it has read.
    pub position: Option<Position>,
    /// When it last read an entry, if that is known.
    pub read_at: Option<Timestamp>,
    /// Its last sequence number.
    pub seq: u64,
    /// Identifies its content. Stores that have the same one need no transfer.
    pub snapshot: Digest,
    /// Whether it has no events, no records and no history.
    pub is_empty: bool,
    /// Whether it was changed outside the log, as by a single server.
    pub is_changed: bool,
    /// When it, or the snapshot of one of its histories, was last restored from a backup.
    pub restored_at: Option<Timestamp>,
}

impl ReplicaState {
    /// Whether it has data, but has never followed a log.
    #[must_use]
    pub fn was_never_replica(&self) -> bool {
        !self.is_empty && self.position.is_none() && self.history.is_none()
    }

    /// Whether it was restored from a backup after its history had started.
    #[must_use]
    pub fn is_restored(&self) -> bool {
        self.restored_at
            > self
                .history
                .as_ref()
                .and_then(|history| history.restored_at)
    }
}

/// `meta/history`: a [`ReplicaHistory`] as JSON.
#[derive(Encode, Decode)]
struct HistoryRecord(Vec<u8>);

/// `meta/digest`.
#[derive(Default, Encode, Decode)]
pub(crate) struct DigestRecord {
    pub(crate) digest: Digest,
    pub(crate) read_at: i64,
}

/// `meta/restored`: the time.
#[derive(Encode, Decode)]
pub(crate) struct RestoredRecord(pub(crate) i64);

/// `meta/skipped`: the first and the last number of each range, newest first.
#[derive(Default, Encode, Decode)]
struct SkippedRecord(Vec<(u64, u64)>);

impl Record for HistoryRecord {
    const VERSION: u8 = 1;
}

impl Record for DigestRecord {
    const VERSION: u8 = 1;
}

impl Record for RestoredRecord {
    const VERSION: u8 = 1;
}

impl Record for SkippedRecord {
    const VERSION: u8 = 1;
}

impl Batch<'_> {
    /// Applies an event of a log or a commit, and adds it to the digest.
    pub(crate) fn apply_logged(
        &mut self,
        event: Event,
    ) -> Result<Option<Arc<Sequenced>>, StoreError> {
        let submission = event.submission();
        let before = self.seq;
        let (time, is_amendment) = match &event {
            Event::Judged(report) => (report.ended_at, false),
            Event::Amended(amendment) => (amendment.at, true),
            _ => (Timestamp(0), false),
        };
        let is_void = self.concerns_erased(&event)? || self.revives_deleted(&event)?;
        let sequenced = if is_void { None } else { self.apply(event)? };
        if is_amendment && sequenced.is_none() && self.masks_local_expiry() {
            self.skip_to(self.seq + 1)?;
        }
        if self.seq > before {
            self.digest.add_event(self.seq, submission, time);
        }
        Ok(sequenced)
    }

    /// Makes the next event get a number above `through`.
    pub(crate) fn skip_foreign_numbers(&mut self, through: u64) -> Result<(), StoreError> {
        if through <= self.seq {
            return Ok(());
        }
        let mut skipped: SkippedRecord = self.read(Table::Meta, keys::SKIPPED)?.unwrap_or_default();
        skipped.0.insert(0, (self.seq + 1, through));
        skipped.0.truncate(MAX_SKIPPED);
        self.put(Table::Meta, keys::SKIPPED.to_vec(), &skipped)?;
        self.digest.add(&through.to_le_bytes());
        self.skip_to(through)
    }

    fn skip_to(&mut self, seq: u64) -> Result<(), StoreError> {
        // The events of a row have consecutive numbers.
        self.write_grouped_events(self.seq)?;
        self.seq = seq;
        Ok(())
    }

    pub(crate) fn start_history(
        &mut self,
        history: &ReplicaHistory,
        origin: HistoryOrigin,
    ) -> Result<(), StoreError> {
        self.digest = match origin {
            HistoryOrigin::Snapshot(digest) => digest,
            HistoryOrigin::Log { compared_after } => self.summary(compared_after)?,
        };
        self.remove(Table::Meta, keys::CHANGED.to_vec());
        let json = serde_json::to_vec(history).expect("a history has only texts and numbers");
        self.put(Table::Meta, keys::HISTORY.to_vec(), &HistoryRecord(json))
    }

    /// Summarises the stored records and the events after a sequence number.
    fn summary(&self, after: u64) -> Result<Digest, StoreError> {
        let mut digest = Digest {
            hash: self.seq,
            inputs: self.seq,
        };
        for row in self.database.prefix(Table::Records, &[]) {
            if let Some(row) = decode_among::<RecordRow>("records", &row?.1)
                && !KindProperty::Expiring.applies_to(&row.kind)
            {
                digest.add(&RecordSet::from(row).hash().0);
            }
        }
        for row in self
            .database
            .from(Table::Events, &keys::event(after.saturating_add(1)))
        {
            let (key, value) = row?;
            let row = decode_among::<EventRecord>("events", &value).zip(keys::last_u64(&key));
            let entries = row.into_iter().flat_map(|(row, last)| row.entries(last));
            for (seq, entry) in entries.filter(|(seq, _)| *seq > after) {
                let id = SubmissionId(Uuid::from_bytes(entry.submission));
                // All events of a submission are purged together.
                let Some(head) = readable(self.database, id)?.filter(|head| head.seq > after)
                else {
                    continue;
                };
                if !self.is_erased(&head.submission)? {
                    digest.add_event(
                        seq,
                        id,
                        head.result.map_or(Timestamp(0), |result| result.ended_at),
                    );
                }
            }
        }
        Ok(digest)
    }
}

impl Store {
    /// Describes this store as a replica. The parts fit together only while no entry is applied.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn replica_state(&self) -> Result<ReplicaState, StoreError> {
        self.shared.with(|db| {
            let history = read::<HistoryRecord>(db, Table::Meta, keys::HISTORY)?;
            let history = history
                .map(|record| serde_json::from_slice::<ReplicaHistory>(&record.0))
                .transpose();
            let history = history.map_err(|cause| CodecError::Value {
                key: "history".to_owned(),
                cause,
            })?;
            let digest = read::<DigestRecord>(db, Table::Meta, keys::DIGEST)?;
            let restored = read::<RestoredRecord>(db, Table::Meta, keys::RESTORED)?;
            let seq = applied(db)?;
            let is_empty =
                history.is_none() && seq == 0 && db.get(Table::Meta, keys::RECORDS)?.is_none();
            let position = position(db)?;
            let is_changed =
                !is_empty && (position.is_none() || db.get(Table::Meta, keys::CHANGED)?.is_some());
            let mut snapshot = digest
                .as_ref()
                .map(|record| record.digest)
                .unwrap_or_default();
            snapshot.add(&seq.to_le_bytes());
            match history.as_ref().filter(|_| !is_changed) {
                Some(history) => snapshot.add(history.id.as_bytes()),
                // No other database is known to have the same content.
                None => {
                    let commit = db.get_full(&Commit::key())?;
                    let commit = commit.as_deref().and_then(Commit::from_bytes);
                    snapshot.add(&commit.unwrap_or_default().database);
                }
            }
            let inherited = history.as_ref().and_then(|history| history.restored_at);
            Ok(ReplicaState {
                restored_at: restored.map(|record| Timestamp(record.0)).max(inherited),
                read_at: digest.map(|record| Timestamp(record.read_at)),
                history,
                position,
                seq,
                snapshot,
                is_empty,
                is_changed,
            })
        })
    }

    /// Makes this replica follow a history from the entry after `position`. All earlier entries
    /// must be durable.
    pub fn start_following_history(
        &self,
        history: ReplicaHistory,
        origin: HistoryOrigin,
        position: Position,
    ) -> BoxFuture<'static, Result<(), LogError>> {
        self.change(Replication::Start(Box::new((history, origin, position))))
    }

    /// Notes that a single server is about to change this replica. The note is stored before any
    /// later write, whether or not the result is awaited.
    pub fn mark_diverged_from_history(&self) -> BoxFuture<'static, Result<(), LogError>> {
        self.change(Replication::Leave)
    }

    /// Whether a sequence number was used outside this history, and skipped here for that reason.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn is_skipped_seq(&self, seq: u64) -> Result<bool, StoreError> {
        let skipped = self
            .shared
            .with(|db| read::<SkippedRecord>(db, Table::Meta, keys::SKIPPED))?;
        let mut ranges = skipped.unwrap_or_default().0.into_iter();
        Ok(ranges.any(|(first, last)| (first..=last).contains(&seq)))
    }
}
