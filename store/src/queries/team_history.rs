//! Finds the team ids under which a contest has stored something.

use std::collections::HashSet;

use contests::decisions::{ContestDecision, Effect, PENALTY_RECORDS};
use contests::scoreboards::ScoreboardEvent;
use judging::ids::{ContestId, TeamId};
use judging::records::CLARIFICATION;
use serde_json::Value;

use crate::database::tables::Table;
use crate::index::arrivals::oldest_first;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::SubmissionRecord;
use crate::{Store, StoreError};

impl Store {
    /// Returns the teams with submissions, clarifications or penalties. Ignored and deleted
    /// submissions count too. It reads all submissions of the contest.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn teams_with_history(&self, contest: &ContestId) -> Result<HashSet<TeamId>, StoreError> {
        let mut teams = HashSet::new();
        self.shared.with(|db| {
            for submission in oldest_first(db, &keys::of_contest(contest.as_str()), 0) {
                let value = db.get(Table::Submissions, &keys::submission(submission?))?;
                let record =
                    value.and_then(|row| decode_among::<SubmissionRecord>("submissions", &row));
                teams.extend(record.and_then(|record| record.team).map(TeamId));
            }
            Ok(())
        })?;
        for change in self.scoreboard_changes_of_deleted_submissions(contest)? {
            if let ScoreboardEvent::Submitted { team, .. } = change {
                teams.insert(team);
            }
        }
        for record in self.records(Some((CLARIFICATION, &format!("{contest}/"))))? {
            let message: Value = serde_json::from_str(&record.value).unwrap_or_default();
            teams.extend(message["team"].as_str().map(TeamId::from));
        }
        let penalties = PENALTY_RECORDS.with_prefix([contest]);
        for record in self.records(Some((penalties.kind, &penalties.text)))? {
            let decision = serde_json::from_str::<ContestDecision>(&record.value);
            if let Ok(Effect::Penalty { team, .. }) = decision.map(|decision| decision.effect) {
                teams.insert(team);
            }
        }
        Ok(teams)
    }
}
