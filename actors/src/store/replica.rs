//! A store that is the fold of a log kept elsewhere: what comes from there, and how far it has been read.
//!
//! **Invariants**: events and the position behind them are one transaction, so a replica that comes back reads on where its state
//! ends; what is at or before the position is passed over; the fold is the one of the embedded log.

use bincode::{Decode, Encode};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use judging::events::{Event, Sequenced};
use judging::ids::{ContentHash, JudgementId, SubmissionId, Timestamp};
use judging::records::RecordSet;
use std::sync::Arc;
use tokio::sync::oneshot;

use super::codec::{Record, decode};
use super::database::{Database, Table};
use super::deferred::{Deferral, has_turn};
use super::fold::Batch;
use super::intake::Request;
use super::reads::read;
use super::recent::weight;
use super::records::AppliedRecord;
use super::{Store, StoreError, keys, record_sets};
use crate::event_log::LogError;

/// How far a log has been read: the offset of the last entry, and what was found there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// Where in the log. Strictly increasing, with holes.
    pub offset: u64,
    /// The id of the entry at this offset: another one there means another log.
    pub anchor: String,
}

/// One entry of the log.
#[derive(Clone, Debug)]
pub struct Replicated {
    /// Where it lies.
    pub position: Position,
    /// When it was written.
    pub at: Timestamp,
    /// What it says; nothing when it cannot be read, and then only the position moves on.
    pub events: Vec<Event>,
    /// What it says of submissions whose job is in no queue yet.
    pub deferral: Option<Deferral>,
    /// What else it says.
    pub aside: Option<Aside>,
    /// Whether its submission counts although its idempotency key was used for another one. Usually the first one in the log has the
    /// key, and a second one never was; but a log that lost its tail no longer tells who was first, and both may have been acknowledged.
    pub restored: bool,
    /// Whether its verdict replaces another one that this replica has: the log lost that one, and this is the first that it shows since.
    pub decides: bool,
}

/// What an entry says that takes no sequence number.
#[derive(Clone, Debug)]
pub enum Aside {
    /// A write of a record.
    Record(RecordSet),
    /// For followers of the log, kept as long as the submission if the entry's verdict counts; the store does not look into it.
    Note(SubmissionId, Vec<u8>),
}

/// What came of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Folded {
    /// The newest sequence number behind it.
    pub seq: u64,
    /// Whether the last of its events changed anything: a repeated one does not.
    pub applied: bool,
}

/// What replication asks of the store thread.
pub(super) enum Replication {
    /// Fold these, in order.
    Fold(Vec<Replicated>),
    /// Read the log from its beginning: the state stays, and what it knows already will be passed over. The log lacks something,
    /// and that is remembered.
    Forget,
    /// The log has everything again that this store has.
    Repaired,
    /// Fold these, and leave the position as it is.
    Records(Vec<RecordSet>),
    /// Nothing up to the position is passed over any more.
    Understood,
    /// A follower is done up to this number.
    Cursor(String, u64),
}

/// Told what came of it once that is durable, on the store's own thread.
pub(super) type Reply = Box<dyn FnOnce(Vec<Folded>) + Send>;

/// `meta/position`.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) struct PositionRecord {
    pub(super) offset: u64,
    pub(super) anchor: String,
}

impl Record for PositionRecord {
    const VERSION: u8 = 1;
}

/// Counts up with each version that reads a type of entry which those before it pass over. 1: records.
const READER: u32 = 1;

/// `meta/understood`: written with each position. The first release does not, which tells that it has read on.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) struct UnderstoodRecord {
    pub(super) position: PositionRecord,
    pub(super) reader: u32,
}

impl Record for UnderstoodRecord {
    const VERSION: u8 = 1;
}

impl Replication {
    pub(super) fn records(&self) -> usize {
        match self {
            Self::Fold(entries) => entries.len(),
            Self::Records(sets) => sets.len(),
            Self::Forget | Self::Repaired | Self::Understood | Self::Cursor(..) => 1,
        }
    }
}

