//! What the gate converts, keeps and refuses.

use tempfile::TempDir;

use super::*;
use crate::packages::load;

const SETTINGS: &str = "limits:\n  time_limit: 1\nproblem_format_version: 2025-09\nname: T\n";
const ANSWER: &str = "data/secret/1.ans";

fn package(dir: &TempDir, name: &str, files: &[(&str, &[u8])]) -> ProblemPackage {
    let root = dir.path().join(name);
    let usual: [(&str, &[u8]); 3] = [
        ("problem.yaml", SETTINGS.as_bytes()),
        ("data/secret/1.in", b"1\n"),
        (ANSWER, b"1\n"),
    ];
    for (path, content) in usual.iter().chain(files) {
        let path = root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    load(&root).unwrap()
}

/// Returns the answer that goes live and what the report says of it, or the refusal.
fn check(files: &[(&str, &[u8])]) -> Result<(Vec<u8>, String), String> {
    let dir = tempfile::tempdir().unwrap();
    let passed = Gate::default().pass(package(&dir, "p", files));
    let Passed { package, origin } = passed.map_err(|error| error.to_string())?;
    assert_eq!(package.hash, load(&package.root).unwrap().hash);
    assert!(!package.needs_normalising());
    let changes = origin.normalised.into_iter().map(|it| it.changes).collect();
    Ok((fs::read(&package.testcases[0].answer).unwrap(), changes))
}

#[test]
fn text_becomes_plain_and_the_report_names_each_change() {
    let all: [(&[u8], &[u8], &str); 11] = [
        (b"a\nb\n", b"a\nb\n", ""),
        (b"", b"", ""),
        (b"a\r\nb\rc\r\n", b"a\nb\nc\n", "CRLF or CR"),
        (b"a\r\nb", b"a\nb\n", "CRLF or CR, no last line break"),
        (b"a\r\r\nb\r\r\r\n\r\n", b"a\nb\n\n", "CRLF or CR"),
        (b"a\r\rb\r\r", b"a\n\nb\n\n", "CRLF or CR"),
        (b"\ra\n\r", b"\na\n\n", "CRLF or CR"),
        (b"a ", b"a \n", "no last line break"),
        (b"\xef\xbb\xbfa\n", b"a\n", "byte-order mark"),
        (b"\xff\xfe\xf6\0\r\0\n\0", "\u{f6}\n".as_bytes(), "UTF-16"),
        (b"\xfe\xff\0a", b"a\n", "UTF-16"),
    ];
    for (saved, live, changes) in all {
        let expected = Ok((live.to_vec(), changes.to_owned()));
        assert_eq!(check(&[(ANSWER, saved)]), expected);
    }
}

#[test]
fn characters_and_line_breaks_may_cross_the_pieces_that_are_read() {
    for padding in 0..9 {
        let start = "x".repeat(padding);
        let saved = start.clone() + &"\u{6b63}\u{786e}\r\r\n".repeat(20_000);
        let live = start + &"\u{6b63}\u{786e}\n".repeat(20_000);
        assert_eq!(
            check(&[(ANSWER, saved.as_bytes())]).unwrap().0,
            live.as_bytes()
        );
    }
}

#[test]
fn binary_data_compared_bytes_and_listed_files_stay_as_they_are() {
    let exact = (
        "data/secret/test_group.yaml",
        &b"output_validator_args: [space_change_sensitive]"[..],
    );
    let listed = ("gavel.yaml", &b"keep_bytes: [data/secret]"[..]);
    let windows = &b"m\xf6glich\r\nb"[..];
    for files in [
        vec![(ANSWER, &b"\x89PNG\r\n\0\xff"[..])],
        vec![(ANSWER, windows), exact],
        vec![(ANSWER, windows), listed],
    ] {
        assert_eq!(check(&files), Ok((files[0].1.to_vec(), String::new())));
    }
}

#[test]
fn text_in_a_code_page_is_refused_with_its_line_unless_it_is_waived() {
    let late = [&b"1\n".repeat(100_000)[..], b"m\xf6glich\n"].concat();
    for (saved, line) in [
        (&b"ok\r\n\xc4\xe0\r\n"[..], 2),
        (b"men\xc3", 1),
        (&late, 100_001),
    ] {
        let refusal = check(&[(ANSWER, saved)]).unwrap_err();
        let start = format!("p/{ANSWER}: is not UTF-8 in line {line}: save it as UTF-8");
        assert!(refusal.starts_with(&start), "{refusal}");
        let waiver = ("gavel.yaml", &b"waive: [data/secret/1.ans]"[..]);
        assert_eq!(check(&[(ANSWER, saved), waiver]).unwrap().0, saved);
    }
}

#[test]
fn a_package_can_waive_a_finding_but_not_with_a_misspelt_key() {
    let skipped = ("data/secret/1 (2).in", &b"2\n"[..]);
    assert!(check(&[skipped]).unwrap_err().contains("1 (2).in"));
    assert!(check(&[skipped, ("gavel.yaml", b"ignore_leftovers: true")]).is_ok());
    let refusal = check(&[("gavel.yaml", b"keep_byte: [data]")]).unwrap_err();
    assert!(refusal.contains("keep_byte"), "{refusal}");
}

#[test]
fn an_exception_that_matches_nothing_is_refused_but_loads() {
    let with = |exceptions: &str| check(&[("gavel.yaml", exceptions.as_bytes())]);
    let wrong = "true [data/secret/*.in] [secret/1.in] [data\\secret\\1.in] [.] [./] [''] \
        [data//secret] [data/../data] [/data] [data/secret/2.in] [data,Data]";
    for entry in wrong.split_whitespace() {
        let refusal = with(&format!("keep_bytes: {entry}")).unwrap_err();
        assert!(refusal.contains("of keep_bytes matches no"), "{refusal}");
    }
    for entry in ["true", "[checker.cpp]", "['data/*.in']", "[.]", "[p]"] {
        let refusal = with(&format!("waive: {entry}")).unwrap_err();
        assert!(refusal.contains("of waive matches no"), "{refusal}");
    }
    for right in [
        "keep_bytes: data",
        "keep_bytes: [./data/secret/, data/secret/1.in]",
        "waive: [problem.yaml, p/data, data/secret/left out.in]",
    ] {
        assert!(with(right).is_ok(), "{right}");
    }
}

#[test]
fn an_edit_drops_the_exceptions_whose_files_are_gone() {
    let dir = tempfile::tempdir().unwrap();
    let exceptions = ("gavel.yaml", &b"waive: [notes.txt, problem.yaml]"[..]);
    let old = package(&dir, "old", &[exceptions, ("notes.txt", b"")]);
    let gate = Gate {
        edited: Some(&old),
        ..Gate::default()
    };
    let new = gate.pass(package(&dir, "new", &[exceptions])).unwrap();
    assert_eq!(new.package.exceptions.waiver.paths, ["problem.yaml"]);
    assert!(Gate::default().check(&new.package).is_ok());
    let added = ("gavel.yaml", &b"waive: [notes.txt, typo]"[..]);
    assert!(gate.pass(package(&dir, "added", &[added])).is_err());
}

#[test]
fn originals_are_left_for_an_accepted_solution_and_pass_the_gate_unchanged() {
    let dir = tempfile::tempdir().unwrap();
    let files: [(&str, &[u8]); 5] = [
        ("gavel.yaml", b"keep_bytes: data/secret/1.in"),
        ("data/secret/1.in", b"1"),
        ("data/secret/2.in", b"2\r\n"),
        ("data/secret/2.ans", b"2\n"),
        ("submissions/accepted/a.py", b"print(input())\n"),
    ];
    let pass = |package| Gate::default().pass(package).unwrap();
    let unsolved = pass(package(&dir, "unsolved", &files[..4])).package;
    assert!(!Originals::beside(&unsolved.root).exist());

    let saved = package(&dir, "p", &files);
    let converted = pass(saved.clone()).package;
    let originals = Originals::beside(&converted.root);
    assert_eq!(originals.testcases(&converted), [1]);
    let restored = originals.restore(&converted, &dir.path().join("kept/p"));
    let restored = restored.unwrap();
    assert_eq!(restored.data_hash, saved.data_hash);
    assert_eq!(load(&converted.root).unwrap().hash, converted.hash);
    let again = pass(load(&restored.root).unwrap());
    assert_eq!(again.package.hash, restored.hash);
    assert!(again.origin.normalised.is_empty());
}

#[test]
fn an_embargo_needs_a_date() {
    let with = |date: &str| {
        let settings = format!("{SETTINGS}embargo_until: {date}\n");
        check(&[("problem.yaml", settings.as_bytes())])
    };
    assert!(with("2099-01-01").is_ok() && with("2099-01-01T10:00:00Z").is_ok());
    assert!(with("1.1.2099").unwrap_err().contains("YYYY-MM-DD"));
}

#[test]
fn a_directory_of_the_user_is_never_written() {
    let dir = tempfile::tempdir().unwrap();
    let clean = package(&dir, "clean", &[]);
    let saved = package(&dir, "saved", &[(ANSWER, b"1\r\n")]);
    let pass = |package: &ProblemPackage| {
        let passed = Gate::default().pass_unchanged(package.clone(), &dir.path().join("copies"));
        passed.unwrap().package
    };
    assert_eq!(pass(&clean).root, clean.root);
    assert_eq!(pass(&saved).hash, clean.hash);
    assert_eq!(load(&saved.root).unwrap().hash, saved.hash);
}

#[test]
fn only_an_edit_of_the_tests_converts_those_of_an_old_version() {
    let dir = tempfile::tempdir().unwrap();
    let faults: [(&str, &[u8]); 3] = [
        (ANSWER, b"1\r\n"),
        ("data/secret/1.in", b"\xf6\n"),
        ("data/secrets/2.in", b"2\n"),
    ];
    let old = package(&dir, "old", &faults);
    let gate = Gate {
        edited: Some(&old),
        ..Gate::default()
    };
    let edit =
        |name, added: &[(&str, &[u8])]| gate.pass(package(&dir, name, &[&faults, added].concat()));
    let statement = edit("statement", &[("statement/problem.en.md", b"Add.\n")]);
    assert_eq!(statement.unwrap().package.data_hash, old.data_hash);
    let tests = edit(
        "tests",
        &[("data/secret/2.in", b"2\n"), ("data/secret/2.ans", b"2\n")],
    );
    assert_eq!(tests.unwrap().origin.normalised[0].path, ANSWER);
    assert!(edit("worse", &[("data/secrets/3.in", b"3\n")]).is_err());
}

#[test]
fn answers_may_be_rounded_in_a_new_version_but_not_in_a_stored_one() {
    let dir = tempfile::tempdir().unwrap();
    let signature = br#"{"name": "third", "parameters": [], "returns": "double"}"#;
    let files: [(&str, &[u8]); 2] = [("function.json", signature), ("data/secret/1.in", b"[]\n")];
    let old = package(&dir, "old", &files);
    assert_eq!(old.rounded_answers, None);
    let pass = |name, edited, added: &[(&str, &[u8])]| {
        let gate = Gate {
            edited,
            ..Gate::default()
        };
        let passed = gate.pass(package(&dir, name, &[&files, added].concat()));
        passed.unwrap().package
    };
    let new = pass("new", None, &[]);
    assert_eq!(new.rounded_answers, Some(true));
    assert_ne!(new.tests_hash(), old.tests_hash());
    let statement = pass("text", Some(&old), &[("statement/problem.en.md", b"A.\n")]);
    assert_eq!(statement.tests_hash(), old.tests_hash());
    let tests = pass("tests", Some(&old), &[(ANSWER, b"0.33333\n")]);
    assert_eq!(tests.rounded_answers, Some(true));
    let settings = format!("{SETTINGS}rounded_answers: false\n");
    let exact = pass("exact", None, &[("problem.yaml", settings.as_bytes())]);
    assert_eq!(exact.tests_hash(), old.tests_hash());
}

#[test]
fn a_known_file_is_not_read_again_but_a_replaced_one_is() {
    let dir = tempfile::tempdir().unwrap();
    let old = package(&dir, "p", &[]);
    let answer = old.root.join(ANSWER);
    // This changes the bytes and nothing else, so only reading the file could notice it.
    let modified = answer.metadata().unwrap().modified().unwrap();
    fs::write(&answer, "2\n").unwrap();
    fs::File::open(&answer)
        .unwrap()
        .set_modified(modified)
        .unwrap();
    let hash = || {
        load_knowing(&old.root, &old.leniency, &old.known_files)
            .unwrap()
            .hash
    };
    assert_eq!(hash(), old.hash);
    fs::write(old.root.join("new"), "2\n").unwrap();
    fs::rename(old.root.join("new"), &answer).unwrap();
    assert_eq!(hash(), load(&old.root).unwrap().hash);
    assert_ne!(hash(), old.hash);
}
