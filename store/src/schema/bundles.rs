//! Bundles pack small submissions from the same millisecond into one sled row, because sled copies
//! a leaf for every row it inserts. `rows.rs` hides this: other modules and snapshots see one row
//! per submission.
//!
//! **Invariants**: a key's id determines the only bundle that can contain it. If a key is in a
//! bundle and also has its own row, the bundle wins. Range scans do not look into bundles, so
//! submissions are only read by id.

use std::ops::{Deref, Range};

use sled::IVec;

use crate::StoreError;
use crate::database::tables::{ROW_BYTES, Table};
use crate::schema::codec::{decode_among, encode};
use crate::schema::compression::{to_plain, to_stored};
use crate::schema::layouts::BundleRecord;

/// The key of a bundle: the prefix of a version 7 UUID, with its millisecond and its counter, minus
/// the counter's three lowest bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Bundle([u8; 13]);

/// A key and its new value. `None` removes the row.
pub(crate) type Write<'a> = (&'a [u8], Option<&'a IVec>);

impl Bundle {
    /// Returns the bundle that could contain this key.
    pub(crate) fn of(key: &[u8]) -> Option<Self> {
        let is_counted = key.len() == 17 && key[0] == Table::Submissions as u8 && key[7] >> 4 == 7;
        Self::at(key).filter(|_| is_counted)
    }

    fn at(key: &[u8]) -> Option<Self> {
        let mut own: [u8; 13] = *key.first_chunk()?;
        own[0] = Table::Bundles as u8;
        own[12] &= !0b111;
        Some(Self(own))
    }

    fn read(self, stored: &sled::Tree) -> Result<BundleRecord, StoreError> {
        let row = read_row(stored, &self.0)?;
        Ok(row.as_deref().map(decoded).unwrap_or_default())
    }

    /// Returns the value of a key if it is in this bundle.
    pub(crate) fn get(self, stored: &sled::Tree, key: &[u8]) -> Result<Option<IVec>, StoreError> {
        let mut rows = self.read(stored)?.rows.into_iter();
        Ok(rows.find(|row| row.0 == key[1..]).map(|row| row.1.into()))
    }

    /// Writes rows that map to this bundle. A row is stored separately if it does not fit or is the
    /// only write.
    pub(crate) fn write(self, stored: &sled::Tree, writes: &[Write]) -> Result<(), StoreError> {
        let mut record = self.read(stored)?;
        let had = record.rows.len();
        let is_written = |id: &[u8; 16]| writes.iter().any(|(key, _)| *id == key[1..]);
        record.rows.retain(|(id, _)| !is_written(id));
        let mut is_changed = record.rows.len() != had;
        let mut bytes: usize = record.rows.iter().map(|row| row.1.len()).sum();
        for (key, value) in writes {
            let fits = |value: &&IVec| writes.len() > 1 && bytes + value.len() <= ROW_BYTES;
            match value.filter(fits).zip(key.last_chunk()) {
                Some((value, id)) => {
                    record.rows.push((*id, value.to_vec()));
                    (bytes, is_changed) = (bytes + value.len(), true);
                }
                None => write_row(stored, (key, *value))?,
            }
        }
        if !is_changed {
            return Ok(());
        }
        let value = Some(&record).filter(|record| !record.rows.is_empty());
        let value = value.map(encode).transpose()?.map(IVec::from);
        write_row(stored, (&self.0, value.as_ref()))
    }

    /// Returns the range of bundles after this one for which sled has no rows, bundled or not. New
    /// ids fall into this range.
    pub(crate) fn vacant_behind(self, stored: &sled::Tree) -> Result<Range<Self>, StoreError> {
        let mut vacant = self..Self([u8::MAX; 13]);
        // The largest key that this bundle can contain.
        let mut last = [u8::MAX; 17];
        last[..13].copy_from_slice(&self.0);
        last[12] |= 0b111;
        for table in [Table::Submissions, Table::Bundles] {
            last[0] = table as u8;
            let next = stored.get_gt(last).map_err(StoreError::Read)?;
            if let Some((key, _)) = next.filter(|(key, _)| key[0] == last[0]) {
                vacant.end = vacant.end.min(Self::at(&key).unwrap_or(self));
            }
        }
        Ok(vacant)
    }

