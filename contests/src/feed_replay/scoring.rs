//! Gives the objects of a feed to the [`Scoreboard`].
//!
//! The contest that is built starts at time 0, and each submission arrives at its contest time.
//! That time already leaves out pauses.

use std::collections::HashMap;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::{JudgementId, SubmissionId, TeamId, Timestamp};
use judging::times::{format_reltime, format_time, parse_human_duration, parse_local_time};
use judging::verdicts::Verdict;
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::objects::{
    Judgement, Submission, Warnings, default_verdict, number, reltime_ms, text, time,
};
use super::{Feed, FeedError};
use crate::contest_api::{Version, scoreboard_rows};
use crate::scoreboards::{Outcome, Row, Scoreboard, ScoreboardEvent, View};
use crate::{Contest, ContestProblem, Schedule, Scoring, Settings, Team};

const STATES: [&str; 6] = [
    "started",
    "frozen",
    "ended",
    "thawed",
    "finalized",
    "end_of_updates",
];

/// The moment from which submissions no longer count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cutoff {
    /// A contest time in milliseconds.
    ContestMs(i64),
    /// An absolute time.
    Time(Timestamp),
}

/// The scoreboard of a feed.
pub struct Standings {
    /// The name, rules, problems and teams. Its times are relative to the start.
    pub contest: Arc<Contest>,
    /// The rows, best first.
    pub rows: Vec<Row>,
    /// What was skipped or assumed.
    pub warnings: Vec<String>,
    time: Timestamp,
    contest_ms: i64,
    state: Map<String, Value>,
}

impl FromStr for Cutoff {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let length = parse_human_duration(text).map(|it| Self::ContestMs(it.as_millis() as i64));
        let cutoff = length.or_else(|| parse_local_time(text, None).ok().map(Self::Time));
        cutoff
            .ok_or("expected a contest time like 4:00:00 or 90m, or a time like 2027-01-09T13:00Z")
    }
}

impl Standings {
    /// Returns the scoreboard object of the Contest API 2023-06.
    #[must_use]
    pub fn to_json(&self) -> Value {
        let sign = if self.contest_ms < 0 { "-" } else { "" };
        let elapsed = format_reltime(Duration::from_millis(self.contest_ms.unsigned_abs()));
        let mut rows = scoreboard_rows(Version::V2023, &Vec::from_iter(&self.rows));
        // Problems keep the ids that the feed gave them, even invalid ones.
        for row in &mut rows {
            for (index, problem) in self.contest.problems.iter().enumerate() {
                row["problems"][index]["problem_id"] = problem.id.as_str().into();
            }
        }
        json!({
            "time": format_time(self.time),
            "contest_time": format!("{sign}{elapsed}"),
            "state": self.state,
            "rows": rows,
        })
    }
}

