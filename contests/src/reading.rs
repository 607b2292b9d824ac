//! Reads a contest file into a [`ContestBody`], which is validated like any request. Unlike an
//! import, a file may have no unknown key, because nobody sees a preview of it.

use std::fmt;
use std::time::Duration;

use judging::ids::{ContestId, Timestamp};
use judging::tenants::OPERATOR_TENANT;
use judging::times::{parse_human_duration, parse_local_time};
use judging::yaml;
use serde_json::{Map, Value};

use super::body::{Limits, is_rgb};
use super::schedule::millis;
use super::{Contest, ContestBody, Freeze, ProblemEntry, Schedule, TeamBody, check_id};
use crate::setting_keys::{self, Keys, as_in_json, whole};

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
        Self::read(text, now, &mut Vec::new())
    }

    fn read(text: &str, now: Timestamp, warnings: &mut Vec<String>) -> Result<Self, ContestErrors> {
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
            None => OPERATOR_TENANT.to_owned(),
        };
        let schedule = reader.schedule(now);
        let body = reader.body(&id);
        reader.unknown(&KEYS);
        if !reader.errors.is_empty() {
            return Err(ContestErrors(reader.errors));
        }
        let mut contest = Self {
            id: ContestId(id),
            schedule,
            ..Self::blank(&tenant)
        };
        let applied = body.apply_without_times(&mut contest, &mut Limits::Warn(warnings));
        applied.map_err(|error| ContestErrors(vec![error.to_string()]))?;
        for problem in &mut contest.problems {
            problem.is_granted = true;
        }
        Ok(contest)
    }

    /// Returns the keys of a file in which a repeated key replaces a value that could matter.
    #[must_use]
    pub fn replaced_rules(text: &str) -> Vec<String> {
        let mut keys = yaml::keys_with_replaced_values(text);
        keys.retain(|key| !["name", "formal_name"].contains(&key.as_str()));
        keys
    }

    /// Returns the warnings about a file, or its errors.
    #[must_use]
    pub fn diagnostics(text: &str) -> Vec<String> {
        let twice = yaml::check_no_duplicate_keys(text).err();
        let mut all = Vec::from_iter(
            twice.map(|it| format!("a key is given twice; the last value is used: {it}")),
        );
        Self::read(text, Timestamp(0), &mut all).map_or_else(|errors| errors.0, |_| all)
    }
}

/// Reads the keys of one map and collects their errors.
struct Reader<'a> {
    map: &'a Map<String, Value>,
    /// The prefix of keys in messages, such as `problems[2].`.
    place: String,
    errors: Vec<String>,
}

impl Keys for Reader<'_> {
    fn read<T>(
        &mut self,
        key: &str,
        form: &str,
        convert: impl FnOnce(&Value) -> Option<T>,
    ) -> Option<T> {
        yaml::convert_optional_field(self.map, key, form, convert).unwrap_or_else(|error| {
            self.error(key, &error.to_string());
            None
        })
    }
}

impl<'a> Reader<'a> {
    fn error(&mut self, key: &str, what: &str) {
        self.errors.push(format!("{}{key} {what}", self.place));
    }

