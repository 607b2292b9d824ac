//! What remains of a deleted submission: its result for the scoreboard, and its share of its
//! user's progress. Both are written in the commit that deletes it.

use bincode::{Decode, Encode};
use contests::scoreboards::{Change, Outcome};
use judging::ids::{ContestId, JudgementId, TenantId, Timestamp, UserId};
use judging::submissions::Submission;

use super::codec::{Record, decode_among};
use super::convert::{verdict_code, verdict_from};
use super::fold::Batch;
use super::tables::Table;
use super::{Store, StoreError, keys};

/// How many submissions a tally remembers. They are deleted almost in order of time, so an older
/// one has been counted too.
const REMEMBERED: usize = 64;

/// `results/<contest><id>`: what a scoreboard needs of a deleted submission. It names no user.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct ResultRecord {
    pub(crate) team: String,
    pub(crate) problem: String,
    pub(crate) received_at: i64,
    pub(crate) generation: u32,
    pub(crate) verdict: u8,
    pub(crate) score: Option<f64>,
    pub(crate) max_score: Option<f64>,
    pub(crate) subtasks: Vec<(String, f64)>,
}

/// `tallies/<tenant><user><problem>`: the sum of a user's deleted attempts at a problem. An attempt
/// in a contest has a row of its own, whose key ends with its id, because a freeze may hide it.
///
/// The order of the fields is the layout on disk.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Tally {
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

impl Record for ResultRecord {
    const VERSION: u8 = 1;
}

impl Record for Tally {
    const VERSION: u8 = 1;
}

impl Tally {
    /// Returns the tally of one unsuccessful attempt.
    pub fn of(submission: &Submission) -> Self {
        let (high, low) = submission.id.0.as_u64_pair();
        Self {
            problem: submission.problem.0.clone(),
            contest: submission.contest.as_ref().map(ToString::to_string),
            attempts: 1,
            last_at: submission.received_at.0,
            newest: vec![(submission.received_at.0, high ^ low)],
            ..Self::default()
        }
    }

    /// Whether the single attempt `one` is part of this tally.
    pub fn includes(&self, one: &Self) -> bool {
        let is_older = self.newest.len() == REMEMBERED && one.last_at < self.newest[0].0;
        self.contest == one.contest
            && (is_older || one.newest.iter().all(|it| self.newest.contains(it)))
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

impl Batch<'_> {
    /// Keeps the result of a contest submission, unless a later generation is kept already.
    pub(crate) fn keep_result(
        &mut self,
        submission: &Submission,
        generation: u32,
        outcome: Outcome,
    ) -> Result<(), StoreError> {
        let (Some(contest), Some(team)) = (&submission.contest, &submission.team) else {
            return Ok(());
        };
        let key = [
            keys::of_contest(contest.as_str()),
            keys::submission(submission.id),
        ]
        .concat();
        let known = self.value(Table::Results, &key)?;
        let known = known.and_then(|it| decode_among::<ResultRecord>("results", &it));
        if known.is_some_and(|it| it.generation >= generation) {
            return Ok(());
        }
        let record = ResultRecord {
            team: team.0.clone(),
            problem: submission.problem.0.clone(),
            received_at: submission.received_at.0,
            generation,
            verdict: verdict_code(outcome.verdict),
            score: outcome.score,
            max_score: outcome.max_score,
            subtasks: outcome.subtasks,
        };
        self.put(Table::Results, key, &record)
    }

    /// Adds a submission's attempt to its user's tally.
    pub(crate) fn keep_attempt(
        &mut self,
        submission: &Submission,
        mut attempt: Tally,
    ) -> Result<(), StoreError> {
        let mut key = keys::of_user(submission.tenant.as_str(), submission.user.as_str());
        key.extend(keys::text(&attempt.problem));
        if attempt.contest.is_some() {
            key.extend(keys::submission(submission.id));
        }
        let known = self.value(Table::Tallies, &key)?;
        if let Some(known) = known.and_then(|it| decode_among::<Tally>("tallies", &it)) {
            attempt.attempts = u64::from(!known.includes(&attempt));
            attempt.add(&known);
        }
        self.put(Table::Tallies, key, &attempt)
    }
}

impl Store {
    /// Returns the changes that put the deleted submissions of a contest on its scoreboard. Call it
    /// after [`Store::contest_entries`], so that none is missed while it is being deleted.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn kept_results(&self, contest: &ContestId) -> Result<Vec<Change>, StoreError> {
        let mut rows = Vec::new();
        self.shared.with(|db| {
            for row in db.prefix(Table::Results, &keys::of_contest(contest.as_str())) {
                let (key, value) = row?;
                let record = decode_among::<ResultRecord>("results", &value);
                rows.extend(keys::last_id(&key).zip(record));
            }
            Ok(())
        })?;
        rows.sort_by_key(|(_, record)| record.received_at);
        let mut changes = Vec::with_capacity(rows.len() * 2);
        for (submission, record) in rows {
            changes.push(Change::Submitted {
                submission,
                team: record.team.as_str().into(),
                problem: record.problem.as_str().into(),
                at: Timestamp(record.received_at),
            });
            changes.push(Change::Judged {
                judgement: JudgementId {
                    submission,
                    generation: record.generation,
                },
                outcome: Outcome {
                    verdict: verdict_from(record.verdict)?,
                    score: record.score,
                    max_score: record.max_score,
                    subtasks: record.subtasks,
                },
            });
        }
        Ok(changes)
    }

    /// Returns the tallies of a user's deleted attempts.
    pub fn tallies(&self, tenant: &TenantId, user: &UserId) -> Result<Vec<Tally>, StoreError> {
        self.shared.with(|db| {
            db.prefix(
                Table::Tallies,
                &keys::of_user(tenant.as_str(), user.as_str()),
            )
            .filter_map(|row| row.map(|it| decode_among("tallies", &it.1)).transpose())
            .collect()
        })
    }
}
