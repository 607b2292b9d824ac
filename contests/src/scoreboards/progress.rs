//! What a contest adds to the progress of a user.
//!
//! A single submission solves a problem if [`judging::grading::ScoreScale::counts_as_solved`] says
//! so. Under rules that add subtasks, a team can also reach the full score with several
//! submissions.
//!
//! **Invariant**: the total comes from the code that scores the boards, and has no frozen result.

use std::sync::Arc;

use judging::ids::{ProblemId, TeamId, Timestamp};
use judging::verdicts::Verdict;

use super::attempts::{Attempts, Rule};
use super::points::to_score;
use super::{ProblemValuation, ScoreboardInputs};
use crate::Scoring;

/// What the submissions of a team to a problem are worth together.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SubtaskTotal {
    /// The score on the problem's own scale.
    pub score: f64,
    /// When the submission that completed the full score was received.
    pub solved_at: Option<Timestamp>,
}

impl Scoring {
    /// Whether the subtasks of different submissions are added.
    #[must_use]
    pub fn combines_subtasks_across_submissions(self) -> bool {
        self == Self::Ioi
    }
}

impl ScoreboardInputs {
    /// Returns a team's total for a problem, without the results that the freeze hides at `now`.
    /// Returns `None` unless the rules add subtasks and the team has points.
    #[must_use]
    pub fn subtask_total(
        &self,
        team: &TeamId,
        problem: &ProblemId,
        now: Timestamp,
    ) -> Option<SubtaskTotal> {
        let contest = &self.contest;
        let scoring = Some(contest.settings.scoring)
            .filter(|it| it.combines_subtasks_across_submissions())?;
        let listed = contest.problem_entry(problem)?;
        let valuation = ProblemValuation::of(contest, listed).for_progress();
        let rule = Rule { scoring, valuation };
        let clock = contest.schedule.clock_of(contest.teams.get(team)?);
        let mut attempts = Attempts::default();
        for (id, entry) in self.entries_of(team) {
            let counts = entry.problem.name_seen_by_tenant(&contest.tenant) == listed.id.as_str()
                && clock.includes(entry.at)
                && !contest.is_excluded_from_final_results(id, team)
                && !contest.schedule.hides_verdict(entry.at, now);
            if let Some((_, outcome)) = &entry.judged
                && outcome.verdict == Verdict::Ac
                && counts
            {
                let valued = Arc::new(valuation.convert_to_contest_points(outcome).into_owned());
                attempts.set(rule, (entry.at, id), Some(Some(valued)));
            }
        }
        let worth = attempts.worth(rule);
        let reached_at = worth.completed.map(|(at, _)| at).or(worth.at)?;
        Some(SubtaskTotal {
            score: to_score(worth.points),
            solved_at: worth.solved.then_some(reached_at),
        })
    }
}
