//! Compaction of a store that is in use. The tests of the whole program have the crashes.

use std::assert_matches;
use std::cell::Cell;

use judging::events::Event;
use judging::ids::Timestamp;
use judging::verdicts::Verdict;

use super::*;
use crate::event_log::EventLog;
use crate::samples::{judged_event, nth_submission_id, submission, submission_accepted_event};
use crate::tests::{open, temporary};
use crate::{StoppedStore, SubmissionFilter};

struct OnProgress<F>(F);

impl<F: Fn(&str)> Progress for OnProgress<F> {
    fn report(&self, step: &str, _: u64, _: Option<u64>) {
        self.0(step);
    }
}

fn append(store: &Store, events: Vec<Event>) {
    store
        .shared
        .enqueue(events)
        .unwrap()
        .blocking_recv()
        .unwrap()
        .unwrap();
}

#[tokio::test]
async fn space_is_returned_and_concurrent_commits_are_kept() {
    let (dir, store) = temporary();
    let large = |n| {
        let mut one = submission(n, "user");
        // Compression must not shrink it.
        let mut noise = blake3::Hasher::new().finalize_xof();
        one.files[0].content = vec![0; 3400];
        noise.fill(&mut one.files[0].content);
        [
            Event::SubmissionAccepted(Box::new(one)),
            judged_event(n, Verdict::Ac),
        ]
    };
    for first in (0..2000).step_by(100) {
        store
            .event_log()
            .append((first..first + 100).flat_map(large).collect())
            .await
            .unwrap();
    }
    while store.delete_before(Timestamp(1_001_950), 1000).await > 0 {}
    let mut count = 2000;
    let compacted = std::thread::scope(|scope| {
        let compaction = scope.spawn(|| store.compact(&()).unwrap());
        let writer = scope.spawn(|| {
            while !compaction.is_finished() && count < 2400 {
                append(
                    &store,
                    vec![
                        submission_accepted_event(count),
                        judged_event(count - 1, Verdict::Wa),
                    ],
                );
                count += 1;
            }
            compaction.join().unwrap()
        });
        writer.join().unwrap()
    });
    assert!(
        compacted.bytes_after < compacted.bytes_before / 2,
        "{compacted:?}"
    );
    store.close();
    let report = StoppedStore::lock(dir.path()).unwrap().check(&()).unwrap();
    assert_eq!(report.damage, [""; 0]);
    let listed = open(dir.path())
        .list_submissions(&SubmissionFilter::default(), None, usize::MAX)
        .unwrap();
    let listed = listed.items.iter().map(|view| view.submission.id);
    assert!(listed.eq((1950..count).rev().map(nth_submission_id)));
}

#[test]
fn rows_whose_deletion_is_not_settled_are_not_copied() {
    let (_dir, store) = temporary();
    let key = |n: u32| Table::Meta.key(&n.to_be_bytes());
    let rows = (0..2000).map(|n| (key(n), Some(vec![1_u8; 3000])));
    let mut deletions = (1..2000).map(|n| (key(n), None)).collect();
    let deleted = store.shared.with(|db| {
        db.load(rows.collect())?;
        db.write(&mut deletions)?;
        db.publish(deletions, || ())
    });
    deleted.unwrap();
    let compacted = store.compact(&()).unwrap();
    assert!(compacted.bytes_after < 3_000_000, "{compacted:?}");
    let has_row = |n| {
        store
            .shared
            .with(|db| db.get_full(&key(n)))
            .unwrap()
            .is_some()
    };
    assert!((0..2000).filter(|n| has_row(*n)).eq([0]));
}

#[test]
fn a_compaction_waits_for_an_export_and_refuses_a_second_one() {
    let (_dir, store) = temporary();
    let changes = new_changes(&store.shared).unwrap();
    store
        .shared
        .with(|db| db.copy_commits_to(&changes))
        .unwrap();
    let export = Cell::new(Some(changes));
    let reports = Cell::new(0);
    let progress = OnProgress(|_: &str| {
        assert_matches!(store.compact(&()), Err(StoreError::Compaction(_)));
        reports.set(reports.get() + 1);
        append(&store, vec![submission_accepted_event(reports.get())]);
        if reports.get() == 4 {
            export.set(None);
        }
    });
    store.compact(&progress).unwrap();
    assert!((1..=4).all(|n| store.has_submission(nth_submission_id(n)).unwrap()));
}

#[test]
fn a_store_is_worth_compacting_once_after_it_has_halved() {
    let (_dir, store) = temporary();
    for (submissions, peak, expected) in [
        (0, 9_999, false),
        (20_000, 39_000, false),
        (20_000, 40_000, true),
    ] {
        let counts = encode(&IndexedRecord {
            seq: 0,
            submissions,
            peak,
        })
        .unwrap();
        let writes = [(Table::Meta.key(keys::INDEXED), Some(counts))];
        store.shared.with(|db| db.commit(writes.into())).unwrap();
        assert_eq!(store.is_worth_compacting().unwrap(), expected);
    }
    store.compact(&()).unwrap();
    assert!(!store.is_worth_compacting().unwrap());
}

#[test]
fn a_file_counts_as_sparse_at_five_times_the_size_of_its_rows() {
    let (_dir, store) = temporary();
    let row = |n: u32| (Table::Meta.key(&n.to_be_bytes()), Some(vec![1_u8; 3000]));
    let rows = (0..1000).map(row).collect();
    store.shared.with(|db| db.load(rows)).unwrap();
    assert!(!store.fills_little_of(14_000_000).unwrap());
    assert!(store.fills_little_of(16_000_000).unwrap());
}
