//! Tasks of TPS, as repositories and as exported for CMS.

use super::{assert_judged, assert_verified, example};

#[test]
fn a_batch_task_is_built_and_shares_tests_between_subtasks() {
    let expected = [
        ("model.cpp", "AC", Some(100.0)),
        ("close.py", "AC", Some(54.5)),
        ("small.py", "AC", Some(30.0)),
        ("three.py", "WA", None),
    ];
    assert_verified("tps/twice", &[], &expected);
}

#[test]
fn a_checker_judges_the_output_of_a_manager() {
    let expected = [
        ("model.py", "AC", Some(100.0)),
        ("double.py", "AC", Some(25.0)),
    ];
    assert_verified("tps/online", &[], &expected);
}

#[test]
fn an_exported_stub_uses_standard_streams() {
    let expected = [
        ("model.py", "AC", Some(100.0)),
        ("long.py", "AC", Some(67.5)),
        ("zero.py", "WA", None),
    ];
    assert_verified("tps/export", &[], &expected);
}

#[test]
fn submitted_outputs_are_compared_with_built_answers() {
    let second = example("tps/answers/attempt/output_02.txt");
    let expected = [("attempt/output_01.txt", "AC", Some(55.0))];
    assert_judged("tps/answers", &[second.to_str().unwrap()], &expected);
    assert_verified("tps/answers", &[], &[("answers", "AC", Some(100.0))]);
}
