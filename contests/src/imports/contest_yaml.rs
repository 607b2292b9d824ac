//! Reads `contest.yaml` with the keys of Gavel, of the ICPC's formats and of DOMjudge.

use std::time::Duration;

use judging::ids::Timestamp;
use judging::times::{format_reltime, format_time, parse_human_duration, parse_local_time};
use judging::yaml;
use serde_json::Value;

use super::entries::{self, Entry};
use super::lists::{self, Names};
use super::{Import, ImportDiagnostics};
use crate::setting_keys::{self, Keys, as_in_json, length, minutes};
use crate::{Contest, ContestBody, Medals, check_id};

const FREEZE_LENGTH: [&str; 2] = ["scoreboard_freeze_duration", "scoreboard_freeze_length"];
const FREEZE_TIME: [&str; 4] = [
    "scoreboard_freeze_time",
    "scoreboard_freeze",
    "freeze",
    "freeze_time",
];
const THAW_TIME: [&str; 2] = ["scoreboard_thaw_time", "unfreeze_time"];

/// The values of a request that replace those in the file.
#[derive(Clone, Debug, Default)]
pub struct Overrides {
    /// The requested id.
    pub id: Option<String>,
    /// The start. The other times keep their distance from it.
    pub start_time: Option<String>,
    /// The zone of local times.
    pub time_zone: Option<String>,
    /// The time to which a start of `now` refers.
    pub now: Timestamp,
}

impl Import {
    /// Reads a `contest.yaml` or `contest.json` that comes alone.
    #[must_use]
    pub fn of_contest_file(bytes: &[u8], overrides: &Overrides) -> Self {
        let mut import = Self::default();
        import.read_contest("contest.yaml", bytes, overrides);
        import
    }

    pub(super) fn read_contest(&mut self, file: &str, bytes: &[u8], overrides: &Overrides) {
        let notes = &mut self.notes;
        if judging::text::strip_bom(bytes).starts_with(b"<?xml") {
            return notes.error(file, foreign_advice(formats::SourceFormat::Polygon));
        }
        let text = entries::decode(bytes);
        for key in text.iter().flat_map(|it| Contest::replaced_rules(it)) {
            let what = format!("the first value of {key:.60}");
            notes.ignored(file, &what, "give each key only once");
        }
        let mut entry = match text.and_then(|it| entries::parse(file, &it)) {
            Ok(Value::Object(map)) if map.contains_key("tasks") || map.contains_key("problemi") => {
                return notes.error(file, foreign_advice(formats::SourceFormat::Cms));
            }
            Ok(Value::Object(map)) if !map.is_empty() => Entry::new(file, file.to_owned(), map),
            Ok(_) => return notes.error(file, "expected keys such as name and start_time"),
            Err(reason) => return notes.error(file, reason),
        };
        self.contest = settings(&mut entry, overrides, notes);
        times(&mut entry, &mut self.contest, overrides, notes);
        if let Some(list) = entry.take(&["problems"]) {
            let list = entries::list(file, "problems", list, notes);
            self.problems = lists::problems(list, notes);
        }
        if let Some(list) = entry.take(&["teams"]) {
            let all = entries::list(file, "teams", list, notes).into_iter();
            let mut names = Names::default();
            let teams = all.map(|it| lists::team(it, &mut names, notes).0);
            self.teams = teams.collect();
            self.organizations = names.organizations;
        }
        entry.finish(&[], notes);
    }
}

/// Says what to do with a contest of another system.
pub(super) fn foreign_advice(format: formats::SourceFormat) -> String {
    format!(
        "{format} contests cannot be imported, but `gavel problem upload` takes all problems of \
         such a directory or archive; then create the contest"
    )
}

impl Keys for (&mut Entry, &mut ImportDiagnostics) {
    fn read<T>(
        &mut self,
        key: &str,
        form: &str,
        convert: impl FnOnce(&Value) -> Option<T>,
    ) -> Option<T> {
        self.0.typed(&[key], form, self.1, convert)
    }
}

