//! Remembers which segments of sled's file were free when it was last opened. sled fills them with
//! zeros then, which would otherwise look like damage and make each start check the whole database.
//!
//! **Invariant**: a missing, outdated or damaged list only causes that check.

use std::collections::HashSet;
use std::path::Path;
use std::{fs, io};

use crate::database::sled_files::{Log, SEGMENT_BYTES};

/// The position of sled's snapshot and the offsets, each in 8 bytes, and then their CRC-32.
const FILE: &str = "free-segments";

/// Saves the list for a database that has passed its inspection, and that sled has just opened.
pub(crate) fn save(dir: &Path, snapshot: u64) -> io::Result<()> {
    let numbers = [snapshot].into_iter().chain(Log::open(dir)?.blank_segments);
    let mut bytes = Vec::from_iter(numbers.flat_map(u64::to_le_bytes));
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    fs::write(dir.join(FILE), bytes)
}

/// Whether no blank segment can have held rows: each was free at the snapshot, and all segments
/// that were written since then are there.
pub(crate) fn explain_blanks(dir: &Path, log: &Log, snapshot: u64) -> bool {
    let free = load(dir, snapshot).unwrap_or_default();
    let first = snapshot / SEGMENT_BYTES;
    let mut later = log.segments.range(first..).zip(first..);
    let is_complete = later.all(|((number, _), expected)| *number == expected);
    log.blank_segments
        .iter()
        .all(|it| is_complete && free.contains(it))
}

fn load(dir: &Path, snapshot: u64) -> Option<HashSet<u64>> {
    let bytes = fs::read(dir.join(FILE)).ok()?;
    let (content, checksum) = bytes.split_last_chunk()?;
    let mut numbers = content
        .as_chunks()
        .0
        .iter()
        .copied()
        .map(u64::from_le_bytes);
    let is_intact = crc32fast::hash(content).to_le_bytes() == *checksum;
    (is_intact && numbers.next()? == snapshot).then(|| numbers.collect())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;
    use crate::database::Database;
    use crate::database::inspection::Inspection;
    use crate::database::tables::Table;

    #[test]
    fn only_a_segment_that_sled_did_not_blank_causes_a_full_check() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("store");
        let open = || Database::open(&path, 1 << 20).unwrap();
        let database = open();
        for (numbers, keeps) in [(0..900_u32, true), (100..800, false)] {
            let row = |n: u32| {
                (
                    Table::Notes.key(&n.to_be_bytes()),
                    keeps.then(|| vec![1; 3000]),
                )
            };
            database.load(numbers.map(row).collect()).unwrap();
        }
        drop(database);
        drop(open());
        let found = Inspection::of(&path).unwrap();
        assert!(!found.log.blank_segments.is_empty());
        assert!(!found.needs_full_check);
        let used = found.log.segments.values().next().unwrap().offset;
        let file = fs::File::options()
            .write(true)
            .open(path.join("db"))
            .unwrap();
        file.write_all_at(&vec![0; SEGMENT_BYTES as usize], used)
            .unwrap();
        assert!(Inspection::of(&path).unwrap().needs_full_check);
    }
}
