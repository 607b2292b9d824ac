//! Reads the verdicts of a judgement's runs without their messages and outputs.

use judging::ids::JudgementId;
use judging::verdicts::Verdict;

use crate::database::tables::Table;
use crate::queries::generations;
use crate::schema::codec::decode_among;
use crate::schema::convert::verdict_from;
use crate::schema::keys;
use crate::schema::layouts::RunEntry;
use crate::{Store, StoreError};

impl Store {
    /// Returns the ordinals and verdicts of the first `limit` runs of a judgement.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn run_verdicts(
        &self,
        id: JudgementId,
        limit: usize,
    ) -> Result<Vec<(u32, Verdict)>, StoreError> {
        let newest = self.shared.last_seq();
        self.shared.with(|db| {
            let mut found = Vec::new();
            let id = generations::generation(db, id, newest)?
                .map_or(id, |generation| generation.measured);
            for row in db.prefix(Table::Runs, &keys::judgement(id)).take(limit) {
                if let Some(RunEntry { run, .. }) = decode_among("runs", &row?.1) {
                    found.push((run.ordinal, verdict_from(run.verdict)?));
                }
            }
            Ok(found)
        })
    }
}
