//! Packs hold several small rows in one sled row: the verdict, runs and topics of one submission,
//! or consecutive events. sled needs memory and startup time for each of its rows, and every
//! testcase would add three. `rows.rs` hides this from other modules and from exports.
//!
//! **Invariants**: a key determines the only pack that can contain it, and within a table the packs
//! sort like their keys. A row is either in its pack or stored alone. It moves between the two only
//! while it is written, so the redo files complete a move that a crash interrupts.

use std::collections::BTreeMap;
use std::ops::{Bound, Deref, RangeBounds};

use sled::IVec;

use crate::StoreError;
use crate::database::tables::Table;
use crate::schema::bundles::{Write, read_row, unbundled, write_row};
use crate::schema::codec::CodecError;
use crate::schema::compression::{decompress, to_plain};

/// The first byte of a pack. Each row follows as the length of its key (one byte), the length of
/// its value (two bytes, little endian), the key and the value.
const VERSION: u8 = 1;
/// A leaf of 16 such packs stays below the size at which sled gives a page a file of its own.
const PACK_BYTES: usize = 6000;
/// A larger row is stored alone.
const MAX_VALUE_BYTES: usize = 1024;
/// Clears the bits in which the numbers of a pack's 32 events differ.
const EVENTS_MASK: u8 = !31;

/// The tables that have packs, and the length of their prefixed keys.
pub(crate) const TABLES: [(Table, usize); 4] = [
    (Table::Judgements, 21),
    (Table::Runs, 25),
    (Table::Events, 9),
    (Table::Topics, 25),
];

/// A prefixed key and its value.
type Row<'a> = (&'a [u8], &'a [u8]);
type Bounds<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// Returns the key of the pack that could contain this key.
pub(crate) fn pack_of(key: &[u8]) -> Option<Vec<u8>> {
    let fits = |(table, length): &(Table, usize)| key.len() == *length && key[0] == *table as u8;
    TABLES.iter().any(fits).then(|| position(key[0], &key[1..]))
}

/// Maps any key of a table to a place among the packs, and preserves the order.
fn position(table: u8, key: &[u8]) -> Vec<u8> {
    let is_event = table == Table::Events as u8;
    let shared = key.len().min(if is_event { 8 } else { 16 });
    let mut pack = [&[Table::Packs as u8, is_event.into()], &key[..shared]].concat();
    if is_event && shared == 8 {
        pack[9] &= EVENTS_MASK;
    }
    pack
}

/// Returns the rows of a pack in key order.
fn parse(pack: &[u8]) -> Result<Vec<Row<'_>>, CodecError> {
    let short = || CodecError::Short(pack.len());
    let (&version, mut rest) = pack.split_first().ok_or_else(short)?;
    if version != VERSION {
        return Err(CodecError::Version(version));
    }
    let mut rows = Vec::with_capacity(32);
    while !rest.is_empty() {
        let (&[key, low, high], after) = rest.split_first_chunk().ok_or_else(short)?;
        let length = usize::from(key) + usize::from(u16::from_le_bytes([low, high]));
        let (row, after) = after.split_at_checked(length).ok_or_else(short)?;
        rows.push(row.split_at(key.into()));
        rest = after;
    }
    Ok(rows)
}

/// Returns the value of a key, from `pack` or from its own row.
pub(crate) fn get(
    stored: &sled::Tree,
    pack: &[u8],
    key: &[u8],
) -> Result<Option<IVec>, StoreError> {
    if let Some(pack) = read_row(stored, pack)?
        && let Some((_, value)) = parse(&pack)?.into_iter().find(|row| row.0 == key)
    {
        return Ok(Some(value.into()));
    }
    read_row(stored, key)
}

/// Returns the first or the last packed row within a range of one table.
pub(crate) fn outermost(
    stored: &sled::Tree,
    bounds: Bounds,
    is_last: bool,
) -> Result<Option<(Vec<u8>, IVec)>, StoreError> {
    use Bound::{Excluded, Included};
    let (Included([table, first @ ..]) | Excluded([table, first @ ..])) = bounds.0 else {
        return Ok(None);
    };
    if !TABLES.iter().any(|(packed, _)| *packed as u8 == *table) {
        return Ok(None);
    }
    let last = match bounds.1 {
        Included([same, last @ ..]) | Excluded([same, last @ ..]) if same == table => last,
        _ => &[u8::MAX; 16][..],
    };
    let mut packs = stored.range(position(*table, first)..=position(*table, last));
    while let Some(pack) = if is_last {
        packs.next_back()
    } else {
        packs.next()
    } {
        let (key, pack) = pack.map_err(StoreError::Read)?;
        let pack = to_plain(&key, pack);
        let rows = parse(&pack)?.into_iter();
        let mut rows = rows.filter(|(key, _)| RangeBounds::<[u8]>::contains(&bounds, *key));
        if let Some((key, value)) = if is_last {
            rows.next_back()
        } else {
            rows.next()
        } {
            return Ok(Some((key.to_vec(), value.into())));
        }
    }
    Ok(None)
}

/// Splits writes into those of each pack, and the others.
pub(crate) fn sort_out<'a>(
    writes: impl Iterator<Item = Write<'a>>,
) -> (BTreeMap<Vec<u8>, Vec<Write<'a>>>, Vec<Write<'a>>) {
    let mut packs = BTreeMap::<_, Vec<_>>::new();
    let mut others = Vec::new();
    for write in writes {
        match pack_of(write.0) {
            Some(pack) => packs.entry(pack).or_default().push(write),
            None => others.push(write),
        }
    }
    (packs, others)
}

