//! The full score of each problem of a contest. It comes from the results once they are final or
//! the problem is gone, so that it always fits them.

use std::collections::HashMap;

use contests::scoreboards::{ProblemValuation, View};
use contests::{Contest, ContestProblem, Scoring};
use judging::grading::ScoreScale;
use judging::ids::ProblemId;
use judging::packages::ProblemPackage;

use crate::Service;

/// The full scores for one view of the scoreboard.
pub(super) struct FullScores<'a> {
    contest: &'a Contest,
    judged: HashMap<ProblemId, ScoreScale>,
}

impl<'a> FullScores<'a> {
    pub(super) fn of(service: &Service, contest: &'a Contest, view: View) -> Self {
        let judged = service
            .contests
            .boards
            .with_scoreboard(&contest.id, |it| it.score_scales(view));
        let mut judged = judged.unwrap_or_default();
        if contest.schedule.final_entries.is_none() {
            // Scores without a maximum may be those of a problem deleted without its rules.
            judged.retain(|_, it| !it.is_scored || it.max_score.is_some());
        }
        Self { contest, judged }
    }

    /// Returns the scale of a problem, if its package or its results tell it.
    pub(super) fn scale(
        &self,
        listed: &ContestProblem,
        package: Option<&ProblemPackage>,
    ) -> Option<ScoreScale> {
        let judged = self.judged.get(&listed.id).copied();
        let valuation = ProblemValuation::of(self.contest, listed);
        let current = package.map(|it| valuation.scale(it.score_scale()));
        match self.contest.schedule.finalised {
            Some(_) => judged.or(current),
            None => current.or(judged),
        }
    }

    /// Returns the points for the full score, or under ICPC rules the score that is required.
    pub(super) fn points(&self, listed: &ContestProblem, scale: ScoreScale) -> Option<f64> {
        let valuation = ProblemValuation::of(self.contest, listed);
        match self.contest.settings.scoring {
            Scoring::Icpc => valuation.required_score(scale.max_score, scale.needs_full_score),
            _ => valuation.full_score(scale),
        }
    }
}
