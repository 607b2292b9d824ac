//! Numbers events so that the numbers do not count the testcases of contest submissions.
//!
//! Anyone who submits learns a sequence number. With consecutive numbers, the distance between two
//! of them would tell how far a frozen or secret judgement got. So while a contest submission is
//! being judged, its progress takes the next number, and every other event starts a new block.
//!
//! A cluster stores no progress, so its numbers are consecutive.

use judging::ids::{JudgementId, TenantId};

use crate::StoreError;
use crate::database::tables::Table;
use crate::schema::keys;
use crate::schema::layouts::SubmissionRecord;
use crate::writer::fold::Batch;

/// More than the progress events between two other events.
const BLOCK: u64 = 1 << 16;

/// Returns the first number of the block that contains `seq`. It counts no hidden progress.
#[must_use]
pub fn block_start(seq: u64) -> u64 {
    seq - seq % BLOCK
}

/// Returns the number that a team sees on the progress event with the number `seq`. `step` counts
/// the steps of the judgement itself, from 1.
#[must_use]
pub fn progress_number(seq: u64, step: u32) -> u64 {
    block_start(seq) + u64::from(step).min(BLOCK - 1)
}

impl Batch<'_> {
    /// Assigns the next number to an event other than the progress of a contest submission.
    pub(crate) fn advance(&mut self) -> Result<(), StoreError> {
        if !self.concealed.is_empty() {
            // The events of a row have consecutive numbers.
            self.write_grouped_events(self.seq)?;
            self.seq = block_start(self.seq) + BLOCK - 1;
        }
        self.seq += 1;
        Ok(())
    }

    /// Conceals the progress of a judgement from now on, if it is of a tenant's contest, or of a
    /// copy that the jury had made.
    pub(crate) fn conceal(&mut self, judgement: JudgementId) {
        let key = keys::submission(judgement.submission);
        if let Ok(Some(record)) = self.read::<SubmissionRecord>(Table::Submissions, &key)
            && let tenant = TenantId(record.tenant)
            && (record.contest.is_some() || tenant.is_for_reruns())
            && tenant.name().is_some()
            && tenant != TenantId::from("").for_reruns()
        {
            self.concealed.insert(judgement);
        }
    }
}
