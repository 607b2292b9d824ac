//! Reads all generations of a contest's submissions, without sources and outputs.

use std::time::Duration;

use judging::ids::{ContestId, JudgementId, SubmissionId};
use judging::submissions::Submission;
use judging::verdicts::Verdict;

use crate::artifacts::Artifacts;
use crate::database::Database;
use crate::database::tables::Table;
use crate::index::arrivals::oldest_first;
use crate::queries::generations;
use crate::queries::reads::summary;
use crate::schema::codec::decode_among;
use crate::schema::convert::{submission_from, verdict_from};
use crate::schema::keys;
use crate::schema::layouts::{JudgementRecord, RunEntry, SubmissionRecord};
use crate::{Store, StoreError, VerdictSummary};

/// A submission with every judgement that it has had.
pub struct SubmissionHistory {
    /// The sequence number with which it was accepted.
    pub seq: u64,
    /// The submission. Its files have no content.
    pub submission: Submission,
    /// Its judgements, oldest first.
    pub generations: Vec<Generation>,
}

/// One judgement of a submission.
pub struct Generation {
    /// The sequence number of the verdict or the amendment that began it.
    pub seq: u64,
    /// The verdict.
    pub summary: VerdictSummary,
    /// The runs, in judging order.
    pub runs: Vec<RunSummary>,
}

/// A run without its messages and outputs.
pub struct RunSummary {
    /// 1 for the first testcase.
    pub ordinal: u32,
    /// Whether the testcase is a sample.
    pub is_sample: bool,
    /// The verdict.
    pub verdict: Verdict,
    /// The CPU time.
    pub cpu: Duration,
}

impl Store {
    /// Returns the ids of all stored submissions to a contest.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn contest_submission_ids(
        &self,
        contest: &ContestId,
    ) -> Result<Vec<SubmissionId>, StoreError> {
        let list = keys::of_contest(contest.as_str());
        self.shared.with(|db| oldest_first(db, &list, 0).collect())
    }

    /// Returns the history of a submission up to the durable sequence number `newest`. Like a
    /// scoreboard, it leaves out rows that cannot be decoded.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submission_history(
        &self,
        id: SubmissionId,
        newest: u64,
    ) -> Result<Option<SubmissionHistory>, StoreError> {
        let read_history = |db: &Database| {
            let row = db.get(Table::Submissions, &keys::submission(id))?;
            let record = row.and_then(|row| decode_among::<SubmissionRecord>("submissions", &row));
            let Some(record) = record.filter(|record| record.seq <= newest) else {
                return Ok(None);
            };
            let first = self.generation(db, JudgementId::first(id), newest)?;
            let mut generations = Vec::from_iter(first);
            for (generation, row) in (2..).zip(generations::durable_rows(db, id, newest)?) {
                let judgement = JudgementId {
                    submission: id,
                    generation,
                };
                let found = self.generation(db, judgement, newest)?;
                generations.extend(found.map(|generation| Generation {
                    seq: row.seq,
                    ..generation
                }));
            }
            Ok(Some(SubmissionHistory {
                seq: record.seq,
                submission: submission_from(id, record, None::<&Artifacts>)?,
                generations,
            }))
        };
        self.unless_deleted(id, || self.shared.with(read_history))
    }

    /// Reads a judgement, with the sequence number of the verdict that it is based on.
    fn generation(
        &self,
        db: &Database,
        id: JudgementId,
        newest: u64,
    ) -> Result<Option<Generation>, StoreError> {
        let Some(current) = generations::generation(db, id, newest)? else {
            return Ok(None);
        };
        let key = keys::judgement(current.measured);
        let row = db.get(Table::Judgements, &key)?;
        let record = row.and_then(|row| decode_among::<JudgementRecord>("judgements", &row));
        let Some(record) = record.filter(|record| record.body.seq <= newest) else {
            return Ok(None);
        };
        let mut runs = Vec::new();
        for row in db.prefix(Table::Runs, &key) {
            if let Some(RunEntry { run, .. }) = decode_among("runs", &row?.1) {
                runs.push(RunSummary {
                    ordinal: run.ordinal,
                    is_sample: run.testcase.starts_with("sample/"),
                    verdict: verdict_from(run.verdict)?,
                    cpu: Duration::from_nanos(run.evidence.cpu_nanos),
                });
            }
        }
        Ok(Some(Generation {
            seq: record.body.seq,
            summary: summary(&self.shared.artifacts, record, &current)?,
            runs,
        }))
    }
}