impl Feed {
    /// Scores the submissions before `cutoff`, or all, with their last verdicts.
    ///
    /// # Errors
    /// Fails if the feed does not describe a contest.
    pub fn standings(&self, cutoff: Option<Cutoff>) -> Result<Standings, FeedError> {
        let contest = Arc::new(self.build_contest()?);
        let mut board = Scoreboard::new(Arc::clone(&contest));
        let mut warnings = self.warnings.clone();
        let judgements = self.judgements.in_order().into_iter();
        let judgements = judgements.filter(|(_, it)| it.result.is_some());
        let current: HashMap<_, _> = judgements.map(|(_, it)| (&*it.submission, it)).collect();
        let mut counted = self.usable_submissions(&mut warnings);
        counted.retain(|(ms, _, it)| {
            self.clock_of(it, &contest).contains(ms)
                && cutoff.is_none_or(|cutoff| match cutoff {
                    Cutoff::ContestMs(until) => *ms < until,
                    Cutoff::Time(until) => it.time.map_or(self.start() + ms, |it| it.0) < until.0,
                })
        });
        for (number, (ms, id, one)) in (0..).zip(&counted) {
            let submission = SubmissionId(Uuid::from_u128(number));
            board.apply(&ScoreboardEvent::Submitted {
                submission,
                team: one.team.as_deref().unwrap_or_default().into(),
                problem: one.problem.as_str().into(),
                at: Timestamp(ms - self.clock_of(one, &contest).start),
            });
            if let Some(judgement) = current.get(id) {
                board.apply(&ScoreboardEvent::Judged {
                    judgement: JudgementId::first(submission),
                    outcome: self.outcome(judgement, one, contest.settings.scoring, &mut warnings),
                });
            }
        }
        for (team, minutes) in self.supplement.iter().flat_map(|it| &it.penalty_minutes) {
            let team = team.clone();
            let minutes = (*minutes).min(u32::MAX.into());
            board.apply(&ScoreboardEvent::Penalised { team, minutes });
        }
        // After a pause, the contest's clock is as if it had started later.
        let origin = counted.last().and_then(|(ms, _, it)| Some(it.time?.0 - ms));
        let origin = origin
            .filter(|it| it - self.start() >= 1000)
            .unwrap_or(self.start());
        let contest_ms = match cutoff {
            Some(Cutoff::ContestMs(ms)) => ms,
            Some(Cutoff::Time(at)) => at.0 - origin,
            None if self.state["ended"].is_string() => contest.schedule.end.0,
            None => counted.last().map_or(0, |it| it.0),
        };
        let now = Timestamp(origin + contest_ms);
        let state = STATES.into_iter().map(|name| {
            let at = time(&self.state[name]).filter(|at| cutoff.is_none() || *at <= now);
            (name.to_owned(), at.map(format_time).into())
        });
        Ok(Standings {
            rows: board.rows(View::Jury),
            warnings: warnings.messages(),
            state: state.collect(),
            time: now,
            contest_ms,
            contest,
        })
    }

    /// Returns the contest times at which the team of a submission could submit.
    fn clock_of(&self, one: &Submission, contest: &Contest) -> std::ops::Range<i64> {
        let team = one.team.as_deref().unwrap_or_default();
        self.own_clock(team).unwrap_or(0..contest.schedule.end.0)
    }

    fn own_clock(&self, team: &str) -> Option<std::ops::Range<i64>> {
        let [start, end] = *self.supplement.as_ref()?.clocks.get(&TeamId::from(team))?;
        Some(start.max(0)..end)
    }

    fn known_start(&self) -> Option<Timestamp> {
        time(&self.state["started"]).or(time(&self.contest["start_time"]))
    }

    fn start(&self) -> i64 {
        self.known_start().unwrap_or_default().0
    }

    fn build_contest(&self) -> Result<Contest, FeedError> {
        let data = Some(&self.contest).filter(|it| it.is_object());
        let data = data.ok_or(FeedError::NoContest)?;
        let duration = reltime_ms(&data["duration"]).filter(|ms| *ms > 0);
        let mut problems = self.problems.in_order();
        problems.sort_by_key(|(_, it)| (it.ordinal, &it.label));
        let problems = problems.into_iter().map(|(id, it)| ContestProblem {
            id: id.into(),
            label: it.label.clone().unwrap_or_else(|| id.to_owned()),
            rgb: None,
            color: None,
            points: None,
            is_granted: false,
        });
        let is_hidden = |group: &String| self.groups.get(group) == Some(&true);
        let teams = self.teams.in_order().into_iter();
        let teams = teams.filter(|(_, it)| !it.is_hidden && !it.groups.iter().any(is_hidden));
        let main = text(&data["main_scoreboard_group_id"]);
        let teams = teams.filter(|(_, it)| main.as_ref().is_none_or(|id| it.groups.contains(id)));
        let teams = teams.map(|(id, it)| Team {
            name: it.name.clone().unwrap_or_else(|| id.to_owned()),
            // `clock_of` decides what counts, so the board only has to allow enough time.
            extra_time: self
                .own_clock(id)
                .map(|it| Duration::from_millis(it.end.unsigned_abs())),
            ..Team::new(id.into(), 0)
        });
        Ok(Contest {
            id: text(&data["id"]).unwrap_or_default().as_str().into(),
            tenant: String::new(),
            external_id: None,
            settings: self.settings()?,
            schedule: Schedule {
                end: Timestamp(duration.ok_or(FeedError::Property("duration"))?),
                ..Schedule::default()
            },
            problems: problems.collect(),
            teams: teams.collect(),
            bindings: Default::default(),
            file: None,
        })
    }

