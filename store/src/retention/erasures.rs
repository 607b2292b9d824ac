//! Tracks the [erasures](judging::erasures) that this store has yet to carry out.
//!
//! **Invariants**: the commit that stores an erasure's record also notes it as unfinished. From
//! then on, a replica ignores the stream's events about the submissions that it covers.

use judging::erasures::Erasure;
use judging::events::Event;
use judging::ids::{TenantId, Timestamp, UserId};
use judging::records::ERASURE;

use crate::database::tables::Table;
use crate::retention::tally::Tally;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{RecordRow, SubmissionRecord};
use crate::writer::fold::{Batch, rows};
use crate::{Store, StoreError};

/// The beginning of the keys of unfinished erasures in [`Table::Cursors`].
const UNFINISHED: &[u8] = b"erasure/";

/// The value of such a row once the submissions are deleted. It is empty before that.
const WITHOUT_SUBMISSIONS: &[u8] = &[1];

/// What an unfinished erasure has to delete next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErasureStage {
    /// The submissions, which the janitor deletes.
    Submissions,
    /// What is outside the database: files, objects, workspaces and compiled programs.
    Files,
}

fn unfinished(key: &str) -> Vec<u8> {
    [UNFINISHED, key.as_bytes()].concat()
}

impl Batch<'_> {
    /// Notes that the erasure with this record key is unfinished.
    pub(crate) fn begin_erasure(&mut self, key: &str) {
        self.put_empty(Table::Cursors, unfinished(key));
    }

    /// Notes that the submissions of an erasure are deleted, unless another one has replaced it.
    pub(crate) fn note_erased(&mut self, key: &str, done: Erasure) -> Result<(), StoreError> {
        if self.erasure(key)? == Some(done) {
            let key = Table::Cursors.key(&unfinished(key));
            self.writes.insert(key, Some(WITHOUT_SUBMISSIONS.to_vec()));
        }
        Ok(())
    }

    /// Notes that an erasure is finished, unless another one has replaced it meanwhile.
    pub(crate) fn finish_erasure(&mut self, key: &str, done: Erasure) -> Result<(), StoreError> {
        let stage = self.value(Table::Cursors, &unfinished(key))?;
        if self.erasure(key)? == Some(done) && stage.as_deref() == Some(WITHOUT_SUBMISSIONS) {
            self.remove(Table::Cursors, unfinished(key));
        }
        Ok(())
    }

    /// Removes the tallies of a user that include an erased attempt.
    pub(crate) fn erase_tallies(
        &mut self,
        tenant: &TenantId,
        user: &UserId,
    ) -> Result<(), StoreError> {
        let prefix = keys::of_user(tenant.as_str(), user.as_str());
        for (key, value) in rows(self, Table::Tallies, &prefix)? {
            let tally = decode_among::<Tally>("tallies", &value).unwrap_or_default();
            let oldest = tally.newest.first().map_or(0, |it| it.0);
            if self.is_erased(tenant, user, Timestamp(oldest))? {
                self.writes.insert(key, None);
            }
        }
        Ok(())
    }

    /// Whether an event would bring back or amend an erased submission.
    pub(crate) fn concerns_erased(&self, event: &Event) -> Result<bool, StoreError> {
        match event {
            Event::SubmissionAccepted(it) => self.is_erased(&it.tenant, &it.user, it.received_at),
            // Another gateway may have deleted it already, and all must keep the same result.
            Event::Amended(it) => {
                let row = self.value(Table::Submissions, &keys::submission(it.submission))?;
                let row = row.and_then(|it| decode_among::<SubmissionRecord>("submissions", &it));
                row.map_or(Ok(false), |it| {
                    let at = Timestamp(it.received_at);
                    self.is_erased(&TenantId(it.tenant), &UserId(it.user), at)
                })
            }
            _ => Ok(false),
        }
    }

    pub(crate) fn is_erased(
        &self,
        tenant: &TenantId,
        user: &UserId,
        at: Timestamp,
    ) -> Result<bool, StoreError> {
        let erasure = self.erasure(&Erasure::key(tenant, user))?;
        Ok(erasure.is_some_and(|it| it.covers(tenant, at)))
    }

    fn erasure(&self, key: &str) -> Result<Option<Erasure>, StoreError> {
        let row = self.value(Table::Records, &keys::record(ERASURE, key))?;
        let row = row.and_then(|it| decode_among::<RecordRow>("records", &it));
        Ok(row.and_then(|it| serde_json::from_str(&it.value).ok()))
    }
}

impl Store {
    /// Returns the erasure with this record key.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn erasure(&self, key: &str) -> Result<Option<Erasure>, StoreError> {
        let record = self.record(ERASURE, key)?;
        Ok(record.and_then(|it| serde_json::from_str(&it.value).ok()))
    }

    /// Whether what a user created at this time is erased.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn is_erased(
        &self,
        tenant: &TenantId,
        user: &UserId,
        at: Timestamp,
    ) -> Result<bool, StoreError> {
        let erasure = self.erasure(&Erasure::key(tenant, user))?;
        Ok(erasure.is_some_and(|it| it.covers(tenant, at)))
    }

    /// Returns the record keys of the erasures that this store has not finished.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn unfinished_erasures(&self) -> Result<Vec<String>, StoreError> {
        self.erasures_where(|_| true)
    }

    /// Returns those of the unfinished erasures whose submissions are deleted, or the others.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn erasures_at(&self, stage: ErasureStage) -> Result<Vec<String>, StoreError> {
        self.erasures_where(|value| value.is_empty() == (stage == ErasureStage::Submissions))
    }

    fn erasures_where(&self, wanted: impl Fn(&[u8]) -> bool) -> Result<Vec<String>, StoreError> {
        self.shared.with(|db| {
            let mut keys = Vec::new();
            for row in db.prefix(Table::Cursors, UNFINISHED) {
                let (key, value) = row?;
                if wanted(&value) {
                    keys.push(String::from_utf8_lossy(&key[UNFINISHED.len()..]).into_owned());
                }
            }
            Ok(keys)
        })
    }
}
