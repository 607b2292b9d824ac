//! The fields of clocks in requests and records.

use std::time::Duration;

use judging::ids::Timestamp;
use judging::times::{
    format_reltime, format_time, parse_human_duration, parse_local_time, parse_time,
};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{EditError, Team, TeamBody};

/// The longest window, and the longest extra time.
pub(crate) const MAX_LENGTH: Duration = Duration::from_hours(366 * 24);

/// Describes the valid lengths.
pub(crate) const LENGTHS: &str = "like 30m or 0:30:00, and at most 366d";

/// A value that JSON has as text.
pub(crate) trait Text: Copy {
    fn format(self) -> String;
    fn parse(text: &str) -> Option<Self>;
}

impl Text for Duration {
    fn format(self) -> String {
        format_reltime(self)
    }

    fn parse(text: &str) -> Option<Self> {
        parse_human_duration(text)
    }
}

impl Text for Timestamp {
    fn format(self) -> String {
        format_time(self)
    }

    fn parse(text: &str) -> Option<Self> {
        parse_time(text)
    }
}

pub(crate) fn serialize<T: Text, S: Serializer>(it: &Option<T>, to: S) -> Result<S::Ok, S::Error> {
    it.map(T::format).serialize(to)
}

pub(crate) fn deserialize<'de, T: Text, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<T>, D::Error> {
    let parse = |text: String| T::parse(&text).ok_or_else(|| D::Error::custom("invalid time"));
    Option::<String>::deserialize(from)?.map(parse).transpose()
}

/// Parses a window or extra time. An empty text and zero mean none.
pub(crate) fn length(field: &str, text: &str) -> Result<Option<Duration>, EditError> {
    match parse_human_duration(text) {
        _ if matches!(text.trim(), "" | "0") => Ok(None),
        Some(length) if length <= MAX_LENGTH => Ok(Some(length).filter(|it| !it.is_zero())),
        _ => Err(EditError::field(field, &format!("must be {LENGTHS}"))),
    }
}

impl TeamBody {
    /// Applies the fields of the clock. `at` is the prefix of fields in errors.
    pub(crate) fn apply_clock(&self, team: &mut Team, at: &str) -> Result<(), EditError> {
        let invalid = |name: &str, reason: &str| EditError::field(&format!("{at}{name}"), reason);
        if let Some(text) = &self.extra_time {
            team.extra_time = length(&format!("{at}extraTime"), text)?;
        }
        if let Some(text) = &self.started_at {
            let time = (!text.is_empty()).then(|| parse_local_time(text, None));
            team.started_at = time.transpose().map_err(|why| invalid("startedAt", &why))?;
        }
        if team
            .started_at
            .is_some_and(|at| parse_time(&format_time(at)) != Some(at))
        {
            return Err(invalid("startedAt", "is out of range"));
        }
        if self.is_virtual.is_some_and(|it| it != team.is_virtual) {
            return Err(invalid(
                "virtual",
                "cannot be set; start a clock in the finished contest",
            ));
        }
        if team.is_virtual && team.status.is_ranked() {
            return Err(invalid("status", "of a virtual team cannot be ranked"));
        }
        Ok(())
    }
}
