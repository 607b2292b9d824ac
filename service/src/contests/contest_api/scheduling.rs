//! Sets the start or the thaw of a contest, under the rules of the Contest API.

use std::time::Duration;

use contests::contest_api::Version;
use contests::{Phase, Schedule, contest_api};
use judging::ids::{ContestId, Timestamp};
use judging::times::{parse_reltime, parse_time};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::submitting::check_absent;
use crate::commands::retrying;
use crate::contests::views::ContestForm;
use crate::{Caller, Refusal, Service};

/// A start that is closer than this can neither be set nor changed.
const MIN_NOTICE: Duration = Duration::from_secs(30);

/// The body of `PATCH contests/ID`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ContestPatch {
    id: ContestId,
    /// Null holds the countdown.
    #[serde(default, deserialize_with = "present")]
    start_time: Option<Option<String>>,
    countdown_pause_time: Option<String>,
    scoreboard_thaw_time: Option<String>,
}

impl Service {
    /// Applies a patch. Returns the contest, or `None` if a thaw was scheduled as requested.
    pub async fn api_patch_contest(
        &self,
        caller: &Caller,
        (version, id): (Version, &ContestId),
        patch: ContestPatch,
    ) -> Result<Option<Value>, Refusal> {
        retrying(|| async {
            let mut edit = self
                .begin_any_edit(caller, id, ContestForm::WITH_TEAMS, &[])
                .await?;
            if patch.id != *id {
                return Err(Refusal::invalid("id must be the id of the contest"));
            }
            if patch.start_time != Some(None) {
                check_absent("countdown_pause_time", &patch.countdown_pause_time)?;
            }
            let schedule = &mut edit.new.schedule;
            let now = self.now();
            let mut has_body = true;
            match (&patch.start_time, &patch.scoreboard_thaw_time) {
                (Some(Some(start)), None) => set_start(schedule, time("start_time", start)?, now)?,
                (Some(None), None) => hold(schedule, patch.countdown_pause_time.as_deref(), now)?,
                (None, Some(thaw)) => {
                    let thaw = time("scoreboard_thaw_time", thaw)?;
                    set_thaw(schedule, thaw.max(now), now)?;
                    has_body = thaw <= now;
                }
                _ => {
                    return Err(Refusal::invalid(
                        "give either start_time or scoreboard_thaw_time",
                    ));
                }
            }
            let body =
                has_body.then(|| contest_api::contest_to_json(version, &edit.new, true, now));
            self.finish_edit(caller, edit, "edit").await?;
            Ok(body)
        })
        .await
    }
}

fn set_start(schedule: &mut Schedule, start: Timestamp, now: Timestamp) -> Result<(), Refusal> {
    check_not_starting(schedule, now)?;
    forbid_if(
        start < now + MIN_NOTICE,
        "the start must be at least 30 seconds from now",
    )?;
    schedule.start_at(start);
    Ok(())
}

fn hold(schedule: &mut Schedule, remaining: Option<&str>, now: Timestamp) -> Result<(), Refusal> {
    check_not_starting(schedule, now)?;
    if let Some(text) = remaining {
        let invalid = || Refusal::invalid("countdown_pause_time must be like 0:05:00");
        let remaining = parse_reltime(text).and_then(|it| i64::try_from(it.as_millis()).ok());
        // With no time left, the contest would have started.
        schedule.start_at(now.plus_millis(remaining.ok_or_else(invalid)?.max(1)));
    }
    schedule.paused_at.get_or_insert(now);
    Ok(())
}

fn set_thaw(schedule: &mut Schedule, thaw: Timestamp, now: Timestamp) -> Result<(), Refusal> {
    forbid_if(schedule.freeze.is_none(), "the contest has no freeze")?;
    forbid_if(schedule.is_thawed(now), "the scoreboard is thawed already")?;
    forbid_if(
        schedule.phase(thaw) != Phase::Over,
        "the contest will not have ended by then",
    )?;
    schedule.thaw = Some(thaw);
    Ok(())
}

fn check_not_starting(schedule: &Schedule, now: Timestamp) -> Result<(), Refusal> {
    let is_late = schedule.phase(now + MIN_NOTICE) != Phase::Before;
    forbid_if(
        is_late,
        "the contest has started, or starts within 30 seconds",
    )
}

fn forbid_if(condition: bool, reason: &str) -> Result<(), Refusal> {
    match condition {
        true => Err(Refusal::Forbidden(reason.to_owned())),
        false => Ok(()),
    }
}

fn time(name: &str, text: &str) -> Result<Timestamp, Refusal> {
    parse_time(text)
        .ok_or_else(|| Refusal::invalid(format!("{name} must be like 2027-01-09T09:00:00Z")))
}

fn present<'de, D: Deserializer<'de>>(value: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(value).map(Some)
}
