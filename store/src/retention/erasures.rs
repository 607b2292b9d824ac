//! Tracks the [erasures](judging::erasures) that this store has yet to carry out.
//!
//! **Invariants**: the commit that stores an erasure's record also notes it as unfinished. From
//! then on, a replica ignores the stream's events about the submissions that it covers.

use judging::erasures::Erasure;
use judging::events::Event;
use judging::ids::{TenantId, Timestamp, UserId};
use judging::records::ERASURE;
use judging::submissions::Submission;

use crate::database::tables::Table;
use crate::queries::heads::without_content;
use crate::retention::results::incarnations_in;
use crate::retention::tally::AttemptTally;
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

fn is_covered(erasure: Option<Erasure>, submission: &Submission) -> bool {
    erasure.is_some_and(|erasure| {
        let incarnations = submission.extras.incarnations;
        erasure.covers(&submission.tenant, submission.received_at, incarnations)
    })
}

impl Batch<'_> {
    /// Notes that the erasure with this record key is unfinished.
    pub(crate) fn begin_erasure(&mut self, key: &str) -> Result<(), StoreError> {
        self.put_empty(Table::Cursors, unfinished(key));
        self.note_erased_text()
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
            self.note_erased_text()?;
        }
        Ok(())
    }

    /// Removes the tallies of a user that include an erased attempt.
    pub(crate) fn erase_tallies(
        &mut self,
        tenant: &TenantId,
        user: &UserId,
    ) -> Result<(), StoreError> {
        for key in self.erased_tallies(tenant, user)? {
            self.writes.insert(key, None);
        }
        Ok(())
    }

    /// Returns the prefixed keys of those tallies.
    fn erased_tallies(&self, tenant: &TenantId, user: &UserId) -> Result<Vec<Vec<u8>>, StoreError> {
        let prefix = keys::of_user(tenant.as_str(), user.as_str());
        let mut erased = Vec::new();
        for (key, value) in rows(self, Table::Tallies, &prefix)? {
            let tally = decode_among::<AttemptTally>("tallies", &value).unwrap_or_default();
            if self.is_tally_erased(tenant, user, &key[1..], &tally)? {
                erased.push(key);
            }
        }
        Ok(erased)
    }

    /// Whether the tally with this key includes an erased attempt.
    pub(crate) fn is_tally_erased(
        &self,
        tenant: &TenantId,
        user: &UserId,
        key: &[u8],
        tally: &AttemptTally,
    ) -> Result<bool, StoreError> {
        let prefix = keys::of_user(tenant.as_str(), user.as_str());
        let incarnations = incarnations_in(&key[prefix.len()..], tally);
        let oldest = Timestamp(tally.newest.first().map_or(0, |(time, _)| *time));
        let erasure = self.erasure(&Erasure::key(tenant, user))?;
        Ok(erasure.is_some_and(|erasure| erasure.covers(tenant, oldest, incarnations)))
    }

    /// Whether an event would bring back or amend an erased submission.
    pub(crate) fn concerns_erased(&self, event: &Event) -> Result<bool, StoreError> {
        match event {
            Event::SubmissionAccepted(submission) => self.is_erased(submission),
            // Its deletion may have been decided already, with the result that stays.
            Event::Amended(amendment) => {
                let id = amendment.submission;
                let row = self.value(Table::Submissions, &keys::submission(id))?;
                let row = row.and_then(|row| decode_among::<SubmissionRecord>("submissions", &row));
                match row.and_then(|row| without_content(id, row).ok()) {
                    Some(submission) => self.is_erased(&submission),
                    None => Ok(false),
                }
            }
            _ => Ok(false),
        }
    }

    pub(crate) fn is_erased(&self, submission: &Submission) -> Result<bool, StoreError> {
        let erasure = self.erasure(&Erasure::key(&submission.tenant, &submission.user))?;
        Ok(is_covered(erasure, submission))
    }

    fn erasure(&self, key: &str) -> Result<Option<Erasure>, StoreError> {
        let row = self.value(Table::Records, &keys::record(ERASURE, key))?;
        let row = row.and_then(|row| decode_among::<RecordRow>("records", &row));
        Ok(row.and_then(|row| serde_json::from_str(&row.value).ok()))
    }
}

impl Store {
    /// Returns the erasure with this record key.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn erasure(&self, key: &str) -> Result<Option<Erasure>, StoreError> {
        let record = self.record(ERASURE, key)?;
        Ok(record.and_then(|record| serde_json::from_str(&record.value).ok()))
    }

    /// Whether an erasure covers a submission.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn is_erased(&self, submission: &Submission) -> Result<bool, StoreError> {
        let erasure = self.erasure(&Erasure::key(&submission.tenant, &submission.user))?;
        Ok(is_covered(erasure, submission))
    }

    /// Whether a user still has progress that an erasure covers.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_tallies_pending_erasure(
        &self,
        tenant: &TenantId,
        user: &UserId,
    ) -> Result<bool, StoreError> {
        self.read_ledger(|batch| Ok(!batch.erased_tallies(tenant, user)?.is_empty()))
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
    pub fn erasures_in_stage(&self, stage: ErasureStage) -> Result<Vec<String>, StoreError> {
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
