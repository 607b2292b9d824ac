//! Converts the scores of a problem into the points of a contest.

use std::borrow::Cow;

use judging::grading::ScoreScale;
use judging::verdicts::Verdict;

use super::Outcome;
use super::points::{to_points, to_score};
use crate::{Contest, ContestProblem, Scoring};

/// What one problem is worth in one contest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProblemValuation {
    /// The points for an accepted submission without a score.
    pub points: u32,
    /// Whether the organiser has set them.
    is_given: bool,
    /// False under ICPC rules, and for final results without a list of their submissions.
    converts: bool,
    /// Whether the contest keeps [version 1](crate::Settings::scoring_version) of the rules.
    pub(super) is_legacy: bool,
    /// Whether scores stay unrounded until the total is known.
    pub(super) is_exact: bool,
    /// Whether a full score counts that the problem does not state.
    uses_derived_max: bool,
    /// Whether no score solves a problem that has no full score.
    solves_only_with_full_score: bool,
}

impl ProblemValuation {
    /// Returns the valuation of one of a contest's problems.
    #[must_use]
    pub fn of(contest: &Contest, listed: &ContestProblem) -> Self {
        let is_older = contest.schedule.is_final_without_submission_ids();
        Self {
            points: listed.full_points(),
            is_given: listed.points.is_some(),
            converts: contest.settings.scoring != Scoring::Icpc && !is_older,
            is_legacy: contest.settings.has_legacy_scoring(),
            is_exact: contest.settings.rounds_only_totals(),
            uses_derived_max: contest.settings.uses_derived_full_scores(),
            solves_only_with_full_score: contest.settings.solves_only_with_full_score(),
        }
    }

    /// Returns the valuation for the progress of users. It leaves scores on the problem's own
    /// scale, and under no version of the rules solves a problem that has no full score.
    pub(super) fn for_progress(self) -> Self {
        Self {
            is_given: false,
            solves_only_with_full_score: true,
            ..self
        }
    }

    /// Returns the scale of a problem under the contest's version of the rules.
    #[must_use]
    pub fn scale(self, scale: ScoreScale) -> ScoreScale {
        match self.uses_derived_max {
            true => scale,
            false => scale.without_derived_max(),
        }
    }

    /// Returns the points for the full score, or `None` if scores are unbounded.
    #[must_use]
    pub fn full_score(self, scale: ScoreScale) -> Option<f64> {
        if !scale.is_scored || scale.minimises {
            return Some(self.points.into());
        }
        let max = scale.max_score?;
        Some(self.given().filter(|_| max > 0.0).unwrap_or(max))
    }

    /// Returns the score that solves the problem under ICPC rules, given two fields of its
    /// [`ScoreScale`]. `None` means any positive score.
    #[must_use]
    pub fn required_score(self, max_score: Option<f64>, needs_full_score: bool) -> Option<f64> {
        max_score.filter(|_| needs_full_score || !self.is_legacy)
    }

    /// Whether an outcome in points solves nothing, because its problem has no full score.
    #[must_use]
    pub fn is_unsolvable(self, outcome: &Outcome) -> bool {
        self.solves_only_with_full_score && outcome.lacks_full_score()
    }

    /// Returns an outcome with its scores in points.
    #[must_use]
    pub fn convert_to_contest_points(self, outcome: &Outcome) -> Cow<'_, Outcome> {
        let mut valued = Cow::Borrowed(outcome);
        if outcome.is_max_derived && !self.uses_derived_max {
            valued.to_mut().max_score = None;
            valued.to_mut().is_max_derived = false;
        }
        let max = valued.max_score.filter(|it| *it > 0.0);
        if outcome.verdict != Verdict::Ac {
            return valued;
        }
        if outcome.is_overridden && !self.is_legacy {
            valued.to_mut().subtasks = outcome.counted_subtasks().to_vec();
        }
        if outcome.is_overridden && self.converts {
            // The points may have been lowered since the override.
            let limit = max.or(self.given()).unwrap_or(f64::INFINITY);
            valued.to_mut().score = outcome.score.map(|it| it.min(limit)).or(max);
        }
        match (valued.score, max, self.given()) {
            (None, Some(_), _) => valued.to_mut().max_score = None,
            (Some(score), Some(max), Some(points)) => {
                let scaled = |it: f64| match to_points(it) == to_points(max) {
                    true => points,
                    false => it * points / max,
                };
                let valued = valued.to_mut();
                valued.score = Some(match self.is_exact {
                    true => scaled(score),
                    false => to_score(to_points(scaled(score))),
                });
                valued.max_score = Some(points);
                for (_, score) in &mut valued.subtasks {
                    *score = scaled(*score);
                }
            }
            _ => {}
        }
        valued
    }

    fn given(self) -> Option<f64> {
        (self.is_given && self.converts).then_some(f64::from(self.points))
    }
}

