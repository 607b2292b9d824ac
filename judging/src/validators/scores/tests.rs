//! Tests which scores each rule allows.

use super::*;

fn check(
    rule: ScoreRule,
    decision: &Decision,
    score: Option<&str>,
    multiplier: Option<&str>,
    expected: Result<(Option<f64>, Option<f64>), &str>,
) {
    let found = rule.parse_score_files(decision, score, multiplier);
    let found = found.map(|scores| (scores.score, scores.multiplier));
    assert_eq!(
        found,
        expected.map_err(str::to_owned),
        "{rule:?} {decision:?} {score:?} {multiplier:?}"
    );
}

#[test]
fn multiplier_scales_the_maximum_score() {
    let check = |rule: ScoreRule, score, multiplier, expected| {
        assert_eq!(
            rule.testcase_score(ValidatorScores { score, multiplier }),
            expected,
            "{rule:?}"
        );
    };
    check(ScoreRule::Bounded(40.0), None, Some(0.25), Some(10.0));
    check(ScoreRule::Bounded(40.0), Some(3.0), None, Some(3.0));
    check(ScoreRule::Bounded(40.0), None, None, None);
    check(ScoreRule::Required, Some(7.0), None, Some(7.0));
}

#[test]
fn accepting_validator_may_give_only_scores_that_the_rule_allows() {
    use Decision::Accept;
    use ScoreRule::{Bounded, Forbidden, Ignored, Required, Unbounded};
    let forbidden = Forbidden("the problem is not scoring");
    check(forbidden, &Accept, None, None, Ok((None, None)));
    check(
        forbidden,
        &Accept,
        Some("1"),
        None,
        Err("wrote score.txt, although the problem is not scoring"),
    );
    check(
        forbidden,
        &Accept,
        None,
        Some("1"),
        Err("wrote score_multiplier.txt, although the problem is not scoring"),
    );
    check(Ignored, &Accept, Some("x"), Some("y"), Ok((None, None)));
    check(
        Required,
        &Accept,
        Some(" -2.5\n"),
        None,
        Ok((Some(-2.5), None)),
    );
    check(
        Required,
        &Accept,
        None,
        None,
        Err("accepted the output and did not write score.txt"),
    );
    check(
        Required,
        &Accept,
        Some(""),
        None,
        Err("wrote \"\" into score.txt, which is not a number"),
    );
    check(
        Required,
        &Accept,
        Some("inf"),
        None,
        Err("wrote \"inf\" into score.txt, which is not a number"),
    );
    check(
        Required,
        &Accept,
        Some("3"),
        Some("0.5"),
        Ok((Some(3.0), None)),
    );
    check(Bounded(10.0), &Accept, None, None, Ok((None, None)));
    check(
        Bounded(10.0),
        &Accept,
        None,
        Some("0.25"),
        Ok((None, Some(0.25))),
    );
    check(
        Bounded(10.0),
        &Accept,
        None,
        Some("1.5"),
        Err("wrote 1.5 into score_multiplier.txt, which must be from 0 to 1"),
    );
    check(
        Bounded(10.0),
        &Accept,
        Some("10"),
        None,
        Ok((Some(10.0), None)),
    );
    check(
        Bounded(10.0),
        &Accept,
        Some("11"),
        None,
        Err("wrote 11 into score.txt, which is above the testcase's maximum score 10"),
    );
    check(
        Bounded(10.0),
        &Accept,
        Some("-1"),
        None,
        Err("wrote -1 into score.txt, which must not be negative"),
    );
    check(
        Bounded(10.0),
        &Accept,
        Some("1"),
        Some("1"),
        Err("wrote both score.txt and score_multiplier.txt"),
    );
    check(Unbounded, &Accept, Some("1e6"), None, Ok((Some(1e6), None)));
    check(
        Unbounded,
        &Accept,
        None,
        Some("0.5"),
        Err("accepted the output and did not write score.txt"),
    );
}

#[test]
fn rejecting_validator_gives_no_score() {
    use Decision::Reject;
    let error =
        Err("rejected the output and wrote score.txt, which is only allowed when accepting");
    check(ScoreRule::Forbidden("x"), &Reject, Some("0"), None, error);
    check(ScoreRule::Bounded(1.0), &Reject, Some("0"), None, error);
    check(
        ScoreRule::Bounded(1.0),
        &Reject,
        None,
        None,
        Ok((None, None)),
    );
    check(
        ScoreRule::Ignored,
        &Reject,
        Some("0"),
        None,
        Ok((None, None)),
    );
    for legacy in [ScoreRule::Allowed, ScoreRule::Required] {
        check(legacy, &Reject, Some("0"), None, Ok((None, None)));
    }
    let failed = Decision::JudgeError("x".to_owned());
    check(ScoreRule::Required, &failed, None, None, Ok((None, None)));
}

#[test]
fn a_multiplier_is_not_ignored_where_it_would_lower_the_score() {
    let error = Err("wrote score_multiplier.txt, which requires test_group.yaml of format 2025-09");
    check(
        ScoreRule::Allowed,
        &Decision::Accept,
        None,
        Some("0"),
        error,
    );
}

#[test]
fn checker_points_never_give_a_higher_score_than_reported() {
    use Points::{Absolute, Fraction};
    use ScoreRule::{Allowed, Bounded, Forbidden, Ignored, Unbounded};
    let all_or_nothing = Forbidden("its group has pass-fail aggregation");
    for (rule, points, expected) in [
        (all_or_nothing, None, "Accept None"),
        (all_or_nothing, Some(Absolute(0.0)), "Reject None"),
        (all_or_nothing, Some(Fraction(0.9)), "Reject None"),
        (all_or_nothing, Some(Absolute(0.5)), "error"),
        (Ignored, Some(Absolute(0.0)), "Reject None"),
        (Ignored, Some(Absolute(3.0)), "Accept None"),
        (Allowed, Some(Absolute(0.0)), "Accept Some(0.0)"),
        (Allowed, Some(Fraction(0.5)), "Accept Some(4.0)"),
        (Bounded(10.0), Some(Absolute(0.0)), "Accept Some(0.0)"),
        (Bounded(10.0), Some(Fraction(0.5)), "Accept Some(5.0)"),
        (Bounded(10.0), Some(Absolute(11.0)), "error"),
        (Bounded(10.0), None, "Accept None"),
        (Unbounded, None, "error"),
        (Unbounded, Some(Fraction(0.5)), "error"),
    ] {
        let found = match rule.convert_checker_points(points, 8.0) {
            Ok((decision, scores)) => format!("{decision:?} {:?}", rule.testcase_score(scores)),
            Err(_) => "error".to_owned(),
        };
        assert_eq!(found, expected, "{rule:?} {points:?}");
    }
}
