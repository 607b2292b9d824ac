//! The formats of the ICPC Contest API: identifiers, times, the contest, scoreboard rows and
//! awards.
//!
//! The official JSON schemas refuse unknown properties, and `null` for many optional ones.

mod archives;
mod standings;

use std::borrow::Cow;
use std::time::Duration;

use judging::ids::{ContentHash, Timestamp};
use judging::times::{format_reltime, format_time};
use serde_json::{Value, json};

pub use self::archives::unpack_sources;
pub use self::standings::{Award, FIRST_TO_SOLVE, awards, scoreboard_rows};
use crate::{Contest, Phase, Schedule, Scoring, check_id};

/// A release of the specification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// 2023-06.
    V2023,
    /// 2026-01.
    V2026,
}

impl Version {
    /// All supported releases, oldest first.
    pub const ALL: [Self; 2] = [Self::V2023, Self::V2026];

    /// Returns the name of the release.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::V2023 => "2023-06",
            Self::V2026 => "2026-01",
        }
    }

    /// Formats a penalty time, which 2026-01 changed from an integer to RELTIME.
    fn minutes(self, minutes: u64) -> Value {
        match self {
            Self::V2023 => minutes.into(),
            Self::V2026 => format_reltime(Duration::from_secs(minutes.saturating_mul(60))).into(),
        }
    }
}

/// Returns `name` if it is a valid identifier, and otherwise one that is derived from it.
#[must_use]
pub fn to_api_identifier(name: &str) -> Cow<'_, str> {
    match check_id("id", name) {
        Ok(()) => name.into(),
        Err(_) => hashed_identifier(name).into(),
    }
}

/// Returns at most 21 characters, which leaves room for the prefix of an award.
pub(crate) fn hashed_identifier(name: &str) -> String {
    let letters = String::from_iter(name.chars().filter(char::is_ascii_alphanumeric));
    let hash = ContentHash::of(name.as_bytes()).to_string();
    format!("{letters:.8}_{hash:.12}")
}

/// Formats the contest time at `at`. It is negative before the start, and stands still in a pause.
#[must_use]
pub fn contest_time(schedule: &Schedule, at: Timestamp) -> String {
    let at = schedule.paused_at.map_or(at, |paused| at.min(paused));
    match at < schedule.start {
        true => format!("-{}", distance(at, schedule.start)),
        false => format_reltime(schedule.elapsed(at)),
    }
}

fn distance(from: Timestamp, until: Timestamp) -> String {
    format_reltime(Duration::from_millis(until.0.abs_diff(from.0)))
}

/// Returns the contest object. Clients drop submissions after its `duration`, so that includes all
/// extra time as soon as the regular time is over and the reader may know of it.
#[must_use]
pub fn contest_to_json(
    version: Version,
    contest: &Contest,
    is_staff: bool,
    now: Timestamp,
) -> Value {
    let settings = &contest.settings;
    let schedule = &contest.schedule;
    let held_at = schedule.paused_at.filter(|at| *at < schedule.start);
    let is_whole = schedule.phase(now) == Phase::Over || is_staff && schedule.end <= now;
    let duration = schedule.elapsed(if is_whole {
        schedule.latest_deadline()
    } else {
        schedule.end
    });
    let frozen = |at| format_reltime(duration.saturating_sub(schedule.elapsed(at)));
    let is_pass_fail = settings.scoring == Scoring::Icpc;
    let mut object = without_nulls(json!({
        "id": contest.id,
        "name": settings.name,
        "formal_name": settings.formal_name.as_ref().unwrap_or(&settings.name),
        "countdown_pause_time": held_at.map(|at| distance(at, schedule.start)),
        "duration": format_reltime(duration),
        "scoreboard_freeze_duration": schedule.freeze.map(frozen),
        "scoreboard_thaw_time": schedule.thaw.map(format_time),
        "scoreboard_type": if is_pass_fail { "pass-fail" } else { "score" },
        "penalty_time": is_pass_fail.then(|| version.minutes(settings.penalty().into())),
    }));
    object["start_time"] = json!(held_at.is_none().then(|| format_time(schedule.start)));
    object
}

/// Returns the state object.
#[must_use]
pub fn contest_state_to_json(schedule: &Schedule, now: Timestamp) -> Value {
    let phase = schedule.phase(now);
    let frozen = schedule.freeze.filter(|_| schedule.has_frozen(now));
    let thawed = frozen
        .and(schedule.thaw.map(|at| at.max(schedule.latest_deadline())))
        .filter(|_| schedule.is_thawed(now));
    let settled = schedule
        .finalised
        .filter(|_| frozen.is_none() || thawed.is_some());
    // It must be later than all other times.
    let last = settled.map(|at| Timestamp(at.max(thawed.unwrap_or(at)).0.saturating_add(1)));
    json!({
        "started": (phase != Phase::Before).then(|| format_time(schedule.start)),
        "frozen": frozen.map(format_time),
        "ended": (phase == Phase::Over).then(|| format_time(schedule.latest_deadline())),
        "thawed": thawed.map(format_time),
        "finalized": schedule.finalised.map(format_time),
        "end_of_updates": last.map(format_time),
    })
}

/// Converts a duration to seconds. The API allows only multiples of 0.001.
#[must_use]
pub fn seconds(duration: Duration) -> f64 {
    duration.as_millis() as f64 / 1e3
}

/// Removes the properties of an object that are null.
#[must_use]
pub fn without_nulls(mut object: Value) -> Value {
    if let Some(properties) = object.as_object_mut() {
        properties.retain(|_, value| !value.is_null());
    }
    object
}
