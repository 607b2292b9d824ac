//! `scoring.yaml` and the limits of testcases, from the files to the grade.

use std::time::Duration;

use super::*;
use crate::checkers::Points;
use crate::grading::{Grading, TestcaseResult};
use crate::validators::{Decision, ScoreRule};
use crate::verdicts::Verdict;

const PROBLEM: &str = "problem_format_version: 2025-09-gavel.1\nlimits: {time_limit: 2}\n";

/// A package with the testcases `sample/0` and `secret/1` to `secret/3`.
fn draft(scoring: &str) -> Draft {
    let mut draft = Draft::new()
        .file("problem.yaml", &format!("{PROBLEM}type: scoring\n"))
        .file("scoring.yaml", scoring);
    for name in ["sample/0", "secret/1", "secret/2", "secret/3"] {
        draft = draft.files(&[&format!("data/{name}.in"), &format!("data/{name}.ans")]);
    }
    draft
}

/// Grades one word for each testcase: `ok`, `wa`, points, or a fraction after `x`. Returns the
/// verdict, the score and the testcases that were run.
fn grade(draft: &Draft, results: &str) -> String {
    let package = draft.load().unwrap();
    let mut grading = Grading::new(&package);
    let mut run = String::new();
    while let Some(index) = grading.start_next_testcase() {
        let number = &package.testcases[index].name["secret/".len()..];
        run += number;
        let word = results.split(' ').nth(number.parse().unwrap()).unwrap();
        let fraction = word
            .strip_prefix('x')
            .map(|it| Points::Fraction(it.parse().unwrap()));
        let points = fraction.or(word.parse().ok().map(Points::Absolute));
        let result =
            match ScoreRule::for_testcase(&package, index).convert_checker_points(points, 1.0) {
                Ok((Decision::Accept, scores)) if word != "wa" => TestcaseResult {
                    verdict: Verdict::Ac,
                    score: scores.score,
                    multiplier: scores.multiplier,
                },
                Ok(_) => TestcaseResult::from_verdict(Verdict::Wa),
                Err(_) => TestcaseResult::from_verdict(Verdict::Je),
            };
        grading.record(index, result);
    }
    let grade = grading.grade().unwrap();
    format!("{} {} {run}", grade.verdict, grade.score.unwrap_or(0.0))
}

#[track_caller]
fn check(scoring: &str, results: &str, expected: &str) {
    assert_eq!(grade(&draft(scoring), results), expected, "{scoring}");
}

fn one(aggregation: &str) -> String {
    format!("subtasks: [{{name: a, points: 100, testcases: secret, aggregation: {aggregation}}}]\n")
}

#[test]
fn each_aggregation_gives_its_exact_score() {
    check(&one("sum"), "wa ok ok ok", "AC 100 0123");
    check(&one("sum"), "ok x0.1 x0.2 wa", "AC 10 0123");
    check(&one("min"), "ok x0.07 50 ok", "AC 7 0123");
    check(&one("min"), "ok ok wa ok", "WA 0 012");
    check(&one("max"), "ok wa x0.3 x0.2", "AC 30 0123");
    check(&one("max"), "ok wa ok wa", "AC 100 012");
    check(&one("product"), "ok x0.1 x0.7 ok", "AC 7 0123");
    check(&one("pass-fail"), "ok 100 x1 ok", "AC 100 0123");
    check(&one("pass-fail"), "ok x0.99 ok ok", "WA 0 01");
    let threshold = one("threshold, threshold: 2.3");
    check(&threshold, "ok x2.3 x0.1 ok", "AC 100 0123");
    check(&threshold, "ok ok x2.31 ok", "WA 0 012");
    check(&threshold, "ok x0 ok ok", "WA 0 01");
    let rounded = one("min") + "round_down: true";
    check(&rounded, "ok x0.555 ok ok", "AC 55 0123");
}

#[test]
fn points_above_the_maximum_need_extra_points() {
    let zero = one("sum").replace("100", "0");
    check(&zero, "ok 1.5 ok ok", "JE 0 01");
    check(&one("min"), "ok x1.5 ok ok", "JE 0 01");
    let extra = zero + "extra_points: true";
    check(&extra, "7 0.1 0.2 0", "AC 0.3 0123");
    check(&extra, "0 0 0 0", "WA 0 0123");
    check(&extra, "ok -1 ok ok", "JE 0 01");
}

#[test]
fn a_testcase_without_points_can_fail_its_subtask() {
    let rules = "subtasks:
- {name: samples, points: 0, testcases: sample}
- {name: a, aggregation: pass-fail, requires: samples, testcase_points: {secret/1: 9, secret/2: 0}}";
    check(rules, "0 ok ok wa", "AC 9 0123");
    check(rules, "ok ok 0 ok", "WA 0 0123");
    check(rules, "ok ok x0.5 ok", "WA 0 0123");
    check(rules, "wa ok ok ok", "WA 0 03");
}

#[test]
fn earlier_and_later_required_subtasks_must_satisfy_the_pass_rule() {
    let rules = "subtasks:
- {name: a, points: 1, testcases: [sample, secret/1], requires: c}
- {name: b, points: 10, testcases: [secret/1, secret/2]}
- {name: c, points: 100, testcases: secret/3*, requires: b}\n";
    check(rules, "wa ok ok ok", "AC 110 0123");
    check(rules, "ok ok ok wa", "AC 10 0123");
    check(rules, "ok x0.5 ok ok", "AC 5 012");
    let lenient = format!("{rules}pass: accepted");
    check(&lenient, "ok x0.5 ok ok", "AC 105.5 0123");
    check(&lenient, "ok ok 0 ok", "AC 101 0123");
}

