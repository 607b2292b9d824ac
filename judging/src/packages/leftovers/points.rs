//! Finds the points of a package that its testcases cannot give.

use crate::checkers::Protocol;
use crate::grading::{Grading, TestcaseResult, score_text};
use crate::packages::report::Absent;
use crate::packages::{Aggregation, GroupConfig, OutputValidation, ProblemPackage, SCORING_FILE};
use crate::verdicts::Verdict;

/// Sums of decimal points differ from their total by less than this share.
const TOLERANCE: f64 = 1e-9;

/// Reports a package in which a program that passes every testcase does not get the full score.
pub(super) fn unreachable(package: &ProblemPackage) -> Option<Absent> {
    if !package.kind.scoring {
        return of_pass_fail_problem(package);
    }
    if package.kind.minimise || validator_decides_best_score(package) {
        return None;
    }
    let full = package.max_score()?;
    let mut grading = Grading::new(package);
    for testcase in 0..package.testcases.len() {
        grading.record(testcase, TestcaseResult::from_verdict(Verdict::Ac));
    }
    // There is no grade without running a custom grader.
    let grade = grading.grade()?;
    let best = grade.score.unwrap_or(0.0);
    let outcome = match grade.verdict {
        Verdict::Je => format!("a judge error: {}", grade.note.unwrap_or_default()),
        _ if best >= full - full.abs() * TOLERANCE => return None,
        _ => format!("only {} points", score_text(best, Some(full))),
    };
    let path = match package.scoring {
        Some(_) => SCORING_FILE,
        None => "data/secret",
    };
    Some(Absent {
        path: path.to_owned(),
        reason: format!("a program that passes every testcase would get {outcome}"),
    })
}

fn of_pass_fail_problem(package: &ProblemPackage) -> Option<Absent> {
    let default = GroupConfig::default().accept_score;
    let scores = package.groups.iter().map(|it| it.config.accept_score);
    let has_points = scores.filter(|it| *it != default).any(|it| it > 0.0);
    has_points.then(|| Absent {
        path: "problem.yaml".to_owned(),
        reason: "the groups have points, which count only with \"type: scoring\"".to_owned(),
    })
}

/// Returns whether an accepted testcase may earn more than it does without a validator.
fn validator_decides_best_score(package: &ProblemPackage) -> bool {
    let OutputValidation::Custom { validators, .. } = &package.validation else {
        return false;
    };
    if let Some(scoring) = &package.scoring {
        let mut aggregations = scoring.subtasks.iter().map(|it| it.aggregation);
        return aggregations.any(|it| matches!(it, Aggregation::Threshold(_)));
    }
    let mut groups = package.groups.iter();
    let has_legacy_grading = groups.all(|it| it.config.aggregation.is_none());
    // Only the legacy formats say whether a validator gives scores.
    let mut protocols = validators.iter().map(|it| it.convention.protocol());
    let may_give_scores = package.kind.custom_score
        || !package.format.is_legacy()
        || protocols.any(|it| it != Protocol::Kattis);
    has_legacy_grading && may_give_scores
}
