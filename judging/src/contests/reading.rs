//! Parses `contest.yaml` and reports every error in it.

use std::time::Duration;

use serde_json::{Map, Value};

use super::{Contest, ContestErrors, ContestProblem, Team, millis};
use crate::ids::{ContestId, ProblemId, TeamId, Timestamp};
use crate::tenants::OPERATOR;
use crate::times::{parse_reltime, parse_time};
use crate::yaml;

impl Contest {
    /// Parses `contest.yaml`. A relative start time is resolved against `now`.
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
        let contest = Self {
            name: reader.text("name").unwrap_or_else(|| id.clone()),
            id: ContestId(id),
            formal_name: reader.text("formal_name"),
            tenant: match reader.value("tenant") {
                Some(_) => reader.id("tenant"),
                None => OPERATOR.to_owned(),
            },
            public: reader.flag("public").unwrap_or(true),
            sample_outputs: reader.flag("sample_outputs").unwrap_or(false),
            start: reader.start(now),
            duration: reader.reltime("duration", true).unwrap_or_default(),
            // Zero means none, as in the Contest API.
            freeze: reader
                .reltime("scoreboard_freeze_duration", false)
                .filter(|freeze| !freeze.is_zero()),
            thaw: reader.time("scoreboard_thaw_time"),
            penalty_minutes: reader.penalty(),
            problems: reader.problems(),
            teams: reader.teams(),
        };
        let known = [
            "id",
            "name",
            "formal_name",
            "tenant",
            "public",
            "sample_outputs",
            "start_time",
            "duration",
            "scoreboard_freeze_duration",
            "scoreboard_thaw_time",
            "penalty_time",
            "problems",
            "teams",
        ];
        reader.unknown(&known);
        if contest
            .freeze
            .is_some_and(|freeze| freeze > contest.duration)
        {
            reader.error("scoreboard_freeze_duration", "is longer than the contest");
        }
        if contest.thaw.is_some_and(|thaw| thaw < contest.end()) {
            reader.error("scoreboard_thaw_time", "is before the end of the contest");
        }
        if reader.errors.is_empty() {
            Ok(contest)
        } else {
            Err(ContestErrors(reader.errors))
        }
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
        self.map.get(key).filter(|value| !value.is_null())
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
        let value = self.value(key)?;
        let text = yaml::text(value).filter(|text| !text.trim().is_empty());
        if text.is_none() {
            self.error(key, &format!("must be text, found {}", yaml::shown(value)));
        }
        text
    }

    /// Reads a Contest API identifier: `[A-Za-z0-9_][A-Za-z0-9_.-]{0,35}`, not ending in a dot.
    fn id(&mut self, key: &str) -> String {
        let Some(value) = self.value(key) else {
            self.error(key, "is missing");
            return String::new();
        };
        let id = yaml::text(value).unwrap_or_default();
        let valid = (1..=36).contains(&id.len())
            && id
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte))
            && !id.starts_with(['.', '-'])
            && !id.ends_with('.');
        if !valid {
            let what = format!(
                "must be 1 to 36 characters from A-Z a-z 0-9 _ . -, found {}",
                yaml::shown(value)
            );
            self.error(key, &what);
        }
        id
    }

    fn flag(&mut self, key: &str) -> Option<bool> {
        let flag = yaml::flag(self.value(key)?);
        if flag.is_none() {
            self.error(key, "must be true or false");
        }
        flag
    }

    fn time(&mut self, key: &str) -> Option<Timestamp> {
        let value = self.value(key)?;
        let time = yaml::text(value).and_then(|text| parse_time(&text));
        if time.is_none() {
            let what = format!(
                "must be like 2026-11-20T09:00:00+01:00, found {}",
                yaml::shown(value)
            );
            self.error(key, &what);
        }
        time
    }

    fn reltime(&mut self, key: &str, required: bool) -> Option<Duration> {
        let Some(value) = self.value(key) else {
            if required {
                self.error(key, "is missing");
            }
            return None;
        };
        let time = yaml::text(value).and_then(|text| parse_reltime(&text));
        match time {
            None => {
                let what = format!("must be like 5:00:00, found {}", yaml::shown(value));
                self.error(key, &what);
            }
            Some(Duration::ZERO) if required => self.error(key, "must be longer than zero"),
            Some(_) => {}
        }
        time
    }

    fn start(&mut self, now: Timestamp) -> Timestamp {
        let Some(value) = self.value("start_time") else {
            self.error("start_time", "is missing");
            return now;
        };
        let text = yaml::text(value).unwrap_or_default();
        let shift = |offset: &str| parse_reltime(offset).map(millis);
        let relative = match text.trim().strip_prefix("now") {
            Some("") => Some(now),
            Some(offset) => match offset.split_at_checked(1) {
                Some(("+", offset)) => shift(offset).map(|ms| Timestamp(now.0 + ms)),
                Some(("-", offset)) => shift(offset).map(|ms| Timestamp(now.0 - ms)),
                _ => None,
            },
            None => None,
        };
        relative
            .or_else(|| parse_time(text.trim()))
            .unwrap_or_else(|| {
                let what = format!(
                    "must be like 2026-11-20T09:00:00+01:00 or now-1:00:00, found {}",
                    yaml::shown(value)
                );
                self.error("start_time", &what);
                now
            })
    }

    fn penalty(&mut self) -> u32 {
        let Some(value) = self.value("penalty_time") else {
            return 20;
        };
        let minutes = yaml::whole(value).and_then(|minutes| u32::try_from(minutes).ok());
        minutes
            .filter(|minutes| *minutes <= 1_000_000)
            .unwrap_or_else(|| {
                let what = format!("must be whole minutes, found {}", yaml::shown(value));
                self.error("penalty_time", &what);
                20
            })
    }

    /// Reads each map of a list with `read`; at least one is required.
    fn list<T>(&mut self, key: &str, read: impl Fn(&mut Reader<'a>, usize) -> T) -> Vec<T> {
        let entries = match self.value(key) {
            Some(Value::Array(entries)) if !entries.is_empty() => entries,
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
        let problems = self.list("problems", |reader, index| {
            reader.unknown(&["id", "label", "rgb", "color"]);
            let rgb = reader.text("rgb");
            if let Some(rgb) = &rgb
                && !(rgb.len() == 7
                    && rgb.starts_with('#')
                    && rgb[1..].bytes().all(|byte| byte.is_ascii_hexdigit()))
            {
                reader.error("rgb", &format!("must be like \"#ff0000\", found {rgb:?}"));
            }
            ContestProblem {
                id: ProblemId(reader.id("id")),
                label: reader.text("label").unwrap_or_else(|| letters(index)),
                rgb,
                color: reader.text("color"),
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

    fn teams(&mut self) -> Vec<Team> {
        let teams = self.list("teams", |reader, _| {
            reader.unknown(&["id", "name", "organization"]);
            let id = reader.id("id");
            Team {
                name: reader.text("name").unwrap_or_else(|| id.clone()),
                id: TeamId(id),
                organization: reader.text("organization"),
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

/// `A`, ..., `Z`, `AA`, `AB`, ...
pub(super) fn letters(index: usize) -> String {
    let letter = char::from(b'A' + (index % 26) as u8);
    if index < 26 {
        letter.to_string()
    } else {
        format!("{}{letter}", letters(index / 26 - 1))
    }
}
