//! What the revisions of the format read differently, and how a version keeps its revision.

use super::*;
use crate::validators::ValidatorScores;

const CURRENT: &str = "problem_format_version: 2025-09\nname: T\n";
const LIMITED: &str = "problem_format_version: 2025-09\nname: T\nlimits: {time_limit: 1}\n";
const DRIVER: (&str, &str) = ("include/python3/Main.py", "");
const WRONG: (&str, &str) = ("submissions/wrong_answer/a.py", "");
const RULES: &str = "submissions/submissions.yaml";

fn draft(settings: &str, files: &[(&str, &str)]) -> Draft {
    let draft = Draft::minimal().file("problem.yaml", settings);
    let add = |draft: Draft, (path, content): &(&str, &str)| draft.file(path, content);
    files.iter().fold(draft, add)
}

fn as_stored(root: &Path) -> ProblemPackage {
    load_with(root, &AllowedDeviations::for_imported()).unwrap()
}

/// Passes a package through the gate, and returns what differs from a stored version of its files.
fn changes(settings: &str, files: &[(&str, &str)]) -> String {
    let draft = draft(settings, files);
    let old = as_stored(&draft.root());
    let parent = draft.above.path().join("copy");
    let passed = Gate::default().pass_unchanged(draft.load().unwrap(), &parent);
    let new = passed.unwrap().package;
    assert_eq!(as_stored(&draft.root()).hash, old.hash);

    // A judgehost reads the same as the gate.
    let sent = as_stored(&new.root);
    assert_eq!(sent.tests_hash(), new.tests_hash());
    assert_eq!(sent.timing_hash(), new.timing_hash());
    assert!(!new.needs_converting() && !old.needs_converting());
    let changes = [
        ("files", new.hash != old.hash),
        ("tests", new.tests_hash() != old.tests_hash()),
        ("timing", new.timing_hash() != old.timing_hash()),
    ];
    let changed = changes.iter().filter(|it| it.1).map(|it| it.0);
    Vec::from_iter(changed).join(" ")
}

#[test]
fn package_that_the_revisions_read_alike_keeps_its_hashes() {
    let narrower = (RULES, "wrong_answer:\n  permitted: [WA]\n");
    let draft_version = "problem_format_version: 2023-07-draft\nconstants: {n: 1}\n";
    let with_constant = ("submissions/accepted/b.py", "{{n}}");
    for (settings, files) in [
        (CURRENT, &[][..]),
        (CURRENT, &[("include/cpp/main.cpp", "")]),
        (CURRENT, &[("include/python3/library.py", "")]),
        (CURRENT, &[("submissions/time_limit_exceeded/a.py", "")]),
        (LIMITED, &[WRONG, narrower]),
        ("name: T\n", &[WRONG]),
        (draft_version, &[WRONG, with_constant]),
    ] {
        assert_eq!(changes(settings, files), "", "{settings} {files:?}");
    }
}

#[test]
fn gate_records_the_revision_of_a_package_that_depends_on_it() {
    let constants = format!("{CURRENT}constants: {{n: 1}}\n");
    let scoring = format!("{LIMITED}type: scoring\n");
    let nested = [
        ("submissions/accepted/b/a.py", ""),
        ("submissions/accepted/b/app/main.py", ""),
    ];
    let weaker = (RULES, "wrong_answer:\n  permitted: [AC, WA, TLE]\n");
    let named_validator = [
        ("output_validators/check.py", ""),
        ("data/testdata.yaml", "output_validator_flags: check\n"),
    ];
    let static_validator = [
        ("static_validator/a.py", ""),
        (
            "data/secret/test_group.yaml",
            "static_validation_score: pass-fail\n",
        ),
    ];
    let mode = ("data/secret/test_group.yaml", "score_mode: none\n");
    let with_constant = ("submissions/accepted/b.py", "{{n.value}}");
    for (settings, files, expected) in [
        (LIMITED, &[DRIVER][..], "files tests"),
        ("name: T\n", &[DRIVER], "files tests timing"),
        (LIMITED, &static_validator, "files tests"),
        (&scoring, &[mode], "files tests"),
        ("validation: custom\n", &named_validator, "files tests"),
        (CURRENT, &[WRONG], "files timing"),
        (CURRENT, &nested, "files timing"),
        (&constants, &[with_constant], "files timing"),
        (LIMITED, &[WRONG, weaker], "files"),
    ] {
        assert_eq!(changes(settings, files), expected, "{settings} {files:?}");
    }
}

#[test]
fn package_can_state_the_first_revision() {
    let first = (EXCEPTIONS_FILE, "format_revision: 2025-12\n");
    assert_eq!(changes(CURRENT, &[DRIVER, WRONG, first]), "");

    let unknown = draft(CURRENT, &[(EXCEPTIONS_FILE, "format_revision: 2031-01\n")]);
    let refusal = Gate::default().check(&unknown.load().unwrap()).unwrap_err();
    assert!(refusal.to_string().contains("2025-12 or 2026-11"));
}

