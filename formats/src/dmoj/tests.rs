//! Tests of the DMOJ importer.

use std::io::Write;
use std::time::Duration;

use judging::verdicts::Verdict::{Ac, Rte, Wa};
use zip::write::{SimpleFileOptions, ZipWriter};

use crate::model::{Input, Problem};
use crate::source::ProblemDir;
use crate::testing::{assert_refused, folder};

/// Reads a problem whose archive has these names. Returns it with its warnings.
fn read(init: &str, names: &[&str], files: &[(&str, &str)]) -> Result<(Problem, String), String> {
    let init = format!("archive: d.zip\n{init}");
    let dir = folder(&[&[("init.yml", init.as_str()), ("g.c", "")], files].concat());
    let mut zip = ZipWriter::new(std::fs::File::create(dir.path().join("d.zip")).unwrap());
    for name in names {
        zip.start_file(*name, SimpleFileOptions::default()).unwrap();
        zip.write_all(b"1\n").unwrap();
    }
    zip.finish().unwrap();
    let source = ProblemDir::open(dir.path(), &[]).unwrap();
    let problem = super::read(&source).map_err(|error| error.to_string())?;
    Ok((problem, format!("{:?}", source.into_warnings())))
}

/// Asserts the subtasks with the inputs and points of their cases.
#[track_caller]
fn check(init: &str, names: &[&str], expected: &[&str]) {
    let (problem, _) = read(init, names, &[]).unwrap();
    let subtasks = problem.scoring.subtasks.iter().map(|subtask| {
        let mut line = subtask.name.clone();
        for member in &subtask.tests {
            let Input::Given(input) = &problem.tests[member.test].input else {
                panic!("a generated input");
            };
            let name = input.path().trim_start_matches("d.zip/");
            line += &format!(" {name}={}", member.points.unwrap());
        }
        line
    });
    assert_eq!(Vec::from_iter(subtasks), expected);
}

#[test]
fn default_patterns_pair_and_order_by_number() {
    check(
        "points: 5",
        &["p1.10.in", "p1.2.in", "p1.2.out", "notes1.txt"],
        &["cases-1-2 p1.2.in=5 p1.10.in=5"],
    );
    check(
        "",
        &[
            "t\\a.1-2.IN",
            "t\\a.1-1.IN",
            "input2.txt",
            "__MACOSX/._a.3.in",
        ],
        &["batch-1 t/a.1-1.IN=1 t/a.1-2.IN=1", "case-3 input2.txt=1"],
    );
    check("", &["z.1.in", "a.1.in"], &["case-1 a.1.in=1"]);
}

#[test]
fn custom_patterns_match_at_the_start_and_sort_text_before_numbers() {
    check(
        "test_cases:\n  input_format: (?P<batch>\\w)_(?P<case>\\w)\n  case_points: [0, 9]",
        &["1_b.dat", "1_a.dat", "s_1.dat", "old/2_a.dat"],
        &["batch-1 s_1.dat=0", "batch-2 1_a.dat=9 1_b.dat=9"],
    );
}

#[test]
fn testcases_inherit_settings_and_may_use_yaml_anchors_and_null() {
    check(
        "in: a\ntest_cases: [&x {points: 3}, {<<: *x, in: b}, {in: null}]",
        &["a", "b"],
        &["cases-1-3 a=3 b=3 =1"],
    );
}

