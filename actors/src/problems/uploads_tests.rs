//! Uploads end to end: what is kept, what is refused, and what a judgement under way sees.

use super::*;
use std::fs;

/// Writes the package `sum` with this answer to its only testcase.
fn write(dir: &Path, answer: &str) {
    let root = dir.join("sum");
    for sub in ["data/sample", "data/secret", "submissions/accepted"] {
        fs::create_dir_all(root.join(sub)).unwrap();
    }
    fs::write(root.join("problem.yaml"), "name: Sum\n").unwrap();
    fs::write(root.join(".timelimit"), "1\n").unwrap();
    fs::write(root.join("data/secret/1.in"), "1 2\n").unwrap();
    fs::write(root.join("data/secret/1.ans"), answer).unwrap();
}

struct Fixture {
    dir: tempfile::TempDir,
    id: ProblemId,
}

impl Fixture {
    fn new() -> Self {
        Self {
            dir: tempfile::tempdir().unwrap(),
            id: ProblemId("sum".to_owned()),
        }
    }

    fn open(&self) -> ProblemLibrary {
        let library = ProblemLibrary::load(Vec::new(), self.dir.path());
        library.open_uploads(&self.root()).unwrap();
        library
    }

    fn root(&self) -> PathBuf {
        self.dir.path().join("packages")
    }

    fn upload(&self, library: &ProblemLibrary, answer: &str, at: i64) -> Uploaded {
        let incoming = library.incoming().unwrap();
        write(incoming.path(), answer);
        Staged::read(&incoming, &self.id)
            .and_then(|staged| library.upload(&incoming, staged, Timestamp(at)))
            .unwrap()
    }

    fn delete(
        &self,
        library: &ProblemLibrary,
        only: Option<ContentHash>,
    ) -> Result<Vec<Version>, UploadError> {
        library.delete(&self.id, only, Timestamp(0))
    }

    /// Entries below the root that are no staging directory.
    fn on_disk(&self) -> usize {
        let entries = fs::read_dir(self.root().join("sum"));
        entries.map_or(0, Iterator::count)
    }
}

#[test]
fn the_newest_version_counts_and_survives_a_restart() {
    let fixture = Fixture::new();
    let library = fixture.open();
    let first = fixture.upload(&library, "3\n", 10);
    let second = fixture.upload(&library, "4\n", 20);
    assert!(first.is_new && second.is_new);
    assert_eq!(library.get(&fixture.id).unwrap().hash, second.package.hash);
    let hashes = |library: &ProblemLibrary| {
        let versions = library.versions(&fixture.id).unwrap();
        versions
            .iter()
            .map(|version| version.hash)
            .collect::<Vec<_>>()
    };
    assert_eq!(hashes(&library), [second.package.hash, first.package.hash]);
    // A known version becomes the newest again, also when the clock went back.
    let again = fixture.upload(&library, "3\n", 5);
    assert!(!again.is_new);
    assert_eq!(hashes(&library), [first.package.hash, second.package.hash]);
    drop(library);
    let library = fixture.open();
    assert_eq!(library.get(&fixture.id).unwrap().hash, first.package.hash);
    assert_eq!(hashes(&library), [first.package.hash, second.package.hash]);
    assert_eq!(library.versions(&fixture.id).unwrap()[0].format, "legacy");
}

#[test]
fn a_deleted_version_gives_way_and_its_files_stay_while_somebody_judges() {
    let fixture = Fixture::new();
    let library = fixture.open();
    let first = fixture.upload(&library, "3\n", 10).package.hash;
    let held = fixture.upload(&library, "4\n", 20).package;
    fixture.delete(&library, Some(held.hash)).unwrap();
    assert_eq!(library.get(&fixture.id).unwrap().hash, first);
    assert!(held.testcases[0].answer.exists(), "somebody judges with it");
    drop(held);
    fixture.delete(&library, None).unwrap();
    assert!(library.get(&fixture.id).is_none());
    assert_eq!(fixture.on_disk(), 0);
    assert!(matches!(
        fixture.delete(&library, None),
        Err(UploadError::NoVersion)
    ));
}

#[test]
fn an_upload_covers_a_configured_package_until_it_is_deleted() {
    let fixture = Fixture::new();
    write(&fixture.dir.path().join("problems"), "0\n");
    let library = ProblemLibrary::load(
        vec![fixture.dir.path().join("problems")],
        fixture.dir.path(),
    );
    library.open_uploads(&fixture.root()).unwrap();
    let configured = library.get(&fixture.id).unwrap().hash;
    let uploaded = fixture.upload(&library, "3\n", 10).package.hash;
    assert_eq!(library.get(&fixture.id).unwrap().hash, uploaded);
    assert!(library.is_uploaded(&fixture.id));
    fixture.delete(&library, None).unwrap();
    assert_eq!(library.get(&fixture.id).unwrap().hash, configured);
    assert!(!library.is_uploaded(&fixture.id));
}

