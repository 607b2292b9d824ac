//! Tests which archives are unpacked and which are rejected early.

use std::io::{Cursor, Write as _};

use zip::write::{SimpleFileOptions, ZipWriter};

use super::*;
use crate::packages::archives::{ArchiveError, ArchiveLimits, unpack, unpack_file};

/// An archive of files, and of links as `name -> target`.
fn archive(files: &[(&str, &str)], links: &[(&str, &str)]) -> Vec<u8> {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().unix_permissions(0o644);
    for (name, text) in files {
        writer.start_file(*name, options).unwrap();
        writer.write_all(text.as_bytes()).unwrap();
    }
    for (name, target) in links {
        writer.add_symlink(*name, *target, options).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

const FILES: [(&str, &str); 5] = [
    ("problem.yaml", "name: Hello World!\n"),
    (
        "problem_statement/problem.en.tex",
        "\\problemname{Hello World!}\n",
    ),
    ("submissions/accepted/hello.py", "print('Hello World!')\n"),
    ("data/secret/1.in", ""),
    ("data/secret/1.ans", "Hello World!\n"),
];

fn unpacked(bytes: Vec<u8>) -> Result<(TempDir, PathBuf), ArchiveError> {
    let dir = TempDir::new().unwrap();
    let into = dir.path().join("hello");
    unpack(Cursor::new(bytes), &into, ArchiveLimits::default()).map(|_| (dir, into))
}

fn refusal(bytes: Vec<u8>) -> String {
    let error = unpacked(bytes).unwrap_err();
    format!("{}: {error}", error.code())
}

#[test]
fn a_package_is_the_same_from_a_directory_and_from_an_archive() {
    let expected = Draft::minimal().load().unwrap();
    let nested: Vec<(String, &str)> = FILES
        .iter()
        .map(|(name, text)| (format!("deep/{name}"), *text))
        .collect();
    let nested: Vec<(&str, &str)> = nested
        .iter()
        .map(|(name, text)| (name.as_str(), *text))
        .collect();
    let dirty = [FILES.as_slice(), &[("__MACOSX/x", "x"), (".git/HEAD", "x")]].concat();
    for files in [FILES.as_slice(), &nested, &dirty] {
        let (_dir, root) = unpacked(archive(files, &[])).unwrap();
        assert_eq!(load(&root).unwrap().hash, expected.hash);
    }
    let dir = TempDir::new().unwrap();
    let path = dir.path().join("hello.kpp");
    fs::write(&path, archive(&nested, &[])).unwrap();
    let root = unpack_file(&path, &dir.path().join("out"), ArchiveLimits::default()).unwrap();
    assert_eq!(load(&root).unwrap().id, expected.id);
}

#[test]
fn a_package_is_found_however_it_was_packed() {
    let moved = |change: fn(&str) -> String, more: &[(&str, &str)]| {
        let files: Vec<(String, &str)> = FILES
            .iter()
            .map(|(name, text)| (change(name), *text))
            .collect();
        let files = files.iter().map(|(name, text)| (name.as_str(), *text));
        archive(&files.chain(more.iter().copied()).collect::<Vec<_>>(), &[])
    };
    let expected = Draft::minimal().load().unwrap().hash;
    for bytes in [
        moved(|name| format!("hello\\{}", name.replace('/', "\\")), &[]),
        moved(|name| format!("hello/{name}"), &[("README.txt", "x")]),
        moved(
            |name| format!("contest/problems/hello/{name}"),
            &[("contest/notes/x", "x")],
        ),
        moved(str::to_owned, &[("old/problem.yaml", "x")]),
    ] {
        let (_dir, root) = unpacked(bytes).unwrap();
        let left = fs::remove_dir_all(root.join("old"));
        assert_eq!(load(&root).unwrap().hash, expected, "{left:?}");
    }
    let two = archive(&[("a/problem.yaml", ""), ("b/problem.yaml", "")], &[]);
    assert_eq!(
        refusal(two),
        "package_archive_entry: b: is a second package; an archive must contain only one"
    );
}

#[test]
fn skipped_problems_in_an_archive_give_a_warning() {
    let left_out = |names: &str, imported: &str| {
        let files = Vec::from_iter(names.split(' ').map(|name| (name, "")));
        let bytes = Cursor::new(archive(&files, &[]));
        let dir = TempDir::new().unwrap();
        let layout = unpack(bytes, dir.path(), ArchiveLimits::default()).unwrap();
        layout.skipped_problems_warning([imported.as_ref()])
    };
    assert_eq!(
        left_out("a/problem.yaml a/data/1.in b/problem.xml", "").unwrap(),
        "the problem in b was not imported; upload it separately"
    );
    assert_eq!(
        left_out("x/a/init.yml x/2/b/init.yml x/2/c/task.yaml", "a").unwrap(),
        "the problem in x/2/b and 1 more were not imported; upload them separately"
    );
    for names in ["init.yml old/init.yml", "./a/init.yml .old/init.yml"] {
        assert_eq!(left_out(names, ""), None);
    }
}

#[test]
fn a_task_may_link_to_shared_files_that_judging_does_not_need() {
    let task = |link| archive(&[("task.yaml", "")], &[(link, "../../util/file")]);
    let (_dir, root) = unpacked(task("statement/logo.png")).unwrap();
    assert!(!root.join("statement/logo.png").is_symlink());
    assert!(refusal(task("check/checker.cpp")).contains("link out of the package"));
}

#[test]
fn names_may_be_in_the_encoding_of_dos() {
    let mut bytes = archive(
        &[
            FILES.as_slice(),
            &[("problem_statement/Aufgabe_X.pdf", "%PDF")],
        ]
        .concat(),
        &[],
    );
    let marker = b"Aufgabe_X";
    for at in 0..bytes.len() - marker.len() {
        if bytes[at..].starts_with(marker) {
            bytes[at + marker.len() - 1] = 0x84;
        }
    }
    let (_dir, root) = unpacked(bytes).unwrap();
    assert!(root.join("problem_statement/Aufgabe_ä.pdf").exists());
}

#[test]
fn links_that_leave_the_package_are_refused() {
    let linked = archive(
        &FILES,
        &[
            ("data/sample", "secret"),
            ("data/secret/2.in", "../secret/1.in"),
            ("data/secret/2.ans", "1.ans"),
        ],
    );
    let (_dir, root) = unpacked(linked).unwrap();
    assert_eq!(load(&root).unwrap().testcases.len(), 4);
    for target in ["/etc/passwd", "../../../etc/passwd", "..", ""] {
        let name = if target == ".." {
            "out"
        } else {
            "data/secret/out"
        };
        let expected =
            format!("package_archive_entry: {name}: is a symbolic link out of the package");
        assert_eq!(
            refusal(archive(&FILES, &[(name, target)])),
            expected,
            "{target}"
        );
    }
}

#[test]
fn entries_that_leave_the_package_are_refused() {
    for (name, expected) in [
        ("../out", "../out: its name leads out of the package"),
        (
            "data/../../out",
            "data/../../out: its name leads out of the package",
        ),
        (
            "/tmp/out",
            "/tmp/out: its name is an absolute path, or contains a drive letter or NUL byte",
        ),
        ("..\\out", "../out: its name leads out of the package"),
        (
            "C:\\out",
            "C:/out: its name is an absolute path, or contains a drive letter or NUL byte",
        ),
        (
            "C:/out",
            "C:/out: its name is an absolute path, or contains a drive letter or NUL byte",
        ),
    ] {
        let bytes = archive(&[("problem.yaml", ""), (name, "x")], &[]);
        assert_eq!(refusal(bytes), format!("package_archive_entry: {expected}"));
    }
    let twice = archive(&[("a", "1"), ("./a", "2"), ("b/c", "")], &[]);
    assert_eq!(
        refusal(twice),
        "package_archive_entry: a: appears more than once"
    );
    assert!(
        refusal(archive(&[("a", "1"), ("a/b", "2"), ("c", "")], &[]))
            .starts_with("package_archive_unreadable")
    );
    assert!(refusal(b"PK".to_vec()).starts_with("package_archive_invalid"));
}

#[test]
fn sizes_are_counted_while_they_are_unpacked() {
    let zeros = "0".repeat(3 << 20);
    let bytes = archive(
        &[
            ("problem.yaml", ""),
            ("data/secret/1.in", &zeros),
            ("data/secret/2.in", &zeros),
        ],
        &[],
    );
    let refuse = |bounds: ArchiveLimits| {
        let dir = TempDir::new().unwrap();
        let into = dir.path().join("x");
        unpack(Cursor::new(bytes.clone()), &into, bounds)
            .unwrap_err()
            .to_string()
    };
    let small = ArchiveLimits {
        bytes: 4 << 20,
        ..ArchiveLimits::default()
    };
    assert_eq!(
        refuse(small),
        "the archive has more than 4194304 unpacked bytes"
    );
    let dense = ArchiveLimits {
        ratio: 10,
        free_bytes: 1 << 20,
        ..ArchiveLimits::default()
    };
    assert!(refuse(dense).ends_with("unpacked bytes"));
    let few = ArchiveLimits {
        entries: 2,
        ..ArchiveLimits::default()
    };
    assert_eq!(refuse(few), "the archive has more than 2 entries");
}

#[test]
fn a_directory_with_only_hidden_files_is_unpacked() {
    for top in ["", "wrapped/"] {
        let paths = "problem.yaml data/sample/1.in data/sample/1.ans data/secret/.gitkeep \
            .git/refs/a __MACOSX/data/._secret";
        let paths = Vec::from_iter(paths.split(' ').map(|path| format!("{top}{path}")));
        let files = Vec::from_iter(paths.iter().map(|path| (path.as_str(), "")));
        let (_dir, root) = unpacked(archive(&files, &[])).unwrap();
        assert_eq!(fs::read_dir(&root).unwrap().count(), 2);
        let refusal = Gate::default().pass(load(&root).unwrap()).unwrap_err();
        let refusal = refusal.to_string();
        assert!(refusal.contains("only the samples"), "{refusal}");
    }
}

#[test]
fn code_jams_flags_apply_to_a_new_version_but_not_to_a_stored_one() {
    let yaml = "output_validator_flags: float_tolerance 1e-6";
    let draft = Draft::minimal().file("problem.yaml", yaml);
    let stored_flags = || {
        let stored = load_with(&draft.root(), &AllowedDeviations::for_imported()).unwrap();
        stored.testcases[0].validator_flags.join(" ")
    };
    assert_eq!(stored_flags(), "");
    Gate::default().pass(draft.load().unwrap()).unwrap();
    assert_eq!(stored_flags(), "float_tolerance 1e-6");
}