#[test]
fn costly_or_incomplete_patterns_are_errors() {
    let long = "a".repeat(60);
    for (settings, expected) in [
        (
            r"input_format: '(?P<case>(a|aa)+)+\2(?=b)'",
            "too much backtracking",
        ),
        (
            "input_format: '((a?(?=a)){200}){200}'",
            "more than 256 times",
        ),
        ("input_format: '('", "not a usable pattern"),
        ("input_format: a", "has no group \"case\""),
        ("input_format: b", "yields no cases"),
        ("case_points: [1]", "needs 2 values"),
    ] {
        let init = format!("test_cases: {{{settings}}}");
        let error = read(&init, &[&long, "1.in", "2.in"], &[]).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn generators_get_arguments_as_python_prints_them() {
    let args = "[7, 010, '010', 08, 0x10, 1_000, 1.50, 1e5, 1e-7, 1.0e-7, yes, 'yes', n, a b, -3]";
    let init = format!("generator: g.c\ntest_cases: [{{generator_args: {args}}}, {{}}]");
    let (problem, _) = read(&init, &[], &[]).unwrap();
    let Input::Generated(generation) = &problem.tests[0].input else {
        panic!("a given input");
    };
    assert_eq!(
        generation.args.join("|"),
        "7|8|010|08|16|1000|1.5|1e5|1e-7|1e-07|True|yes|n|a b|-3"
    );
    assert_eq!(problem.generators.len(), 1);
}

#[test]
fn testcase_limits_apply_and_ignored_settings_give_warnings() {
    let init = "time_limit: 9\nhints: [nobigmath]\npoint: 2\n\
        test_cases: [{}, {memory_limit: 65536, batched: [{time_limit: 0.5}]}]";
    let (problem, warnings) = read(init, &[], &[]).unwrap();
    let limits = problem
        .tests
        .iter()
        .map(|it| (it.time_limit, it.memory_bytes));
    let own = (Some(Duration::from_millis(500)), Some(64 << 20));
    assert_eq!(Vec::from_iter(limits), [(None, None), own]);
    assert_eq!(
        (problem.time_limit, problem.output_bytes),
        (None, Some(24 << 20))
    );
    for expected in ["time_limit is ignored", "nobigmath", "unknown key"] {
        assert!(warnings.contains(expected), "{warnings}");
    }
}

#[test]
fn solutions_keep_their_expected_verdicts() {
    let files = [
        (
            "tests/a/test.yml",
            "language: C\nsource: ../../g.c\ncases: {2: [WA, IR]}",
        ),
        (
            "tests/b/test.yml",
            "language: C\nsource: ../../g.c\nexpect: CE",
        ),
    ];
    let (problem, warnings) = read("test_cases: [{}, {}]", &[], &files).unwrap();
    assert_eq!(problem.solutions.len(), 1);
    let expected = &problem.solutions[0].expected[0];
    assert_eq!(expected.permitted, [Ac, Wa, Rte]);
    assert_eq!(expected.required, [Wa, Rte]);
    assert!(warnings.contains("tests/b"), "{warnings}");
}

#[test]
fn solutions_that_need_another_environment_are_reported() {
    for (settings, count, expected) in [
        ("arch: [amd64, arm64]\nmemory: 8192", 1, "[]"),
        ("arch: [arm]", 0, "arch does not include"),
        (
            "feedback: ca.dmoj.java.BigIntegerDisallowedException",
            0,
            "needs nobigmath",
        ),
        (
            "arch: [amd64, arm64]\nexpect: MLE\nmemory: 8192",
            0,
            "limit of 8192 KiB",
        ),
    ] {
        let text = format!("language: C\nsource: ../../g.c\n{settings}");
        let files = [("tests/a/test.yml", text.as_str())];
        let (problem, warnings) = read("test_cases: [{}]", &[], &files).unwrap();
        assert_eq!(problem.solutions.len(), count, "{settings}");
        assert!(warnings.contains(expected), "{warnings}");
    }
}

#[test]
fn invalid_settings_and_python_extensions_are_refused_with_a_reason() {
    let inherited = format!(
        "generator: g.c\ngenerator_args: [{}]\ntest_cases: [{}]",
        "a".repeat(40_000),
        "{},".repeat(1000)
    );
    for (init, expected) in [
        ("custom_judge: g.py", "custom_judge is a Python grader"),
        ("grader: g.py", "grader is a Python grader"),
        ("test_cases: [{depends: [1]}]", "depends belongs to a fork"),
        ("checker: c.py", "\"c.py\" is a Python module"),
        ("test_cases: [{checker: {name: c.py}}]", "Python module"),
        ("points+: 1 + 1", "dynamic key \"points+\""),
        ("checker: exact", "\"exact\" is not one of"),
        ("communication: {}", "communication belongs to a fork"),
        ("interactive: {files: g.c, type: x}", "interactive.type"),
        ("interactive: {files: g.c, lang: TUR}", "lang is TUR"),
        ("symlinks: {a: /srv/b}", "symlinks.a does not lead"),
        (
            "test_cases: [{}, {checker: {name: bridged, args: {files: g.c}}}]",
            "differs between cases",
        ),
        (
            "test_cases: [{batched: [{}], dependencies: [1]}]",
            "earlier batches",
        ),
        ("test_cases: [{batched: [{batched: []}]}]", "inside another"),
        ("test_cases: [{points: -1}]", "test_cases[0].points must"),
        ("test_cases: null", "unless archive is set"),
        ("in: ../other/1.in", "leads out of the package"),
        ("in: 1.in", "1.in: the file is missing"),
        ("archive: g.c", "not a valid zip"),
        ("archive: [a]", "archive must be text, found ["),
        (inherited.as_str(), "bytes of settings"),
    ] {
        let init = format!("test_cases: [{{}}]\n{init}");
        assert_refused(&[("init.yml", &init), ("g.c", "")], expected);
    }
}

#[test]
fn a_generator_reads_generator_in() {
    let init = "generator: g.c\ntest_cases: [{generator_in: seed}]";
    let (problem, warnings) = read(init, &["seed"], &[]).unwrap();
    let Input::Generated(call) = &problem.tests[0].input else {
        panic!("the input must be generated");
    };
    assert_eq!(call.stdin.as_ref().unwrap().path(), "d.zip/seed");
    assert!(!call.falls_back_to_stdin && warnings == "[]", "{warnings}");
}

#[test]
fn a_statement_beside_the_settings_comes_with_its_images_and_notation() {
    let files = [
        ("statement.md", "~n~ ![](img/a.png) g.c"),
        ("img/a.png", ""),
        ("img/hint.png", ""),
    ];
    let (problem, _) = read("test_cases: [{}]", &[], &files).unwrap();
    assert_eq!(problem.statements[0].content.path(), "statement.md");
    let names = Vec::from_iter(problem.statement_files.iter().map(|it| it.name.as_str()));
    assert_eq!(names, ["notation.txt", "img/a.png"]);
}

#[test]
fn long_statement_is_not_searched_for_very_many_images() {
    let statement = "x".repeat(4_000_000);
    let images = Vec::from_iter((0..300).map(|n| format!("{n}.png")));
    let mut files = Vec::from_iter(images.iter().map(|name| (name.as_str(), "")));
    files.push(("statement.md", &statement));
    let init = "test_cases: [{in: a, out: b, points: 1}]";
    let error = read(init, &["a", "b"], &files).unwrap_err();
    assert!(error.contains("images beside a statement"), "{error}");
}
