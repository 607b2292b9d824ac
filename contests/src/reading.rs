//! Parses a contest file and reports every error in it. Where the ICPC contest package has a key
//! for something, the file uses the same one.

use std::fmt;
use std::time::Duration;

use judging::ids::{ContestId, ProblemId, TeamId, Timestamp};
use judging::tenants::OPERATOR;
use judging::times::{parse_length, parse_local_time};
use judging::yaml;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::body::is_rgb;
use super::schedule::millis;
use super::{Contest, ContestProblem, Freeze, Schedule, Scoring, Settings, Team, check_id};
use crate::clocks::fields;
use crate::contest::letters;

/// The keys of a contest file.
pub(crate) const KEYS: [&str; 27] = [
    "id",
    "name",
    "formal_name",
    "tenant",
    "public",
    "sample_outputs",
    "fork_server",
    "start_time",
    "duration",
    "time_zone",
    "scoreboard_freeze_duration",
    "scoreboard_thaw_time",
    "scoreboard_type",
    "scoring",
    "penalty_time",
    "feedback",
    "languages",
    "open_registration",
    "medals",
    "rules",
    "problems",
    "teams",
    "end_time",
    "window",
    "scoreboard_visibility",
    "max_tries",
    "virtual_participation",
];

/// All errors in a contest file. Each is one sentence that starts with the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContestErrors(pub Vec<String>);

impl fmt::Display for ContestErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("; "))
    }
}

impl std::error::Error for ContestErrors {}

impl Contest {
    /// Parses a contest file. A relative start time is resolved against `now`.
    ///
    /// # Errors
    /// Returns all errors in the file, not only the first.
    pub fn parse(text: &str, now: Timestamp) -> Result<Self, ContestErrors> {
        let map = yaml::parse(text)
            .map_err(|reason| ContestErrors(vec![format!("not valid YAML: {reason}")]))?;
        let mut reader = Reader {
            map: &map,
            place: String::new(),
            errors: Vec::new(),
        };
        let id = reader.id("id");
        let tenant = match reader.value("tenant") {
            Some(_) => reader.id("tenant"),
            None => OPERATOR.to_owned(),
        };
        let (schedule, settings) = (reader.schedule(now), reader.settings(&id));
        let problems = reader.problems();
        let teams = match reader.value("teams") {
            None if settings.open_registration => Vec::new(),
            _ => reader.teams(settings.open_registration),
        };
        reader.unknown(&KEYS);
        if !reader.errors.is_empty() {
            return Err(ContestErrors(reader.errors));
        }
        let mut contest = Self {
            id: ContestId(id),
            tenant,
            external_id: None,
            settings,
            schedule,
            problems,
            teams: teams.into_iter().collect(),
            bindings: Default::default(),
            file: None,
        };
        contest.update_overtime();
        Ok(contest)
    }

    /// Returns a warning about a file that [`Contest::parse`] accepts, if there is one.
    #[must_use]
    pub fn remark(text: &str) -> Option<String> {
        let reason = yaml::parse_strict(text).err()?;
        Some(format!(
            "a key is given twice; the last value is used: {reason}"
        ))
    }
}

/// Reads the keys of one map and collects their errors.
struct Reader<'a> {
    map: &'a Map<String, Value>,
    /// The prefix of keys in messages, such as `problems[2].`.
    place: String,
    errors: Vec<String>,
}

impl<'a> Reader<'a> {
    fn error(&mut self, key: &str, what: &str) {
        self.errors.push(format!("{}{key} {what}", self.place));
    }

