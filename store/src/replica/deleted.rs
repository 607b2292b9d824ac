//! What a replica remembers of deleted submissions, so that neither a repeated message nor a
//! handover brings them back.
//!
//! Each leaves a row among the repetitions for some time. For good, the replica keeps the time of
//! the newest expired submission of each tenant and contest. That time cannot tell a deleted
//! submission from one that the replica never had, so it decides about no attempt.

use std::time::Duration;

use judging::events::Event;
use judging::ids::Timestamp;
use judging::submissions::Submission;

use crate::database::tables::Table;
use crate::schema::keys;
use crate::writer::fold::Batch;
use crate::{AttemptGroup, AttemptTally, Store, StoreError};

/// How long the rows of repetitions and deleted submissions are kept. It is far longer than a
/// repeated submission's job can wait in a queue.
pub const KEEP_REPETITIONS: Duration = Duration::from_hours(30 * 24);

/// `meta/expired/<owner><contest>`: the submissions that share a retention period.
fn expired_key(submission: &Submission) -> Vec<u8> {
    let contest = submission
        .contest
        .as_ref()
        .map_or("", |contest| contest.as_str());
    // These runs expire long before the other submissions of their tenant.
    let kind: &[u8] = match submission.extras.is_unfetchable {
        true => &[0],
        false => &[],
    };
    [
        b"expired/",
        &keys::text(submission.tenant.owning_tenant_name())[..],
        contest.as_bytes(),
        kind,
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
        match event {
            Event::SubmissionAccepted(submission) => self.has_recently_deleted(submission),
            _ => Ok(false),
        }
    }

    fn has_recently_deleted(&self, submission: &Submission) -> Result<bool, StoreError> {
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
    /// Whether this store lacks a submission on purpose: it was erased or deleted, or it has
    /// expired and would leave nothing in progress.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_purged(&self, submission: &Submission) -> Result<bool, StoreError> {
        if self.is_erased(submission)?
            || self.read_ledger(|ledger| ledger.has_recently_deleted(submission))?
        {
            return Ok(true);
        }
        // A copy stays as long as its original.
        if let Some(original) = &submission.extras.original
            && self.has_submission(original.submission)?
        {
            return Ok(false);
        }
        if let Some(contest) = &submission.contest {
            let results = self.results_of_deleted_submissions(contest, Some(submission.id))?;
            if !results.is_empty() {
                return Ok(true);
            }
        }
        self.read_ledger(|ledger| match attempt_of(submission) {
            Some(attempt) => {
                let tally = ledger.tally_of(submission)?;
                Ok(tally.is_some_and(|tally| tally.remembers(&attempt)))
            }
            None => ledger.has_expired(submission),
        })
    }

    /// Whether this store may have deleted a submission of another replica, and no longer knows.
    /// `last_read` is when that replica last read the log.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn may_have_purged(
        &self,
        submission: &Submission,
        last_read: Option<Timestamp>,
    ) -> Result<bool, StoreError> {
        let Some(attempt) = attempt_of(submission) else {
            return Ok(false);
        };
        let received_at = submission.received_at;
        let may_be_from_log = last_read.is_none_or(|last_read| received_at <= last_read);
        self.read_ledger(|ledger| {
            let tally = ledger.tally_of(submission)?;
            let is_taken_as_counted = tally.is_some_and(|tally| tally.includes(&attempt));
            let outlives_row = received_at < ledger.now - KEEP_REPETITIONS;
            let may_be_forgotten =
                may_be_from_log && outlives_row && ledger.has_expired(submission)?;
            Ok(is_taken_as_counted || may_be_forgotten)
        })
    }
}

/// Returns `None` if the submission is not part of its user's progress.
fn attempt_of(submission: &Submission) -> Option<AttemptTally> {
    AttemptGroup::from_submission(submission, None).map(|group| group.unsolved_tally())
}

#[cfg(test)]
mod tests {
    use judging::records::{RecordType, WITHDRAWN};
    use judging::verdicts::Verdict;

    use super::*;
    use crate::event_log::EventLog;
    use crate::records::Records;
    use crate::replica::position::PositionRecord;
    use crate::samples::{deletion, judged_event, submission};
    use crate::schema::codec::encode;
    use crate::tests::temporary;

    fn nth_run(number: u64) -> Submission {
        let mut run = submission(number, "user");
        run.problem = "".into();
        run.extras.snippet = Some(Default::default());
        run
    }

    /// A handover would drop a run that counts as expired.
    #[tokio::test]
    async fn a_run_that_goes_early_does_not_make_older_submissions_count_as_expired() {
        let (_dir, store) = temporary();
        let position = PositionRecord {
            offset: 1,
            anchor: String::new(),
        };
        let row = (
            Table::Meta.key(keys::POSITION),
            Some(encode(&position).unwrap()),
        );
        store.shared.with(|db| db.commit([row].into())).unwrap();
        let records = Records::new(&store, store.clone());
        let cases = [
            (2, true, false, false),
            (3, false, true, false),
            (4, false, false, true),
        ];
        for (number, is_unfetchable, is_withdrawn, has_expired) in cases {
            let mut run = nth_run(number);
            run.extras.is_unfetchable = is_unfetchable;
            let accepted = Event::SubmissionAccepted(Box::new(run.clone()));
            let events = vec![accepted, judged_event(number, Verdict::Ac)];
            store.event_log().append(events).await.unwrap();
            if is_withdrawn {
                let key = RecordType::new(WITHDRAWN, "{id}").key([&run.id]);
                records.set(&key, &true).await.unwrap();
            }
            assert_eq!(
                store.apply_cleanup(vec![deletion(run, 1)]).await.unwrap(),
                1
            );
            assert_eq!(store.has_purged(&nth_run(1)).unwrap(), has_expired);
            assert!(!store.has_purged(&submission(1, "user")).unwrap());
        }
    }
}
