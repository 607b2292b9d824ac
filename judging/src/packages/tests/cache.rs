//! The cache of loaded packages: it returns what loading returns, and notices every change.

use std::os::unix::fs::PermissionsExt;

use super::*;

/// The number of bytes that this thread has read from files (proc_pid_io(5)).
fn bytes_read() -> u64 {
    let counters = fs::read_to_string("/proc/thread-self/io").unwrap();
    let first = counters.lines().next().unwrap();
    first.strip_prefix("rchar: ").unwrap().parse().unwrap()
}

fn cache_of(draft: &Draft) -> PackageCache {
    PackageCache::new(draft.above.path().join("cache"))
}

/// Loads the package as a new process would, and returns it with the number of bytes read.
fn cached(draft: &Draft) -> (Result<ProblemPackage, PackageError>, u64) {
    let before = bytes_read();
    let loaded = cache_of(draft).load(&draft.root(), &AllowedDeviations::default());
    (loaded, bytes_read() - before)
}

fn entries(draft: &Draft) -> Vec<PathBuf> {
    let entries = fs::read_dir(draft.above.path().join("cache")).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

#[test]
fn bundled_packages_are_the_same_from_the_cache() {
    let dir = TempDir::new().unwrap();
    let cache = PackageCache::new(dir.path().into());
    let strict = AllowedDeviations::default();
    let problems = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/problems");
    let names = ["coins", "hello", "pebbles"];
    for root in names.map(|name| problems.join(name)) {
        let [first, second] = [(); 2].map(|()| cache.load(&root, &strict).unwrap());
        assert_eq!(format!("{first:?}"), format!("{second:?}"));
    }
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), names.len());
}

#[test]
fn test_data_is_read_again_only_without_a_valid_entry() {
    const SIZE: u64 = 1 << 20;
    let draft = Draft::minimal().file("data/secret/1.in", &"7".repeat(SIZE as usize));
    let is_read = |draft: &Draft| {
        let (package, bytes) = cached(draft);
        assert_eq!(package.unwrap().hash, draft.load().unwrap().hash);
        bytes >= SIZE
    };
    assert!(is_read(&draft));
    assert!(!is_read(&draft));
    let draft = draft.file(".git/HEAD", "ignored");
    assert!(!is_read(&draft));
    let entry = entries(&draft).remove(0);
    let mut bytes = fs::read(&entry).unwrap();
    bytes[50] ^= 1;
    fs::write(&entry, bytes).unwrap();
    assert!(is_read(&draft));
    let cache = cache_of(&draft);
    let before = bytes_read();
    cache
        .reload(
            &draft.root(),
            &AllowedDeviations::default(),
            &KnownFiles::default(),
        )
        .unwrap();
    assert!(bytes_read() - before >= SIZE);
    cache.prune();
    assert!(!is_read(&draft));
    cache_of(&draft).prune();
    assert_eq!(entries(&draft), [] as [PathBuf; 0]);
}

#[test]
fn every_kind_of_change_is_noticed() {
    let changes: [fn(Draft) -> Draft; 9] = [
        |draft| {
            // The size and the modification time stay the same.
            let path = draft.root().join("data/secret/1.ans");
            let modified = fs::metadata(&path).unwrap().modified().unwrap();
            fs::write(&path, "Hello Earth!\n").unwrap();
            let file = fs::File::open(path).unwrap();
            file.set_modified(modified).unwrap();
            draft
        },
        |draft| draft.file(".timelimit", "3"),
        |draft| draft.file(".hidden/a", "1").link("notes", ".hidden"),
        |draft| draft.file(".hidden/a", "2"),
        |draft| draft.link("later", ".later"),
        |draft| draft.file(".later", ""),
        |draft| {
            let path = draft.root().join("submissions/accepted/hello.py");
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
            draft
        },
        |draft| draft.without("data/secret/1.ans"),
        |draft| draft.link("data/secret/1.ans", "/etc/passwd"),
    ];
    let mut draft = Draft::minimal();
    let mut before = format!("{:?}", cached(&draft).0);
    for change in changes {
        draft = change(draft);
        let after = format!("{:?}", cached(&draft).0);
        assert_eq!(after, format!("{:?}", draft.load()));
        assert_ne!(after, before);
        before = after;
    }
}
