//! Compares the map with that of the standard library.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::SharedMap;

fn is_balanced(map: &SharedMap<u8, u8>) -> bool {
    map.0.as_ref().is_none_or(|node| {
        let [left, right] = &node.children;
        left.height().abs_diff(right.height()) < 2 && is_balanced(left) && is_balanced(right)
    })
}

proptest! {
    #[test]
    fn shared_map_and_its_snapshots_behave_like_a_btree_map(
        steps in prop::collection::vec((0..60u8, prop::option::weighted(0.6, 0..3u8)), 0..150),
    ) {
        let mut map = SharedMap::default();
        let mut plain = BTreeMap::new();
        let mut versions = vec![];
        for (key, value) in steps {
            match value {
                Some(value) => assert_eq!(map.insert(key, value), plain.insert(key, value)),
                None => assert_eq!(map.remove(&key), plain.remove(&key)),
            }
            assert!(is_balanced(&map));
            assert!(map.iter_after(Some(&key)).eq(plain.range(key + 1..)));
            assert_eq!(map.last_key(), plain.keys().next_back());
            versions.push((map.clone(), plain.clone()));
        }
        for (old, old_plain) in &versions {
            let expected = (0..60).map(|key| (key, [old_plain.get(&key), plain.get(&key)]));
            let found = map.differences(old, u8::eq).map(|(key, values)| (*key, values));
            assert!(found.eq(expected.filter(|(_, [had, has])| had != has)));
        }
    }
}

#[test]
fn comparing_two_versions_visits_few_entries() {
    let mut map = SharedMap::default();
    for key in 0..30_000 {
        map.insert(key * 2, ());
    }
    for key in (0..60_000).step_by(998) {
        let old = map.clone();
        map.remove(&key);
        map.insert(key / 4 * 2 + 1, ());
        let visited = map.differences(&old, |(), ()| false).count();
        assert!((2..100).contains(&visited), "{visited}");
    }
}
