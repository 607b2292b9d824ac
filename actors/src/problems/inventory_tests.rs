//! Tests that merging the same inventories in any order gives the same result.

use proptest::prelude::*;

use super::*;

fn entry(problem: u8, version: u8, at: i64, fate: VersionState) -> Entry {
    Entry {
        problem: ProblemId(format!("p{problem}")),
        hash: ContentHash([version; 32]),
        mark: VersionMark {
            at: Timestamp(at),
            number: 0,
            fate,
        },
    }
}

fn inventory(entries: &[Entry]) -> Inventory {
    entries.to_vec().into()
}

/// Merges `other` into a copy of `own`.
fn merged(own: &Inventory, other: &Inventory) -> Inventory {
    let mut own = own.clone();
    let news: Vec<Entry> = other.entries_newer_than(&own).collect();
    news.iter().for_each(|entry| own.record(entry));
    own
}

#[test]
fn latest_upload_is_active_until_it_is_deleted() {
    use VersionState::{Deleted, Uploaded};
    let check = |entries: &[Entry], expected: &[u8]| {
        let versions = inventory(entries).versions(&"p0".into());
        let expected: Vec<_> = expected
            .iter()
            .map(|byte| ContentHash([*byte; 32]))
            .collect();
        assert_eq!(versions, expected, "{entries:?}");
    };
    let first = entry(0, 1, 10, Uploaded);
    let second = entry(0, 2, 20, Uploaded);
    check(&[], &[]);
    check(&[first.clone(), second.clone()], &[2, 1]);
    let again = entry(0, 1, 30, Uploaded);
    check(&[first.clone(), second.clone(), again], &[1, 2]);
    let gone = entry(0, 2, 30, Deleted);
    check(&[first.clone(), second.clone(), gone.clone()], &[1]);
    check(&[first.clone(), gone, entry(0, 2, 31, Uploaded)], &[2, 1]);
    // Simultaneous operations at two gateways resolve the same way everywhere, and nothing is lost.
    check(&[first.clone(), entry(0, 2, 10, Uploaded)], &[2, 1]);
    check(&[first, entry(0, 1, 10, Deleted)], &[1]);
}

#[test]
fn inventory_keeps_all_uploads_and_only_recent_deletions() {
    let mut known = inventory(&[
        entry(0, 1, 5, VersionState::Deleted),
        entry(0, 2, 1, VersionState::Uploaded),
        entry(1, 1, 4, VersionState::Deleted),
        entry(2, 1, 6, VersionState::Deleted),
    ]);
    known.forget_deletions(3);
    assert_eq!(known.entries().count(), 4);
    known.forget_deletions(2);
    let left = inventory(&[
        entry(0, 1, 5, VersionState::Deleted),
        entry(0, 2, 1, VersionState::Uploaded),
        entry(2, 1, 6, VersionState::Deleted),
    ]);
    assert_eq!(known, left);
}

#[test]
fn inventory_is_serialized_as_a_list() {
    let known = inventory(&[
        entry(0, 1, 5, VersionState::Deleted),
        entry(1, 2, 7, VersionState::Uploaded),
    ]);
    let text = serde_json::to_string(&known).unwrap();
    let first = format!(
        r#"[{{"problem":"p0","hash":"{}","at":5,"number":0,"fate":"deleted"}},"#,
        "01".repeat(32)
    );
    assert!(text.starts_with(&first), "{text}");
    assert_eq!(serde_json::from_str::<Inventory>(&text).unwrap(), known);
}

/// Uses few problems, versions and times, so that they collide.
fn anything() -> impl Strategy<Value = Inventory> {
    let fate = prop_oneof![Just(VersionState::Uploaded), Just(VersionState::Deleted)];
    let entry = (0..3u8, 0..3u8, 0..6i64, 0..2u64, fate).prop_map(
        |(problem, version, at, number, fate)| {
            let mut entry = entry(problem, version, at, fate);
            entry.mark.number = number;
            entry
        },
    );
    prop::collection::vec(entry, 0..12).prop_map(Inventory::from)
}

proptest! {
    #[test]
    fn merging_inventories_is_commutative_associative_and_idempotent(a in anything(), b in anything(), c in anything()) {
        let all = merged(&merged(&a, &b), &c);
        prop_assert_eq!(&all, &merged(&a, &merged(&b, &c)), "in other company");
        prop_assert_eq!(&all, &merged(&merged(&c, &b), &a), "in another order");
        prop_assert_eq!(&all, &merged(&merged(&all, &b), &all), "again");
        prop_assert_eq!(all.entries_newer_than(&all).count(), 0);
        for one in [&a, &b, &c] {
            prop_assert_eq!(one.entries_newer_than(&all).count(), 0, "nothing was missed");
            prop_assert_eq!(one == &all, one.digest() == all.digest());
        }
    }

    #[test]
    fn merged_inventories_prune_the_same_deletions(a in anything(), b in anything(), max in 0..4usize) {
        let bounded = |mut known: Inventory| {
            known.forget_deletions(max);
            known
        };
        let (a, b) = (bounded(a), bounded(b));
        let one = bounded(merged(&a, &b));
        let other = bounded(merged(&b, &a));
        prop_assert_eq!(&one, &other);
        prop_assert!(one.deletions().count() <= max);
        prop_assert_eq!(&one, &bounded(merged(&one, &other)), "and go on so");
    }
}

#[test]
fn an_older_gateway_neither_displaces_nor_deletes_a_committed_version() {
    let mut committed = entry(0, 1, 5, VersionState::Uploaded);
    committed.mark.number = VersionMark::COMMITTED_MARK_NUMBER;
    let upload = entry(0, 2, 8, VersionState::Uploaded);
    let expected = [committed.hash, upload.hash];
    let all = inventory(&[committed, upload, entry(0, 1, 9, VersionState::Deleted)]);
    assert_eq!(all.versions(&"p0".into()), expected);
}
