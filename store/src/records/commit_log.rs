//! The table of a replica's most recent commits. A handover publishes them from here. A server
//! that was never a gateway has no such table.
//!
//! The commits of a log form a ring. Those of a replica that runs alone are in a list beside it,
//! because no other store has them. Each has a head, its writes and its amendments, all in JSON and
//! split into small rows.

use bincode::{Decode, Encode};
use judging::ids::{ContentHash, Timestamp};
use judging::records::commits::{CommitId, Receipt};
use judging::records::{Commit, RecordSet};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::StoreError;
use crate::database::tables::{ROW_BYTES, Table};
use crate::schema::codec::{Record, decode_among};
use crate::schema::keys;
use crate::writer::fold::{Batch, rows};

/// The size of the ring. A power cut costs a stream about half a minute.
const CAPACITY: u64 = 1024;
/// The key of the number of commits so far.
const COUNT: &[u8] = b"count";
/// The key of the number of commits in the list so far.
const LISTED_COUNT: &[u8] = b"listed-count";
/// The beginning of the keys of the list. The count of the ring and that of the list follow, and
/// then the commit's id.
const LIST: &[u8] = b"m";

/// What decisions need to know about a commit.
#[derive(Serialize, Deserialize)]
pub(crate) struct CommitHead {
    pub(crate) receipt: Receipt,
    /// Its offset in the log that last had it.
    pub(crate) offset: u64,
    pub(crate) at: Timestamp,
}

/// One write of a commit, as it is stored.
#[derive(Serialize, Deserialize)]
struct Change<R> {
    after: R,
}

/// `commits/<key><number>`: a piece of JSON.
#[derive(Encode, Decode)]
struct Piece(Vec<u8>);

/// The id of a commit, with its prefixed key if it is in the list.
type ListedCommit = (CommitId, Option<Vec<u8>>);

impl Record for Piece {
    const VERSION: u8 = 1;
}

impl Batch<'_> {
    /// Keeps a commit. `offset` is its place in the log, or `None` if this replica runs alone.
    pub(crate) fn log_commit(
        &mut self,
        commit: &Commit,
        offset: Option<u64>,
    ) -> Result<(), StoreError> {
        let count: u64 = self.read_json(COUNT)?.unwrap_or(0);
        if offset.is_some() {
            if let Some(oldest) = self.read_json(&slot_key(count))? {
                self.forget_commit(oldest)?;
            }
            self.put_json(COUNT, &(count + 1))?;
            self.put_json(&slot_key(count), &commit.id)?;
        } else {
            let listed: u64 = self.read_json(LISTED_COUNT)?.unwrap_or(0);
            self.put_json(LISTED_COUNT, &(listed + 1))?;
            let place = [count.to_be_bytes(), listed.to_be_bytes()].concat();
            self.put_empty(
                Table::Commits,
                [LIST, &place, commit.id.0.as_bytes()].concat(),
            );
        }
        let body = Vec::from_iter(commit.writes.iter().map(|after| Change { after }));
        self.put_json(&body_key(commit.id), &body)?;
        if !commit.amendments.is_empty() {
            self.put_json(&amendments_key(commit.id), &commit.amendments)?;
        }
        let head = CommitHead {
            receipt: commit.receipt(),
            offset: offset.unwrap_or(0),
            at: self.now,
        };
        self.put_json(&head_key(commit.id), &head)
    }

    /// Forgets the oldest commits, up to the first one that is not before this time.
    pub(crate) fn purge_commits(&mut self, before: Timestamp) -> Result<(), StoreError> {
        for (id, list_key) in self.commit_order()? {
            if self.commit_head(id)?.is_some_and(|head| head.at >= before) {
                break;
            }
            self.forget_commit(id)?;
            self.writes.extend(list_key.map(|key| (key, None)));
        }
        Ok(())
    }

    fn forget_commit(&mut self, id: CommitId) -> Result<(), StoreError> {
        self.remove_json(&head_key(id))?;
        self.remove_json(&amendments_key(id))?;
        self.remove_json(&body_key(id))
    }

    pub(crate) fn commit_head(&self, id: CommitId) -> Result<Option<CommitHead>, StoreError> {
        self.read_json(&head_key(id))
    }

    /// Returns a kept commit as it was applied.
    pub(crate) fn kept_commit(&self, id: CommitId) -> Result<Option<Commit>, StoreError> {
        let body: Option<Vec<Change<RecordSet>>> = self.read_json(&body_key(id))?;
        let Some((head, body)) = self.commit_head(id)?.zip(body) else {
            return Ok(None);
        };
        Ok(Some(Commit {
            id,
            conditions: head.receipt.conditions,
            writes: body.into_iter().map(|change| change.after).collect(),
            amendments: self.read_json(&amendments_key(id))?.unwrap_or_default(),
            restored: false,
        }))
    }

    /// Returns the commits, oldest first. Some of those in the ring may be forgotten.
    pub(crate) fn commit_order(&self) -> Result<Vec<ListedCommit>, StoreError> {
        let mut all = Vec::new();
        for key in rows(self, Table::Commits, LIST)?.into_keys() {
            let ring_count = key[1 + LIST.len()..].first_chunk().copied();
            if let Some((ring_count, id)) = ring_count.zip(keys::last_id(&key)) {
                all.push((u64::from_be_bytes(ring_count), CommitId(id.0), Some(key)));
            }
        }
        let count: u64 = self.read_json(COUNT)?.unwrap_or(0);
        for number in count.saturating_sub(CAPACITY)..count {
            let id = self.read_json(&slot_key(number))?;
            all.extend(id.map(|id| (number, id, None)));
        }
        // The sort is stable, so a listed commit stays before the one that followed it in the ring.
        all.sort_by_key(|(number, ..)| *number);
        Ok(all.into_iter().map(|(_, id, key)| (id, key)).collect())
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
        Ok(pieces.and_then(|pieces| serde_json::from_slice(&pieces.concat()).ok()))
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

fn amendments_key(id: CommitId) -> Vec<u8> {
    [&b"a"[..], id.0.as_bytes()].concat()
}