/// Folds into a batch; answers for each entry, with the events that are new.
pub(super) fn replicate(
    batch: &mut Batch<'_>,
    replication: Replication,
    new: &mut Vec<Arc<Sequenced>>,
) -> Result<Vec<Folded>, StoreError> {
    match replication {
        Replication::Fold(entries) => return fold(batch, entries, new),
        Replication::Forget => {
            batch.remove(Table::Meta, keys::POSITION.to_vec());
            batch.put_empty(Table::Meta, keys::REPAIRING.to_vec());
            // They tell what came first in that log.
            for item in batch.database.prefix(Table::Repetitions, &[]) {
                batch.remove(Table::Repetitions, item?.0);
            }
        }
        Replication::Repaired => batch.remove(Table::Meta, keys::REPAIRING.to_vec()),
        Replication::Records(sets) => {
            for set in sets {
                record_sets::fold(batch, set)?;
            }
        }
        Replication::Understood => {
            if let Some(position) = batch.read(Table::Meta, keys::POSITION)? {
                understood(batch, position)?;
            }
        }
        Replication::Cursor(follower, seq) => batch.put(
            Table::Cursors,
            follower.into_bytes(),
            &AppliedRecord { seq },
        )?,
    }
    Ok(Vec::new())
}

fn understood(batch: &mut Batch<'_>, position: PositionRecord) -> Result<(), StoreError> {
    let record = UnderstoodRecord {
        position,
        reader: READER,
    };
    batch.put(Table::Meta, keys::UNDERSTOOD.to_vec(), &record)
}

fn fold(
    batch: &mut Batch<'_>,
    entries: Vec<Replicated>,
    new: &mut Vec<Arc<Sequenced>>,
) -> Result<Vec<Folded>, StoreError> {
    let stored = batch.read::<PositionRecord>(Table::Meta, keys::POSITION)?;
    let mut reached = stored.map(|stored| stored.offset);
    let mut last = None;
    let mut folded = Vec::with_capacity(entries.len());
    for entry in entries {
        let is_new = reached.is_none_or(|reached| entry.position.offset > reached);
        let mut applied = false;
        if is_new {
            batch.now = entry.at;
            (batch.restoring, batch.deciding) = (entry.restored, entry.decides);
            for event in entry.events {
                if let Event::Judged(report) = &event {
                    has_turn(batch, report.judgement.submission)?;
                }
                let sequenced = batch.apply(event)?;
                applied = sequenced.is_some();
                new.extend(sequenced);
            }
            if let Some(deferral) = entry.deferral {
                deferral.fold(batch, applied)?;
            }
            match entry.aside {
                Some(Aside::Record(set)) => applied = record_sets::fold(batch, set)?,
                Some(Aside::Note(id, note)) if applied => {
                    let key = Table::Notes.key(&keys::submission(id));
                    batch.writes.insert(key, Some(note));
                }
                Some(Aside::Note(..)) | None => {}
            }
            reached = Some(entry.position.offset);
            last = Some(entry.position);
        }
        folded.push(Folded {
            seq: batch.seq,
            applied,
        });
    }
    if let Some(Position { offset, anchor }) = last {
        let record = PositionRecord { offset, anchor };
        batch.put(Table::Meta, keys::POSITION.to_vec(), &record)?;
        understood(batch, record)?;
    }
    Ok(folded)
}

pub(super) fn position(database: &Database) -> Result<Option<Position>, StoreError> {
    let record = database.get(Table::Meta, keys::POSITION)?;
    let record = record
        .as_deref()
        .map(decode::<PositionRecord>)
        .transpose()?;
    Ok(record.map(|PositionRecord { offset, anchor }| Position { offset, anchor }))
}

