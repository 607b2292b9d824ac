//! What a replica remembers of deleted submissions, so that neither a repeated message nor a
//! handover brings them back.
//!
//! Each leaves a row among the repetitions for some time. For good, the replica keeps the time of
//! the newest expired submission of each tenant and contest.

use judging::events::Event;
use judging::submissions::Submission;

use crate::database::tables::Table;
use crate::retention::policy::Policy;
use crate::schema::keys;
use crate::writer::fold::Batch;
use crate::{CleanupTarget, Store, StoreError};

/// `meta/expired/<owner><contest>`: the submissions that share a retention period.
fn expired_key(submission: &Submission) -> Vec<u8> {
    let contest = submission
        .contest
        .as_ref()
        .map_or("", |contest| contest.as_str());
    [
        b"expired/",
        &keys::text(submission.tenant.owning_tenant_name())[..],
        contest.as_bytes(),
    ]
    .concat()
}

impl Batch<'_> {
    pub(crate) fn note_deleted(
        &mut self,
        submission: &Submission,
        has_expired: bool,
    ) -> Result<(), StoreError> {
        if !self.has(Table::Meta, keys::POSITION)? {
            return Ok(());
        }
        let received = submission.received_at.0.to_be_bytes();
        let key = Table::Repetitions.key(&keys::submission(submission.id));
        self.writes
            .insert(key, Some([self.now.0.to_be_bytes(), received].concat()));
        if has_expired && !self.has_expired(submission)? {
            self.writes.insert(
                Table::Meta.key(&expired_key(submission)),
                Some(received.to_vec()),
            );
        }
        Ok(())
    }

    /// Whether an event accepts a submission again that was recently deleted. Another submission
    /// may take its id.
    pub(crate) fn revives_deleted(&self, event: &Event) -> Result<bool, StoreError> {
        let Event::SubmissionAccepted(submission) = event else {
            return Ok(false);
        };
        let row = self.value(Table::Repetitions, &keys::submission(submission.id))?;
        let received = submission.received_at.0.to_be_bytes();
        Ok(row.is_some_and(|row| row.get(8..) == Some(&received[..])))
    }

    fn has_expired(&self, submission: &Submission) -> Result<bool, StoreError> {
        let newest = self.value(Table::Meta, &expired_key(submission))?;
        let newest = newest
            .and_then(|bytes| bytes.try_into().ok())
            .map(i64::from_be_bytes);
        Ok(Some(submission.received_at.0) <= newest)
    }
}

impl Store {
    /// Whether this store lacks a submission on purpose: it was erased, or it has expired.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_purged(&self, submission: &Submission) -> Result<bool, StoreError> {
        if self.is_erased(submission)? {
            return Ok(true);
        }
        // A copy stays as long as its original.
        if let Some(original) = &submission.extras.original
            && self.has_submission(original.submission)?
        {
            return Ok(false);
        }
        if self.read_ledger(|ledger| ledger.has_expired(submission))? {
            return Ok(true);
        }
        // Not every store has a note of what it has deleted.
        match (&submission.contest, self.retention_guard()) {
            (Some(contest), _) => Ok(!self
                .results_of_deleted_submissions(contest, Some(submission.id))?
                .is_empty()),
            (None, Some(guard)) if !self.is_retention_held() => {
                let policy = Policy::read(self, guard.periods())?;
                let now = self.clock().now();
                Ok(submission.received_at
                    < policy.cutoff(CleanupTarget::Submissions, submission, now))
            }
            (None, _) => Ok(false),
        }
    }
}
