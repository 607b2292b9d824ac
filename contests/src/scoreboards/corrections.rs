//! Scores a history as it would be after a correction, with the code that scores the real boards.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::SubmissionId;

use super::board::Board;
use super::{Entry, ProblemValuation, Row, Scoreboard, ScoreboardEvent, ScoreboardInputs, View};
use crate::{Contest, Scoring};

impl ScoreboardInputs {
    /// Returns the jury's rows under a version of the contest, after further changes.
    #[must_use]
    pub fn rows_after_changes(
        mut self,
        contest: Arc<Contest>,
        changes: &[ScoreboardEvent],
    ) -> Vec<Row> {
        self.contest = contest;
        if changes.is_empty() {
            return Board::new(&self, View::Jury).rows(&self);
        }
        let mut board = Scoreboard::of(self);
        changes.iter().for_each(|it| board.apply(it));
        board.rows(View::Jury)
    }

    /// Whether an edit hides or shows a team, or may change what a submission or a penalty counts
    /// for. This is far cheaper than scoring, and looks only at the edited teams if nothing else
    /// differs.
    #[must_use]
    pub fn is_affected_by_edit(&self, old: &Contest, new: &Contest) -> bool {
        let hides_or_shows = new.teams.differences(&old.teams).any(|[had, has]| {
            had.zip(has)
                .is_some_and(|(had, has)| had.status.is_public() != has.status.is_public())
        });
        if hides_or_shows {
            return true;
        }
        let moves =
            |(id, entry): (SubmissionId, &Entry)| place(old, id, entry) != place(new, id, entry);
        if new.has_same_setup(old) {
            let mut teams = new.teams.differences(&old.teams).flatten().flatten();
            return teams.any(|it| self.entries_of(&it.id).any(moves));
        }
        let has_results = !self.entries.is_empty() || !self.penalties.is_empty();
        has_results && rules(old) != rules(new)
            || self.entries.iter().any(|(id, it)| moves((*id, it)))
    }
}

impl Contest {
    /// Whether the jury's results can differ in another version. If not, an edit such as a freeze
    /// need not wait for the scoreboard.
    #[must_use]
    pub fn may_score_differently(&self, other: &Self) -> bool {
        let one = &self.schedule;
        let two = &other.schedule;
        rules(self) != rules(other)
            || !one.has_same_team_clocks(two)
            || one.final_entries != two.final_entries
            || self.teams.differences(&other.teams).next().is_some()
    }
}

/// Returns the part of the scoreboard and the time at which a submission counts, if it does.
fn place(contest: &Contest, id: SubmissionId, entry: &Entry) -> Option<(u8, Duration)> {
    let team = contest.teams.get(&entry.team)?;
    let clock = contest.schedule.clock_of(team);
    let counts = clock.includes(entry.at) && !contest.is_excluded_from_final_results(id, &team.id);
    counts.then(|| (team.scoreboard_section(), clock.elapsed(entry.at)))
}

fn rules(contest: &Contest) -> (Scoring, u32, BTreeMap<&str, ProblemValuation>) {
    let problems = contest
        .problems
        .iter()
        .map(|it| (it.id.as_str(), ProblemValuation::of(contest, it)));
    (
        contest.settings.scoring,
        contest.settings.penalty(),
        problems.collect(),
    )
}