#[test]
fn what_broke_off_leaves_nothing() {
    let fixture = Fixture::new();
    let library = fixture.open();
    let incoming = library.incoming().unwrap();
    write(incoming.path(), "3\n");
    fs::remove_file(incoming.path().join("sum/data/secret/1.ans")).unwrap();
    let refused = Staged::read(&incoming, &fixture.id)
        .and_then(|staged| library.upload(&incoming, staged, Timestamp(1)));
    let Err(UploadError::Package(broken)) = refused else {
        panic!("{refused:?}");
    };
    assert!(broken.message.contains("1.in"), "{broken:?}");
    // Simulate a power cut: one version is staged but not renamed, and another is deleted but not
    // removed.
    std::mem::forget(incoming);
    let kept = fixture.upload(&library, "3\n", 10).package;
    fixture.delete(&library, None).unwrap();
    assert_eq!(fixture.on_disk(), 1);
    std::mem::forget(kept);
    let library = fixture.open();
    assert!(library.list().is_empty());
    assert_eq!(fixture.on_disk(), 0);
    assert_eq!(
        fs::read_dir(fixture.root().join(".incoming"))
            .unwrap()
            .count(),
        0
    );
}

#[test]
fn a_package_is_found_by_its_hash_while_its_files_are_there() {
    let fixture = Fixture::new();
    write(&fixture.dir.path().join("problems"), "0\n");
    let library = ProblemLibrary::load(
        vec![fixture.dir.path().join("problems")],
        fixture.dir.path(),
    );
    let configured = library.get(&fixture.id).unwrap().hash;
    library.open_uploads(&fixture.root()).unwrap();
    let old = fixture.upload(&library, "3\n", 10).package.hash;
    let new = fixture.upload(&library, "4\n", 20).package.hash;
    let find = |hash| library.with_hash(hash).unwrap();
    for hash in [configured, old, new] {
        assert_eq!(find(hash).expect("it is there").hash, hash);
    }
    assert!(find(ContentHash::of(b"another")).is_none());
    // Holding an old version keeps its files.
    let carried = find(old).unwrap();
    fixture.delete(&library, Some(old)).unwrap();
    assert!(carried.testcases[0].answer.exists());
    assert!(find(old).is_some());
    drop(carried);
    assert!(find(old).is_none(), "it was deleted");
    assert_eq!(library.get(&fixture.id).unwrap().hash, new);
}

/// Every program that reads the package later sees the same files, including older Gavel versions.
#[test]
fn what_counts_as_absent_goes_and_what_was_stored_with_it_stays() {
    let fixture = Fixture::new();
    let library = fixture.open();
    let stage = |incoming: &Path| {
        write(incoming, "3\n");
        for end in ["in", "ans"] {
            fs::write(incoming.join(format!("sum/data/secret/a b.{end}")), "3\n").unwrap();
        }
    };
    let incoming = library.incoming().unwrap();
    stage(incoming.path());
    let uploaded = Staged::read(&incoming, &fixture.id)
        .and_then(|staged| library.upload(&incoming, staged, Timestamp(1)))
        .unwrap();
    assert_eq!(uploaded.package.testcases.len(), 1);
    let messages = uploaded.warnings.iter().map(ToString::to_string);
    let messages = messages.filter(|warning| warning.contains("ignored because of its name"));
    assert_eq!(messages.count(), 2);
    let secret = uploaded.package.root.join("data/secret");
    assert_eq!(fs::read_dir(secret).unwrap().count(), 2);

    // As an earlier version stored it.
    let incoming = library.incoming().unwrap();
    stage(incoming.path());
    let stored = staged(&incoming, &fixture.id, &Leniency::kept()).unwrap();
    let uploads = library.uploads().unwrap();
    let mark = uploads.mark(&fixture.id, Timestamp(2), VersionState::Uploaded);
    let add = uploads.versions.add(incoming.path(), &stored, mark);
    add.unwrap();
    drop(library);
    let library = fixture.open();
    assert_eq!(library.get(&fixture.id).unwrap().hash, stored.hash);
    assert_eq!(library.get(&fixture.id).unwrap().testcases.len(), 2);
}

#[test]
fn a_limit_that_nobody_could_use_is_refused() {
    let fixture = Fixture::new();
    let library = fixture.open();
    let upload = |yaml: &str| {
        let incoming = library.incoming().unwrap();
        write(incoming.path(), "3\n");
        fs::write(incoming.path().join("sum/problem.yaml"), yaml).unwrap();
        match Staged::read(&incoming, &fixture.id)
            .and_then(|staged| library.upload(&incoming, staged, Timestamp(1)))
        {
            Ok(uploaded) => Ok(uploaded.package.max_submission_bytes()),
            Err(UploadError::Package(broken)) => Err(broken.code),
            Err(other) => panic!("{other}"),
        }
    };
    assert_eq!(upload("name: Sum\n"), Ok(None));
    let code = |kib: u64| format!("name: Sum\nlimits: {{code: {kib}}}\n");
    assert_eq!(upload(&code(1024)), Ok(Some(1 << 20)));
    let answers = "name: Sum\nproblem_format_version: 2025-09\ntype: submit-answer\n";
    assert_eq!(upload(answers), Ok(Some(8 << 20)));
    assert_eq!(upload(&code(1 << 20)), Err("package_limits"));
}
