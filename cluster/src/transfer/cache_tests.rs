//! Tests the size limit, pinning, and recovery after a restart.

use std::assert_matches;
use std::time::SystemTime;

use std::time::Duration;

use super::super::entry::check_id;
use super::*;

struct Fixture {
    dir: tempfile::TempDir,
}

/// The size of an entry from [`Fixture::add`].
const BYTES: u64 = 5000;

impl Fixture {
    fn new() -> Self {
        Self {
            dir: tempfile::tempdir().unwrap(),
        }
    }

    fn open(&self, entries: u64) -> Cache {
        Cache::open(self.dir.path(), entries * BYTES).unwrap()
    }

    /// Adds a package whose content is `name`, as if it had been fetched.
    fn add(&self, cache: &Cache, name: &str) -> Result<Arc<Entry>, TransferError> {
        let mut reservation = cache.reserve()?;
        reservation.take(BYTES)?;
        fs::create_dir(reservation.files()).unwrap();
        fs::write(reservation.files().join("problem.yaml"), name).unwrap();
        let hash = packages::content_hash(&reservation.files()).unwrap();
        let measured = MeasuredLimits::for_all_languages(Duration::from_millis(1500));
        reservation.commit(hash, Some(measured))
    }

    fn on_disk(&self, dir: &str) -> usize {
        fs::read_dir(self.dir.path().join(dir)).unwrap().count()
    }
}

fn id(name: &str) -> ProblemId {
    ProblemId(name.to_owned())
}

#[test]
fn least_recently_used_package_is_evicted_unless_pinned() {
    let fixture = Fixture::new();
    let cache = fixture.open(3);
    let hash = |name| fixture.add(&cache, name).unwrap().hash;
    let a = hash("a");
    let b = hash("b");
    let c = hash("c");
    let used = cache.get(a).unwrap();
    drop(used);
    let d = hash("d");
    assert_eq!(
        [a, b, c, d].map(|hash| cache.has(hash)),
        [true, false, true, true]
    );
    let held: Vec<PinnedPackage> = [a, c]
        .into_iter()
        .map(|hash| cache.pin(cache.get(hash).unwrap(), &id("x")).unwrap())
        .collect();
    let e = hash("e");
    assert_eq!(
        [a, c, d, e].map(|hash| cache.has(hash)),
        [true, true, false, true]
    );
    let third = cache.pin(cache.get(e).unwrap(), &id("x")).unwrap();
    let clone = held[0].clone();
    let full = fixture.add(&cache, "f").unwrap_err();
    assert_matches!(
        full,
        TransferError::Full {
            limit_bytes: 15_000,
            pinned_bytes: 15_000,
            wanted_bytes: BYTES
        }
    );
    assert!(
        held.iter()
            .all(|package| package.path().join("problem.yaml").exists())
    );
    drop(held);
    fixture.add(&cache, "f").unwrap();
    assert!(cache.has(a) && cache.has(e), "a clone pins too");
    assert!(!cache.has(c));
    drop((third, clone));
    assert_eq!(
        (fixture.on_disk("packages"), fixture.on_disk("incoming")),
        (3, 0)
    );
}

#[test]
fn cached_package_can_be_pinned_under_any_valid_name() {
    let fixture = Fixture::new();
    let cache = fixture.open(1);
    let entry = fixture.add(&cache, "name: Sum\n").unwrap();
    for name in ["sum", "sum", "A+B (2024)"] {
        let pinned = cache.pin(Arc::clone(&entry), &id(name)).unwrap();
        assert!(pinned.path().ends_with(name));
        assert_eq!(
            fs::read_to_string(pinned.path().join("problem.yaml")).unwrap(),
            "name: Sum\n"
        );
        assert_eq!(pinned.measured_limits().unwrap().limit.as_millis(), 1500);
    }
    for name in ["", ".", "..", "../x", "a/b", "-x", "x\0", &"n".repeat(201)] {
        assert!(check_id(&id(name)).is_err(), "{name:?}");
    }
}

#[test]
fn uncommitted_reservation_leaves_no_files_and_frees_its_space() {
    let fixture = Fixture::new();
    let cache = fixture.open(2);
    let kept = fixture.add(&cache, "a").unwrap().hash;
    let mut reservation = cache.reserve().unwrap();
    reservation.take(BYTES).unwrap();
    fs::create_dir(reservation.files()).unwrap();
    drop(reservation);
    assert_eq!(fixture.on_disk("incoming"), 0);
    fixture.add(&cache, "b").unwrap();
    assert!(cache.has(kept), "the room was given back");
}

#[test]
fn restart_keeps_complete_entries_and_verifies_them_before_use() {
    let fixture = Fixture::new();
    let cache = fixture.open(4);
    let [a, b, c] = ["a", "b", "c"].map(|name| fixture.add(&cache, name).unwrap());
    // Simulate last uses an hour, a day and a minute ago.
    for (entry, seconds) in [(&a, 3600), (&b, 86_400), (&c, 60)] {
        let file = File::options()
            .append(true)
            .open(entry.dir.join("entry.json"))
            .unwrap();
        file.set_modified(SystemTime::now() - Duration::from_secs(seconds))
            .unwrap();
    }
    let packages = fixture.dir.path().join("packages");
    assert_matches!(
        Cache::open(fixture.dir.path(), 100),
        Err(TransferError::InUse { .. })
    );
    drop(cache);
    // Simulate leftovers from a crash or a manual change.
    fs::create_dir(fixture.dir.path().join("incoming/7")).unwrap();
    fs::create_dir(packages.join(ContentHash::of(b"x").to_string())).unwrap();
    fs::write(packages.join("notes.txt"), "mine").unwrap();
    // Simulate a power cut: the file exists but is empty.
    fs::write(c.dir.join("files/problem.yaml"), "").unwrap();
    let cache = fixture.open(2);
    assert_eq!(
        [&a, &b, &c].map(|entry| cache.has(entry.hash)),
        [true, false, true],
        "the bound became smaller"
    );
    assert_eq!(
        (fixture.on_disk("packages"), fixture.on_disk("incoming")),
        (2, 0)
    );
    assert!(cache.get(a.hash).is_none(), "nobody has checked it");
    let found = cache.get_checked(a.hash).unwrap();
    let found = cache.pin(found, &id("sum")).unwrap();
    assert_eq!(found.measured_limits().unwrap().limit.as_millis(), 1500);
    assert!(cache.get(a.hash).is_some());
    assert!(cache.get_checked(c.hash).is_none());
    assert!(!cache.has(c.hash));
    assert_eq!(fixture.on_disk("packages"), 1);
}
