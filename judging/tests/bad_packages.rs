//! Tests that each invalid package in `testdata/bad-packages` is rejected with a message that names
//! the file and the rule.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use judging::packages::{self, AllowedDeviations, lint};

/// The directory of a package, the stable code, and the message.
const REFUSED: [(&str, &str, &str); 30] = [
    (
        "answer-missing",
        "package_missing_answer",
        "answer-missing/data/secret/2.in has no answer file: every .in needs a .ans beside it",
    ),
    (
        "input-missing",
        "package_missing_input",
        "input-missing/data/secret/2.ans has no input file: every .ans needs a .in beside it",
    ),
    (
        "testcases-missing",
        "package_no_testcases",
        "testcases-missing/data contains no testcase: a package needs at least one .in and .ans under data/secret",
    ),
    (
        "yaml-bomb",
        "package_invalid_yaml",
        "yaml-bomb/problem.yaml is not valid YAML: ",
    ),
    (
        "yaml-deep",
        "package_invalid_yaml",
        "yaml-deep/problem.yaml is not valid YAML: ",
    ),
    (
        "yaml-broken",
        "package_invalid_yaml",
        "yaml-broken/problem.yaml is not valid YAML: ",
    ),
    (
        "yaml-list",
        "package_invalid_yaml",
        "yaml-list/problem.yaml is not valid YAML: expected a map, found [\"name\"]",
    ),
    (
        "format-unknown",
        "package_unknown_format",
        "format-unknown/problem.yaml: unknown problem_format_version \"2031-01\"",
    ),
    (
        "limits-list",
        "package_invalid_value",
        "limits-list/problem.yaml: limits must be a map, found [1,2]",
    ),
    (
        "limit-huge",
        "package_invalid_value",
        "limit-huge/problem.yaml: limits.memory must be a number above 0 and not excessively large, found \"1e300\"",
    ),
    (
        "limit-negative",
        "package_invalid_value",
        "limit-negative/problem.yaml: limits.output must be a number above 0 and not excessively large, found -1",
    ),
    (
        "time-limit-words",
        "package_invalid_value",
        "time-limit-words/.timelimit: the time limit must be a number of seconds above 0, found two seconds",
    ),
    (
        "types-conflict",
        "package_invalid_value",
        "types-conflict/problem.yaml: type must be a valid combination",
    ),
    (
        "passes-one",
        "package_invalid_value",
        "passes-one/problem.yaml: limits.validation_passes must be a whole number of at least 2, found 1",
    ),
    (
        "validator-missing",
        "package_no_validator",
        "validator-missing/output_validators contains no output validator although validation is custom",
    ),
    (
        "validator-empty",
        "package_no_validator",
        "validator-empty/output_validator contains no output validator",
    ),
    (
        "interactor-missing",
        "package_no_validator",
        "interactor-missing/output_validator contains no output validator",
    ),
    (
        "flag-unknown",
        "package_validator_flags",
        "flag-unknown/problem.yaml: output validator flags: unknown flag \"case_insensitive\"",
    ),
    (
        "flag-twice",
        "package_validator_flags",
        "flag-twice/data/secret: output validator flags: float_absolute_tolerance is given although",
    ),
    (
        "grader-missing",
        "package_invalid_value",
        "grader-missing/data/testdata.yaml: grading must be default, as there is no program in graders",
    ),
    (
        "range-reversed",
        "package_invalid_value",
        "range-reversed/data/testdata.yaml: range must be two numbers, the smaller first",
    ),
    (
        "reject-unknown",
        "package_invalid_value",
        "reject-unknown/data/secret/testdata.yaml: on_reject must be break or continue, found \"stop\"",
    ),
    (
        "groups-and-testcases",
        "package_rule",
        "groups-and-testcases/data/secret: contains both groups and testcases, but may contain only one kind",
    ),
    (
        "groups-in-a-circle",
        "package_rule",
        "groups-in-a-circle/data/secret/a: require_pass names \"secret/b\", which is not an earlier group",
    ),
    (
        "group-requires-sum",
        "package_rule",
        "group-requires-sum/data/secret/b: require_pass names \"secret/a\", whose score_aggregation is not pass-fail",
    ),
    (
        "group-unbounded",
        "package_rule",
        "group-unbounded/data/secret/a: needs a max_score, because the max_score of secret is bounded",
    ),
    (
        "static-validator-missing",
        "package_rule",
        "static-validator-missing/data/secret/a/test_group.yaml: static_validation_score is given, but there is no program in static_validator",
    ),
    (
        "static-validator-of-answers",
        "package_rule",
        "static-validator-of-answers/static_validator: submit-answer problems have no static validator",
    ),
    (
        "verdict-unknown",
        "package_invalid_value",
        "verdict-unknown/submissions/submissions.yaml: accepted.permitted must be a list of AC, WA, TLE and RTE",
    ),
    (
        "glob-open",
        "package_rule",
        "glob-open/submissions/submissions.yaml: \"accepted/{echo,cat.py\" is not a valid glob",
    ),
];

