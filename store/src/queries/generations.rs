//! Reads a submission's amendments, and finds the judgement of each generation.

use judging::amendments::{Amendment, CurrentJudgement};
use judging::ids::{JudgementId, SubmissionId};

use crate::StoreError;
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::schema::keys;
use crate::schema::layouts::AmendmentRecord;

/// Reads the rows of a submission with `get`, which may see a batch's writes.
pub(crate) fn rows(
    submission: SubmissionId,
    get: impl Fn(&[u8]) -> Result<Option<AmendmentRecord>, StoreError>,
) -> Result<Vec<AmendmentRecord>, StoreError> {
    let row = |generation| {
        let judgement = JudgementId {
            submission,
            generation,
        };
        get(&keys::judgement(judgement)).transpose()
    };
    (2..).map_while(row).collect()
}

/// Returns the rows of a submission up to the sequence number `newest`.
pub(crate) fn durable_rows(
    database: &Database,
    id: SubmissionId,
    newest: u64,
) -> Result<Vec<AmendmentRecord>, StoreError> {
    let mut rows = rows(id, |key| read(database, Table::Amendments, key))?;
    rows.retain(|row| row.seq <= newest);
    Ok(rows)
}

pub(crate) fn parse(rows: &[AmendmentRecord]) -> Result<Vec<Amendment>, StoreError> {
    rows.iter().map(|row| Ok(row.amendment()?)).collect()
}

/// Returns the current judgement of a submission that has a verdict.
pub(crate) fn current(
    database: &Database,
    id: SubmissionId,
    newest: u64,
) -> Result<CurrentJudgement, StoreError> {
    let amendments = parse(&durable_rows(database, id, newest)?)?;
    readable(database, CurrentJudgement::of(id, &amendments))
}

/// Returns one generation of a submission, or `None` if there are fewer.
pub(crate) fn generation(
    database: &Database,
    id: JudgementId,
    newest: u64,
) -> Result<Option<CurrentJudgement>, StoreError> {
    let rows = match id.generation {
        0 => return Ok(None),
        1 => Vec::new(),
        _ => durable_rows(database, id.submission, newest)?,
    };
    let Some(earlier) = rows.get(..id.generation as usize - 1) else {
        return Ok(None);
    };
    readable(
        database,
        CurrentJudgement::of(id.submission, &parse(earlier)?),
    )
    .map(Some)
}

/// Falls back to the first judgement if the copy is gone. Stored data can lack a copy that an
/// amendment names.
fn readable(
    database: &Database,
    mut current: CurrentJudgement,
) -> Result<CurrentJudgement, StoreError> {
    let first = JudgementId::first(current.judgement.submission);
    let key = keys::judgement(current.measured);
    if current.measured != first && database.get(Table::Judgements, &key)?.is_none() {
        current.measured = first;
    }
    Ok(current)
}
