//! Hands over the results and tallies of deleted submissions that the history never had.
//!
//! **Invariant**: a copied row never replaces a later one, and never undoes an erasure.

use crate::database::tables::Table;
use crate::retention::tally::AttemptTally;
use crate::schema::codec::decode_among;
use crate::schema::layouts::ResultRecord;
use crate::writer::fold::Batch;
use crate::writer::requests::KeptRow;
use crate::{Store, StoreError};

impl Store {
    /// Returns up to `limit` results and tallies that follow `after`.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn results_and_tallies(
        &self,
        after: Option<&KeptRow>,
        limit: usize,
    ) -> Result<Vec<KeptRow>, StoreError> {
        self.shared.with(|db| {
            let mut rows = Vec::new();
            for table in [Table::Results, Table::Tallies] {
                let from = match after.and_then(|after| after.key.split_first()) {
                    Some((prefix, _)) if *prefix > table as u8 => continue,
                    Some((prefix, key)) if *prefix == table as u8 => [key, &[0]].concat(),
                    _ => Vec::new(),
                };
                for row in db.range(table, &from, &[u8::MAX]).take(limit - rows.len()) {
                    let (key, value) = row?;
                    rows.push(KeptRow {
                        key: table.key(&key),
                        value: value.to_vec(),
                    });
                }
            }
            Ok(rows)
        })
    }

    /// Returns those rows of another replica that are ahead of this one's.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn missing_results_and_tallies(
        &self,
        rows: Vec<KeptRow>,
    ) -> Result<Vec<KeptRow>, StoreError> {
        let mut missing = Vec::new();
        for row in rows {
            if self.read_ledger(|ledger| ledger.is_ahead(&row))? {
                missing.push(row);
            }
        }
        Ok(missing)
    }
}

impl Batch<'_> {
    /// Stores the rows of another replica that are ahead of this one's.
    pub(crate) fn merge_kept_rows(&mut self, rows: Vec<KeptRow>) -> Result<(), StoreError> {
        for row in rows {
            if self.is_ahead(&row)? {
                self.resets_readers |= row.key.starts_with(&[Table::Results as u8]);
                self.note_effect(&row.key);
                self.writes.insert(row.key, Some(row.value));
            }
        }
        Ok(())
    }

    fn is_ahead(&self, row: &KeptRow) -> Result<bool, StoreError> {
        if let Some(key) = row.key.strip_prefix(&[Table::Results as u8]) {
            let generation = |bytes: &[u8]| {
                decode_among::<ResultRecord>("results", bytes).map(|record| record.generation)
            };
            let known = self.value(Table::Results, key)?;
            return Ok(generation(&row.value) > known.and_then(|known| generation(&known)));
        }
        let Some(key) = row.key.strip_prefix(&[Table::Tallies as u8]) else {
            return Ok(false);
        };
        let tally = |bytes: &[u8]| decode_among::<AttemptTally>("tallies", bytes);
        let (Some(new), Some((tenant, user))) = (tally(&row.value), owner(key)) else {
            return Ok(false);
        };
        let known = self.value(Table::Tallies, key)?.and_then(|row| tally(&row));
        Ok(known.is_none_or(|known| known.attempts < new.attempts)
            && !self.is_tally_erased(&tenant.into(), &user.into(), key, &new)?)
    }
}

/// Returns the tenant and the user in the key of a tally.
fn owner(key: &[u8]) -> Option<(&str, &str)> {
    let mut rest = key.get(1..)?;
    let mut text = || {
        let length = u32::from_be_bytes(rest.split_off(..4)?.try_into().ok()?);
        std::str::from_utf8(rest.split_off(..length as usize)?).ok()
    };
    Some((text()?, text()?))
}