fn bad_packages() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/bad-packages")
}

/// Asserts that the loader rejects a package with this code and message, and that the linter
/// reports the same code.
#[cfg(test)]
fn check(root: &Path, code: &str, message: &str) {
    let error = packages::load(root).unwrap_err();
    let mut error_text = error.to_string();
    if let Some(source) = std::error::Error::source(&error)
        && !error_text.contains(&source.to_string())
    {
        error_text = format!("{error_text}: {source}");
    }
    assert_eq!(error.code(), code, "{error_text}");
    assert!(
        error_text.starts_with(message),
        "{error_text}\nis not\n{message}"
    );
    let found = lint(root, &AllowedDeviations::default()).unwrap();
    assert_eq!((found.len(), found[0].rule), (1, code), "{found:?}");
    assert!(
        message.starts_with(&found[0].file.display().to_string()),
        "{found:?}"
    );
}

#[test]
fn each_bad_package_is_refused_with_its_file_and_rule() {
    for (name, code, message) in REFUSED {
        check(&bad_packages().join(name), code, message);
    }
}

/// Every package in the directory must be covered by a test.
#[test]
fn every_bad_package_is_covered_by_a_test() {
    let judged =
        fs::read_to_string(bad_packages().join("../../tests/program/problems/bad_packages.rs"))
            .unwrap();
    for entry in fs::read_dir(bad_packages()).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        let here = REFUSED.iter().any(|(known, ..)| *known == name);
        assert!(
            here || name == "README.md"
                || judged.contains(&format!("\"{name}\""))
                || judged.contains(&format!("{name}/")),
            "{name}"
        );
    }
}

/// Tests cases that cannot be committed: link loops, links out of the package, and devices.
#[test]
fn link_loops_escaping_links_and_devices_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    for (name, link, target, code, rule) in [
        (
            "circle",
            "data/secret/again",
            "..",
            "package_link_loop",
            "circle/data/secret/again is a symbolic link in a loop",
        ),
        (
            "itself",
            "data/secret/2.in",
            "2.in",
            "package_link_loop",
            "itself/data/secret/2.in is a symbolic link in a loop",
        ),
        (
            "absolute",
            "attachments",
            "/etc",
            "package_escaping_link",
            "absolute/attachments is a symbolic link out of the package",
        ),
        (
            "escaping",
            "data/secret/2.in",
            "../../../../secret",
            "package_escaping_link",
            "escaping/data/secret/2.in is a symbolic link out of the package",
        ),
        (
            "device",
            "data/secret/2.in",
            "/dev/zero",
            "package_escaping_link",
            "device/data/secret/2.in is a symbolic link out of the package",
        ),
    ] {
        let root = dir.path().join(name);
        fs::create_dir_all(root.join("data/secret")).unwrap();
        fs::write(root.join("problem.yaml"), "name: Bad\n").unwrap();
        fs::write(root.join("data/secret/1.in"), "1\n").unwrap();
        fs::write(root.join("data/secret/1.ans"), "1\n").unwrap();
        symlink(target, root.join(link)).unwrap();
        check(&root, code, rule);
    }
}

/// The rules that packages in `testdata/problems` break on purpose, as real packages do: DOMjudge's
/// files, draft names, keys of the other format, and directories without an expected verdict.
#[cfg(feature = "system-tests")]
const DIRT: [&str; 8] = [
    "deprecated",
    "format_version",
    "no_program",
    "no_promise",
    "other_format",
    "type",
    "unknown_entry",
    "validation",
];

/// One package names testcases that `testdata/generate` writes.
#[cfg(feature = "system-tests")]
#[test]
fn good_packages_have_only_the_expected_lint_findings() {
    let mut packages = 0;
    let mut clean = 0;
    let mut found = Vec::new();
    for entry in fs::read_dir(bad_packages().join("../problems")).unwrap() {
        let root = entry.unwrap().path();
        if root.is_dir() {
            let deviations = lint(&root, &AllowedDeviations::default()).unwrap();
            packages += 1;
            clean += usize::from(deviations.is_empty());
            found.extend(deviations);
        }
    }
    found.retain(|deviation| !DIRT.contains(&deviation.rule));
    // The large inputs are not committed: `testdata/generate` writes them.
    found.retain(|deviation| deviation.rule != "package_missing_input");
    assert!(found.is_empty(), "{found:#?}");
    assert!(
        2 * clean > packages,
        "{clean} of {packages} conform exactly"
    );
}
