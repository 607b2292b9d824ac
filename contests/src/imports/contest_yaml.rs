//! Reads `contest.yaml` with the keys of Gavel, of the ICPC's formats and of DOMjudge.

use std::time::Duration;

use judging::ids::Timestamp;
use judging::times::{format_reltime, format_time, parse_length, parse_local_time};
use judging::yaml;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::entries::{self, Entry};
use super::lists::{self, Names};
use super::{Import, Notes};
use crate::{ContestBody, Medals, Scoring, check_id};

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
        let mut entry = match entries::decode(bytes).and_then(|it| entries::parse(file, &it)) {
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

fn settings(entry: &mut Entry, overrides: &Overrides, notes: &mut Notes) -> ContestBody {
    let formal_name = entry.text(&["formal_name"], notes);
    let id = entry.text(&["id", "short_name", "shortname"], notes);
    let name = entry.text(&["name"], notes);
    let name = name.or(formal_name.clone()).or(id.clone());
    if name.is_none() {
        notes.error(&entry.place, "name is missing");
    }
    // The short name of the older format is any text.
    let id = id.or(name.clone()).map(|id| match check_id("id", &id) {
        Ok(()) => id,
        Err(_) => super::roster::ids::id_from(&id, "contest"),
    });
    let of_type = |value: &Value| match value.as_str()? {
        "pass-fail" => Some(Scoring::Icpc),
        "score" => Some(Scoring::Ioi),
        _ => None,
    };
    let of_type = entry.typed(&["scoreboard_type"], "pass-fail or score", notes, of_type);
    let viewers = "everyone, teams or staff";
    let rules = "icpc, ioi, ioi-best, ioi-last or atcoder";
    let languages = entry.take(&["languages"]).and_then(|value| {
        let names = as_in_json(&value);
        if names.is_none() {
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
        formal_name,
        languages,
        tenant: entry.text(&["tenant"], notes),
        public: entry.flag("public", notes),
        sample_outputs: entry.flag("sample_outputs", notes),
        fork_server: entry.flag("fork_server", notes),
        open_registration: entry.flag("open_registration", notes),
        rules: entry.text(&["rules"], notes),
        window: entry.text(&["window"], notes),
        max_tries: entry.typed(&["max_tries"], "a whole number", notes, as_in_json),
        virtual_participation: entry.flag("virtual_participation", notes),
        scoreboard_visibility: entry.typed(&["scoreboard_visibility"], viewers, notes, as_in_json),
        scoring: entry
            .typed(&["scoring"], rules, notes, as_in_json)
            .or(of_type),
        feedback: entry.typed(
            &["feedback"],
            "verdict, testcase or full",
            notes,
            as_in_json,
        ),
        medals: entry
            .typed(&["medals"], "like {gold: 4, silver: 4}", notes, medals)
            .map(Into::into),
        penalty_minutes: entry.typed(&["penalty_time", "penalty"], "minutes", notes, minutes),
        ..ContestBody::default()
    }
}

fn times(entry: &mut Entry, body: &mut ContestBody, overrides: &Overrides, notes: &mut Notes) {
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
    let shift = shift.map_or(0, |(start, written)| start.0 - written.0);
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
        (Some(start), Some(length), Some(end)) if end.0 - start.0 != millis(length) => {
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
    match parse_length(text.trim_start_matches(['+', '-'])) {
        Some(length) => Ok(Timestamp(start.0 + sign * millis(length))),
        None => parse_local_time(text, zone).map(|time| Timestamp(time.0 + shift)),
    }
}

fn millis(length: Duration) -> i64 {
    length.as_millis().min(1 << 50) as i64
}

fn length(value: &Value) -> Option<Duration> {
    match yaml::text(value)?.trim_start_matches('+') {
        "0" => Some(Duration::ZERO),
        text => parse_length(text),
    }
}

fn minutes(value: &Value) -> Option<u32> {
    let of_length = length(value).filter(|it| it.as_millis() % 60_000 == 0);
    let minutes = yaml::whole(value).or(of_length.map(|it| it.as_secs() / 60));
    minutes?.try_into().ok()
}

/// DOMjudge adds the key `enabled`.
fn medals(value: &Value) -> Option<Medals> {
    let mut map = value.as_object()?.clone();
    match map.remove("enabled").as_ref().and_then(yaml::flag) {
        Some(false) => Some(Medals::default()),
        _ => {
            map.retain(|key, _| ["gold", "silver", "bronze"].contains(&key.as_str()));
            as_in_json(&map.into())
        }
    }
}

pub(super) fn as_in_json<T: DeserializeOwned>(value: &Value) -> Option<T> {
    T::deserialize(value).ok()
}
