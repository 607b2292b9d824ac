//! What could change a verdict is used or refused: misnamed files, ignored keys and points that no
//! testcase gives. Each table has the part of the refusal, or nothing for a problem that passes.

use std::time::Duration;

use judging::packages::report::WaivedImportFindings;

use super::reports::{FORMATS, Files, PAIRS, imported};
use crate::testing::folder;
use crate::{Options, convert};

const PLAIN: usize = 0;
const KATTIS: usize = 1;
const POLYGON: usize = 2;
const CMS: usize = 3;
const TPS: usize = 4;
const DMOJ: usize = 5;
const HYDRO: usize = 6;
const NEWER: &str = "problem_format_version: 2025-09";
const TOLERANCE: &str = "output_validator_args: [float_tolerance, '1e-4']";

/// Adds `more` to the smallest problem of a format.
#[track_caller]
fn check(format: usize, more: Files<'_>, expected: &str) {
    let pairs = match format {
        PLAIN | DMOJ | HYDRO => &PAIRS[..2],
        POLYGON => PAIRS,
        _ => &[],
    };
    let (origin, _) = imported(&[pairs, FORMATS[format], more].concat()).unwrap();
    let refusal = origin.check_no_verdict_affecting_loss("p", &WaivedImportFindings::default());
    let message = refusal.err().map(|it| it.to_string()).unwrap_or_default();
    assert!(
        message.contains(expected) && message.is_empty() == expected.is_empty(),
        "{more:?}: {message}"
    );
    let all = WaivedImportFindings::new(true, "");
    origin.check_no_verdict_affecting_loss("p", &all).unwrap();
}

#[test]
fn near_misses_in_a_kattis_package_are_refused_with_the_right_name() {
    for (path, right) in [
        ("data/secret/test_group.yml", "data/secret/test_group.yaml"),
        ("data/secret/Test_group.yaml.txt", "secret/test_group.yaml"),
        ("data/secret/testgroup.yaml", "data/secret/test_group.yaml"),
        ("data/secret/0.yml", "to data/secret/0.yaml"),
        ("data/secret/0.hint.txt", "to data/secret/0.hint"),
        ("data/secret/0.Files/a", "to data/secret/0.files"),
        ("data/secret/7.yaml", "like its testcase"),
        ("data/secret/a/b/test_group.yaml", "into a group"),
        ("test_group.yaml", "into a group"),
        ("data/secrets/1.in", "merge data/secrets into data/secret"),
        ("data/Samples/1.in", "rename data/Samples to data/sample"),
        ("Problem.YAML", "merge Problem.YAML into problem.yaml"),
        ("Scoring.yml", "to scoring.yaml"),
        ("scoring.yaml", "2025-09-gavel.1"),
        ("Gavel.yml", "to gavel.yaml"),
        ("functions.json", "to function.json"),
        (".timelimit.txt", "to .timelimit"),
        ("domjudge_problem.ini", "to domjudge-problem.ini"),
        ("Output_validator/v.py", "to output_validator;"),
        ("static_validator/v.py", "static_validation_score"),
        ("includes/cpp/a.h", "rename includes to include"),
        ("include/a.h", "into include/default"),
        ("include/Default/a.h", "to include/default"),
        ("include/cpp/gavel.yml", "to include/cpp/gavel.yaml"),
        ("submissions/Accepted/a.py", "to submissions/accepted"),
        ("Statements/problem.en.md", "to statement;"),
        ("statement/Problem.en.md.txt", "to statement/problem.en.md"),
        ("attachment/a.txt", "to attachments"),
        ("data/secret/0.yaml", ""),
        ("data/secret/0.in.statement", ""),
        ("problem.xml", ""),
        ("problem.yaml.bak", ""),
        ("notes/test_group.yaml", ""),
    ] {
        check(KATTIS, &[("problem.yaml", NEWER), (path, TOLERANCE)], right);
    }
}

