//! Reads what retention and user progress need to know of a submission. It opens no artifact.

use judging::ids::{ContentHash, JudgementId, SubmissionId, Timestamp};
use judging::judgements::VerdictReport;
use judging::submissions::Submission;
use judging::verdicts::Verdict;

use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::index::arrivals::newest_first;
use crate::queries::generations;
use crate::schema::codec::decode_among;
use crate::schema::convert::{
    GetBody, cancellation, judgement_from, run_entry_from, submission_from, verdict_from,
};
use crate::schema::keys;
use crate::schema::layouts::{Body, JudgementRecord, SubmissionRecord};
use crate::{Store, StoreError};

/// A submission with its current result.
#[derive(Clone, Debug)]
pub struct SubmissionHead {
    /// The sequence number of its acceptance.
    pub seq: u64,
    /// Its files have no content.
    pub submission: Submission,
    /// `None` until it has a verdict.
    pub result: Option<CurrentResult>,
}

/// The current judgement of a submission.
#[derive(Clone, Copy, Debug)]
pub struct CurrentResult {
    /// The judgement that counts.
    pub judgement: JudgementId,
    /// The sequence number of the event that made it current.
    pub seq: u64,
    /// Its verdict.
    pub verdict: Verdict,
    /// Its score, for a scored problem.
    pub score: Option<f64>,
    /// The version of the problem that it was judged with.
    pub package: Option<ContentHash>,
    /// When the verdict was reached.
    pub ended_at: Timestamp,
    /// False if the submission is cancelled or ignored.
    pub counts: bool,
}

impl Store {
    /// Returns `None` if the submission is gone or cannot be decoded.
    pub fn submission_head(&self, id: SubmissionId) -> Result<Option<SubmissionHead>, StoreError> {
        self.shared.with(|db| readable(db, id))
    }

    /// Returns the last submission in the log.
    pub(crate) fn newest_head(&self) -> Result<Option<SubmissionHead>, StoreError> {
        self.shared.with(
            |db| match newest_first(db, &keys::everybody(), None).next() {
                Some(id) => readable(db, id?),
                None => Ok(None),
            },
        )
    }

    /// Returns a judgement with its runs, but with empty messages and attachments.
    pub fn judgement_without_messages(
        &self,
        id: JudgementId,
    ) -> Result<Option<VerdictReport>, StoreError> {
        let read_report = |db: &Database| {
            let Some(current) = generations::generation(db, id, u64::MAX)? else {
                return Ok(None);
            };
            let key = keys::judgement(current.measured);
            let mut runs = Vec::new();
            for row in db.prefix(Table::Runs, &key) {
                if let Some(entry) = decode_among("runs", &row?.1) {
                    runs.push(run_entry_from(entry, &NoContent)?);
                }
            }
            let record = read(db, Table::Judgements, &key)?;
            let report = record.map(|record| judgement_from(id, record, runs, &NoContent));
            Ok(report
                .transpose()?
                .map(|report| current.apply_to_report(report)))
        };
        self.unless_deleted(id.submission, || self.shared.with(read_report))
    }
}

struct NoContent;

impl GetBody for NoContent {
    fn get(&self, _: &Body) -> Result<Vec<u8>, StoreError> {
        Ok(Vec::new())
    }
}

/// Converts a row into a submission whose files have no content.
pub(crate) fn without_content(
    id: SubmissionId,
    record: SubmissionRecord,
) -> Result<Submission, StoreError> {
    submission_from(id, record, None::<&NoContent>)
}

/// Like [`Store::submission_head`]. A submission that cannot be decoded is logged, and hides no
/// other.
pub(crate) fn readable(
    db: &Database,
    id: SubmissionId,
) -> Result<Option<SubmissionHead>, StoreError> {
    match db.unless_deleted(id, || head(db, id)) {
        Err(StoreError::Codec(error)) => {
            tracing::error!(submission = %id, %error, "a submission cannot be read and is skipped");
            metrics::counter!("gavel_store_unreadable_total", "table" => "submissions")
                .increment(1);
            Ok(None)
        }
        found => found,
    }
}

fn head(db: &Database, id: SubmissionId) -> Result<Option<SubmissionHead>, StoreError> {
    let record = read::<SubmissionRecord>(db, Table::Submissions, &keys::submission(id))?;
    let Some(record) = record else {
        return Ok(None);
    };
    Ok(Some(SubmissionHead {
        seq: record.seq,
        submission: without_content(id, record)?,
        result: result(db, id)?,
    }))
}

fn result(db: &Database, id: SubmissionId) -> Result<Option<CurrentResult>, StoreError> {
    let current = generations::current(db, id, u64::MAX)?;
    let key = keys::judgement(current.measured);
    let Some(record) = read::<JudgementRecord>(db, Table::Judgements, &key)? else {
        return Ok(None);
    };
    let body = &record.body;
    let amended = generations::durable_rows(db, id, u64::MAX)?.pop();
    let measured = (verdict_from(body.verdict)?, body.score);
    let (verdict, score) = current.overridden.unwrap_or(measured);
    Ok(Some(CurrentResult {
        judgement: current.judgement,
        seq: amended.map_or(body.seq, |row| row.seq),
        verdict,
        score,
        counts: !current.ignored && cancellation(&record).is_none(),
        package: body
            .provenance
            .as_ref()
            .map(|provenance| ContentHash(provenance.package)),
        ended_at: Timestamp(body.ended_at),
    }))
}