/// Writes rows that map to `pack`, and calls `written` with each row that sled has got.
pub(crate) fn write(
    stored: &sled::Tree,
    pack: &[u8],
    writes: &[Write],
    mut written: impl FnMut(&[Write]) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    let before = read_row(stored, pack)?;
    let rows = before.as_deref().map(parse).transpose()?;
    let mut rows = BTreeMap::from_iter(rows.unwrap_or_default());
    for (key, _) in writes {
        rows.remove(key);
    }
    let size = |key: &[u8], value: &[u8]| 3 + key.len() + value.len();
    let mut bytes: usize = rows.iter().map(|(key, value)| size(key, value)).sum();
    for &(key, mut alone) in writes {
        let fits = |value: &mut &IVec| {
            value.len() <= MAX_VALUE_BYTES && bytes + size(key, value) <= PACK_BYTES
        };
        if let Some(value) = alone.take_if(fits) {
            bytes += size(key, value);
            rows.insert(key, &value[..]);
        }
        // sled writes nothing to remove a row that it does not have.
        write_row(stored, (key, alone))?;
        written(&[(key, alone)])?;
    }
    let mut after = vec![VERSION];
    for (key, value) in &rows {
        after.push(key.len() as u8);
        after.extend_from_slice(&(value.len() as u16).to_le_bytes());
        after.extend_from_slice(key);
        after.extend_from_slice(value);
    }
    let after = (!rows.is_empty()).then(|| IVec::from(after));
    write_row(stored, (pack, after.as_ref()))?;
    written(&[(pack, after.as_ref())])
}

/// Decompresses a row of sled, and expands it into its rows if it is a pack or a bundle. A pack
/// that cannot be read is returned as one row.
pub(crate) fn expanded<B>((key, value): (B, B)) -> Vec<(B, B)>
where
    B: Deref<Target = [u8]> + From<Vec<u8>>,
{
    let value = decompress(&key, &value).map_or(value, B::from);
    if key.first() == Some(&(Table::Packs as u8))
        && let Ok(rows) = parse(&value)
    {
        let own = |(key, value): (&[u8], &[u8])| (key.to_vec().into(), value.to_vec().into());
        return rows.into_iter().map(own).collect();
    }
    unbundled((key, value))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::database::rows::Rows;

    fn open() -> (sled::Tree, Rows) {
        let db = sled::Config::new().temporary(true).open().unwrap();
        let tree = db.open_tree("rows").unwrap();
        (tree.clone(), Rows::new(tree))
    }

    /// Generates keys of all four tables, which fall into three packs for each.
    fn key(number: u8) -> Vec<u8> {
        let (table, length) = TABLES[usize::from(number % 4)];
        let mut key = table.key(&vec![0; length - 1]);
        (key[8], key[length - 1]) = (number / 32, number);
        key
    }

    #[test]
    fn packs_keep_their_layout_and_are_removed_with_their_last_row() {
        let (tree, rows) = open();
        rows.apply([(key(34), Some(vec![7, 8]))].into()).unwrap();
        let pack = tree.get([22, 1, 0, 0, 0, 0, 0, 0, 0, 32]).unwrap().unwrap();
        assert_eq!(pack, [1, 9, 2, 0, 5, 0, 0, 0, 0, 0, 0, 0, 34, 7, 8]);
        for (value, packs) in [(Some(vec![1; 80]), 6), (None, 0)] {
            rows.apply((0..96).map(|n| (key(n), value.clone())).collect())
                .unwrap();
            assert_eq!(tree.len(), packs);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(40))]

        /// A round may be applied twice, as after a crash.
        #[test]
        fn rows_read_the_same_whether_they_are_packed_or_not(
            of_older_version in prop::collection::vec(0..96u8, 0..30),
            rounds in prop::collection::vec(
                (prop::collection::vec((0..96u8, prop::option::weighted(0.7, 0..1300usize)), 1..60), 1..3),
                1..6,
            ),
            (from, length) in (0..96u8, 1..26usize),
        ) {
            let (tree, rows) = open();
            let mut expected = BTreeMap::new();
            for key in of_older_version.into_iter().map(key) {
                tree.insert(&key, &[9]).unwrap();
                expected.insert(key, Some(vec![9]));
            }
            for (round, (writes, times)) in (0u8..).zip(rounds) {
                let row = |(n, bytes): (u8, Option<usize>)| (key(n), bytes.map(|length| vec![round; length]));
                let writes = BTreeMap::from_iter(writes.into_iter().map(row));
                expected.extend(writes.clone());
                for _ in 0..times {
                    rows.put(writes.clone());
                    rows.send();
                    rows.store(|| Ok(())).unwrap();
                    rows.forget().unwrap();
                }
            }
            for (key, value) in &expected {
                prop_assert_eq!(&rows.get(key).unwrap().map(|value| value.to_vec()), value);
            }
            expected.retain(|_, value| value.is_some());
            prop_assert_eq!(rows.stored().count(), expected.len());
            let middle = Vec::from_iter(key(from).into_iter().take(length));
            for (first, end) in [(vec![middle[0]], middle.clone()), (middle.clone(), vec![middle[0] + 1])] {
                let wanted = expected.range(first.clone()..end.clone());
                let wanted = wanted.map(|(key, value)| (key[1..].to_vec(), IVec::from(value.clone().unwrap())));
                let found = || rows.between(Bound::Included(first.clone()), Bound::Excluded(end.clone()));
                prop_assert!(found().map(Result::unwrap).eq(wanted.clone()));
                prop_assert!(found().rev().map(Result::unwrap).eq(wanted.rev()));
            }
        }
    }
}
