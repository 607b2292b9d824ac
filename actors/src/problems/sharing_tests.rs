//! Tests of two libraries that exchange inventories directly, without a network.

use std::fs;
use std::path::Path;

use judging::ids::{ContentHash, Timestamp};

use super::*;
use crate::problems::Staged;

struct Gateway {
    dir: tempfile::TempDir,
    library: ProblemLibrary,
}

/// Writes a package whose only testcase has this answer.
fn write(root: &Path, answer: &str) {
    fs::create_dir_all(root.join("data/secret")).unwrap();
    fs::write(root.join("problem.yaml"), "name: Sum\n").unwrap();
    fs::write(root.join(".timelimit"), "1\n").unwrap();
    fs::write(root.join("data/secret/1.in"), "1 2\n").unwrap();
    fs::write(root.join("data/secret/1.ans"), answer).unwrap();
}

impl Gateway {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let library = open(dir.path());
        Self { dir, library }
    }

    fn start_again(&mut self) {
        self.library = open(self.dir.path());
    }

    fn upload(&self, problem: &str, answer: &str, at: i64) -> ContentHash {
        let incoming = self.library.incoming().unwrap();
        write(&incoming.path().join(problem), answer);
        let uploaded = Staged::read(&incoming, &problem.into())
            .and_then(|staged| self.library.upload(&incoming, staged, Timestamp(at)));
        uploaded.unwrap().package.hash
    }

    fn delete(&self, problem: &str, only: Option<ContentHash>, at: i64) {
        let deleted = self.library.delete(&problem.into(), only, Timestamp(at));
        deleted.unwrap();
    }

    fn active(&self, problem: &str) -> Option<ContentHash> {
        Some(self.library.get(&problem.into())?.hash)
    }

    fn known(&self) -> Inventory {
        let inventory = self.library.inventory().unwrap();
        Inventory::clone(&inventory.borrow())
    }

    /// Merges the other gateway's inventory, fetches all missing packages and returns their number.
    fn hear(&self, other: &Self) -> usize {
        self.library.hear(&other.known()).unwrap();
        let wanted = self.library.wanted(Duration::ZERO);
        for entry in &wanted {
            assert!(self.fetch(entry, other).unwrap());
        }
        wanted.len()
    }

    fn fetch(&self, entry: &Entry, other: &Self) -> Result<bool, UploadError> {
        let package = other.library.with_hash(entry.hash).unwrap().unwrap();
        let answer = fs::read_to_string(package.root.join("data/secret/1.ans")).unwrap();
        let incoming = self.library.incoming().unwrap();
        write(&incoming.path().join(entry.problem.as_str()), &answer);
        self.library.add_fetched(&incoming, entry)
    }
}

fn open(dir: &Path) -> ProblemLibrary {
    let library = ProblemLibrary::load(Vec::new(), dir);
    library.open_uploads(&dir.join("packages")).unwrap();
    library
}

#[test]
fn what_is_uploaded_and_deleted_at_one_counts_at_the_other() {
    let (one, mut other) = (Gateway::new(), Gateway::new());
    let first = one.upload("sum", "3\n", 10);
    let second = one.upload("sum", "4\n", 20);
    assert_eq!(other.hear(&one), 2);
    assert_eq!(other.active("sum"), Some(second));
    assert_eq!(other.known(), one.known());
    assert_eq!(one.hear(&other), 0);
    // An old version is uploaded again: nothing has to be fetched.
    assert_eq!(other.upload("sum", "3\n", 30), first);
    assert_eq!(one.hear(&other), 0);
    assert_eq!(one.active("sum"), Some(first));
    one.delete("sum", Some(first), 40);
    other.hear(&one);
    assert_eq!(other.active("sum"), Some(second));
    other.start_again();
    assert_eq!(other.active("sum"), Some(second));
    assert_eq!(other.known(), one.known());
    other.delete("sum", None, 50);
    one.hear(&other);
    assert_eq!(one.active("sum"), None);
    assert!(one.library.versions(&"sum".into()).unwrap().is_empty());
}

#[test]
fn who_was_away_brings_nothing_back() {
    let (one, mut other) = (Gateway::new(), Gateway::new());
    let old = one.upload("sum", "3\n", 10);
    other.hear(&one);
    one.delete("sum", None, 20);
    other.start_again();
    assert_eq!(other.active("sum"), Some(old));
    assert_eq!(one.hear(&other), 0);
    assert_eq!(one.active("sum"), None);
    other.hear(&one);
    assert_eq!(other.active("sum"), None);
    // Uploaded again at a gateway whose clock is late.
    assert_eq!(other.upload("sum", "3\n", 5), old);
    assert_eq!(one.hear(&other), 1);
    assert_eq!(one.active("sum"), Some(old));
}

#[test]
fn an_upload_counts_whatever_the_clocks_say() {
    let (early, late) = (Gateway::new(), Gateway::new());
    early.upload("sum", "3\n", 1_000);
    late.library.hear(&early.known()).unwrap();
    // Its package is still on its way.
    let new = late.upload("sum", "4\n", 10);
    assert_eq!(late.hear(&early), 1);
    assert_eq!(late.active("sum"), Some(new));
    assert_eq!(early.hear(&late), 1);
    assert_eq!(early.active("sum"), Some(new));
}

#[test]
fn what_is_deleted_while_it_is_fetched_does_not_come() {
    let (one, other) = (Gateway::new(), Gateway::new());
    one.upload("sum", "3\n", 10);
    one.upload("sum", "4\n", 20);
    other.library.hear(&one.known()).unwrap();
    let wanted = other.library.wanted(Duration::ZERO);
    other.library.begin_fetching(&wanted[0], Duration::ZERO);
    assert!(other.library.expects(&"sum".into()));
    assert!(other.fetch(&wanted[0], &one).unwrap());
    // All of the problem, also what is not here yet.
    other.delete("sum", None, 30);
    assert!(!other.fetch(&wanted[1], &one).unwrap());
    assert!(other.library.wanted(Duration::MAX).is_empty());
    one.hear(&other);
    assert_eq!(one.active("sum"), None);
}

#[test]
fn a_damaged_version_is_wanted_from_others() {
    let (one, mut other) = (Gateway::new(), Gateway::new());
    let hash = one.upload("sum", "3\n", 10);
    other.hear(&one);
    let package = other.library.get(&"sum".into()).unwrap();
    fs::write(package.root.join("data/secret/1.ans"), "5\n").unwrap();
    drop(package);
    other.start_again();
    assert_eq!(other.active("sum"), None);
    assert_eq!(other.hear(&one), 1);
    assert_eq!(other.active("sum"), Some(hash));
    assert_eq!(other.known(), one.known());
}

#[test]
fn what_was_fetched_is_checked() {
    let (one, other) = (Gateway::new(), Gateway::new());
    let hash = one.upload("sum", "3\n", 10);
    other.library.hear(&one.known()).unwrap();
    let incoming = other.library.incoming().unwrap();
    write(&incoming.path().join("sum"), "4\n");
    let wanted = other.library.wanted(Duration::ZERO);
    let refused = other
        .library
        .add_fetched(&incoming, &wanted[0])
        .unwrap_err();
    assert!(refused.to_string().contains(&hash.to_string()), "{refused}");
    assert_eq!(other.active("sum"), None);
    assert_eq!(other.library.wanted(Duration::ZERO), wanted);
}
