//! The times of a contest, and the rules for changing them. All times are absolute.
//!
//! **Invariants**: a freeze that has begun never moves. The scoreboard is never thawed before the
//! end. Nothing starts, freezes or ends while the clock is stopped.

use std::time::Duration;

use judging::ids::Timestamp;
use serde::{Deserialize, Serialize};

use super::{EditError, FinalSubmissionIds};
use crate::clocks::fields::MAX_LENGTH;

/// The most pauses of one contest.
const MAX_PAUSES: usize = 100;

/// The times of a contest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Schedule {
    /// The start.
    pub start: Timestamp,
    /// The end for teams without extra time. A submission at exactly that time is too late.
    pub end: Timestamp,
    /// How long each team has from its own start. With `None`, all teams start together.
    #[serde(
        with = "crate::clocks::fields",
        skip_serializing_if = "Option::is_none"
    )]
    pub window: Option<Duration>,
    /// The longest extra time of an official team. See
    /// [`crate::Contest::update_longest_extra_time`].
    #[serde(skip)]
    pub overtime: Duration,
    /// When an organiser ended all extra time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cutoff: Option<Timestamp>,
    /// The public scoreboard shows submissions from this time on as pending.
    pub freeze: Option<Timestamp>,
    /// Whether the freeze keeps its distance from the end until it begins.
    pub freeze_follows_end: bool,
    /// When the public scoreboard is thawed. With `None`, it must be thawed manually.
    pub thaw: Option<Timestamp>,
    /// When the clock was stopped. Before the start, this holds the countdown.
    pub paused_at: Option<Timestamp>,
    /// The finished pauses, in order. They do not count as contest time.
    pub pauses: Vec<Pause>,
    /// The lengths from before the running contest was first extended, frozen or ended by hand.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub planned: Option<Lengths>,
    /// When the results were declared final.
    pub finalised: Option<Timestamp>,
    /// The submissions that count in the final results, which have records of their own. Stored
    /// final results can lack this list.
    #[serde(skip)]
    pub final_entries: Option<FinalSubmissionIds>,
}

/// What a clone takes from a schedule. None of the lengths includes pauses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lengths {
    /// From the start to the end.
    pub duration: Duration,
    /// From the freeze to the end.
    pub freeze: Option<Duration>,
    /// The time for each team.
    pub window: Option<Duration>,
}

/// An interval that does not count as contest time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Pause {
    /// Its start.
    pub from: Timestamp,
    /// Its end, exclusive.
    pub until: Timestamp,
}

/// The phase of a contest at a given time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum Phase {
    /// The contest has not started.
    Before,
    /// The contest is running, and the public scoreboard is live.
    Running,
    /// The contest is running, and the public scoreboard is frozen.
    Frozen,
    /// The contest has ended, also for teams with extra time.
    Over,
}

/// When the scoreboard freezes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freeze {
    /// It does not freeze.
    Never,
    /// At this time.
    At(Timestamp),
    /// This long before the end.
    BeforeEnd(Duration),
}

/// New times. `None` keeps the current one.
#[derive(Clone, Debug, Default)]
pub struct ScheduleChange {
    /// The start.
    pub start: Option<Timestamp>,
    /// The end.
    pub end: Option<Timestamp>,
    /// The length without pauses, in place of `end`.
    pub duration: Option<Duration>,
    /// The freeze.
    pub freeze: Option<Freeze>,
    /// The thaw, or `Some(None)` for a manual one.
    pub thaw: Option<Option<Timestamp>>,
    /// The finished pauses.
    pub pauses: Option<Vec<Pause>>,
}

/// Something that an organiser does to the schedule, with immediate effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScheduleAction {
    /// Starts the contest and keeps its length.
    Start,
    /// Stops the clock, or holds the countdown.
    Pause,
    /// Starts the clock again. All later times move by the length of the pause.
    Resume,
    /// Moves the end, and lengthens the window by as much.
    Extend(Duration),
    /// Freezes the public scoreboard.
    Freeze,
    /// Ends the regular time early, or the extra time once the regular time is over.
    End,
    /// Shows all results.
    Thaw,
    /// Declares the results final.
    Finalise,
    /// Makes final results provisional again.
    Reopen,
}

