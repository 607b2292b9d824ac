//! The fuzz targets. A parser may reject any input, but it must not panic, hang or exhaust memory.

use std::cell::RefCell;
use std::fs;
use std::io::Cursor;
use std::path::Path;

use contests::feed_replay::{Cutoff, Feed};
use judging::grading::{GraderReply, Grading, TestcaseResult};
use judging::packages::archives::{ArchiveLimits, unpack};
use judging::packages::{AllowedDeviations, ProblemPackage, lint, load};
use judging::test_reports::TestReport;
use judging::validation::{Flags, compare};
use judging::verdicts::Verdict;
use tempfile::TempDir;

use crate::importer;

/// The entry point of a fuzz target.
pub type Target = fn(&[u8]);

/// All targets with their names, in the order in which `brief` runs them.
pub const TARGETS: [(&str, Target); 14] = [
    ("problem_yaml", problem_yaml),
    ("groups", package_settings_file),
    ("archives", archives),
    ("tokens", default_output_validator),
    ("test_reports", test_reports),
    ("event_feed", event_feed),
    ("statements", crate::statement),
    ("contest_imports", crate::contest_import),
    ("spreadsheets", crate::spreadsheet),
    ("polygon", |data| importer("polygon", data)),
    ("cms", |data| importer("cms", data)),
    ("tps", |data| importer("tps", data)),
    ("dmoj", |data| importer("dmoj", data)),
    ("hydro", |data| importer("hydro", data)),
];

/// Fuzzes the report of a test framework, in every format.
pub fn test_reports(data: &[u8]) {
    let mut report = TestReport::default();
    let text = String::from_utf8_lossy(data);
    let _ = (report.read_junit(&text), report.read_jest(&text));
    report.read_go(&text);
    assert!(report.into_json(4096).is_some());
}

/// Fuzzes `problem.yaml` in an otherwise valid package.
pub fn problem_yaml(data: &[u8]) {
    within_package(&[("problem.yaml", data)]);
}

/// Fuzzes a settings file. The first byte selects `testdata.yaml`, `test_group.yaml`, the YAML file
/// of a testcase, `scoring.yaml`, `submissions.yaml` or `submissions.json`.
pub fn package_settings_file(data: &[u8]) {
    let Some((kind, text)) = data.split_first() else {
        return;
    };
    let legacy: &[u8] = b"name: x\ntype: scoring\n";
    let newer: &[u8] =
        b"problem_format_version: 2025-09\nname: x\nuuid: 1\ntype: scoring\nconstants:\n  n: 1\n";
    let extended: &[u8] =
        b"problem_format_version: 2025-09-gavel.1\ntype: scoring\nlimits: {time_limit: 1}\n";
    let (metadata, path) = match kind % 7 {
        _ if *kind == b'S' => (extended, "scoring.yaml"),
        _ if *kind == b'L' => (extended, "data/secret/a/1.yaml"),
        0 => (legacy, "data/testdata.yaml"),
        1 => (legacy, "data/secret/a/testdata.yaml"),
        2 => (newer, "data/secret/test_group.yaml"),
        3 => (newer, "data/secret/a/test_group.yaml"),
        4 => (newer, "data/secret/a/1.yaml"),
        5 => (newer, "submissions/submissions.yaml"),
        _ => (legacy, "submissions.json"),
    };
    within_package(&[("problem.yaml", metadata), (path, text)]);
}

/// Fuzzes the unpacking and loading of a package archive.
pub fn archives(data: &[u8]) {
    let bounds = ArchiveLimits {
        entries: 1000,
        bytes: 16 << 20,
        ratio: 100,
        free_bytes: 4 << 20,
    };
    let dir = TempDir::new().expect("a temporary directory can be made");
    let into = dir.path().join("package");
    if unpack(Cursor::new(data), &into, bounds).is_ok() {
        let _ = formats::find_foreign_problems(&into);
        let _ = load(&into);
        let _ = lint(&into, &AllowedDeviations::default());
    }
}

/// Fuzzes the default output validator. The input is the flags, the answer and the output,
/// separated by zero bytes.
pub fn default_output_validator(data: &[u8]) {
    let mut parts = data.splitn(3, |byte| *byte == 0);
    let [flags, answer, output] = [(); 3].map(|()| parts.next().unwrap_or_default());
    let flags = String::from_utf8_lossy(flags).into_owned();
    let words: Vec<&str> = flags.split_whitespace().collect();
    let flags = Flags::parse_allowing_repeats(&words).unwrap_or_default();
    let _ = compare(output, answer, &flags);
    let _ = flags.preset.as_ref().map(|it| it.judge(output, answer));
    assert!(
        compare(answer, answer, &flags).is_accepted(),
        "an answer is its own answer"
    );
    if !flags.space_change_sensitive && !flags.line_sensitive {
        let spaced = [b"\n \t", answer, b"\r\n"].concat();
        assert!(
            compare(&spaced, answer, &flags).is_accepted(),
            "white space around it changes nothing"
        );
    }
    let _ = GraderReply::read(answer);
}

/// Fuzzes the reading and scoring of an event feed.
pub fn event_feed(data: &[u8]) {
    let _ = Feed::read(data, false);
    let Ok(feed) = Feed::read(data, true) else {
        return;
    };
    for cutoff in [None, Some(Cutoff::ContestMs(400_000))] {
        if let Ok(standings) = feed.standings(cutoff) {
            assert!(standings.rows.is_sorted_by_key(|row| row.rank));
            let _ = standings.to_json();
        }
    }
}

thread_local! {
    static PACKAGE: RefCell<Option<TempDir>> = const { RefCell::new(None) };
}

/// Grades a judgement in which each testcase earns a part of its points.
fn grade(package: &ProblemPackage) {
    let mut grading = Grading::new(package);
    let result = TestcaseResult {
        multiplier: Some(0.3),
        ..TestcaseResult::from_verdict(Verdict::Ac)
    };
    while let Some(testcase) = grading.start_next_testcase() {
        grading.record(testcase, result);
    }
    assert!(grading.grade().is_some() || grading.next_grader_call().is_some());
}

/// Loads and lints a minimal package with these files added.
fn within_package(files: &[(&str, &[u8])]) {
    PACKAGE.with_borrow_mut(|kept| {
        let dir = kept.get_or_insert_with(|| {
            let dir = TempDir::new().expect("a temporary directory can be made");
            plain(dir.path());
            dir
        });
        for (path, content) in files {
            fs::write(dir.path().join(path), content).expect("a file can be written");
        }
        if let Ok(package) = load(dir.path()) {
            grade(&package);
        }
        let _ = lint(dir.path(), &AllowedDeviations::default());
        for (path, _) in files {
            let _ = fs::remove_file(dir.path().join(path));
        }
    });
}

fn plain(root: &Path) {
    for (path, content) in [
        ("data/sample/1.in", ""),
        ("data/sample/1.ans", ""),
        ("data/secret/a/1.in", ""),
        ("data/secret/a/1.ans", ""),
        ("data/secret/b/1.in", ""),
        ("data/secret/b/1.ans", ""),
        (
            "submissions/accepted/a.py",
            "# @EXPECTED_RESULTS@: CORRECT\n",
        ),
        ("output_validators/check.py", ""),
        ("graders/grade.py", ""),
        ("static_validator/check.py", ""),
    ] {
        let path = root.join(path);
        fs::create_dir_all(path.parent().expect("it has a directory"))
            .expect("a directory can be made");
        fs::write(path, content).expect("a file can be written");
    }
}