#[test]
fn a_capping_dependency_limits_each_testcase() {
    let rules = "pass: capped\nsubtasks:
- {name: a, points: 0, testcases: sample}
- {name: b, points: 10, testcases: secret/1, requires: a}
- {name: c, points: 200, aggregation: sum, testcases: [secret/2, secret/3], requires: b}";
    check(rules, "ok ok ok ok", "AC 210 0123");
    check(rules, "x0.5 x0.8 ok x0.2", "AC 75 0123");
    check(rules, "ok wa ok ok", "WA 0 01");
}

#[test]
fn judging_obeys_the_order_and_stop_on_failure_settings() {
    let order = "order: [secret/3, sample]\n";
    let rules = one("sum").replace("100", "3") + order + "stop_on_failure: sample";
    check(&rules, "ok wa ok ok", "AC 2 3012");
    check(&rules, "wa ok ok ok", "AC 1 30");
    let pass_fail = draft(order).file("problem.yaml", PROBLEM);
    assert_eq!(grade(&pass_fail, "ok wa ok ok"), "WA 0 301");
    assert_eq!(grade(&pass_fail, "ok ok ok ok"), "AC 0 3012");
}

#[track_caller]
fn assert_refused(draft: &Draft, expected: &str) {
    let message = draft.load().unwrap_err().to_string();
    assert!(message.contains(expected), "{message}");
}

#[test]
fn invalid_scoring_rules_are_refused() {
    for (more, expected) in [
        ("mean", "subtasks[0].aggregation"),
        ("threshold", "subtasks[0].threshold"),
        ("min, require: b", "unknown key \"subtasks[0].require\""),
        ("min, requires: b", "\"b\", which is not a subtask"),
        ("min, requires: a", "a requires itself"),
        ("min, requires: b}, {name: b, requires: a", "cycle"),
        ("min}, {name: a", "two subtasks are named a"),
        ("min}, {name: a/b", "subtasks[1].name"),
        ("min}, {name: b, points: 1", "has points but no testcases"),
        ("min}, {name: b, points: -1", "a number from 0"),
        ("min}, {name: b, testcases: sample", "b needs points"),
        ("min}, {name: b, testcases: sec", "no testcase matches"),
        ("sum, testcase_points: {secret: 30}", "testcases have 90"),
        ("sum, testcase_points: {secret: 1, secret/1: 2}", "twice"),
    ] {
        assert_refused(&draft(&one(more)), expected);
    }
    assert_refused(&draft(""), "at least one entry");
    let flood = format!("order: {}", "s* ".repeat(50_001));
    assert_refused(&draft(&flood), "more than 200000");
    let with = |path, text| draft(&one("min")).file(path, text);
    assert_refused(&with("problem.yaml", PROBLEM), "type: scoring");
    assert_refused(
        &with("data/secret/test_group.yaml", "max_score: 5"),
        "together with",
    );
    assert_refused(
        &with("data/secret/1.yaml", "limits: {time: 1}"),
        "limits.time",
    );
    assert_refused(
        &with("problem.yaml", "language_factors: {}"),
        EXTENDED_FORMAT_VERSION,
    );
}

#[test]
fn a_refusal_of_groups_says_that_the_scoring_file_was_not_read() {
    let draft = draft(&one("max"))
        .file(
            "problem.yaml",
            "problem_format_version: 2025-09\ntype: scoring",
        )
        .file("data/secret/test_group.yaml", "require_pass: [missing]");
    let error = draft.load().unwrap_err().to_string();
    assert!(
        error.contains("scoring.yaml has no effect unless"),
        "{error}"
    );
}

#[test]
fn a_standard_package_is_judged_without_the_extensions() {
    let draft = draft(&one("max"))
        .file(
            "problem.yaml",
            "problem_format_version: 2025-09\ntype: scoring",
        )
        .file("data/secret/1.yaml", "limits: {memory: 1}");
    let package = draft.load().unwrap();
    assert_eq!(
        (&package.scoring, package.declared_memory_limit()),
        (&None, None)
    );
    let shown = package
        .warnings
        .iter()
        .filter(|it| it.is_about_ineffective_setting());
    assert_eq!(
        shown
            .filter(|it| it.message.contains(EXTENDED_FORMAT_VERSION))
            .count(),
        2
    );
}

#[test]
fn testcase_limits_are_inherited_and_scale_with_the_problem_time_limit() {
    let problem = format!("{PROBLEM}language_factors: {{java: {{memory: 2}}}}");
    let draft = draft("")
        .file("problem.yaml", &problem)
        .file(
            "data/secret/test_group.yaml",
            "limits: {time_limit: 3, memory: 64}",
        )
        .file("data/secret/2.yaml", "limits: {time_limit: 0.5}")
        .file("data/secret/3.yaml", "limits: {memory: 512}");
    let package = draft.load().unwrap();
    let doubled = Duration::from_secs(4);
    let limits = package.testcases.iter().map(|it| {
        let time = package.testcase_time_limit(it.limits, doubled);
        (time.as_millis(), it.limits.memory_bytes.unwrap_or(0) >> 20)
    });
    assert_eq!(
        Vec::from_iter(limits),
        [(4000, 0), (6000, 64), (1000, 64), (6000, 512)]
    );
    assert_eq!(package.declared_memory_limit(), Some(512 << 20));
    let measured = draft.file("problem.yaml", PROBLEM.lines().next().unwrap());
    assert_refused(&measured, "requires limits.time_limit");
}
