//! Compresses the values of submissions, verdicts and events on their way into sled. `rows.rs`
//! hides this, so the redo files, backups and snapshots have plain rows.
//!
//! A compressed value is [`MARKER`], the plain length in two bytes (little endian), and a raw
//! DEFLATE stream. Plain values of these tables begin with their version, which is far smaller.
//!
//! **Invariant**: a value that cannot be decompressed is returned as it is stored. Its reader then
//! reports it like any other unreadable row.

use std::cell::RefCell;
use std::collections::VecDeque;

use flate2::{Compress, Compression, Decompress, FlushCompress, FlushDecompress, Status};
use sled::IVec;

use crate::database::tables::Table;

const MARKER: u8 = 0xD1;
/// The tables whose values may be compressed.
const TABLES: [Table; 6] = [
    Table::Submissions,
    Table::Bundles,
    Table::Judgements,
    Table::Runs,
    Table::Events,
    Table::Packs,
];
/// Shorter values gain nothing.
const MIN_BYTES: usize = 128;
/// The fastest level that builds its own Huffman codes, on which source code depends.
const LEVEL: u32 = 2;
/// A scan reads a pack once for each of its rows, and the rows that they refer to in between.
const RECENT_VALUES: usize = 4;

/// A value that this thread has decompressed.
struct Recent {
    stored: IVec,
    plain: IVec,
}

// Creating the state of either direction costs more than processing a value.
thread_local! {
    static COMPRESSOR: RefCell<Compress> =
        RefCell::new(Compress::new(Compression::new(LEVEL), false));
    static DECOMPRESSOR: RefCell<Decompress> = RefCell::new(Decompress::new(false));
    static RECENT: RefCell<VecDeque<Recent>> = const { RefCell::new(VecDeque::new()) };
}

/// Returns what sled stores for a value.
pub(crate) fn to_stored(key: &[u8], value: &IVec) -> IVec {
    // A value that looks compressed would not be read back as it is.
    let is_required = is_compressed(key, value);
    if !is_required && (!may_be_compressed(key) || value.len() < MIN_BYTES) {
        return value.clone();
    }
    match compress(value) {
        Some(stored) if is_required || stored.len() <= value.len() / 8 * 7 => stored.into(),
        _ => value.clone(),
    }
}

/// Returns the value for what sled has stored.
pub(crate) fn to_plain(key: &[u8], stored: IVec) -> IVec {
    if !is_compressed(key, &stored) {
        return stored;
    }
    RECENT.with_borrow_mut(|recent| {
        let position = recent.iter().position(|value| value.stored == stored);
        let known = position.and_then(|position| recent.remove(position));
        let value = known.unwrap_or_else(|| Recent {
            plain: decompress(key, &stored).map_or_else(|| stored.clone(), IVec::from),
            stored,
        });
        let plain = value.plain.clone();
        recent.truncate(RECENT_VALUES - 1);
        recent.push_front(value);
        plain
    })
}

/// Returns `None` if the value is not compressed, or cannot be decompressed.
pub(crate) fn decompress(key: &[u8], stored: &[u8]) -> Option<Vec<u8>> {
    if !is_compressed(key, stored) {
        return None;
    }
    let (length, stream) = stored[1..].split_first_chunk()?;
    let length = usize::from(u16::from_le_bytes(*length));
    // The capacity limits the output. The spare room keeps the decoder in its fast loop.
    let mut plain = Vec::with_capacity(length + 512);
    let status = DECOMPRESSOR.with_borrow_mut(|state| {
        state.reset(false);
        state.decompress_vec(stream, &mut plain, FlushDecompress::Finish)
    });
    (status.ok()? == Status::StreamEnd && plain.len() == length).then_some(plain)
}

/// Returns `None` if the value is too long for the format.
fn compress(value: &[u8]) -> Option<Vec<u8>> {
    let length = u16::try_from(value.len()).ok()?;
    // This is enough for a value that does not compress at all.
    let mut stored = Vec::with_capacity(value.len() + value.len() / 8 + 64);
    stored.push(MARKER);
    stored.extend_from_slice(&length.to_le_bytes());
    let status = COMPRESSOR.with_borrow_mut(|state| {
        state.reset();
        state.compress_vec(value, &mut stored, FlushCompress::Finish)
    });
    (status.ok()? == Status::StreamEnd).then_some(stored)
}

fn may_be_compressed(key: &[u8]) -> bool {
    let is_own = |table: &Table| key.first() == Some(&(*table as u8));
    TABLES.iter().any(is_own)
}

fn is_compressed(key: &[u8], stored: &[u8]) -> bool {
    stored.first() == Some(&MARKER) && may_be_compressed(key)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const KEY: &[u8] = &[Table::Submissions as u8, 1];

    #[test]
    fn the_released_format_is_read() {
        let stored = [0xD1, 200, 0, 0x4B, 0x4C, 0x1C, 0x1E, 0, 0];
        assert_eq!(to_plain(KEY, IVec::from(&stored[..])), vec![b'a'; 200]);
    }

    #[test]
    fn only_the_listed_tables_are_compressed() {
        let text = IVec::from(&include_bytes!("compression.rs")[..2048]);
        let stored = to_stored(KEY, &text);
        assert!(stored.len() < 1200, "{} bytes", stored.len());
        let other = Table::Meta.key(b"row");
        assert_eq!(to_stored(&other, &text), text);
        assert_eq!(to_plain(&other, stored.clone()), stored);
    }

    #[test]
    fn a_cut_value_or_a_wrong_length_is_returned_as_stored() {
        let stored = to_stored(KEY, &IVec::from(vec![7; 3000]));
        let cut = (1..stored.len()).map(|end| stored[..end].to_vec());
        let lengths = [0, 2999, 3001, u16::MAX].map(u16::to_le_bytes);
        let wrong = lengths.map(|length| [&[MARKER], &length[..], &stored[3..]].concat());
        for damaged in cut.chain(wrong).map(IVec::from) {
            assert_eq!(to_plain(KEY, damaged.clone()), damaged);
        }
        assert_eq!(to_plain(KEY, stored), vec![7; 3000]);
    }

    proptest! {
        #[test]
        fn every_value_is_read_back(
            part in prop::collection::vec(any::<u8>(), 0..400),
            repeats in 1..300usize,
            layers in 0..3,
        ) {
            let mut value = IVec::from(part.repeat(repeats));
            // A value may itself be what another one is stored as.
            for _ in 0..layers {
                value = to_stored(KEY, &value);
            }
            prop_assert_eq!(to_plain(KEY, to_stored(KEY, &value)), value);
        }
    }
}
