//! The objects of a feed, reduced to what scoring needs, and the events that change them.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Display;

use judging::ids::Timestamp;
use judging::times::{parse_reltime, parse_time};
use judging::verdicts::Verdict;
use serde::Deserialize;
use serde_json::Value;

use super::FeedError;
use crate::MAX_TEAMS;
use crate::scoreboards::FeedSupplement;

/// The types that [`Feed::apply`] does not ignore.
pub(super) const SCORED_TYPES: [&str; 10] = [
    FeedSupplement::EVENT_TYPE,
    "contest",
    "contests",
    "state",
    "judgement-types",
    "problems",
    "groups",
    "teams",
    "submissions",
    "judgements",
];
const MAX_OBJECTS: usize = 5_000_000;
/// The limit for the number of teams times the number of problems.
const MAX_CELLS: usize = 5_000_000;
/// Every cell has a copy of its problem's id and label.
const MAX_ID_BYTES: usize = 255;

/// The state that the events of a feed lead to.
#[derive(Default)]
pub struct Feed {
    pub(super) contest: Value,
    pub(super) state: Value,
    /// The verdict of Gavel that is scored like each judgement type.
    pub(super) verdicts: Collection<Verdict>,
    pub(super) problems: Collection<Problem>,
    /// Whether each group is hidden.
    pub(super) groups: Collection<bool>,
    pub(super) teams: Collection<Team>,
    pub(super) submissions: Collection<Submission>,
    pub(super) judgements: Collection<Judgement>,
    pub(super) supplement: Option<FeedSupplement>,
    pub(super) warnings: Warnings,
}

pub(super) struct Problem {
    pub(super) label: Option<String>,
    pub(super) ordinal: i64,
    pub(super) max_score: Option<f64>,
}

pub(super) struct Team {
    pub(super) name: Option<String>,
    pub(super) is_hidden: bool,
    pub(super) groups: Vec<String>,
}

pub(super) struct Submission {
    pub(super) team: Option<String>,
    pub(super) problem: String,
    pub(super) time: Option<Timestamp>,
    pub(super) contest_ms: Option<i64>,
}

pub(super) struct Judgement {
    pub(super) submission: String,
    /// The id of its type. `None` while it is running, and after it was replaced.
    pub(super) result: Option<String>,
    pub(super) score: Option<f64>,
}

/// Objects by id, each with a number that orders them by creation.
pub(super) struct Collection<T> {
    objects: HashMap<String, (u64, T)>,
    events: u64,
}

/// For each warning, how often it applies and its first example.
#[derive(Clone, Default)]
pub(super) struct Warnings(BTreeMap<&'static str, (u64, String)>);

impl Feed {
    /// Applies an event, or returns what is wrong with it.
    pub(super) fn apply(&mut self, event: &Value) -> Result<(), &'static str> {
        match event["type"].as_str().ok_or("it has no type")? {
            "contest" | "contests" => replace(&mut self.contest, event),
            "state" => replace(&mut self.state, event),
            "judgement-types" => self.verdicts.apply(event, verdict)?,
            "problems" => self.problems.apply(event, |data| Problem {
                label: text(&data["label"]).map(|it| format!("{it:.40}")),
                ordinal: number(&data["ordinal"]).map_or(i64::MAX, |it| it as i64),
                max_score: number(&data["max_score"]),
            })?,
            "groups" => self.groups.apply(event, is_hidden)?,
            "teams" => self.teams.apply(event, team)?,
            "submissions" => self.submissions.apply(event, |data| Submission {
                team: text(&data["team_id"]),
                problem: text(&data["problem_id"]).unwrap_or_default(),
                time: time(&data["time"]),
                contest_ms: reltime_ms(&data["contest_time"]),
            })?,
            "judgements" => self.judgements.apply(event, judgement)?,
            FeedSupplement::EVENT_TYPE => {
                let data = FeedSupplement::deserialize(&event["data"]);
                self.supplement = Some(data.map_err(|_| "its data is invalid")?);
            }
            _ => {}
        }
        Ok(())
    }

    pub(super) fn check_size(&self) -> Result<(), FeedError> {
        let teams = self.teams.len();
        let problems = self.problems.len();
        let setup = teams + problems + self.groups.len() + self.verdicts.len();
        let objects = setup + self.submissions.len() + self.judgements.len();
        for (count, max, what) in [
            (teams, MAX_TEAMS, "teams"),
            (teams * problems, MAX_CELLS, "scoreboard cells"),
            (objects, MAX_OBJECTS, "objects"),
        ] {
            if count > max {
                return Err(FeedError::TooLarge(max, what));
            }
        }
        Ok(())
    }
}

impl<T> Default for Collection<T> {
    fn default() -> Self {
        Self {
            objects: HashMap::new(),
            events: 0,
        }
    }
}

impl<T> Collection<T> {
    pub(super) fn get(&self, id: &str) -> Option<&T> {
        self.objects.get(id).map(|(_, object)| object)
    }