    fn value(&self, key: &str) -> Option<&'a Value> {
        yaml::get(self.map, key)
    }

    /// Converts the value of a key. `expected` describes the valid ones.
    fn read<T>(
        &mut self,
        key: &str,
        expected: &str,
        convert: impl FnOnce(&Value) -> Option<T>,
    ) -> Option<T> {
        yaml::read(self.map, key, expected, convert).unwrap_or_else(|error| {
            self.error(key, &error.to_string());
            None
        })
    }

    fn unknown(&mut self, known: &[&str]) {
        let unknown: Vec<&String> = self
            .map
            .keys()
            .filter(|key| !known.contains(&key.as_str()))
            .collect();
        for key in unknown {
            self.error(key, "is not a known key");
        }
    }

    fn text(&mut self, key: &str) -> Option<String> {
        self.read(key, "text", |value| {
            yaml::text(value).filter(|text| !text.trim().is_empty())
        })
    }

    fn id(&mut self, key: &str) -> String {
        let Some(value) = self.value(key) else {
            self.error(key, "is missing");
            return String::new();
        };
        let id = yaml::text(value).unwrap_or_default();
        if let Err(error) = check_id(key, &id) {
            let found = yaml::shown(value);
            self.errors
                .push(format!("{}{error}, found {found}", self.place));
        }
        id
    }

    /// Reads a value that has the same form as in JSON. `form` describes it.
    fn typed<T: DeserializeOwned>(&mut self, key: &str, form: &str) -> Option<T> {
        self.read(key, form, |value| T::deserialize(value).ok())
    }

    fn texts(&mut self, key: &str) -> Vec<String> {
        self.read(key, "a list of names", yaml::texts)
            .unwrap_or_default()
    }

    fn settings(&mut self, id: &str) -> Settings {
        let of_type = match self.text("scoreboard_type").as_deref() {
            None | Some("pass-fail") => Scoring::Icpc,
            Some("score") => Scoring::Ioi,
            Some(_) => {
                self.error("scoreboard_type", "must be pass-fail or score");
                Scoring::Icpc
            }
        };
        let scoring = self.typed("scoring", "icpc, ioi, ioi-best, ioi-last or atcoder");
        let feedback = self.typed("feedback", "verdict, testcase or full");
        let max_tries = self.read("max_tries", "a whole number up to 1000", |value| {
            u32::try_from(yaml::whole(value)?)
                .ok()
                .filter(|it| *it <= Settings::MAX_TRIES)
        });
        let medals = self.typed("medals", "like {gold: 4, silver: 4, bronze: 4}");
        Settings {
            name: self.text("name").unwrap_or_else(|| id.to_owned()),
            formal_name: self.text("formal_name"),
            public: self.flag("public").unwrap_or(true),
            sample_outputs: self.flag("sample_outputs").unwrap_or(false),
            fork_server: self.flag("fork_server").unwrap_or(false),
            scoring: scoring.unwrap_or(of_type),
            penalty_minutes: self.penalty(),
            feedback: feedback.unwrap_or_default(),
            languages: self.texts("languages"),
            open_registration: self.flag("open_registration").unwrap_or(false),
            medals: medals.unwrap_or_default(),
            rules: self.text("rules"),
            scoreboard_visibility: self
                .typed("scoreboard_visibility", "everyone, teams or staff")
                .unwrap_or_default(),
            max_tries: max_tries.filter(|it| *it > 0),
            virtual_participation: self.flag("virtual_participation").unwrap_or(false),
        }
    }

    fn schedule(&mut self, now: Timestamp) -> Schedule {
        let known = self.errors.len();
        let start = self.start(now);
        let has_end = self.value("end_time").is_some();
        let length = self.length("duration", !has_end);
        let by_length = length.map(|length| Timestamp(start.0 + millis(length)));
        let end = self.time("end_time");
        let mut schedule = Schedule {
            start,
            end: end.or(by_length).unwrap_or(start),
            thaw: self.time("scoreboard_thaw_time"),
            window: self.clock_length("window"),
            ..Schedule::default()
        };
        if let Some(length) = self.length("scoreboard_freeze_duration", false) {
            schedule.set_freeze(Freeze::BeforeEnd(length));
        }
        if self.errors.len() > known {
            return schedule;
        }
        if schedule.end <= start || by_length.is_some_and(|it| it != schedule.end) {
            self.error(
                "end_time",
                "must be after start_time, by as much as duration",
            );
        }
        if schedule.freeze.is_some_and(|freeze| freeze < start) {
            self.error("scoreboard_freeze_duration", "is longer than the contest");
        }
        if schedule.thaw.is_some_and(|thaw| thaw < schedule.end) {
            self.error("scoreboard_thaw_time", "is before the end of the contest");
        }
        schedule
    }

    fn flag(&mut self, key: &str) -> Option<bool> {
        self.read(key, "true or false", yaml::flag)
    }

    fn time(&mut self, key: &str) -> Option<Timestamp> {
        let value = self.value(key)?;
        let zone = self.value("time_zone").and_then(yaml::text);
        let time = parse_local_time(&yaml::text(value).unwrap_or_default(), zone.as_deref());
        if let Err(reason) = &time {
            self.error(key, &format!("{reason}, found {}", yaml::shown(value)));
        }
        time.ok()
    }

    fn length(&mut self, key: &str, required: bool) -> Option<Duration> {
        if required && self.value(key).is_none() {
            self.error(key, "is missing");
        }
        let length = self.read(key, "like 5:00:00 or 5h", |value| {
            parse_length(&yaml::text(value)?)
        });
        if required && length == Some(Duration::ZERO) {
            self.error(key, "must be longer than zero");
        }
        length
    }

    fn clock_length(&mut self, key: &str) -> Option<Duration> {
        self.read(key, fields::LENGTHS, |it| {
            fields::length(key, &yaml::text(it)?).ok()
        })?
    }

    fn start(&mut self, now: Timestamp) -> Timestamp {
        let Some(value) = self.value("start_time") else {
            self.error("start_time", "is missing");
            return now;
        };
        let text = yaml::text(value).unwrap_or_default();
        let shift = |offset: &str| parse_length(offset).map(millis);
        let relative = match text.trim().strip_prefix("now") {
            Some("") => Some(now),
            Some(offset) => match offset.split_at_checked(1) {
                Some(("+", offset)) => shift(offset).map(|ms| Timestamp(now.0 + ms)),
                Some(("-", offset)) => shift(offset).map(|ms| Timestamp(now.0 - ms)),
                _ => None,
            },
            None => None,
        };
        relative.or_else(|| self.time("start_time")).unwrap_or(now)
    }

    /// Reads whole minutes, or a length such as `0:20:00`, which newer contest packages have.
    fn penalty(&mut self) -> Option<u32> {
        self.read("penalty_time", "whole minutes", |value| {
            let length = yaml::text(value).and_then(|text| parse_length(&text));
            let length = length.filter(|it| it.as_millis() % 60_000 == 0);
            let minutes = yaml::whole(value).and_then(|minutes| u32::try_from(minutes).ok());
            let minutes = minutes.or(length.and_then(|it| u32::try_from(it.as_secs() / 60).ok()));
            minutes.filter(|minutes| *minutes <= Settings::MAX_PENALTY)
        })
    }

    /// Reads each map of a list with `read`.
    fn list<T>(
        &mut self,
        key: &str,
        may_be_empty: bool,
        read: impl Fn(&mut Reader<'a>, usize) -> T,
    ) -> Vec<T> {
        let entries = match self.value(key) {
            Some(Value::Array(entries)) if may_be_empty || !entries.is_empty() => entries,
            _ => {
                self.error(key, "must be a non-empty list");
                return Vec::new();
            }
        };
        let mut items = Vec::new();
        for (index, entry) in entries.iter().enumerate() {
            let place = format!("{key}[{index}]");
            let Value::Object(map) = entry else {
                self.errors.push(format!(
                    "{place} must be a map, found {}",
                    yaml::shown(entry)
                ));
                continue;
            };
            let mut reader = Reader {
                map,
                place: format!("{place}."),
                errors: Vec::new(),
            };
            items.push(read(&mut reader, index));
            self.errors.append(&mut reader.errors);
        }
        items
    }

    fn problems(&mut self) -> Vec<ContestProblem> {
        let problems = self.list("problems", false, |reader, index| {
            reader.unknown(&["id", "label", "rgb", "color", "points"]);
            let rgb = reader.text("rgb");
            if let Some(rgb) = &rgb
                && !is_rgb(rgb)
            {
                reader.error("rgb", &format!("must be like \"#ff0000\", found {rgb:?}"));
            }
            ContestProblem {
                id: ProblemId(reader.id("id")),
                label: reader.text("label").unwrap_or_else(|| letters(index)),
                rgb,
                color: reader.text("color"),
                points: reader.typed("points", "a whole number"),
                is_granted: true,
            }
        });
        self.unique(
            "problems",
            "id",
            problems.iter().map(|problem| problem.id.as_str()),
        );
        self.unique(
            "problems",
            "label",
            problems.iter().map(|problem| problem.label.as_str()),
        );
        problems
    }

    fn teams(&mut self, may_be_empty: bool) -> Vec<Team> {
        let teams = self.list("teams", may_be_empty, |reader, index| {
            reader.unknown(&[
                "id",
                "name",
                "organization",
                "status",
                "groups",
                "location",
                "icpc_id",
                "label",
                "extra_time",
            ]);
            let id = reader.id("id");
            let status = reader.typed("status", "ranked, unranked, hidden or disqualified");
            Team {
                name: reader.text("name").unwrap_or_else(|| id.clone()),
                organization: reader.text("organization"),
                status: status.unwrap_or_default(),
                groups: reader.texts("groups"),
                location: reader.text("location"),
                icpc_id: reader.text("icpc_id"),
                extra_time: reader.clock_length("extra_time"),
                label: reader.text("label"),
                ..Team::new(TeamId(id), index as u64)
            }
        });
        self.unique("teams", "id", teams.iter().map(|team| team.id.as_str()));
        teams
    }

    fn unique<'b>(&mut self, list: &str, key: &str, values: impl Iterator<Item = &'b str>) {
        let mut seen = std::collections::HashSet::new();
        for value in values.filter(|value| !value.is_empty()) {
            if !seen.insert(value) {
                self.errors
                    .push(format!("{list}: {key} {value:?} is used more than once"));
            }
        }
    }
}