#[test]
fn near_misses_in_other_formats_are_refused_with_the_right_name() {
    for (format, path, right) in [
        (PLAIN, "Problem.yaml", "to problem.yaml"),
        (PLAIN, "init.yaml", "to init.yml"),
        (PLAIN, "Task.yaml.txt", "to task.yaml"),
        (PLAIN, "Submissions/accepted/a.py", "to submissions"),
        (PLAIN, "statements/problem.en.md", "to statement"),
        (POLYGON, "Statements/english/problem.tex", "to statements"),
        (CMS, "gen/GEN.txt", "to gen/GEN"),
        (CMS, "Check/checker.cpp", "to check"),
        (CMS, "check/checker.cpp.txt", "to check/checker.cpp"),
        (CMS, "sol/Grader.cpp", "to sol/grader.cpp"),
        (CMS, "gen/gen.py", ""),
        (TPS, "Graders/grader.cpp", "to graders"),
        (TPS, "checker/Checker.cpp", "to checker/checker.cpp"),
        (HYDRO, "additional_files/a.txt", "to additional_file"),
        (HYDRO, "problem.yml", "to problem.yaml"),
    ] {
        check(format, &[(path, "")], right);
    }
}

#[test]
fn a_problem_without_tests_names_the_misnamed_path() {
    for (path, right) in [
        ("Data/Secret/1.in", "rename Data/Secret to data/secret"),
        ("Init.yml", "rename Init.yml to init.yml"),
    ] {
        let error = imported(&[("problem.yaml", ""), (path, "")]).unwrap_err();
        assert!(error.to_string().ends_with(right), "{error}");
    }
}

#[test]
fn a_stray_copy_of_the_settings_of_a_group_is_harmless() {
    let copies = ["testdata.yaml", "data/testdata.yaml"].map(|it| (it, "on_reject: continue"));
    check(KATTIS, &copies, "");
}

#[test]
fn a_description_without_its_testcase_is_unused() {
    let more = [("data/secret/0.desc", ""), ("data/secret/9.desc", "")];
    let (origin, _) = imported(&[FORMATS[KATTIS], &more].concat()).unwrap();
    let paths = Vec::from_iter(origin.unused.iter().map(|it| it.path.as_str()));
    assert_eq!(paths, ["data/secret/9.desc"]);
}

#[test]
fn ignored_keys_of_problem_yaml_are_refused_unless_they_are_harmless() {
    let many = String::from_iter((0..300).map(|it| format!("a{it}: 1\n")));
    for (text, expected) in [
        ("limits: {memory_limit: 64}", "such as memory"),
        ("limits: {stack: 64}", "the key limits.stack"),
        ("limits: {timeLimit: 1}", "write time_limit"),
        ("limits: {validation_passes: 3}", "multi-pass"),
        ("limit: {memory: 64}", "write limits"),
        ("time_limit: 1", "belongs in limits"),
        ("output_validator_flags: case_sensitive", ""),
        (
            "validator_flags: []\noutput_validator_flags: a",
            "the key output_validator_flags",
        ),
        ("on_reject: continue", "testdata.yaml"),
        ("constants: {n: 1}", "2025-09"),
        ("tolerance: 0.1", "the key tolerance"),
        ("private: true", "the key private"),
        ("validation: default interactive", "custom followed by"),
        ("scoring: {objective: min}", "the key scoring"),
        ("limits: {memory: 64}\nlimits: {output: 1}", "only once"),
        (&format!("{many}time_limit: 1"), "belongs in limits"),
        ("difficulty: easy\ntags: [a]\nauthors: b\ncreated: 2020", ""),
        ("scoring: {show_test_data_groups: true}", ""),
        ("allow_file_writing: true\ntimelimit:", ""),
        ("name: a\nname: b", ""),
    ] {
        check(KATTIS, &[("problem.yaml", text)], expected);
    }
}

#[test]
fn ignored_settings_of_groups_are_refused_unless_they_are_harmless() {
    for (format, file, text, expected) in [
        ("", "test_group.yaml", TOLERANCE, "2025-09"),
        ("", "0.yaml", TOLERANCE, "2025-09"),
        ("", "testdata.yaml", TOLERANCE, "2025-09"),
        ("", "testdata.yaml", "grader_flags: mni", "\"mni\""),
        ("", "testdata.yaml", "accept_score: 30", "type: scoring"),
        (NEWER, "test_group.yaml", "on_reject: break", "legacy"),
        (NEWER, "test_group.yaml", "max_score: 30", "type: scoring"),
        (NEWER, "test_group.yaml", "limits: {memory: 1}", "gavel.1"),
        (NEWER, "0.yaml", "weight: 3", "the key weight"),
        ("", "test_group.yaml", "input_validator_args: [a]", ""),
        ("", "0.yaml", "hint: Think", ""),
        (NEWER, "test_group.yaml", "description: Small", ""),
    ] {
        let path = format!("data/secret/{file}");
        check(KATTIS, &[("problem.yaml", format), (&path, text)], expected);
    }
}