impl ScheduleAction {
    /// Returns the action with a name. Only `extend` has a length.
    #[must_use]
    pub fn from_name(name: &str, length: Option<Duration>) -> Option<Self> {
        use ScheduleAction::{End, Finalise, Freeze, Pause, Reopen, Resume, Start, Thaw};
        let plain = [Start, Pause, Resume, Freeze, End, Thaw, Finalise, Reopen];
        match length {
            Some(length) => (name == "extend").then_some(Self::Extend(length)),
            None => plain.into_iter().find(|it| it.name() == name),
        }
    }

    /// Returns the name that routes and the audit log use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Extend(_) => "extend",
            Self::Freeze => "freeze",
            Self::End => "end",
            Self::Thaw => "thaw",
            Self::Finalise => "finalise",
            Self::Reopen => "reopen",
        }
    }
}

impl Schedule {
    /// Returns the phase at time `at`.
    #[must_use]
    pub fn phase(&self, at: Timestamp) -> Phase {
        if self.clock(at) < self.start {
            Phase::Before
        } else if self.clock(at) >= self.latest_deadline() {
            Phase::Over
        } else if self.has_frozen(at) {
            Phase::Frozen
        } else {
            Phase::Running
        }
    }

    /// Returns whether `at` lies in a pause.
    #[must_use]
    pub fn is_paused(&self, at: Timestamp) -> bool {
        self.paused_at.is_some_and(|from| from <= at)
            || self.pauses.iter().any(|it| it.from <= at && at < it.until)
    }

    /// Returns whether the freeze has begun. It may have been thawed since.
    #[must_use]
    pub fn has_frozen(&self, now: Timestamp) -> bool {
        self.freeze.is_some_and(|freeze| freeze <= self.clock(now))
    }

    /// Returns whether the thaw has happened.
    #[must_use]
    pub fn is_thawed(&self, now: Timestamp) -> bool {
        self.thaw.is_some_and(|thaw| thaw <= now) && self.phase(now) == Phase::Over
    }

    /// Returns whether the public may not know the verdict of a submission.
    #[must_use]
    pub fn hides_verdict(&self, received: Timestamp, now: Timestamp) -> bool {
        self.freeze.is_some_and(|freeze| received >= freeze) && !self.is_thawed(now)
    }

    /// Returns whether a submission that was received at this time is within the contest.
    #[must_use]
    pub fn includes(&self, received: Timestamp) -> bool {
        self.start <= received && received < self.latest_deadline()
    }

    /// Returns the contest time at `at`: the time since the start, without pauses.
    #[must_use]
    pub fn elapsed(&self, at: Timestamp) -> Duration {
        crate::clocks::between(&self.pauses, self.start, at)
    }

    /// Returns the notice that a frozen scoreboard must show (CCS Requirements, "Freezing the
    /// Scoreboard"), or `None` if it is not frozen.
    #[must_use]
    pub fn freeze_notice(&self, now: Timestamp) -> Option<String> {
        let freeze = self.freeze?;
        let length = self.elapsed(self.end).saturating_sub(self.elapsed(freeze));
        let minutes = length.as_secs() / 60;
        (self.has_frozen(now) && !self.is_thawed(now)).then(|| {
            format!(
                "The scoreboard was frozen with {minutes} minutes remaining - submissions in the \
                 last {minutes} minutes of the contest are still shown as pending."
            )
        })
    }

    /// Returns the lengths as the organiser has set them, whatever happened during the contest.
    #[must_use]
    pub fn planned_lengths(&self) -> Lengths {
        let duration = self.elapsed(self.end);
        let frozen = |at| duration.saturating_sub(self.elapsed(at));
        self.planned.unwrap_or(Lengths {
            duration,
            freeze: self.freeze.map(frozen),
            window: self.window,
        })
    }