fn settings(
    entry: &mut Entry,
    overrides: &Overrides,
    notes: &mut ImportDiagnostics,
) -> ContestBody {
    let body = setting_keys::settings(&mut (&mut *entry, &mut *notes));
    let id = entry.text(&["id", "short_name", "shortname"], notes);
    let name = body.name.or(body.formal_name.clone()).or(id.clone());
    if name.is_none() {
        notes.error(&entry.place, "name is missing");
    }
    // The short name of the older format is any text.
    let id = id.or(name.clone()).map(|id| match check_id("id", &id) {
        Ok(()) => id,
        Err(_) => super::roster::ids::id_from(&id, "contest"),
    });

    let languages = entry.take(&["languages"]).and_then(|value| {
        let names = yaml::list_as_strings(&value);
        // The older ICPC format describes compilers in a list of maps.
        if !value.is_array() {
            notes.ignored(&entry.place, "languages", "write it as a list of ids");
        } else if names.is_none() {
            notes.warn(format!(
                "{}: languages is no list of ids, and is ignored",
                entry.place
            ));
        }
        names
    });
    ContestBody {
        id: overrides.id.clone().or(id),
        name,
        languages,
        tenant: entry.text(&["tenant"], notes),
        medals: entry
            .typed(&["medals"], "like {gold: 4, silver: 4}", notes, medals)
            .map(Into::into),
        penalty_minutes: body.penalty_minutes.or(entry.typed(
            &["penalty"],
            "whole minutes",
            notes,
            minutes,
        )),
        ..body
    }
}

fn times(
    entry: &mut Entry,
    body: &mut ContestBody,
    overrides: &Overrides,
    notes: &mut ImportDiagnostics,
) {
    let zone = entry.text(&["time_zone", "timezone"], notes);
    let zone = overrides.time_zone.clone().or(zone);
    let read_start = |text: &str| match text.strip_prefix("now") {
        Some("") => Ok(overrides.now),
        Some(offset) => resolve(offset, overrides.now, 0, None),
        None => parse_local_time(text, zone.as_deref()),
    };
    let written = entry.text(&["start_time"], notes).map(|it| read_start(&it));
    let given = overrides.start_time.as_deref().map(read_start);
    let start = match given.or(written.clone()) {
        Some(Ok(start)) => Some(start),
        other => {
            let reason = other.and_then(Result::err);
            let reason = reason.unwrap_or_else(|| "is missing".to_owned());
            notes.error(&entry.place, format!("start_time {reason}"));
            None
        }
    };
    let shift = start.zip(written.and_then(Result::ok));
    let shift = shift.map_or(0, |(start, written)| start.millis_since(written));
    let [end, freeze, thaw] = [&["end_time"][..], &FREEZE_TIME, &THAW_TIME].map(|keys| {
        let time = resolve(&entry.text(keys, notes)?, start?, shift, zone.as_deref());
        let report = |reason| notes.error(&entry.place, format!("{} {reason}", keys[0]));
        time.map_err(report).ok()
    });
    let form = "like 5:00:00 or 5h";
    let duration = entry.typed(&["duration"], form, notes, length);
    let frozen = entry.typed(&FREEZE_LENGTH, form, notes, length);
    match (start, duration, end) {
        (Some(_), None, None) => notes.error(&entry.place, "it needs a duration or an end_time"),
        (Some(start), Some(length), Some(end)) if end != start + length => {
            notes.error(&entry.place, "end_time and duration disagree");
        }
        _ => {}
    }
    body.start_time = start.map(format_time);
    body.end_time = end.filter(|_| duration.is_none()).map(format_time);
    body.duration = duration.map(format_reltime);
    body.freeze_time = freeze.filter(|_| frozen.is_none()).map(format_time);
    body.freeze_duration = frozen.map(|length| match length.is_zero() {
        true => String::new(),
        false => format_reltime(length),
    });
    body.thaw_time = thaw.map(format_time);
}

/// Parses a time that is relative to `start`, or an absolute one, which is moved by `shift` ms.
fn resolve(
    text: &str,
    start: Timestamp,
    shift: i64,
    zone: Option<&str>,
) -> Result<Timestamp, String> {
    let sign = if text.starts_with('-') { -1 } else { 1 };
    match parse_human_duration(text.trim_start_matches(['+', '-'])) {
        Some(length) => Ok(start.plus_millis(sign * millis(length))),
        None => parse_local_time(text, zone).map(|time| time.plus_millis(shift)),
    }
}

fn millis(length: Duration) -> i64 {
    length.as_millis().min(1 << 50) as i64
}

/// DOMjudge adds the key `enabled`.
fn medals(value: &Value) -> Option<Medals> {
    let mut map = value.as_object()?.clone();
    match map.remove("enabled").as_ref().and_then(yaml::boolean) {
        Some(false) => Some(Medals::default()),
        _ => {
            map.retain(|key, _| ["gold", "silver", "bronze"].contains(&key.as_str()));
            as_in_json(&map.into())
        }
    }
}