    fn settings(&self) -> Result<Settings, FeedError> {
        let data = &self.contest;
        let penalty = &self.contest["penalty_time"];
        let (scoring, minutes) = match (&self.supplement, data["scoreboard_type"].as_str()) {
            (Some(given), _) => (given.scoring, Some(given.penalty_time.into())),
            (None, Some("score")) => (Scoring::IoiBest, Some(0.0)),
            (None, None | Some("pass-fail")) if penalty.is_null() => (Scoring::Icpc, Some(20.0)),
            (None, None | Some("pass-fail")) => {
                let of_length = reltime_ms(penalty).map(|ms| ms as f64 / 60_000.0);
                (Scoring::Icpc, number(penalty).or(of_length))
            }
            (None, Some(_)) => return Err(FeedError::Property("scoreboard_type")),
        };
        let allowed = 0.0..=Settings::MAX_PENALTY.into();
        let minutes = minutes.filter(|it: &f64| allowed.contains(it) && it.fract() == 0.0);
        Ok(Settings {
            name: ["formal_name", "name", "id"]
                .iter()
                .find_map(|key| text(&data[key]))
                .unwrap_or_default(),
            penalty_minutes: Some(minutes.ok_or(FeedError::Property("penalty_time"))? as u32),
            scoring,
            scoring_version: self
                .supplement
                .as_ref()
                .map_or(Settings::SCORING_VERSION, |it| {
                    it.scoring_version.unwrap_or(1)
                }),
            ..Settings::default()
        })
    }

    /// Returns the submissions of teams with their contest times and ids, oldest first.
    fn usable_submissions(&self, warnings: &mut Warnings) -> Vec<(i64, &str, &Submission)> {
        let mut all = Vec::new();
        let start = self.known_start();
        for (id, one) in self.submissions.in_order() {
            let Some(team) = &one.team else { continue };
            match one.contest_ms.or_else(|| Some(one.time?.0 - start?.0)) {
                _ if self.teams.get(team).is_none() => {
                    warnings.add("skipped a submission of an unknown team", id);
                }
                _ if self.problems.get(&one.problem).is_none() => {
                    warnings.add("skipped a submission to an unknown problem", id);
                }
                None => warnings.add("skipped a submission without a valid time", id),
                Some(ms) => all.push((ms, id, one)),
            }
        }
        all.sort_by_key(|(ms, _, it)| (*ms, it.time));
        all
    }

    fn outcome(
        &self,
        judgement: &Judgement,
        of: &Submission,
        scoring: Scoring,
        warnings: &mut Warnings,
    ) -> Outcome {
        let result = judgement.result.as_deref().unwrap_or_default();
        let verdict = self.verdicts.get(result).copied().unwrap_or_else(|| {
            warnings.add(
                "assumed the usual meaning of an undefined judgement type",
                result,
            );
            default_verdict(result)
        });
        if scoring == Scoring::Icpc || verdict == Verdict::Je {
            return verdict.into();
        }
        let max_score = self.problems.get(&of.problem).and_then(|it| it.max_score);
        let supplement = self.supplement.as_ref();
        let version = supplement.and_then(|it| it.versions.get(&judgement.submission));
        let (scheme, max_score) = version.copied().unwrap_or((None, max_score));
        let subtasks = supplement.and_then(|it| it.subtasks.get(&judgement.submission));
        Outcome {
            // Some systems give partial scores with a rejecting verdict.
            verdict: if judgement.score > Some(0.0) {
                Verdict::Ac
            } else {
                verdict
            },
            score: judgement.score.or(max_score),
            max_score,
            subtasks: subtasks.cloned().unwrap_or_default(),
            scheme,
            // Only the jury gives a score without a scheme or a maximum.
            is_overridden: version == Some(&(None, None)),
            ..verdict.into()
        }
    }
}
