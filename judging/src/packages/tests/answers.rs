//! Tests archives of answers in the layouts that contestants use.

use std::io::{Cursor, Write};

use zip::write::SimpleFileOptions;

use super::*;
use crate::answers::{has_zip_signature, unpack};

fn packed(names: &[&str]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for name in names {
        let options = SimpleFileOptions::default();
        archive.start_file(*name, options).unwrap();
        archive.write_all(b"42\n").unwrap();
    }
    archive.finish().unwrap().into_inner()
}

/// `group1` is a group of the package.
fn package() -> ProblemPackage {
    Draft::minimal()
        .files(&["data/secret/group1/1.in", "data/secret/group1/1.ans"])
        .load()
        .unwrap()
}

fn check(names: &[&str], expected: &[&str]) {
    let archive = packed(names);
    assert!(has_zip_signature(&archive));
    let files = unpack(&package(), &archive, 1000).unwrap();
    let found: Vec<&str> = files.iter().map(|file| file.name.as_str()).collect();
    assert_eq!(found, expected, "{names:?}");
    assert!(files.iter().all(|file| file.content == b"42\n"));
}

#[test]
fn answer_files_are_named_by_their_paths_without_wrapping_folders() {
    check(&["1.out", "2.out"], &["1.out", "2.out"]);
    check(&["answers/1.out", "answers/2.out"], &["1.out", "2.out"]);
    check(&["my answers\\1.out"], &["1.out"]);
    check(&["../2.out", "x/1.out"], &["1.out"]);
    check(&["a/b/secret/1.ans"], &["secret-1.ans"]);
    check(
        &["group1/1.out", "group1/2.out"],
        &["group1-1.out", "group1-2.out"],
    );
    check(&["x/group1/1.out", "x/2.out"], &["group1-1.out", "2.out"]);
    check(
        &["__MACOSX/._1.out", "x/.DS_Store", "x/1.out", "x/a b.out"],
        &["1.out", "a b.out"],
    );
}

#[test]
fn invalid_or_oversized_answer_archive_is_refused() {
    let whole = packed(&["1.out"]);
    let half = unpack(&package(), &whole[..whole.len() / 2], 1000).unwrap_err();
    assert!(half.contains("cannot be read"), "{half}");
    let large = unpack(&package(), &whole, 2).unwrap_err();
    assert_eq!(large, "the answers have more than 2 bytes");
    assert!(!has_zip_signature(b"PK is how many answers begin"));
}