#[cfg(test)]
mod tests {
    use judging::ids::{SubmissionId, Timestamp};

    use super::*;
    use crate::scoreboards::attempts::{Attempts, Rule};
    use crate::scoreboards::tests::contest;

    #[test]
    fn derived_full_score_counts_from_version_4_of_the_rules() {
        let outcome = Outcome {
            score: Some(30.0),
            max_score: Some(100.0),
            is_max_derived: true,
            ..Verdict::Ac.into()
        };
        for (version, scoring, expected) in [
            (3, Scoring::Icpc, (Some(30.0), None)),
            (4, Scoring::Icpc, (Some(30.0), Some(100.0))),
            (3, Scoring::Ioi, (Some(30.0), None)),
            (4, Scoring::Ioi, (Some(3.0), Some(10.0))),
        ] {
            let mut contest = contest();
            contest.settings.scoring_version = version;
            contest.settings.scoring = scoring;
            contest.problems[0].points = Some(10);
            let valuation = ProblemValuation::of(&contest, &contest.problems[0]);
            let valued = valuation.convert_to_contest_points(&outcome);
            assert_eq!((valued.score, valued.max_score), expected, "{version}");
        }
    }

    #[test]
    fn score_without_a_full_score_solves_nothing_from_version_5_of_the_rules() {
        let judged = Outcome {
            score: Some(1.0),
            scheme: Some(7),
            ..Verdict::Ac.into()
        };
        let overridden = Outcome {
            is_overridden: true,
            ..judged.clone()
        };
        let pass_fail_override = Outcome {
            scheme: None,
            ..overridden.clone()
        };
        for scoring in [
            Scoring::Icpc,
            Scoring::Ioi,
            Scoring::IoiBest,
            Scoring::IoiLast,
            Scoring::Atcoder,
        ] {
            for (version, outcome, expected) in [
                (4, &judged, true),
                (5, &judged, false),
                (5, &overridden, false),
                (5, &pass_fail_override, true),
            ] {
                let mut contest = contest();
                contest.settings.scoring_version = version;
                contest.settings.scoring = scoring;
                let valuation = ProblemValuation::of(&contest, &contest.problems[0]);
                let rule = Rule { scoring, valuation };
                let mut attempts = Attempts::default();
                let moment = (Timestamp(1), SubmissionId(Default::default()));
                attempts.set(rule, moment, Some(Some(outcome.clone().into())));
                let worth = attempts.worth(rule);
                assert_eq!(worth.solved, expected, "{scoring:?} {version} {outcome:?}");
                assert_eq!(worth.points > 0, expected || scoring != Scoring::Icpc);
            }
        }
    }

    #[test]
    fn problem_points_scale_scores_and_cap_overrides_unless_finalised_by_old_version() {
        // The points, whether it is an override, the score and its maximum, and the result.
        for (points, is_overridden, score, max_score, expected) in [
            (Some(10), false, Some(30.0), Some(100.0), Some(3.0)),
            (Some(10), false, Some(1.0), Some(3.0), Some(10.0 / 3.0)),
            (Some(900), false, Some(0.999_999_9), Some(1.0), Some(900.0)),
            (Some(0), false, Some(30.0), Some(100.0), Some(0.0)),
            (Some(10), false, Some(500.0), None, Some(500.0)),
            (None, false, Some(30.0), Some(40.0), Some(30.0)),
            (Some(20), true, Some(500.0), None, Some(20.0)),
            (Some(20), true, Some(500.0), Some(100.0), Some(20.0)),
            (Some(20), true, Some(50.0), Some(100.0), Some(10.0)),
            (None, true, None, Some(40.0), Some(40.0)),
        ] {
            let outcome = Outcome {
                score,
                max_score,
                is_overridden,
                ..Verdict::Ac.into()
            };
            let value = |it: &Contest| {
                ProblemValuation::of(it, &it.problems[0])
                    .convert_to_contest_points(&outcome)
                    .score
            };
            let mut contest = contest();
            (contest.settings.scoring, contest.problems[0].points) = (Scoring::Ioi, points);
            assert_eq!(value(&contest), expected, "{outcome:?}");
            contest.schedule.finalised = Some(Timestamp(1));
            assert_eq!(value(&contest), score, "{outcome:?}");
        }
    }
}