    /// Changes times.
    ///
    /// # Errors
    /// Fails if the times are out of order, or if a freeze that has begun would move. The schedule
    /// is then partly changed and must be discarded.
    pub fn change_times(&mut self, times: ScheduleChange, now: Timestamp) -> Result<(), EditError> {
        let old = self.clone();
        if let Some(start) = times.start.filter(|start| *start != old.start) {
            // A held countdown stays held.
            let is_held = old.paused_at.is_some() && old.phase(now) == Phase::Before;
            self.paused_at = is_held.then(|| now.min(start.plus_millis(-1)));
            (self.start, self.pauses) = (start, Vec::new());
        }
        if let Some(mut pauses) = times.pauses {
            pauses.sort_unstable();
            self.pauses = pauses;
        }
        let by_duration = times.duration.map(|length| self.end_after(length));
        self.end = times.end.or(by_duration).unwrap_or(old.end);
        self.cutoff.take_if(|_| self.end != old.end);
        let has_begun = old.has_frozen(now) && self.start == old.start;
        match times.freeze {
            Some(Freeze::BeforeEnd(length)) if has_begun && old.freeze_length() == Some(length) => {
            }
            Some(freeze) => self.set_freeze(freeze),
            None if has_begun || !old.freeze_follows_end => {}
            None => self.freeze = old.freeze_length().map(|length| self.before_end(length)),
        }
        if has_begun && self.freeze != old.freeze {
            return Err(conflict("the freeze has begun, so it cannot be moved"));
        }
        self.planned
            .take_if(|_| (self.end, self.freeze) != (old.end, old.freeze));
        self.thaw = match (times.thaw, old.thaw) {
            (Some(thaw), _) => thaw,
            // A contest that goes on after its thaw is frozen again, until the next thaw.
            (None, Some(thaw)) if thaw < self.end && thaw <= now => None,
            (None, Some(thaw)) if thaw < self.end => {
                Some(thaw.plus_millis(self.end.millis_since(old.end)))
            }
            (None, thaw) => thaw,
        };
        self.check(now)
    }

    /// Carries out an action.
    ///
    /// # Errors
    /// Fails if the contest is not in a state that allows it.
    pub fn apply_action(
        &mut self,
        action: ScheduleAction,
        now: Timestamp,
    ) -> Result<(), EditError> {
        if let Some(reason) = self.obstacle(action, now) {
            return Err(conflict(reason));
        }
        let changes_lengths = matches!(
            action,
            ScheduleAction::Extend(_) | ScheduleAction::Freeze | ScheduleAction::End
        );
        let has_started = self.phase(now) != Phase::Before;
        let planned = (changes_lengths && has_started).then(|| self.planned_lengths());
        match action {
            ScheduleAction::Start => self.start_at(now),
            ScheduleAction::Pause => self.paused_at = Some(now),
            ScheduleAction::Resume => self.resume(now),
            ScheduleAction::Extend(length) => {
                self.window = self.window.map(|it| (it + length).min(MAX_LENGTH));
                let end = Some(self.after(self.end, length));
                let times = ScheduleChange {
                    end,
                    ..ScheduleChange::default()
                };
                self.change_times(times, now)?;
            }
            ScheduleAction::Freeze => self.set_freeze(Freeze::At(self.clock(now))),
            ScheduleAction::End if self.end <= self.clock(now) => {
                self.resume(now);
                self.cutoff = Some(now);
            }
            ScheduleAction::End => {
                self.resume(now);
                self.freeze = self.freeze.filter(|freeze| *freeze <= now);
                self.end = now.max(self.start.plus_millis(1));
            }
            ScheduleAction::Thaw => self.thaw = Some(now),
            ScheduleAction::Finalise => self.finalised = Some(now),
            ScheduleAction::Reopen => (self.finalised, self.final_entries) = (None, None),
        }
        self.planned = planned.or(self.planned);
        Ok(())
    }

    /// Moves all times of a contest that has not started, and releases its countdown.
    pub fn start_at(&mut self, start: Timestamp) {
        self.shift(Timestamp(i64::MIN), start.millis_since(self.start));
        self.paused_at = None;
    }