#[test]
fn recording_the_revision_keeps_the_exceptions() {
    let kept = (EXCEPTIONS_FILE, "keep_bytes: [data/secret]\n");
    let draft = draft(LIMITED, &[DRIVER, kept, ("data/secret/1.in", "1\r\n")]);
    let package = Gate::default().pass(draft.load().unwrap()).unwrap().package;
    assert!(package.revised.starts_drivers);
    assert!(package.exceptions.keeps_bytes("data/secret/1.in"));
}

#[test]
fn edit_keeps_the_revision_that_its_version_depends_on() {
    let starts_driver = |before: &[(&str, &str)]| {
        let stored = draft(LIMITED, before);
        let gate = Gate {
            edited: Some(&as_stored(&stored.root())),
            ..Gate::default()
        };
        let edited = draft(LIMITED, &[DRIVER, ("data/secret/1.ans", "2\n")]);
        gate.pass(edited.load().unwrap()).unwrap();
        as_stored(&edited.root()).revised.starts_drivers
    };
    assert!(!starts_driver(&[DRIVER]));
    assert!(starts_driver(&[]));
}

#[test]
fn only_accepted_and_lower_bound_the_time_limit() {
    let rules = "mixed/a.py:\n  permitted: [AC]\n\
        mixed/b.py:\n  use_for_time_limit: lower\n\
        wrong_answer:\n  required: [WA]\n";
    let mixed = ["submissions/mixed/a.py", "submissions/mixed/b.py"];
    let draft = draft(CURRENT, &[WRONG, (RULES, rules)]).files(&mixed);
    let bounding = |package: ProblemPackage| {
        let mut all = package.submissions;
        all.retain(|it| {
            it.expectation
                .as_ref()
                .unwrap()
                .sets_time_limit_lower_bound()
        });
        Vec::from_iter(all.into_iter().map(|it| it.name)).join(" ")
    };
    let new = bounding(draft.load().unwrap());
    assert_eq!(new, "accepted/hello.py mixed/b.py");
    let old = bounding(as_stored(&draft.root()));
    assert_eq!(
        old,
        "accepted/hello.py mixed/a.py mixed/b.py wrong_answer/a.py"
    );
}

#[test]
fn score_mode_names_the_file_that_a_validator_must_write() {
    let nothing = ValidatorScores::default();
    let score = ValidatorScores {
        score: Some(1.0),
        ..nothing
    };
    let multiplier = ValidatorScores {
        multiplier: Some(1.0),
        ..nothing
    };
    for (mode, expected) in [
        ("none", [true, false, false]),
        ("absolute", [false, true, false]),
        ("relative", [false, false, true]),
    ] {
        let group = format!("score_mode: {mode}\n");
        let files = [
            ("data/secret/test_group.yaml", group.as_str()),
            ("output_validator/check.py", ""),
        ];
        let package = draft(&format!("{LIMITED}type: scoring\n"), &files).load();
        let read = package.unwrap().testcases[0].score_mode.unwrap();
        let allowed = [nothing, score, multiplier].map(|it| read.check(it).is_ok());
        assert_eq!(allowed, expected, "{mode}");
    }
}

#[test]
fn contradictory_settings_of_the_latest_revision_are_refused() {
    let relative = "score_mode: relative\n";
    for (settings, group, expected) in [
        ("type: scoring", "score_mode: half", "none, absolute or"),
        ("type: scoring", relative, "needs a program in output_"),
        ("type: pass-fail", relative, "needs \"type: scoring\""),
        (
            "type: scoring",
            "score_mode: relative\nmax_score: unbounded",
            "absolute, as max_score is unbounded",
        ),
        (
            "type: scoring",
            "score_mode: relative\nscore_aggregation: pass-fail",
            "sum or min",
        ),
        ("type: [file-output, submit-answer]", "", "be combined"),
        ("type: file-output\noutput_file: a", "", "be combined"),
        (
            "type: file-output\nlimits: {output: 241}",
            "",
            "at most 240",
        ),
    ] {
        let files = [("data/secret/test_group.yaml", group)];
        let refused = draft(&format!("{CURRENT}{settings}\n"), &files).load();
        let message = refused.unwrap_err().to_string();
        assert!(message.contains(expected), "{settings}: {message}");
    }
}

#[test]
fn directories_without_settings_are_no_groups_of_a_scoring_problem() {
    let sorted = ["data/secret/large/1.in", "data/secret/large/1.ans"];
    let draft = draft(&format!("{LIMITED}type: scoring\n"), &[]).files(&sorted);
    let package = draft.load().unwrap();
    let full = |index| crate::grading::largest_testcase_score(&package, index);
    assert_eq!([full(0), full(1)], [Some(50.0); 2]);
}
