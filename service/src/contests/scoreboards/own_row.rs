//! A team's own results, which the public scoreboard hides during the freeze.
//!
//! **Invariant**: the row depends only on the team's penalties, verdicts and scores, including
//! those of subtasks. Every feedback level shows these to the team.

use contests::JURY_TEAM;
use contests::scoreboards::{CountedSubtask, OwnRow, View};
use judging::ids::{ContestId, ProblemId, TeamId};

use crate::{Caller, Refusal, Service};

impl Service {
    /// Returns a team's row to that team or to staff, with the subtasks of `problem`.
    pub async fn team_scoreboard_row(
        &self,
        caller: &Caller,
        id: &ContestId,
        team: TeamId,
        problem: Option<ProblemId>,
    ) -> Result<OwnRow, Refusal> {
        let contest = self.watched(caller, id, View::Public)?;
        let is_staff = caller.is_staff_of(&contest);
        if caller.team_in(&contest).as_ref() != Some(&team) {
            if !is_staff {
                return Err(caller.may_not("see the results of this team"));
            }
            if team.as_str() != JURY_TEAM && contest.teams.get(&team).is_none() {
                return Err(Refusal::NoSuch("team"));
            }
        }
        self.contests.boards.ensure_ready(id).await;
        let row = self
            .contests
            .boards
            .with_scoreboard(id, |it| it.own_row(&team));
        let mut row = row.ok_or_else(|| self.no_board(id))?;
        if !caller.sees_problems(&contest, self.now()) {
            row.tries_left.clear();
            row.problems.clear();
        }
        if let Some(problem) = problem.filter(|_| row.score.is_some() && !row.problems.is_empty()) {
            row.subtasks = self.counted_subtasks(caller, id, &team, &problem).await?;
        }
        Ok(row)
    }

    /// Returns the best result of each subtask among the submissions that the points come from.
    async fn counted_subtasks(
        &self,
        caller: &Caller,
        id: &ContestId,
        team: &TeamId,
        problem: &ProblemId,
    ) -> Result<Vec<CountedSubtask>, Refusal> {
        let contributing = self
            .contests
            .boards
            .with_scoreboard(id, |it| it.contributing_submissions(team, problem));
        let mut best = Vec::<CountedSubtask>::new();
        for (submission, points) in contributing.unwrap_or_default() {
            let Some(view) = self.with_subtasks(caller, submission).await? else {
                return Ok(Vec::new());
            };
            let scale = points.zip(view.max_score.filter(|it| *it > 0.0));
            let scaled = |score: f64| scale.map_or(score, |(points, max)| score * points / max);
            for subtask in view.subtasks {
                let result = CountedSubtask {
                    name: subtask.name,
                    score: scaled(subtask.score),
                    max_score: subtask.max_score.map(scaled),
                    message: subtask.message,
                    submission_id: submission.to_string(),
                };
                match best.iter_mut().find(|it| it.name == result.name) {
                    Some(earlier) if earlier.score > result.score => {}
                    Some(earlier) => *earlier = result,
                    None => best.push(result),
                }
            }
        }
        Ok(best)
    }
}
