//! Tests the names of imported tests, and tests that a subtask lists twice.

use super::*;
use crate::model::{Answer, Content, Input, Test};

#[test]
fn names_sort_in_the_original_order() {
    for (names, expected) in [
        ("1-01 1-02 2-01", "1-01 1-02 2-01"),
        ("1 2 10", "01 02 10"),
        ("b a a", "1-b 2-a 3-a"),
        ("../x test_group", "1-_.._x 2-test_group"),
    ] {
        let empty = || Content::from_bytes("");
        let test = |name| Test::new(name, Input::Given(empty()), Answer::Given(empty()));
        let problem = Problem {
            tests: names.split(' ').map(test).collect(),
            ..Problem::default()
        };
        assert_eq!(
            test_paths(&problem).join(" ").replace("secret/", ""),
            expected
        );
    }
}

#[test]
fn a_test_that_is_listed_twice_counts_twice() {
    let points = |aggregation| {
        let subtask = Subtask {
            points: Some(30.0),
            aggregation,
            tests: [0, 1, 0].map(Into::into).into(),
            ..Subtask::default()
        };
        members(&subtask).map(|it| Vec::from_iter(it.into_values().flatten()))
    };
    assert_eq!(points(Aggregation::Sum), Ok(vec![20.0, 10.0]));
    assert_eq!(points(Aggregation::Min), Ok(vec![30.0, 30.0]));
    assert!(points(Aggregation::Product).is_err());
}
