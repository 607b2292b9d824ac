//! Tests that packages survive a round trip, and that invalid archives are rejected without writing
//! outside the target.

use std::assert_matches;
use std::os::unix::fs::PermissionsExt;

use judging::packages::{self, AllowedDeviations};
use tar::{Builder, Header};

use super::super::PackageTar;
use super::*;

struct Entry<'a> {
    name: &'a str,
    kind: EntryType,
    content: &'a [u8],
}

fn file<'a>(name: &'a str, content: &'a str) -> Entry<'a> {
    Entry {
        name,
        kind: EntryType::Regular,
        content: content.as_bytes(),
    }
}

fn other(name: &str, kind: EntryType) -> Entry<'_> {
    Entry {
        name,
        kind,
        content: b"",
    }
}

/// Builds an archive with arbitrary names. It bypasses the `tar` crate's name checks, as an
/// attacker would.
fn archive(entries: &[Entry]) -> Vec<u8> {
    let mut archive = Builder::new(Vec::new());
    for entry in entries {
        let mut header = Header::new_gnu();
        header.as_old_mut().name[..entry.name.len()].copy_from_slice(entry.name.as_bytes());
        header.set_entry_type(entry.kind);
        header.set_size(entry.content.len() as u64);
        header.set_mode(0o644);
        if entry.kind == EntryType::Symlink || entry.kind == EntryType::Link {
            header.set_link_name("/etc/passwd").unwrap();
        }
        header.set_cksum();
        archive.append(&header, entry.content).unwrap();
    }
    archive.into_inner().unwrap()
}

/// Unpacks into a subdirectory. Returns the result and the entries of the parent directory.
fn try_unpack(bytes: &[u8]) -> (Result<(), UnpackError>, Vec<String>) {
    let dir = tempfile::tempdir().unwrap();
    let result = unpack(bytes, &dir.path().join("files"), |_| Ok(()));
    let found = fs::read_dir(dir.path()).unwrap();
    let found = found.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    (result, found.collect())
}

fn check_refused(entries: &[Entry], expected: &str) {
    let (result, outside) = try_unpack(&archive(entries));
    let result = result.unwrap_err().to_string();
    assert!(result.contains(expected), "{result}");
    assert_eq!(outside, ["files"], "{expected}");
}

#[test]
fn escaping_paths_and_special_files_are_refused() {
    let file_at = |name| [file(name, "x")];
    check_refused(&file_at("../evil"), "leads out of the package");
    check_refused(&file_at("data/../../evil"), "leads out of the package");
    check_refused(&file_at("/tmp/evil"), "absolute name");
    check_refused(&file_at(".git"), "no part of a package");
    check_refused(&file_at("-rf"), "no part of a package");
    check_refused(&file_at("./x"), "no part of a package");
    check_refused(&file_at("a//x"), "no part of a package");
    check_refused(&file_at(""), "no part of a package");
    check_refused(&file_at("data/x"), "in no directory of the archive");
    check_refused(&[file("x", "1"), file("x", "2")], "is there twice");
    let inside_a_file = [file("x", "1"), file("x/y", "2")];
    check_refused(&inside_a_file, "in no directory of the archive");
    let deep = vec!["d"; 40].join("/");
    check_refused(&file_at(&deep), "too long or too deep");
    for kind in [
        EntryType::Symlink,
        EntryType::Link,
        EntryType::Char,
        EntryType::Block,
        EntryType::Fifo,
        EntryType::GNUSparse,
        EntryType::XHeader,
        EntryType::XGlobalHeader,
        EntryType::GNULongLink,
    ] {
        check_refused(&[other("x", kind)], "neither a file nor a directory");
    }
}

#[test]
fn a_long_name_is_bounded_and_checked_like_others() {
    let long = |name: &str| {
        let name = Entry {
            name: "././@LongLink",
            kind: EntryType::GNULongName,
            content: name.as_bytes(),
        };
        archive(&[name, file("x", "content")])
    };
    let part = "n".repeat(200);
    let (result, _) = try_unpack(&long(&format!("{part}\0")));
    result.unwrap();
    for (name, expected) in [
        (format!("../{part}"), "leads out"),
        ("n".repeat(300), "too long or too deep"),
        ("n/".repeat(3000), "a name that is too long"),
    ] {
        let (result, outside) = try_unpack(&long(&name));
        let result = result.unwrap_err().to_string();
        assert!(result.contains(expected), "{result}");
        assert_eq!(outside, ["files"]);
    }
}

#[test]
fn disk_space_is_reserved_before_a_file_is_written() {
    let dir = tempfile::tempdir().unwrap();
    let into = dir.path().join("files");
    let mut header = Header::new_gnu();
    header.set_path("huge").unwrap();
    header.set_entry_type(EntryType::Regular);
    header.set_size(1 << 40);
    header.set_cksum();
    let full = super::super::TransferError::Ended;
    let mut asked = 0;
    let result = unpack(&header.as_bytes()[..], &into, |bytes| {
        asked = bytes;
        Err(full.clone())
    });
    assert_matches!(result, Err(UnpackError::NoSpace(_)));
    assert_eq!(asked, (1 << 40) + FILE_COST);
    assert!(!into.join("huge").exists());
}

#[test]
fn truncated_or_invalid_archive_is_a_stream_error() {
    let whole = archive(&[file("problem.yaml", &"name: x\n".repeat(1000))]);
    for bytes in [&whole[..600], &whole[..4000], &[7u8; 2048]] {
        let (result, _) = try_unpack(bytes);
        assert_matches!(result, Err(UnpackError::Stream(_)));
    }
}

#[test]
fn bundled_package_survives_packing_and_unpacking() {
    let root = Path::new(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../testdata/problems/quiz"
    ));
    let mut tar = PackageTar::of(root, &AllowedDeviations::default()).unwrap();
    let mut bytes = Vec::new();
    while let Some(piece) = tar.next_chunk().unwrap() {
        bytes.extend(piece);
    }
    let dir = tempfile::tempdir().unwrap();
    let into = dir.path().join("quiz");
    let mut taken = 0;
    unpack(&bytes[..], &into, |bytes| {
        taken += bytes;
        Ok(())
    })
    .unwrap();
    let sent = packages::load(root).unwrap();
    let arrived = packages::load(&into).unwrap();
    assert_eq!(arrived.hash, sent.hash);
    assert_eq!(arrived.testcases.len(), sent.testcases.len());
    let before = packages::list_package_entries(root, &AllowedDeviations::default()).unwrap();
    let after = packages::list_package_entries(&into, &AllowedDeviations::for_imported()).unwrap();
    let shown = |members: &[packages::PackageEntry]| {
        let kind = |kind: &packages::PackageEntryKind| match kind {
            packages::PackageEntryKind::Directory => "directory".to_owned(),
            packages::PackageEntryKind::File {
                bytes, executable, ..
            } => format!("{bytes} {executable}"),
        };
        let shown = members
            .iter()
            .map(|member| (member.path.clone(), kind(&member.kind)));
        shown.collect::<Vec<_>>()
    };
    assert_eq!(shown(&after), shown(&before));
    assert_eq!(taken, {
        let bytes = before.iter().map(|member| match member.kind {
            packages::PackageEntryKind::Directory => FILE_COST,
            packages::PackageEntryKind::File { bytes, .. } => bytes + FILE_COST,
        });
        bytes.sum::<u64>()
    });
    let yaml = fs::metadata(into.join("problem.yaml")).unwrap();
    assert_eq!(yaml.permissions().mode() & 0o111, 0);
}
