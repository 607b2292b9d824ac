//! The table of a replica's most recent commits. A handover publishes them from here. A server
//! that was never a gateway has no such table.
//!
//! Entries form a ring. Each has a head and a body, both in JSON and split into small rows.

use bincode::{Decode, Encode};
use judging::ids::{ContentHash, Timestamp};
use judging::records::RecordSet;
use judging::records::commits::{CommitId, Receipt};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::StoreError;
use crate::database::tables::{ROW_BYTES, Table};
use crate::schema::codec::{Record, decode_among};
use crate::writer::fold::{Batch, rows};

/// The size of the ring. A power cut costs a stream about half a minute. Older commits are
/// handed over record by record.
const CAPACITY: u64 = 1024;
/// The key of the number of commits so far.
const COUNT: &[u8] = b"count";

/// What decisions need to know about a commit.
#[derive(Serialize, Deserialize)]
pub(crate) struct Head {
    pub(crate) receipt: Receipt,
    /// Its offset in the log that last had it.
    pub(crate) offset: u64,
    pub(crate) at: Timestamp,
}

/// One write of a commit.
#[derive(Serialize, Deserialize)]
pub struct Change {
    /// The record that it replaced.
    pub before: Option<RecordSet>,
    /// The record that it wrote.
    pub after: RecordSet,
}

/// `commits/<key><number>`: a piece of JSON.
#[derive(Encode, Decode)]
struct Piece(Vec<u8>);

impl Record for Piece {
    const VERSION: u8 = 1;
}

impl Batch<'_> {
    /// Adds a commit, in place of the oldest one if the ring is full.
    pub(crate) fn log_commit(&mut self, head: &Head, body: &[Change]) -> Result<(), StoreError> {
        let count: u64 = self.read_json(COUNT)?.unwrap_or(0);
        if let Some(oldest) = self.read_json(&slot_key(count))? {
            self.forget_commit(oldest)?;
        }
        self.put_json(COUNT, &(count + 1))?;
        self.put_json(&slot_key(count), &head.receipt.id)?;
        self.put_json(&body_key(head.receipt.id), &body)?;

        self.put_json(&head_key(head.receipt.id), head)
    }

    pub(crate) fn forget_commit(&mut self, id: CommitId) -> Result<(), StoreError> {
        self.remove_json(&head_key(id))?;
        self.remove_json(&body_key(id))
    }

    pub(crate) fn commit_head(&self, id: CommitId) -> Result<Option<Head>, StoreError> {
        self.read_json(&head_key(id))
    }

    pub(crate) fn commit_body(&self, id: CommitId) -> Result<Option<Vec<Change>>, StoreError> {
        self.read_json(&body_key(id))
    }

    /// Returns the heads of all commits, oldest first.
    pub(crate) fn commit_heads(&self) -> Result<Vec<Head>, StoreError> {
        let count: u64 = self.read_json(COUNT)?.unwrap_or(0);
        let mut heads = Vec::new();
        for number in count.saturating_sub(CAPACITY)..count {
            if let Some(id) = self.read_json(&slot_key(number))? {
                heads.extend(self.commit_head(id)?);
            }
        }
        Ok(heads)
    }

    /// Remembers the value of an undone write. It stays outside the ring.
    pub(crate) fn note_undone(&mut self, write: &RecordSet) -> Result<(), StoreError> {
        let mut values = self.undone_values(&write.key)?;
        values.push(write.value.clone());
        self.put_json(&undone_key(&write.key), &values)
    }

    pub(crate) fn undone_values(&self, key: &str) -> Result<Vec<String>, StoreError> {
        Ok(self.read_json(&undone_key(key))?.unwrap_or_default())
    }

    /// A damaged entry is logged, and counts as one that has left the ring.
    fn read_json<T: DeserializeOwned>(&self, key: &[u8]) -> Result<Option<T>, StoreError> {
        let pieces: Option<Vec<_>> = rows(self, Table::Commits, key)?
            .values()
            .map(|row| decode_among("commits", row).map(|Piece(bytes)| bytes))
            .collect();
        Ok(pieces.and_then(|it| serde_json::from_slice(&it.concat()).ok()))
    }

    fn put_json(&mut self, key: &[u8], value: &impl Serialize) -> Result<(), StoreError> {
        self.remove_json(key)?;
        let json = serde_json::to_vec(value).expect("entries have only texts and whole numbers");
        for (number, piece) in (0_u32..).zip(json.chunks(ROW_BYTES)) {
            let key = [key, &number.to_be_bytes()].concat();
            self.put(Table::Commits, key, &Piece(piece.to_vec()))?;
        }
        Ok(())
    }

    fn remove_json(&mut self, key: &[u8]) -> Result<(), StoreError> {
        let keys = rows(self, Table::Commits, key)?.into_keys();
        self.writes.extend(keys.map(|key| (key, None)));
        Ok(())
    }
}

fn slot_key(number: u64) -> Vec<u8> {
    [&b"s"[..], &(number % CAPACITY).to_be_bytes()].concat()
}

fn undone_key(key: &str) -> Vec<u8> {
    [&b"u"[..], &ContentHash::of(key.as_bytes()).0].concat()
}

fn head_key(id: CommitId) -> Vec<u8> {
    [&b"h"[..], id.0.as_bytes()].concat()
}

fn body_key(id: CommitId) -> Vec<u8> {
    [&b"b"[..], id.0.as_bytes()].concat()
}
