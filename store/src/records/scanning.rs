//! Reads records lazily in key order, so that a page of a list reads little more than its items.

use judging::records::{RecordSet, TypedKeyPrefix};
use serde::de::DeserializeOwned;

use super::{RecordError, Records, value};
use crate::StoreError;
use crate::database::tables::Table;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::RecordRow;

/// The rows that are read at once.
const CHUNK: usize = 32;

/// The direction of a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanOrder {
    /// The lowest key comes first.
    Ascending,
    /// The highest key comes first.
    Descending,
}

impl Records {
    /// Yields the keys and values that a prefix selects, beginning behind the key `after`.
    pub fn scan<T: DeserializeOwned>(
        &self,
        prefix: &TypedKeyPrefix<T>,
        after: Option<&str>,
        order: ScanOrder,
    ) -> impl Iterator<Item = Result<(String, T), RecordError>> + use<T> {
        let from = keys::record(prefix.kind, &prefix.text);
        let mut scan = Scan {
            records: self.clone(),
            // No text contains this byte.
            end: [&from[..], &[u8::MAX]].concat(),
            from,
            order,
        };
        if let Some(after) = after {
            scan.pass(keys::record(prefix.kind, after));
        }
        let chunks = std::iter::from_fn(move || (scan.from < scan.end).then(|| scan.read()));
        chunks.flatten().map(|set| {
            let set = set.map_err(RecordError::Read)?;
            value(&set).map(|value| (set.key, value))
        })
    }
}

/// The range of rows that is left.
struct Scan {
    records: Records,
    from: Vec<u8>,
    end: Vec<u8>,
    order: ScanOrder,
}

impl Scan {
    fn pass(&mut self, mut key: Vec<u8>) {
        if self.order == ScanOrder::Descending {
            self.end = key.min(std::mem::take(&mut self.end));
        } else {
            key.push(0);
            self.from = key.max(std::mem::take(&mut self.from));
        }
    }

    fn read(&mut self) -> Vec<Result<RecordSet, StoreError>> {
        let rows: Result<Vec<_>, StoreError> = self.records.store.shared.with(|db| {
            let rows = db.range(Table::Records, &self.from, &self.end);
            match self.order {
                ScanOrder::Ascending => rows.take(CHUNK).collect(),
                ScanOrder::Descending => rows.rev().take(CHUNK).collect(),
            }
        });
        match rows.as_ref().ok().and_then(|rows| rows.get(CHUNK - 1)) {
            Some((last, _)) => self.pass(last.clone()),
            None => self.end.clear(),
        }
        match rows {
            Ok(rows) => rows
                .iter()
                .filter_map(|(_, row)| decode_among::<RecordRow>("records", row))
                .filter(|row| !row.value.is_empty())
                .map(|row| Ok(row.into()))
                .collect(),
            Err(error) => vec![Err(error)],
        }
    }
}