#[test]
fn ignored_keys_of_other_formats_are_refused_unless_they_are_harmless() {
    const CASES: &str = "cases: [{input: 1.in, output: 1.out}]";
    let both = format!("{CASES}\nsubtasks: [{{{CASES}}}]");
    let in_subtask = format!("subtasks: [{{weight: 3, {CASES}}}]");
    for (format, line, expected) in [
        (CMS, "timelimit: 1", "write time_limit"),
        (CMS, "score_type: GroupMul", "score_type_parameters"),
        (CMS, "year: 2020", ""),
        (DMOJ, "cheker: floats", "write checker"),
        (DMOJ, "time_limit: 1", "when you import"),
        (DMOJ, "checker: {name: floats, args: {eps: 1}}", "key eps"),
        (DMOJ, "author: a", ""),
        (HYDRO, "memory_limit: 64m", "such as memory"),
        (HYDRO, both.as_str(), "either cases or subtasks"),
        (HYDRO, in_subtask.as_str(), "the key weight"),
        (HYDRO, "difficulty: 3", ""),
    ] {
        let (path, text) = FORMATS[format][0];
        check(format, &[(path, &format!("{text}\n{line}"))], expected);
    }
}

#[test]
fn a_limit_that_the_import_replaces_needs_no_waiver() {
    let settings = format!("{}\ntime_limit: 1", FORMATS[DMOJ][0].1);
    let dir = folder(&[PAIRS[0], PAIRS[1], ("init.yml", &settings)]);
    let options = Options {
        time_limit: Some(Duration::from_secs(1)),
        ..Options::default()
    };
    let converted = convert(dir.path(), folder(&[]).path(), &options).unwrap();
    let none = WaivedImportFindings::default();
    let origin = converted.origin;
    origin.check_no_verdict_affecting_loss("p", &none).unwrap();
}

#[test]
fn points_that_no_testcase_gives_are_refused() {
    const LEGACY: &str = "type: scoring";
    const CUSTOM: &str = "type: scoring\nvalidation: custom score";
    let newer = format!("{NEWER}\ntype: scoring");
    let extended = format!("{NEWER}-gavel.1\ntype: scoring");
    let threshold = "subtasks: [{name: a, points: 9, aggregation: threshold, threshold: 0.5, \
        testcases: [secret]}]";
    let range = |score| format!("accept_score: {score}\nrange: 0 100");
    let group = "data/secret/testdata.yaml";
    let short = range(30);
    let full = range(100);
    for (settings, more, expected) in [
        (LEGACY, &[(group, &*short)][..], "only 30 / 100 points"),
        (LEGACY, &[(group, &*full)], ""),
        (
            CUSTOM,
            &[(group, &*short), ("output_validators/v.py", "")],
            "",
        ),
        (&extended, &[("scoring.yaml", threshold)], "only 0 / 9"),
        (&newer, &[], ""),
    ] {
        check(
            KATTIS,
            &[&[("problem.yaml", settings)], more].concat(),
            expected,
        );
    }
    let empty = "subtasks:\n- {score: 30, type: sum, cases: [{input: 1.in, output: 1.out}]}\n\
        - {score: 70, type: sum}";
    check(
        HYDRO,
        &[("config.yaml", empty)],
        "subtask 2 has no testcase",
    );
}

#[test]
fn groups_must_add_up_to_the_stated_full_score() {
    let settings = format!("{NEWER}\ntype: scoring");
    for (points, has_testcase, expected) in [
        (70, true, ""),
        (60, true, "only 90 / 100 points"),
        (80, true, "more than its max_score"),
        (70, false, "secret/b (the subtask has no testcase"),
    ] {
        let points = format!("max_score: {points}");
        let mut all = vec![
            ("problem.yaml", settings.as_str()),
            ("data/secret/test_group.yaml", "max_score: 100"),
            ("data/secret/a/test_group.yaml", "max_score: 30"),
            ("data/secret/a/1.in", ""),
            ("data/secret/a/1.ans", ""),
            ("data/secret/b/test_group.yaml", &points),
        ];
        if has_testcase {
            all.extend([("data/secret/b/1.in", ""), ("data/secret/b/1.ans", "")]);
        }
        let (origin, _) = imported(&all).unwrap();
        let found = origin.absent.iter();
        let found = String::from_iter(found.map(|it| format!("{} ({})", it.path, it.reason)));
        assert!(
            found.contains(expected) && found.is_empty() == expected.is_empty(),
            "{found}"
        );
    }
}