    fn value(&self, key: &str) -> Option<&'a Value> {
        yaml::get_non_null(self.map, key)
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
            yaml::scalar_as_string(value).filter(|text| !text.trim().is_empty())
        })
    }

    fn id(&mut self, key: &str) -> String {
        let Some(value) = self.value(key) else {
            self.error(key, "is missing");
            return String::new();
        };
        let id = yaml::scalar_as_string(value).unwrap_or_default();
        if let Err(error) = check_id(key, &id) {
            let found = yaml::display_value(value);
            self.errors
                .push(format!("{}{error}, found {found}", self.place));
        }
        id
    }

    fn body(&mut self, id: &str) -> ContestBody {
        let body = setting_keys::settings(self);
        let is_open = body.open_registration == Some(true);
        ContestBody {
            name: Some(body.name.unwrap_or_else(|| id.to_owned())),
            languages: self.read("languages", "a list of names", yaml::list_as_strings),
            medals: self.read("medals", "like {gold: 4, silver: 4, bronze: 4}", as_in_json),
            problems: Some(self.problems()),
            teams: (!is_open || self.value("teams").is_some()).then(|| self.teams(is_open)),
            ..body
        }
    }

    fn schedule(&mut self, now: Timestamp) -> Schedule {
        let known = self.errors.len();
        let start = self.start(now);
        let has_end = self.value("end_time").is_some();
        let length = self.length("duration", !has_end);
        let by_length = length.map(|length| start + length);
        let end = self.time("end_time");
        let mut schedule = Schedule {
            start,
            end: end.or(by_length).unwrap_or(start),
            thaw: self.time("scoreboard_thaw_time"),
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

    fn time(&mut self, key: &str) -> Option<Timestamp> {
        let value = self.value(key)?;
        let zone = self.value("time_zone").and_then(yaml::scalar_as_string);
        let time = parse_local_time(
            &yaml::scalar_as_string(value).unwrap_or_default(),
            zone.as_deref(),
        );
        if let Err(reason) = &time {
            self.error(
                key,
                &format!("{reason}, found {}", yaml::display_value(value)),
            );
        }
        time.ok()
    }

    fn length(&mut self, key: &str, required: bool) -> Option<Duration> {
        if required && self.value(key).is_none() {
            self.error(key, "is missing");
        }
        let length = self.read(key, "like 5:00:00 or 5h", |value| {
            parse_human_duration(&yaml::scalar_as_string(value)?)
        });
        if required && length == Some(Duration::ZERO) {
            self.error(key, "must be longer than zero");
        }
        length
    }

    fn start(&mut self, now: Timestamp) -> Timestamp {
        let Some(value) = self.value("start_time") else {
            self.error("start_time", "is missing");
            return now;
        };
        let text = yaml::scalar_as_string(value).unwrap_or_default();
        let shift = |offset: &str| parse_human_duration(offset).map(millis);
        let relative = match text.trim().strip_prefix("now") {
            Some("") => Some(now),
            Some(offset) => match offset.split_at_checked(1) {
                Some(("+", offset)) => shift(offset).map(|ms| now.plus_millis(ms)),
                Some(("-", offset)) => shift(offset).map(|ms| now.plus_millis(-ms)),
                _ => None,
            },
            None => None,
        };
        relative.or_else(|| self.time("start_time")).unwrap_or(now)
    }

    /// Reads each map of a list with `read`.
    fn list<T>(
        &mut self,
        key: &str,
        may_be_empty: bool,
        read: impl Fn(&mut Reader<'a>) -> T,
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
                    yaml::display_value(entry)
                ));
                continue;
            };
            let mut reader = Reader {
                map,
                place: format!("{place}."),
                errors: Vec::new(),
            };
            items.push(read(&mut reader));
            self.errors.append(&mut reader.errors);
        }
        items
    }

    fn problems(&mut self) -> Vec<ProblemEntry> {
        let problems = self.list("problems", false, |reader| {
            reader.unknown(&["id", "label", "rgb", "color", "points"]);
            let rgb = reader.text("rgb");
            if let Some(rgb) = &rgb
                && !is_rgb(rgb)
            {
                reader.error("rgb", &format!("must be like \"#ff0000\", found {rgb:?}"));
            }
            ProblemEntry {
                id: reader.id("id"),
                label: reader.text("label"),
                rgb,
                color: reader.text("color"),
                points: reader.read("points", "a whole number", whole),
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
            problems.iter().filter_map(|it| it.label.as_deref()),
        );
        problems
    }

    fn teams(&mut self, may_be_empty: bool) -> Vec<TeamBody> {
        let teams = self.list("teams", may_be_empty, |reader| {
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
            let statuses = "ranked, unranked, hidden or disqualified";
            TeamBody {
                id: Some(reader.id("id")),
                name: reader.text("name"),
                organization: reader.text("organization"),
                status: reader.read("status", statuses, as_in_json),
                groups: reader.read("groups", "a list of names", yaml::list_as_strings),
                location: reader.text("location"),
                icpc_id: reader.text("icpc_id"),
                extra_time: reader.clock_length("extra_time"),
                label: reader.text("label"),
                ..TeamBody::default()
            }
        });
        self.unique(
            "teams",
            "id",
            teams.iter().filter_map(|it| it.id.as_deref()),
        );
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