    /// Returns the reason why an action is not possible now.
    fn obstacle(&self, action: ScheduleAction, now: Timestamp) -> Option<&'static str> {
        use ScheduleAction::{End, Finalise, Freeze, Pause, Reopen, Resume, Start, Thaw};
        Some(match (action, self.phase(now)) {
            (Start, Phase::Before) => return None,
            (Start, _) => "the contest has started already",
            (Pause | Freeze | End, Phase::Over) => "the contest is over",
            (Freeze | End, Phase::Before) => "the contest has not begun",
            (Freeze, Phase::Frozen) => "the scoreboard is frozen already",
            (Freeze, _) if self.end < self.clock(now) => "only extra time is left",
            (Pause, _) if self.paused_at.is_some() => "the contest is paused already",
            (Pause, _) if self.pauses.len() >= MAX_PAUSES => "the contest has too many pauses",
            (Resume, _) if self.paused_at.is_none() => "the contest is not paused",
            (Thaw | Finalise, phase) if phase != Phase::Over => "the contest has not ended",
            (Thaw, _) if self.freeze_notice(now).is_none() => "the scoreboard is not frozen",
            (Reopen, _) if self.finalised.is_none() => "the results are not final",
            _ => return None,
        })
    }

    /// Returns the end of a contest with this length and the current start and pauses.
    pub(crate) fn end_after(&self, length: Duration) -> Timestamp {
        self.after(self.start, length)
    }

    pub(crate) fn freeze_length(&self) -> Option<Duration> {
        let length = u64::try_from(self.end.millis_since(self.freeze?)).ok()?;
        Some(Duration::from_millis(length))
    }

    pub(crate) fn set_freeze(&mut self, freeze: Freeze) {
        self.freeze_follows_end = matches!(freeze, Freeze::BeforeEnd(length) if !length.is_zero());
        self.freeze = match freeze {
            // Zero means none, as in the Contest API.
            Freeze::Never | Freeze::BeforeEnd(Duration::ZERO) => None,
            Freeze::At(at) => Some(at),
            Freeze::BeforeEnd(length) => Some(self.end.plus_millis(-millis(length))),
        };
    }

    fn before_end(&self, length: Duration) -> Timestamp {
        self.end.plus_millis(-millis(length)).max(self.start)
    }

    /// Returns the time that the contest's clock shows at `at`.
    fn clock(&self, at: Timestamp) -> Timestamp {
        self.paused_at.map_or(at, |paused| at.min(paused))
    }

    fn resume(&mut self, now: Timestamp) {
        let Some(from) = self.paused_at.take().filter(|from| *from < now) else {
            return;
        };
        if self.start <= from {
            self.pauses.push(Pause { from, until: now });
        }
        self.shift(from, now.millis_since(from));
    }

    /// Moves every time that is later than `after`.
    fn shift(&mut self, after: Timestamp, by_ms: i64) {
        let optional = self.freeze.iter_mut().chain(&mut self.thaw);
        for time in optional.chain([&mut self.start, &mut self.end]) {
            if *time > after {
                *time = time.plus_millis(by_ms);
            }
        }
    }

    fn check(&self, now: Timestamp) -> Result<(), EditError> {
        let invalid = |field: &str, reason: &str| Err(EditError::field(field, reason));
        if self.end <= self.start {
            return invalid("endTime", "must be after the start");
        }
        if self
            .paused_at
            .is_some_and(|paused| self.latest_deadline() <= paused)
        {
            return invalid("endTime", "must be after the start of the current pause");
        }
        if self
            .freeze
            .is_some_and(|at| at < self.start || at > self.end)
        {
            return invalid("freezeTime", "must be between the start and the end");
        }
        if self.thaw.is_some_and(|thaw| thaw < self.end) {
            return invalid("thawTime", "must not be before the end");
        }
        let inner = self.pauses.iter().flat_map(|it| [it.from, it.until]);
        let last = self.clock(now).max(self.start);
        let is_ordered = [self.start].into_iter().chain(inner).chain([last]);
        if self.pauses.len() > MAX_PAUSES || !is_ordered.is_sorted() {
            let reason = "must be at most 100 separate intervals between the start and now";
            return invalid("pauses", reason);
        }
        Ok(())
    }
}

fn conflict(reason: &str) -> EditError {
    EditError::Conflict(reason.to_owned())
}

pub(crate) fn millis(length: Duration) -> i64 {
    i64::try_from(length.as_millis()).unwrap_or(i64::MAX)
}