    /// Whether this bundle is in a range returned by [`Bundle::vacant_behind`].
    pub(crate) fn is_among(self, vacant: &Range<Self>) -> bool {
        vacant.start < self && self < vacant.end
    }
}

/// Reads a row of sled, without looking into bundles or packs.
pub(crate) fn read_row(stored: &sled::Tree, key: &[u8]) -> Result<Option<IVec>, StoreError> {
    let value = stored.get(key).map_err(StoreError::Read)?;
    Ok(value.map(|value| to_plain(key, value)))
}

/// Writes a row without bundling it.
pub(crate) fn write_row(stored: &sled::Tree, (key, value): Write) -> Result<(), StoreError> {
    let written = match value {
        Some(value) => stored.insert(key, to_stored(key, value)),
        None => stored.remove(key),
    };
    written.map(drop).map_err(StoreError::Write)
}

fn decoded(value: &[u8]) -> BundleRecord {
    decode_among("bundles", value).unwrap_or_default()
}

/// Expands a bundle into its rows. Any other row is returned unchanged.
pub(crate) fn unbundled<B>((key, value): (B, B)) -> Vec<(B, B)>
where
    B: Deref<Target = [u8]> + From<Vec<u8>>,
{
    if key.first() != Some(&(Table::Bundles as u8)) {
        return vec![(key, value)];
    }
    let own = |(id, value): ([u8; 16], Vec<u8>)| (Table::Submissions.key(&id).into(), value.into());
    decoded(&value).rows.into_iter().map(own).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::database::rows::Rows;

    /// Generates keys for four bundles, with ids of another UUID version between and after them.
    fn key(number: u8) -> Vec<u8> {
        let mut id = [0; 16];
        (id[0], id[6], id[11]) = (
            number / 16,
            [0x70, 0x70, 0x50][usize::from(number % 3)],
            number,
        );
        Table::Submissions.key(&id)
    }

    fn open() -> (sled::Tree, Rows) {
        let db = sled::Config::new()
            .temporary(true)
            .open()
            .expect("it opens");
        let tree = db.open_tree("rows").expect("it opens");
        (tree.clone(), Rows::new(tree))
    }

    fn take_over(rows: &Rows) {
        rows.send();
        rows.store(|| Ok(())).expect("sled takes them");
    }

    #[test]
    fn consecutive_ids_share_rows_that_are_removed_with_the_last_id() {
        let (tree, rows) = open();
        let ids = Vec::from_iter((0..800).map(|_| uuid::Uuid::now_v7()));
        let all = |value: Option<Vec<u8>>| {
            let row = |id: &uuid::Uuid| (Table::Submissions.key(id.as_bytes()), value.clone());
            ids.iter().map(row).collect()
        };
        rows.put(all(Some(vec![7; 300])));
        take_over(&rows);
        assert!(tree.len() < 400, "{} rows", tree.len());
        assert_eq!(rows.stored().count(), 800);
        rows.put(all(None));
        take_over(&rows);
        assert!(tree.is_empty());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(80))]

        /// This must also hold when a round is applied twice, as after a crash.
        #[test]
        fn rows_read_as_they_were_written_in_whatever_form_sled_has_them(
            rounds in prop::collection::vec(
                (prop::collection::vec((0..32u8, prop::option::weighted(0.7, 0..1500usize)), 1..14), 1..3),
                1..10,
            ),
        ) {
            let (_, rows) = open();
            let mut expected = BTreeMap::new();
            for (round, (writes, times)) in (0u8..).zip(rounds) {
                let row = |(number, bytes): (u8, Option<usize>)| (key(number), bytes.map(|length| vec![round; length]));
                let writes = BTreeMap::from_iter(writes.into_iter().map(row));
                expected.extend(writes.clone());
                expected.retain(|_, value| value.is_some());
                for _ in 0..times {
                    rows.put(writes.clone());
                    take_over(&rows);
                    rows.forget().expect("sled is read");
                }
                for key in (0..32).map(key) {
                    let found = rows.get(&key).expect("it reads").map(|value| value.to_vec());
                    prop_assert_eq!(found, expected.get(&key).cloned().flatten());
                }
                let listed = rows.stored().map(|row| row.expect("it reads"));
                let listed = listed.map(|(key, value)| (key.to_vec(), Some(value.to_vec())));
                let mut last = BTreeMap::new();
                last.extend(listed);
                prop_assert_eq!(&last, &expected);
            }
        }
    }
}
