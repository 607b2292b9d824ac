//! The clock of each team: extra time, windows and virtual participation.
//!
//! **Invariants**: no official clock runs outside the contest's open phases, and pauses stop all of
//! them. A virtual clock has no effect on the contest or on another team.

pub(crate) mod fields;
#[cfg(test)]
mod tests;

use std::time::Duration;

use judging::ids::{SubmissionId, TeamId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::schedule::millis;
use crate::{Contest, Pause, Phase, Schedule, Team};

/// The time in which the submissions of one team count.
#[derive(Clone, Copy, Debug)]
pub struct TeamClock<'a> {
    /// Its start and its exclusive end. `None` until the team starts its window.
    pub span: Option<(Timestamp, Timestamp)>,
    pauses: &'a [Pause],
    paused_at: Option<Timestamp>,
}

/// The state of a team's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ClockState {
    /// It has not started.
    Waiting,
    /// It has started and not ended. The contest may be paused.
    Running,
    /// It has ended.
    Ended,
}

impl TeamClock<'_> {
    /// Returns the state at time `at`.
    #[must_use]
    pub fn state(&self, at: Timestamp) -> ClockState {
        let at = self.paused_at.map_or(at, |paused| at.min(paused));
        match self.span {
            Some((_, end)) if end <= at => ClockState::Ended,
            Some((start, _)) if start <= at => ClockState::Running,
            _ => ClockState::Waiting,
        }
    }

    /// Returns whether a submission that was received at this time counts.
    #[must_use]
    pub fn includes(&self, received: Timestamp) -> bool {
        self.span
            .is_some_and(|(start, end)| start <= received && received < end)
    }

    /// Returns the time from the start to `at`, without pauses.
    #[must_use]
    pub fn elapsed(&self, at: Timestamp) -> Duration {
        self.span
            .map_or(Duration::ZERO, |(start, _)| between(self.pauses, start, at))
    }
}

impl Schedule {
    /// Returns the time after which no official clock can run.
    #[must_use]
    pub fn latest_deadline(&self) -> Timestamp {
        self.end_with(self.overtime)
    }

    /// Returns the time at which a team's clock ends however late it starts.
    #[must_use]
    pub fn deadline_of(&self, team: &Team) -> Timestamp {
        self.end_with(team.extra_time.unwrap_or_default())
    }

    /// Whether both give every team the same clock.
    #[must_use]
    pub fn has_same_team_clocks(&self, other: &Self) -> bool {
        (self.start, self.end, self.cutoff) == (other.start, other.end, other.cutoff)
            && (self.window, &self.pauses) == (other.window, &other.pauses)
    }

    /// Returns the clock of a team.
    #[must_use]
    pub fn clock_of(&self, team: &Team) -> TeamClock<'_> {
        let extra = team.extra_time.unwrap_or_default();
        if team.is_virtual {
            let whole = self.elapsed(self.end);
            let length = self.window.map_or(whole, |it| it.min(whole)) + extra;
            return TeamClock {
                span: team
                    .started_at
                    .map(|start| (start, start.plus_millis(millis(length)))),
                pauses: &[],
                paused_at: None,
            };
        }
        let deadline = self.deadline_of(team);
        let span = match self.window {
            None => Some((self.start, deadline)),
            // A start outside the contest was made before its times were moved.
            Some(window) => team
                .started_at
                .filter(|start| (self.start..deadline).contains(start))
                .map(|start| (start, self.after(start, window + extra).min(deadline))),
        };
        TeamClock {
            span,
            pauses: &self.pauses,
            paused_at: self.paused_at,
        }
    }

    /// Returns the time at which `length` has passed since `from`, without pauses.
    pub(crate) fn after(&self, from: Timestamp, length: Duration) -> Timestamp {
        self.pauses
            .iter()
            .fold(from.plus_millis(millis(length)), |at, pause| {
                let begin = pause.from.max(from);
                match begin < at {
                    true => at.plus_millis(pause.until.millis_since(begin).max(0)),
                    false => at,
                }
            })
    }

    fn end_with(&self, extra: Duration) -> Timestamp {
        let end = self.after(self.end, extra);
        self.cutoff.map_or(end, |cutoff| end.min(cutoff))
    }
}

impl Contest {
    /// Returns the clock of a team, which need not be in the contest yet.
    #[must_use]
    pub fn clock(&self, team: &TeamId) -> TeamClock<'_> {
        match self.teams.find(team) {
            Some(team) => self.schedule.clock_of(&team),
            None => self.schedule.clock_of(&Team::new(team.clone(), 0)),
        }
    }

    /// Returns whether the problems are a secret for everybody but staff and started teams.
    #[must_use]
    pub fn hides_problems(&self, now: Timestamp) -> bool {
        match self.phase(now) {
            Phase::Before => true,
            Phase::Running | Phase::Frozen => self.schedule.window.is_some(),
            Phase::Over => false,
        }
    }

    /// Returns whether a team takes part virtually.
    #[must_use]
    pub fn is_virtual(&self, team: &TeamId) -> bool {
        self.teams.find(team).is_some_and(|team| team.is_virtual)
    }

    /// Returns whether an official submission was stored after the results became final.
    #[must_use]
    pub fn is_excluded_from_final_results(&self, id: SubmissionId, team: &TeamId) -> bool {
        self.schedule.is_excluded_from_final_results(id, team) && !self.is_virtual(team)
    }

    /// Moves the starts that were assigned in `old` with the start of the contest: all of them if
    /// the whole contest is postponed, and otherwise those that would fall outside of it. A clock
    /// that has started is not moved.
    pub fn move_assigned_starts(&mut self, old: &Self, now: Timestamp) {
        let by = self.schedule.start.millis_since(old.schedule.start);
        if by == 0 || old.schedule.window.is_none() {
            return;
        }
        let is_postponed = by > 0 && self.schedule.end.millis_since(old.schedule.end) >= by;
        for had in old.teams.iter().filter(|it| !it.is_virtual) {
            let clock = old.schedule.clock_of(had);
            let team = self
                .teams
                .get(&had.id)
                .filter(|it| it.started_at == had.started_at);
            if let Some((team, (start, _))) = team.zip(clock.span)
                && clock.state(now) == ClockState::Waiting
                && (is_postponed || self.schedule.clock_of(team).span.is_none())
            {
                let moved = Team {
                    started_at: Some(start.plus_millis(by)),
                    ..Team::clone(team)
                };
                self.teams.put(moved);
            }
        }
    }

    /// Gives the schedule the longest extra time. Call it after a change of the teams.
    pub fn update_longest_extra_time(&mut self) {
        self.schedule.overtime = self.teams.counts().longest_extra_time();
    }
}

/// Returns the length of an interval without its pauses.
pub(crate) fn between(pauses: &[Pause], from: Timestamp, until: Timestamp) -> Duration {
    let overlap = |it: &Pause| (it.until.min(until).0 - it.from.max(from).0).max(0);
    let paused: i64 = pauses.iter().map(overlap).sum();
    Duration::from_millis(u64::try_from(until.millis_since(from) - paused).unwrap_or(0))
}
