//! A team's own results, which the public scoreboard hides during the freeze.
//!
//! **Invariant**: the row depends only on the team's penalties, verdicts and scores, including
//! those of subtasks. Every feedback level shows these to the team.

use contests::JURY_TEAM;
use contests::scoreboards::{OwnRow, View};
use judging::ids::{ContestId, TeamId};

use crate::{Caller, Refusal, Service};

impl Service {
    /// Returns a team's row to that team or to staff.
    pub async fn own_row(
        &self,
        caller: &Caller,
        id: &ContestId,
        team: TeamId,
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
        self.contests.boards.prepare(id).await;
        let row = self.contests.boards.inspect(id, |it| it.own_row(&team));
        let mut row = row.ok_or_else(|| self.no_board(id))?;
        if !caller.sees_problems(&contest) {
            row.tries_left.clear();
            row.problems.clear();
        }
        Ok(row)
    }
}
