//! DMOJ problems get the verdicts and scores that DMOJ's rules give.

use super::assert_verified;

/// Asserts the score of each solution. A solution without points must get WA.
#[track_caller]
fn check(problem: &str, scores: &[(&str, f64)]) {
    let outcomes = scores.iter().map(|&(file, score)| {
        (
            file,
            if score > 0.0 { "AC" } else { "WA" },
            (score > 0.0).then_some(score),
        )
    });
    assert_verified(&format!("dmoj/{problem}"), &[], &Vec::from_iter(outcomes));
}

#[test]
fn batches_dependencies_and_zero_point_cases_are_scored() {
    check(
        "batches",
        &[
            ("right-a.py", 100.0),
            ("pretest-a.py", 0.0),
            ("single-a.py", 99.0),
            ("batch-a.py", 40.0),
            ("stop-a.py", 61.0),
        ],
    );
}

#[test]
fn cases_are_found_by_patterns_and_standard_streams_have_symlinks() {
    check(
        "patterns",
        &[
            ("right-a.py", 100.0),
            ("links-a.py", 100.0),
            ("freopen-a.c", 100.0),
            ("batch-a.py", 75.0),
            ("wrong-a.py", 0.0),
        ],
    );
}

#[test]
fn each_case_has_its_own_comparison() {
    // Only `linecount` gives a part of its 512 points, and not in the batch.
    check(
        "comparisons",
        &[("inside-a.py", 2023.0), ("outside-a.py", 256.0)],
    );
}

#[test]
fn bridged_checkers_give_partial_points() {
    for (problem, partial) in [("testlib", 23.0), ("coci", 22.5)] {
        check(
            problem,
            &[
                ("right-a.py", 30.0),
                ("partial-a.py", partial),
                ("wrong-a.py", 0.0),
            ],
        );
    }
}

#[test]
fn generators_write_inputs_and_answers() {
    check(
        "generated",
        &[
            ("right-a.py", 31.0),
            ("partial-a.py", 25.0),
            ("wrong-a.py", 0.0),
        ],
    );
}

#[test]
fn interaction_works_without_flushing() {
    check(
        "interactive",
        &[
            ("right-a.py", 100.0),
            ("stdio-a.c", 100.0),
            ("partial-a.py", 70.0),
        ],
    );
    check(
        "interactive-testlib",
        &[("right-a.py", 100.0), ("partial-a.py", 75.0)],
    );
}

#[test]
fn a_signature_grader_includes_its_header_and_replaces_main() {
    check(
        "signature",
        &[("right-a.cpp", 100.0), ("partial-a.c", 40.0)],
    );
}
