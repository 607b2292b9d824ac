//! Small packages whose warnings or settings would multiply.

use super::*;

fn numbered(count: usize, line: impl Fn(usize) -> String) -> String {
    (0..count).map(line).collect()
}

#[track_caller]
fn check_too_large(draft: &Draft, expected: &str) {
    let error = draft.load().unwrap_err();
    assert_eq!(error.code(), "package_too_large", "{error}");
    assert!(error.to_string().contains(expected), "{error}");
}

#[test]
fn many_warnings_of_one_rule_are_cut_and_hide_no_other_rule() {
    let keys = numbered(10_000, |n| format!("key{n}: 1\n"));
    let draft = Draft::minimal().file("problem.yaml", &keys);
    let warnings = draft.file("data/stray", "").load().unwrap().warnings;
    let (of_keys, others): (Vec<_>, Vec<_>) = warnings
        .iter()
        .partition(|it| it.rule == LintRule::UnknownKey);
    assert_eq!(of_keys.len(), 201);
    assert_eq!(
        of_keys[200].to_string(),
        "hello: further warnings of the rule unknown_key are omitted"
    );
    assert!(others.iter().any(|it| it.rule == LintRule::UnknownEntry));
}

#[test]
fn settings_count_for_each_testcase_that_inherits_them() {
    let settings = format!("input_validator_flags: {}\n", "x".repeat(1 << 20));
    let mut draft = Draft::minimal().file("data/secret/testdata.yaml", &settings);
    assert!(draft.load().is_ok());
    for n in 0..70 {
        draft = draft.files(&[
            &format!("data/secret/{n}.in"),
            &format!("data/secret/{n}.ans"),
        ]);
    }
    check_too_large(&draft, "expanded settings");
}

#[test]
fn globs_count_with_their_alternatives() {
    let braces = "{a,b}".repeat(8);
    let padding = "x".repeat(900);
    let long = numbered(400, |n| format!("{n}{braces}{padding}: {{}}\n"));
    let draft = Draft::minimal().file("submissions/submissions.yaml", &long);
    check_too_large(&draft, "expanded settings");

    let short = numbered(400, |n| format!("{n}{braces}: {{}}\n"));
    let mut draft = draft.file("submissions/submissions.yaml", &short);
    assert!(draft.load().is_ok());
    for n in 0..100 {
        draft = draft.file(&format!("submissions/accepted/{n}.py"), "");
    }
    check_too_large(&draft, "pairs of a submission and a pattern");
}