    /// Returns the ids and objects in the order of their creation. An update keeps the place.
    pub(super) fn in_order(&self) -> Vec<(&str, &T)> {
        let mut all = Vec::from_iter(&self.objects);
        all.sort_unstable_by_key(|(_, (created, _))| *created);
        all.into_iter().map(|(id, it)| (&**id, &it.1)).collect()
    }

    fn len(&self) -> usize {
        self.objects.len()
    }

    fn apply(&mut self, event: &Value, read: fn(&Value) -> T) -> Result<(), &'static str> {
        // In the older format, which has `op`, the outer id is that of the event.
        let outer = text(&event["id"]).filter(|_| event["op"].is_null());
        let id = |data: &Value| {
            let id = text(&data["id"]).or_else(|| outer.clone());
            id.filter(|it| it.len() <= MAX_ID_BYTES)
                .ok_or("its object has no valid id")
        };
        match &event["data"] {
            Value::Array(all) => {
                let ids = all.iter().map(id).collect::<Result<Vec<_>, _>>()?;
                self.objects = HashMap::new();
                ids.into_iter()
                    .zip(all)
                    .for_each(|(id, data)| self.put(id, read(data)));
            }
            data if data.is_null() || event["op"] == "delete" => {
                self.objects.remove(&id(data)?);
            }
            data @ Value::Object(_) => self.put(id(data)?, read(data)),
            _ => return Err("its data is not an object"),
        }
        Ok(())
    }

    fn put(&mut self, id: String, object: T) {
        self.events += 1;
        let created = self.objects.get(&id).map_or(self.events, |it| it.0);
        self.objects.insert(id, (created, object));
    }
}

impl Warnings {
    pub(super) fn add(&mut self, what: &'static str, example: impl Display) {
        self.0
            .entry(what)
            .or_insert_with(|| (0, example.to_string()))
            .0 += 1;
    }

    pub(super) fn messages(self) -> Vec<String> {
        let message = |(what, (count, example))| match count {
            1 => format!("{what} ({example:.100})"),
            _ => format!("{what} ({example:.100}, and {} more)", count - 1),
        };
        self.0.into_iter().map(message).collect()
    }
}

/// Updates the contest or the state. Neither can be deleted.
fn replace(object: &mut Value, event: &Value) {
    let data = event["data"].get(0).unwrap_or(&event["data"]);
    if data.is_object() && event["op"] != "delete" {
        object.clone_from(data);
    }
}

fn verdict(data: &Value) -> Verdict {
    let default = default_verdict(data["id"].as_str().unwrap_or_default());
    let solved = flag(&data["solved"]).unwrap_or(default == Verdict::Ac);
    match flag(&data["penalty"]).unwrap_or(default.is_penalised()) {
        _ if solved => Verdict::Ac,
        true => Verdict::Wa,
        false if default == Verdict::Je => Verdict::Je,
        false => Verdict::Ce,
    }
}

/// Returns how a judgement type is scored if the feed does not say it.
pub(super) fn default_verdict(id: &str) -> Verdict {
    match id {
        "AC" | "APE" => Verdict::Ac,
        "CE" | "CTL" => Verdict::Ce,
        "JE" => Verdict::Je,
        _ => Verdict::Wa,
    }
}

fn team(data: &Value) -> Team {
    let groups = data["group_ids"].as_array().into_iter().flatten();
    Team {
        name: text(&data["display_name"]).or_else(|| text(&data["name"])),
        is_hidden: is_hidden(data),
        groups: groups.chain([&data["group_id"]]).filter_map(text).collect(),
    }
}

fn judgement(data: &Value) -> Judgement {
    // DOMjudge had `valid` before the specification got `current`.
    let counts = flag(&data["current"]).or(flag(&data["valid"])) != Some(false);
    let result = text(&data["judgement_type_id"]);
    let result = result.or_else(|| text(&data["simplified_judgement_type_id"]));
    Judgement {
        submission: text(&data["submission_id"]).unwrap_or_default(),
        result: result.filter(|_| counts),
        score: number(&data["score"]),
    }
}

fn is_hidden(data: &Value) -> bool {
    flag(&data["hidden"]) == Some(true)
}

pub(super) fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) if !text.is_empty() => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

fn flag(value: &Value) -> Option<bool> {
    value.as_bool().or_else(|| value.as_str()?.parse().ok())
}

pub(super) fn number(value: &Value) -> Option<f64> {
    let number = value.as_f64().or_else(|| value.as_str()?.parse().ok());
    number.filter(|it| it.is_finite())
}

pub(super) fn time(value: &Value) -> Option<Timestamp> {
    parse_time(value.as_str()?)
}

pub(super) fn reltime_ms(value: &Value) -> Option<i64> {
    let text = value.as_str()?;
    let ms = parse_reltime(text.trim_start_matches(['-', '+']))?.as_millis() as i64;
    Some(if text.starts_with('-') { -ms } else { ms })
}
