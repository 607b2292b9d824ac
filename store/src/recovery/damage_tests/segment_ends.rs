//! Writes that end close to the end of a segment, followed by a snapshot and a crash.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use super::fixture::{Random, copy};
use super::reader::{Rows, assert_readable, churn};
use crate::database::Database;
use crate::database::replay_limit::advance;
use crate::database::sled_files::{Log, SEGMENT_BYTES, end_of_last_change};
use crate::database::tables::{Table, Writes};

/// The lengths of values for which sled's integers have one size, so that a write's size is known.
const EXACT_LENGTHS: std::ops::RangeInclusive<u64> = 300..=2200;

/// A running database, and the rows that it must have.
struct Run {
    dir: tempfile::TempDir,
    database: Database,
    expected: Rows,
    random: Random,
    /// The bytes of log that the last small commit took beside its value.
    overhead: u64,
}

impl Run {
    /// Starts with blank segments, as a server does after it has deleted old data.
    fn with_blank_segments() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let database = Database::open(&store(dir.path()), 1 << 20).unwrap();
        let key = |number: u32| Table::Cursors.key(&number.to_be_bytes());
        let rows = (0..900).map(|number| (key(number), Some(vec![1; 3000])));
        database.load(rows.collect()).unwrap();
        let removals = (0..900).map(|number| (key(number), None));
        database.load(removals.collect()).unwrap();
        let run = Self {
            dir,
            database,
            expected: Rows::new(),
            random: Random(1),
            overhead: 0,
        };
        run.killed_and_restarted("the first restart")
    }

    fn log(&self) -> Log {
        Log::open(&store(self.dir.path())).unwrap()
    }

    fn position(&self) -> u64 {
        self.database.disk().log_position()
    }

    /// Commits and settles one value. Returns how much the log has grown.
    fn write(&mut self, length: u64) -> u64 {
        let before = self.position();
        let value = vec![7; length as usize];
        let mut writes = Writes::from([(Table::Meta.key(b"probe"), Some(value))]);
        self.database.write(&mut writes).unwrap();
        self.database.publish(writes, || ()).unwrap();
        self.database.settle().unwrap();
        self.position() - before
    }

    /// Writes until a settling ends `gap` bytes before the end of a segment. sled sometimes writes
    /// a whole page instead of a row, so this can take several segments.
    fn write_up_to(&mut self, gap: u64) {
        for _ in 0..2000 {
            let target = (self.position() / SEGMENT_BYTES + 1) * SEGMENT_BYTES - gap;
            let length = target.saturating_sub(self.position() + self.overhead);
            if EXACT_LENGTHS.contains(&length) {
                self.write(length);
                if end_of_last_change(&self.log()) == target {
                    return;
                }
                continue;
            }
            let length = (length / 3).clamp(*EXACT_LENGTHS.start(), 40_000);
            let overhead = self.write(length).saturating_sub(length);
            if EXACT_LENGTHS.contains(&length) && overhead < 200 {
                self.overhead = overhead;
            }
        }
        panic!("no write has ended {gap} bytes before the end of a segment");
    }

    /// Adds rows to the next segment. Returns whether that was blank.
    fn continue_in_next_segment(&mut self) -> bool {
        let blank = self.log().blank_segments;
        for _ in 0..3 {
            churn(&self.database, &mut self.expected, &mut self.random, 100);
            self.database.settle().unwrap();
        }
        let (_, newest) = self.log().segments.pop_last().unwrap();
        blank.contains(&newest.offset)
    }

    fn advance_snapshot(&self) {
        let disk = self.database.disk();
        let end = disk.before_last_commit.load(Ordering::Acquire);
        advance(disk, end, &|| false).unwrap();
    }

    /// Continues with the files as `kill -9` leaves them, after comparing all rows.
    fn killed_and_restarted(self, context: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        copy(self.dir.path(), dir.path());
        assert_readable(&store(dir.path()), &self.expected, context);
        Self {
            database: Database::open(&store(dir.path()), 1 << 20).unwrap(),
            dir,
            ..self
        }
    }
}

fn store(data: &Path) -> PathBuf {
    data.join("store")
}

/// After such a write, the log's position is in a segment whose header sled has not written yet.
#[test]
fn a_write_that_ends_just_before_a_blank_segment_is_followed_by_a_complete_snapshot() {
    let mut run = Run::with_blank_segments();
    for _ in 0..20 {
        run.write_up_to(13);
        assert!(run.position().is_multiple_of(SEGMENT_BYTES));
        let was_blank = run.continue_in_next_segment();
        run.advance_snapshot();
        run = run.killed_and_restarted("13 bytes before the end");
        if was_blank {
            return;
        }
    }
    panic!("sled has never continued in a blank segment");
}

#[test]
fn a_crash_after_a_write_that_ends_at_any_offset_near_a_segment_end_loses_nothing() {
    let mut run = Run::with_blank_segments();
    let mut before_blank = 0;
    let mut before_reused = 0;
    for gap in 0..=40 {
        // sled reuses only the segments that it has freed since its start.
        for _ in 0..gap % 3 {
            run.write_up_to(100);
        }
        run.write_up_to(gap);
        match run.continue_in_next_segment() {
            true => before_blank += 1,
            false => before_reused += 1,
        }
        run.advance_snapshot();
        if gap % 2 == 1 {
            // This snapshot includes the segment that followed the write.
            run.write_up_to(gap);
            run.continue_in_next_segment();
            run.advance_snapshot();
        }
        run = run.killed_and_restarted(&format!("{gap} bytes before the end"));
    }
    assert!(
        before_blank >= 5 && before_reused >= 5,
        "{before_blank} blank and {before_reused} reused segments"
    );
}
