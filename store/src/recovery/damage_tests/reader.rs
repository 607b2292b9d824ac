//! The reader of sled's files against sled itself, and simulated power cuts.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use super::fixture::{Random, advance_snapshot, copy};
use crate::database::Database;
use crate::database::checkpoint::Checkpoint;
use crate::database::sled_files::{Log, Pages, Tree, page_changes};
use crate::database::tables::{Table, Writes};
use crate::recovery::offline::OfflineDatabase;

pub(super) type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

/// Commits a run of neighbouring rows, or their removal, so that leaves split and merge.
pub(super) fn churn(
    database: &Database,
    expected: &mut Rows,
    random: &mut Random,
    value_bytes: usize,
) {
    let first = random.below(1500);
    let removes = random.below(3) == 0;
    let mut writes = Writes::new();
    for n in first..first + if removes { 90 } else { 30 } {
        let key = Table::Notes.key(&n.to_be_bytes());
        let value = format!("{n:0width$}", width = random.below(value_bytes)).into_bytes();
        expected.remove(&key);
        expected.extend((!removes).then(|| (key.clone(), value.clone())));
        writes.insert(key, (!removes).then_some(value));
    }
    database.write(&mut writes).unwrap();
    database.publish(writes, || ()).unwrap();
}

pub(super) fn assert_readable(dir: &Path, expected: &Rows, context: &str) {
    let offline = OfflineDatabase::read(dir, &()).unwrap();
    assert_eq!(offline.damage, Vec::<String>::new(), "{context}");
    let found: Rows = offline.table(Table::Notes).map(Result::unwrap).collect();
    assert!(found == *expected, "{context}: the reader has other rows");
    let database =
        Database::open(dir, 1 << 20).unwrap_or_else(|error| panic!("{context}: {error}"));
    let rows = database.prefix(Table::Notes, &[]).map(Result::unwrap);
    let found: Rows = rows
        .map(|(key, value)| (Table::Notes.key(&key), value.to_vec()))
        .collect();
    assert!(found == *expected, "{context}: sled has other rows");
}

#[test]
fn the_reader_agrees_with_sled_after_splits_merges_blobs_and_reused_segments() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("store");
    let mut expected = Rows::new();
    let mut random = Random(1);
    let mut has_blob = false;
    let mut has_reused_segment = false;
    for round in 0..4 {
        let database = Database::open(&path, 1 << 20).unwrap();
        for _ in 0..60 {
            churn(&database, &mut expected, &mut random, 3000);
            database.settle_when_due(200 << 10).unwrap();
        }
        for _ in 0..4 {
            churn(&database, &mut expected, &mut random, 40_000);
        }
        database.settle().unwrap();
        churn(&database, &mut expected, &mut random, 3000);
        drop(database);
        has_blob |= fs::read_dir(path.join("blobs")).unwrap().next().is_some();
        let segments = Log::open(&path).unwrap().segments;
        has_reused_segment |= !segments.values().map(|segment| segment.offset).is_sorted();
        assert_readable(&path, &expected, &format!("round {round}"));
    }
    assert!(has_blob && has_reused_segment);
}

/// A split takes the id of a page that a merge has freed. If the log ends in the middle of the
/// split, the new page must not pass for the child that its parent once had.
#[test]
fn log_cut_during_a_page_split_or_merge_leaves_all_pages_reachable() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("store");
    // Each opening makes the ids of freed pages available again.
    for (numbers, keeps) in [(0..100_u32, true), (20..70, false), (100..150, true)] {
        let database = Database::open(&path, 1 << 20).unwrap();
        let row = |n: u32| (Table::Notes.key(&n.to_be_bytes()), keeps.then(|| vec![1]));
        let mut writes: Writes = numbers.map(row).collect();
        database.write(&mut writes).unwrap();
        database.publish(writes, || ()).unwrap();
        database.settle().unwrap();
    }
    let log = Arc::new(Log::open(&path).unwrap());
    let ends = page_changes(&log);
    assert!(ends.len() > 40, "{}", ends.len());
    for end in ends {
        let tree = Tree::new(Pages::read(&log, end, |_, _| {}).unwrap()).unwrap();
        assert_eq!(tree.broken_links, 0, "the log ends at {end}");
    }
}

/// The power fails while sled takes over commits. Any of its new blocks may be on disk, and the
/// checkpoint may be as old as its last sync.
#[test]
fn a_power_cut_is_not_damage_and_loses_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let mut expected = Rows::new();
    let mut random = Random(2);
    let store = |round: u32| dir.path().join(round.to_string()).join("store");
    fs::create_dir(dir.path().join("0")).unwrap();
    for round in 0..40 {
        let path = store(round);
        let crashed = store(round + 1);
        let database = Database::open(&path, 1 << 20).unwrap();
        for _ in 0..4 {
            churn(&database, &mut expected, &mut random, 2000);
        }
        database.settle().unwrap();
        if round % 2 == 1 {
            churn(&database, &mut expected, &mut random, 2000);
            advance_snapshot(&database);
        }
        let synced = fs::read(Checkpoint::path(&path)).unwrap();
        churn(&database, &mut expected, &mut random, 2000);
        copy(path.parent().unwrap(), crashed.parent().unwrap());
        database.settle().unwrap();
        drop(database);
        let mut torn = fs::read(crashed.join("db")).unwrap();
        for (index, block) in fs::read(path.join("db")).unwrap().chunks(4096).enumerate() {
            let range = index * 4096..index * 4096 + block.len();
            if random.below(4) > 0 {
                torn.resize(torn.len().max(range.end), 0);
                torn[range].copy_from_slice(block);
            }
        }
        fs::write(crashed.join("db"), torn).unwrap();
        if random.below(2) == 0 {
            fs::write(Checkpoint::path(&crashed), synced).unwrap();
        }
        assert_readable(&crashed, &expected, &format!("round {round}"));
        fs::remove_dir_all(path.parent().unwrap()).unwrap();
    }
}