impl Store {
    /// How far the log was read that this store is a replica of; `None` before its first entry.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn position(&self) -> Result<Option<Position>, StoreError> {
        self.shared.with(position)
    }

    /// Folds entries of the log, in order. Resolves when they are durable.
    pub fn replicate(
        &self,
        entries: Vec<Replicated>,
    ) -> BoxFuture<'static, Result<Vec<Folded>, LogError>> {
        self.replicate_telling(entries, |_| {})
    }

    /// Folds entries of the log, in order. When they are durable, `tell` is called on the store's thread, and then this resolves: who
    /// waits in another thread than the caller's need not wait for the caller's to wake. When it fails, `tell` is dropped.
    pub fn replicate_telling(
        &self,
        entries: Vec<Replicated>,
        tell: impl FnOnce(&[Folded]) + Send + 'static,
    ) -> BoxFuture<'static, Result<Vec<Folded>, LogError>> {
        let events = entries.iter().flat_map(|entry| &entry.events);
        let bytes = events.map(weight).sum();
        self.replication(Replication::Fold(entries), bytes, tell)
    }

    /// Forgets how far the log was read: it is another one now. Everything that was folded stays, and the store remembers that the
    /// log has to get it back, until [`Store::repaired`].
    pub fn forget_position(&self) -> BoxFuture<'static, Result<Vec<Folded>, LogError>> {
        self.replication(Replication::Forget, 0, |_| {})
    }

    /// The log has everything again that this store has.
    pub fn repaired(&self) -> BoxFuture<'static, Result<Vec<Folded>, LogError>> {
        self.replication(Replication::Repaired, 0, |_| {})
    }

    /// Whether this store may have what the log lacks: a repair was begun and not ended, or it was filled before it followed a log.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn is_ahead(&self) -> Result<bool, StoreError> {
        self.shared.with(|database| {
            let begun = database.get(Table::Meta, keys::REPAIRING)?.is_some();
            let has_records = database.get(Table::Meta, keys::RECORDS)?.is_some();
            let is_filled = has_records || super::writer::applied(database)? > 0;
            let own = is_filled && position(database)?.is_none();
            Ok(begun || own)
        })
    }

    /// Whether an older version has read a part of the log into this store, and may have passed over what this one reads.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_passed_over(&self) -> Result<bool, StoreError> {
        self.shared.with(|db| {
            let position = read::<PositionRecord>(db, Table::Meta, keys::POSITION)?;
            let known = read::<UnderstoodRecord>(db, Table::Meta, keys::UNDERSTOOD)?;
            let known = known.filter(|known| known.reader >= READER);
            Ok(position.is_some() && position != known.map(|known| known.position))
        })
    }

    /// What was passed over is folded now.
    pub fn understood(&self) -> BoxFuture<'static, Result<Vec<Folded>, LogError>> {
        self.replication(Replication::Understood, 0, |_| {})
    }

    pub(super) fn replication(
        &self,
        replication: Replication,
        bytes: usize,
        tell: impl FnOnce(&[Folded]) + Send + 'static,
    ) -> BoxFuture<'static, Result<Vec<Folded>, LogError>> {
        let (sender, answer) = oneshot::channel();
        let reply = Box::new(move |folded: Vec<Folded>| {
            tell(&folded);
            // Nobody may wait any more; that is their business.
            let _ = sender.send(folded);
        });
        let request = Request::Replicate { replication, reply };
        if self.shared.intake.push(request, bytes).is_err() {
            return ready(Err(LogError::Busy)).boxed();
        }
        let lost = || LogError::Failed("the store thread failed before it answered".to_owned());
        answer.map(move |answer| answer.map_err(|_| lost())).boxed()
    }

    /// Whether a submission was folded.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_submission(&self, id: SubmissionId) -> Result<bool, StoreError> {
        let key = keys::submission(id);
        self.shared
            .with(|database| Ok(database.get(Table::Submissions, &key)?.is_some()))
    }

    /// Whether a submission was only the repetition of another one's idempotency key, and so never was.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn is_repetition(&self, id: SubmissionId) -> Result<bool, StoreError> {
        let key = keys::submission(id);
        self.shared
            .with(|database| Ok(database.get(Table::Repetitions, &key)?.is_some()))
    }

    /// Whether a judgement has its verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_verdict(&self, id: JudgementId) -> Result<bool, StoreError> {
        let key = keys::judgement(id);
        self.shared
            .with(|database| Ok(database.get(Table::Judgements, &key)?.is_some()))
    }

    /// Keeps content that events will name by its hash. Durable when it returns; blocks.
    ///
    /// # Errors
    /// [`StoreError`] when it cannot be written.
    pub fn keep_artifact(&self, content: Vec<u8>) -> Result<ContentHash, StoreError> {
        let hash = ContentHash::of(&content);
        self.shared.kept.note(hash);
        self.shared
            .artifacts
            .write(std::iter::once((&hash, &content)))?;
        Ok(hash)
    }

    /// Tells readers that a judgement is under way somewhere, which is no fact: it lasts as long as this process.
    pub fn note_begun(&self, judgement: JudgementId, attempt: u32) {
        self.shared.begun_elsewhere.note(judgement, attempt);
    }
}

#[cfg(test)]
mod tests;
