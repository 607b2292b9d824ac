//! Reads the verdicts of a judgement's runs without their messages and outputs.

use judging::ids::JudgementId;
use judging::verdicts::Verdict;

use crate::database::Database;
use crate::database::tables::Table;
use crate::queries::generations;
use crate::schema::codec::decode_among;
use crate::schema::convert::verdict_from;
use crate::schema::keys;
use crate::schema::layouts::RunEntry;
use crate::{Store, StoreError};

impl Store {
    /// Returns the ordinals and verdicts of the first `limit` runs of a judgement, or `None` if it
    /// is not stored.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn run_verdicts(
        &self,
        id: JudgementId,
        limit: usize,
    ) -> Result<Option<Vec<(u32, Verdict)>>, StoreError> {
        let newest = self.shared.last_seq();
        let read_verdicts = |db: &Database| {
            let Some(current) = generations::generation(db, id, newest)? else {
                return Ok(None);
            };
            let key = keys::judgement(current.measured);
            let mut found = Vec::new();
            for row in db.prefix(Table::Runs, &key).take(limit) {
                if let Some(RunEntry { run, .. }) = decode_among("runs", &row?.1) {
                    found.push((run.ordinal, verdict_from(run.verdict)?));
                }
            }
            let is_stored = !found.is_empty() || db.get(Table::Judgements, &key)?.is_some();
            Ok(is_stored.then_some(found))
        };
        self.unless_deleted(id.submission, || self.shared.with(read_verdicts))
    }
}
