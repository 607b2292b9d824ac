//! The sum of a user's deleted attempts at a problem. `results.rs` writes and reads it.

use std::ops::Range;

use bincode::{Decode, Encode};
use judging::ids::{SubmissionId, Timestamp};
use judging::submissions::Submission;

use crate::schema::codec::Record;

/// How many submissions a tally remembers. They are deleted almost in order of time, so an older
/// one has been counted too.
const REMEMBERED: usize = 64;

/// `tallies/<tenant><user><problem>`: the sum of a user's deleted attempts at a problem. An attempt
/// in a contest has a row of its own, whose key ends with its id, because a freeze may hide it.
/// The incarnations of the problem and the user follow unless all are 0, and then the number of the
/// user's last erasure unless it is 0.
///
/// The order of the fields is the layout on disk.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct AttemptTally {
    /// The id of the problem.
    pub problem: String,
    /// The id of the contest, if any.
    pub contest: Option<String>,
    /// The number of attempts.
    pub attempts: u64,
    /// The time of the last attempt, in Unix milliseconds.
    pub last_at: i64,
    /// The time of the first solution, in Unix milliseconds.
    pub solved_at: Option<i64>,
    /// The best score, for a scored problem.
    pub best_score: Option<f64>,
    /// Whether a lower score is better.
    pub minimises: bool,
    /// The times and the shortened ids of the newest attempts, in order. A replayed stream can
    /// bring a deleted submission back, and it must not count twice.
    pub(crate) newest: Vec<(i64, u64)>,
}

impl Record for AttemptTally {
    const VERSION: u8 = 1;
}

impl AttemptTally {
    /// Returns the tally of one unsuccessful attempt.
    pub fn from_unsolved_attempt(submission: &Submission) -> Self {
        Self {
            problem: submission.problem.0.clone(),
            contest: submission.contest.as_ref().map(ToString::to_string),
            attempts: 1,
            last_at: submission.received_at.0,
            newest: vec![(submission.received_at.0, shortened(submission.id))],
            ..Self::default()
        }
    }

    /// Whether this is the tally of that submission alone.
    pub fn is_only_for_submission(&self, submission: SubmissionId) -> bool {
        matches!(self.newest[..], [(_, id)] if id == shortened(submission))
    }

    /// Whether the single attempt `one` is part of this tally.
    pub fn includes(&self, one: &Self) -> bool {
        let is_older = self.newest.len() == REMEMBERED && one.last_at < self.newest[0].0;
        self.contest == one.contest
            && (is_older
                || one
                    .newest
                    .iter()
                    .all(|attempt| self.newest.contains(attempt)))
    }

    /// Returns how many of the attempts may have been received within these times. Of those beyond
    /// the newest 64, it is only known that they are older.
    pub fn attempts_within(&self, times: &Range<Timestamp>) -> u64 {
        let remembered = self.newest.iter().map(|(at, _)| Timestamp(*at));
        let known = remembered.clone().filter(|at| times.contains(at)).count() as u64;
        let forgotten = self.attempts.saturating_sub(self.newest.len() as u64);
        match remembered.min().is_none_or(|oldest| times.start <= oldest) {
            true => known + forgotten,
            false => known,
        }
    }

    /// Adds other attempts at the same problem.
    pub fn add(&mut self, other: &Self) {
        self.attempts += other.attempts;
        self.last_at = self.last_at.max(other.last_at);
        self.solved_at = self.solved_at.into_iter().chain(other.solved_at).min();
        self.minimises |= other.minimises;
        let scores = self.best_score.into_iter().chain(other.best_score);
        self.best_score = scores.reduce(if self.minimises { f64::min } else { f64::max });
        self.newest.extend(&other.newest);
        self.newest.sort_unstable();
        self.newest.dedup();
        self.newest
            .drain(..self.newest.len().saturating_sub(REMEMBERED));
    }
}

pub(crate) fn shortened(id: SubmissionId) -> u64 {
    let (high, low) = id.0.as_u64_pair();
    high ^ low
}
