//! Tasks of CMS and task-maker.

use super::{assert_judged, assert_verified, example};

#[test]
fn shipped_tests_use_named_files_and_are_compared_by_lines() {
    let expected = [
        ("soluzione.c", "AC", Some(50.0)),
        ("layout.py", "AC", Some(12.5)),
        ("stdout.py", "WA", None),
    ];
    assert_verified("cms/lines", &[], &expected);
}

#[test]
fn generated_tests_with_graders_are_scored_by_their_minimum_outcome() {
    let expected = [
        ("solution.c", "AC", Some(100.0)),
        ("twice.py", "AC", Some(47.5)),
        ("even.py", "WA", None),
    ];
    assert_verified("cms/twice", &[], &expected);
}

#[test]
fn a_manager_talks_to_two_processes_and_outcomes_are_multiplied() {
    let expected = [
        ("solution.c", "AC", Some(100.0)),
        ("long.c", "AC", Some(40.0)),
        ("global.c", "WA", None),
    ];
    assert_verified("cms/relay", &[], &expected);
}

#[test]
fn output_only_groups_score_only_if_the_checker_cost_is_below_the_threshold() {
    let second = example("cms/answers/attempt/output_001.txt");
    let expected = [("attempt/output_000.txt", "AC", Some(40.0))];
    assert_judged("cms/answers", &[second.to_str().unwrap()], &expected);
}
