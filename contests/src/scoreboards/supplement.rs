//! The inputs of a scoreboard for which the Contest API has no properties.

use std::collections::BTreeMap;

use judging::ids::TeamId;
use serde::{Deserialize, Serialize};

use super::{ProblemValuation, ScoreboardInputs};
use crate::Scoring;
use crate::schedule::millis;

/// The data of the extra event in an exported feed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FeedSupplement {
    /// The rules.
    pub scoring: Scoring,
    /// Their [version](crate::Settings::scoring_version). Without it, that is 1.
    #[serde(default)]
    pub scoring_version: Option<u32>,
    /// The fingerprint and the full score of the version that judged each scored submission.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub versions: BTreeMap<String, (Option<u64>, Option<f64>)>,
    /// The minutes for a rejected submission.
    pub penalty_time: u32,
    /// The minutes that the jury added to each team.
    pub penalty_minutes: BTreeMap<TeamId, u64>,
    /// The names and scores of the subtasks, by the id of the submission.
    pub subtasks: BTreeMap<String, Vec<(String, f64)>>,
    /// The start and the end of each clock that differs from the contest's, in milliseconds of
    /// contest time.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub clocks: BTreeMap<TeamId, [i64; 2]>,
}

impl FeedSupplement {
    /// The type of the event.
    pub const EVENT_TYPE: &str = "gavel-scoring";
}

impl ScoreboardInputs {
    /// Returns what is needed besides the event feed to compute this scoreboard.
    #[must_use]
    pub fn event_feed_supplement(&self) -> FeedSupplement {
        let settings = &self.contest.settings;
        let mut subtasks = BTreeMap::new();
        let mut versions = BTreeMap::new();
        let valued = self.entries.iter().filter_map(|(id, entry)| {
            let contest = &self.contest;
            let outcome = &entry.judged.as_ref()?.1;
            let valuation = ProblemValuation::of(contest, contest.problem_entry(&entry.problem)?);
            let matters = settings.scoring != Scoring::Icpc
                && !contest
                    .schedule
                    .is_excluded_from_final_results(*id, &entry.team);
            matters.then(|| (id.to_string(), valuation.convert_to_contest_points(outcome)))
        });
        for (id, outcome) in valued {
            if outcome.score.is_some() && !settings.has_legacy_scoring() {
                versions.insert(id.clone(), (outcome.scheme, outcome.max_score));
            }
            if settings.scoring == Scoring::Ioi && !outcome.subtasks.is_empty() {
                subtasks.insert(id, outcome.into_owned().subtasks);
            }
        }
        let schedule = &self.contest.schedule;
        let clocks = self.contest.teams.iter().filter_map(|team| {
            let (start, end) = schedule
                .clock_of(team)
                .span
                .filter(|it| *it != (schedule.start, schedule.end))?;
            Some((
                team.id.clone(),
                [start, end].map(|at| millis(schedule.elapsed(at))),
            ))
        });
        FeedSupplement {
            scoring: settings.scoring,
            clocks: clocks.collect(),
            penalty_time: settings.penalty(),
            penalty_minutes: self.penalties.clone().into_iter().collect(),
            scoring_version: Some(settings.scoring_version),
            subtasks,
            versions,
        }
    }
}
