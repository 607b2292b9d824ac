//! Remembers which segments of sled's file have been free since it was last opened. sled fills them
//! with zeros then, which would otherwise look like damage and make each start check the whole
//! database.
//!
//! **Invariant**: a missing, outdated or damaged list only causes that check.

use std::collections::{BTreeSet, HashSet};
use std::fs::File;
use std::path::Path;
use std::{fs, io};

use crate::database::sled_files::{Log, SEGMENT_BYTES, has_segment_header};

/// A position in sled's log and the offsets of the segments that were blank when the log ended
/// there, each in 8 bytes, and then their CRC-32.
const FILE: &str = "free-segments";

/// The blank segments of an open database.
pub(crate) struct FreeSegments {
    offsets: BTreeSet<u64>,
    /// The number of the segment in which the log ended when the file was written.
    saved_in: Option<u64>,
}

impl FreeSegments {
    /// Finds those of a database that has passed its inspection, and that sled has just opened.
    pub(crate) fn find(dir: &Path) -> io::Result<Self> {
        Ok(Self {
            offsets: BTreeSet::from_iter(Log::open(dir)?.blank_segments),
            saved_in: None,
        })
    }

    /// Brings the file up to date. The log in `data` is durable and ends at `position`.
    pub(crate) fn save(&mut self, dir: &Path, data: &File, position: u64) -> io::Result<()> {
        // The position after a full segment is in one that sled has not written yet.
        let number = position.saturating_sub(1) / SEGMENT_BYTES;
        let is_current = |saved_in| saved_in == number || self.offsets.is_empty();
        if self.saved_in.is_some_and(is_current) {
            return Ok(());
        }
        self.saved_in = Some(number);
        // sled always takes the first free segment.
        while let Some(&first) = self.offsets.first()
            && has_segment_header(data, first)?
        {
            self.offsets.remove(&first);
        }
        let numbers = [position].into_iter().chain(self.offsets.iter().copied());
        let mut bytes = Vec::from_iter(numbers.flat_map(u64::to_le_bytes));
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        fs::write(dir.join(FILE), bytes)
    }
}

/// Whether no blank segment can have held rows: each is in the list, and all segments that were
/// written since the list are there.
pub(crate) fn explain_blanks(dir: &Path, log: &Log) -> bool {
    let (position, free) = load(dir).unwrap_or_default();
    let first = position / SEGMENT_BYTES;
    let mut later = log.segments.range(first..).zip(first..);
    let is_complete = later.all(|((number, _), expected)| *number == expected);
    log.blank_segments
        .iter()
        .all(|offset| is_complete && free.contains(offset))
}

fn load(dir: &Path) -> Option<(u64, HashSet<u64>)> {
    let bytes = fs::read(dir.join(FILE)).ok()?;
    let (content, checksum) = bytes.split_last_chunk()?;
    let mut numbers = content
        .as_chunks()
        .0
        .iter()
        .copied()
        .map(u64::from_le_bytes);
    let position = numbers.next()?;
    let is_intact = crc32fast::hash(content).to_le_bytes() == *checksum;
    is_intact.then(|| (position, numbers.collect()))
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
        let file = File::options().write(true).open(path.join("db")).unwrap();
        file.write_all_at(&vec![0; SEGMENT_BYTES as usize], used)
            .unwrap();
        assert!(Inspection::of(&path).unwrap().needs_full_check);
    }

    /// A server writes the same pages again and again, and so reuses the segments that it has just
    /// written while others stay blank.
    #[test]
    fn reusing_recent_segments_causes_no_full_check() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("store");
        let open = || Database::open(&path, 1 << 20).unwrap();
        let write = |database: &Database, numbers: std::ops::Range<u32>, value: Option<u8>| {
            let key = |number: u32| Table::Notes.key(&number.to_be_bytes());
            let rows = numbers.map(|number| (key(number), value.map(|byte| vec![byte; 3000])));
            database.load(rows.collect()).unwrap();
            await_deferred_work();
        };
        let database = open();
        write(&database, 0..6000, Some(1));
        write(&database, 0..5500, None);
        drop(database);
        let database = open();
        let blank_at_start = Log::open(&path).unwrap().blank_segments;
        let first = database.disk().log_position() / SEGMENT_BYTES;
        let has_reused_one = |round| {
            write(&database, 0..20, Some(round));
            let segments = Log::open(&path).unwrap().segments;
            let mut later = segments.range(first..).zip(first..);
            later.any(|((number, _), expected)| *number != expected)
        };
        assert!((0..=u8::MAX).any(has_reused_one));
        write(&database, 0..200, Some(1));
        drop(database);
        let found = Inspection::of(&path).unwrap();
        assert!(!found.log.blank_segments.is_empty());
        assert!(explain_blanks(&path, &found.log));

        // A segment that has been used since the start is no longer excused.
        let mut used = blank_at_start.into_iter();
        let used = used.rfind(|offset| !found.log.blank_segments.contains(offset));
        let file = File::options().write(true).open(path.join("db")).unwrap();
        file.write_all_at(&vec![0; SEGMENT_BYTES as usize], used.unwrap())
            .unwrap();
        assert!(!explain_blanks(&path, &Log::open(&path).unwrap()));
    }

    /// Waits until the work that sled has deferred so far is done. sled frees a segment only after
    /// that, and a thread of any other test can hold it up while the blank segments are used up.
    fn await_deferred_work() {
        let (sender, done) = std::sync::mpsc::channel();
        sled::crossbeam_pin().defer(move || sender.send(()));
        while done.try_recv().is_err() {
            sled::crossbeam_pin().flush();
            std::thread::yield_now();
        }
    }
}
