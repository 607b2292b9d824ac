//! The kinds of data that expire, and their keys in the expiry index; see `expiry.rs`.

use judging::ids::{SubmissionId, Timestamp};
use judging::submissions::Submission;

use crate::schema::keys;

/// The first byte of the rows of copies that wait for the deletion of their original.
const COPIES: u8 = 3;

/// The kinds of data that have a retention period of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum RetentionCategory {
    /// Submissions outside contests.
    Practice = 0,
    /// Submissions to contests.
    Contest = 1,
    /// Large outputs.
    Outputs = 2,
    /// Runs whose result cannot be fetched again.
    Unfetchable = 4,
}

impl RetentionCategory {
    /// Returns the position of the configured period that applies, or that bounds its own.
    pub fn period_index(self) -> usize {
        match self {
            Self::Practice | Self::Unfetchable => 0,
            Self::Contest => 1,
            Self::Outputs => 2,
        }
    }
}

/// What a cleanup deletes. Each has its own cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanupTarget {
    /// Whole submissions.
    Submissions,
    /// Only their large outputs.
    Outputs,
}

impl CleanupTarget {
    /// Returns the kinds of data that it covers.
    pub fn retention_categories(self) -> &'static [RetentionCategory] {
        match self {
            Self::Submissions => &[
                RetentionCategory::Practice,
                RetentionCategory::Contest,
                RetentionCategory::Unfetchable,
            ],
            Self::Outputs => &[RetentionCategory::Outputs],
        }
    }

    /// Returns the kind whose period applies to a submission.
    pub fn retention_category_of(self, submission: &Submission) -> RetentionCategory {
        match self {
            Self::Outputs => RetentionCategory::Outputs,
            Self::Submissions if submission.contest.is_some() => RetentionCategory::Contest,
            Self::Submissions if submission.extras.is_unfetchable => RetentionCategory::Unfetchable,
            Self::Submissions => RetentionCategory::Practice,
        }
    }

    /// The key of the cursor in `Table::Meta`. A recovery drops it together with the index.
    pub(crate) fn cursor(self) -> Vec<u8> {
        match self {
            Self::Submissions => b"expiry/submissions".to_vec(),
            Self::Outputs => b"expiry/outputs".to_vec(),
        }
    }

    /// The key of a submission's row in the index.
    pub(crate) fn key(self, submission: &Submission) -> Vec<u8> {
        let kind = self.retention_category_of(submission);
        let owner = submission.tenant.owning_tenant_name();
        let start = index_key(kind, owner, submission.received_at);
        [start, keys::submission(submission.id)].concat()
    }
}

/// Tenant names contain no zero byte. Flipping the sign bit makes times sort as bytes.
pub(crate) fn index_key(kind: RetentionCategory, owner: &str, at: Timestamp) -> Vec<u8> {
    let time = (at.0 ^ i64::MIN).to_be_bytes();
    [&[kind as u8][..], owner.as_bytes(), &[0], &time].concat()
}

/// The prefix of the rows of a submission's copies. Each holds the copy's key in the index.
pub(crate) fn copies_of(original: SubmissionId) -> Vec<u8> {
    [vec![COPIES], keys::submission(original)].concat()
}
