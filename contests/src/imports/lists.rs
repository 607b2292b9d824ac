//! Reads the problems, groups, organisations, teams and accounts of a contest package.

use std::collections::{BTreeMap, HashMap, HashSet};

use judging::yaml;
use serde_json::Value;

use super::accounts::role_name;
use super::entries::Entry;
use super::takeovers::is_numbering;
use super::{AccountKind, ImportDiagnostics, ListedAccount, ListedProblem, ListedTeam};
use crate::body::{MAX_NAME, check_line};
use crate::contest_api::to_api_identifier;
use crate::setting_keys::{as_in_json, whole};
use crate::{Affiliation, MAX_PROBLEMS, ProblemEntry, TeamBody, TeamStatus};

/// The keys of the Contest API that describe something for which Gavel has no use.
const IGNORED_STANDARD_KEYS: [&str; 24] = [
    "id",
    "icpc_id",
    "uuid",
    "name",
    "label",
    "type",
    "sortorder",
    "country",
    "country_flag",
    "country_subdivision",
    "country_subdivision_flag",
    "url",
    "twitter_hashtag",
    "twitter_account",
    "logo",
    "photo",
    "video",
    "members",
    "person_id",
    "test_data_count",
    "package",
    "statement",
    "short_institution",
    "location",
];

/// The keys of an organisation that are kept.
const ORGANIZATION: [&str; 8] = [
    "name",
    "formal_name",
    "shortname",
    "icpc_id",
    "country",
    "url",
    "twitter_hashtag",
    "twitter_account",
];

/// The groups and organisations to which teams refer, by id.
#[derive(Default)]
pub(super) struct Names {
    pub(super) groups: BTreeMap<String, Affiliation>,
    pub(super) organizations: BTreeMap<String, Affiliation>,
    hidden_groups: HashSet<String>,
    group_names: HashSet<String>,
}

impl Names {
    pub(super) fn add_group(&mut self, mut entry: Entry, notes: &mut ImportDiagnostics) {
        let id = valid_id(&required(&mut entry, &["id"], notes), notes);
        let mut properties = properties(&mut entry, &["name", "icpc_id", "type"], notes);
        let mut name = properties
            .entry("name".to_owned())
            .or_insert(id.clone())
            .clone();
        // The scoreboard tells groups apart by their names.
        if !self.group_names.insert(name.clone()) {
            name = format!("{name:.150} ({id})");
        }
        let is_hidden = entry.flag("hidden", notes) == Some(true);
        if entry.flag("visible", notes) == Some(false) || is_hidden {
            self.hidden_groups.insert(id.clone());
        }
        if self
            .groups
            .insert(id, Affiliation { name, properties })
            .is_some()
        {
            notes.error(&entry.place, "the id is used twice");
        }
        entry.finish(&IGNORED_STANDARD_KEYS, notes);
    }

    pub(super) fn add_organization(&mut self, mut entry: Entry, notes: &mut ImportDiagnostics) {
        let given = required(&mut entry, &["id"], notes);
        let mut properties = properties(&mut entry, &ORGANIZATION, notes);
        let formal = properties
            .remove("formal_name")
            .or(properties.get("name").cloned());
        if let Some(short) = properties.remove("shortname") {
            properties.insert("name".to_owned(), short);
        }
        let name = formal.or(properties.get("name").cloned());
        let name = name.unwrap_or_else(|| format!("{given:.MAX_NAME$}"));
        let id = valid_id(&given, notes);
        if self
            .organizations
            .insert(id, Affiliation { name, properties })
            .is_some()
        {
            notes.error(&entry.place, "the id is used twice");
        }
        entry.finish(&IGNORED_STANDARD_KEYS, notes);
    }

    /// Returns the id and the name of a team's organisation. In `teams.tsv`, the team defines it.
    fn organization_of(
        &mut self,
        team: &mut Entry,
        given: Option<&str>,
        notes: &mut ImportDiagnostics,
    ) -> Option<(String, String)> {
        let name = team.text(&["organization", "affiliation"], notes);
        let mut properties = properties(team, &["short_institution", "country"], notes);
        if let Some(short) = properties.remove("short_institution") {
            properties.insert("name".to_owned(), short);
        }
        let id = match given {
            Some(id) => valid_id(id, notes),
            None if properties.is_empty() => return Some((String::new(), name?)),
            None => to_api_identifier(name.as_ref()?).into_owned(),
        };
        let record = self.organizations.entry(id.clone()).or_insert_with(|| {
            let name = name.clone().unwrap_or_else(|| {
                let id = given.unwrap_or_default();
                notes.warn(format!(
                    "there is no organization {id:?}, so its id is its name"
                ));
                id.to_owned()
            });
            Affiliation {
                name: name.trim().to_owned(),
                properties,
            }
        });
        Some((id, record.name.clone()))
    }
}

/// Reads those of these keys that have a value which the Contest API allows.
fn properties(
    entry: &mut Entry,
    keys: &[&str],
    notes: &mut ImportDiagnostics,
) -> BTreeMap<String, String> {
    let is_code = |it: &str| it.len() == 3 && it.bytes().all(|it| it.is_ascii_uppercase());
    let mut all = BTreeMap::new();
    for key in keys {
        let text = entry.text(&[*key], notes).unwrap_or_default();
        match check_line(key, &text, MAX_NAME) {
            Ok(Some(text)) if *key == "country" && !is_code(&text) => {
                notes.warn(format!(
                    "the country {text:?} is ignored: it is not like NLD"
                ));
            }
            Ok(text) => all.extend(text.map(|it| ((*key).to_owned(), it))),
            Err(error) if key.ends_with("name") => notes.error(&entry.place, error),
            Err(error) => notes.warn(format!("{}: {error}, so it is ignored", entry.place)),
        }
    }
    all
}

fn valid_id(given: &str, notes: &mut ImportDiagnostics) -> String {
    let id = to_api_identifier(given).into_owned();
    if id != given {
        notes.warn(format!(
            "the id \"{given:.60}\" is not valid, so it becomes {id}"
        ));
    }
    id
}

/// Whether this is an account type of the ICPC or of DOMjudge for which Gavel has no role.
#[must_use]
pub fn is_unsupported_account_type(name: &str) -> bool {
    let name = name.to_lowercase();
    name.starts_with("api_")
        || ["analyst", "staff", "clarification_rw", "cds", "judgehost"].contains(&&*name)
}

pub(super) fn problems(entries: Vec<Entry>, notes: &mut ImportDiagnostics) -> Vec<ListedProblem> {
    if let Some(extra) = entries.get(MAX_PROBLEMS) {
        notes.error(
            &extra.place,
            format!("a contest has at most {MAX_PROBLEMS} problems"),
        );
        return Vec::new();
    }
    let mut all = Vec::from_iter(entries.into_iter().map(|mut entry| {
        let ordinal = entry.typed(&["ordinal"], "a whole number", notes, yaml::whole_number);
        (ordinal, problem(entry, notes))
    }));
    if all.iter().all(|(ordinal, _)| ordinal.is_some()) {
        all.sort_by_key(|(ordinal, _)| *ordinal);
    }
    all.into_iter().map(|(_, problem)| problem).collect()
}

fn problem(mut entry: Entry, notes: &mut ImportDiagnostics) -> ListedProblem {
    let label = entry.text(&["label", "letter"], notes);
    let id = entry.text(&["id", "short_name", "shortname"], notes);
    let id = id.or(label.clone()).unwrap_or_default();
    if !is_problem_id(&id) {
        notes.error(
            &entry.place,
            "id must be 1 to 100 letters, digits, '_', '.' or '-'",
        );
    }
    let mut color = entry.text(&["color", "colour"], notes);
    let in_color = color.take_if(|it| it.starts_with('#'));
    let rgb = entry.text(&["rgb"], notes).or(in_color).map(|text| {
        let digits = text.trim_start_matches('#');
        match digits.len() {
            3 => format!(
                "#{}",
                String::from_iter(digits.chars().flat_map(|it| [it; 2]))
            ),
            _ => format!("#{digits}"),
        }
    });
    let seconds = |value: &Value| yaml::number(value).filter(|it| (0.001..1e6).contains(it));
    let limit = entry.typed(&["time_limit", "timelimit"], "seconds", notes, seconds);
    let points = entry.typed(&["points"], "a whole number", notes, whole);
    entry.finish(&IGNORED_STANDARD_KEYS, notes);
    ListedProblem {
        entry: ProblemEntry {
            id,
            label,
            rgb,
            color,
            points,
        },
        time_limit_ms: limit.map(|seconds| (seconds * 1000.0).round() as u32),
        package: None,
    }
}

/// Reads a team. Also returns the id of its organisation.
pub(super) fn team(
    mut entry: Entry,
    names: &mut Names,
    notes: &mut ImportDiagnostics,
) -> (ListedTeam, Option<String>) {
    let id = required(&mut entry, &["id"], notes);
    let place = entry.place.clone();
    let mut is_hidden = entry.flag("hidden", notes) == Some(true);
    let mut groups = entry.texts(&["groups"], notes);
    for id in entry
        .texts(&["group_ids", "group_id"], notes)
        .unwrap_or_default()
    {
        is_hidden |= names.hidden_groups.contains(&*to_api_identifier(&id));
        match names.groups.get(&*to_api_identifier(&id)) {
            Some(group) => groups.get_or_insert_default().push(group.name.clone()),
            None if names.groups.is_empty() => {
                notes.warn("there is no list of groups, so the teams' group ids are ignored");
            }
            // The group may have been meant to hide the team.
            None => notes.error(&place, format!("there is no group {id:?}")),
        }
    }
    let organization_id = entry.text(&["organization_id"], notes);
    let organization = names.organization_of(&mut entry, organization_id.as_deref(), notes);
    let (record, organization) = organization.unzip();
    let name = entry.text(&["name"], notes);
    // The Contest API has coordinates here, to which DOMjudge adds a description.
    let location = entry.take(&["location", "room"]);
    let location =
        location.and_then(|it| yaml::scalar_as_string(it.get("description").unwrap_or(&it)));
    let statuses = "ranked, unranked, hidden or disqualified";
    let status = entry.typed(&["status"], statuses, notes, as_in_json);
    let is_identified = !is_numbering(&id);
    let body = TeamBody {
        id: Some(id),
        name: entry.text(&["display_name"], notes).or(name.clone()),
        registered_name: name,
        icpc_id: entry.text(&["icpc_id"], notes),
        label: entry.text(&["label"], notes),
        organization_id: record,
        status: status.or(is_hidden.then_some(TeamStatus::Hidden)),
        organization,
        groups,
        location,
        extra_time: entry.text(&["extra_time"], notes),
        ..TeamBody::default()
    };
    entry.finish(&IGNORED_STANDARD_KEYS, notes);
    let team = ListedTeam {
        place,
        body,
        is_identified,
    };
    (team, organization_id)
}

/// Reads an account, unless its type is unsupported. `by_number` has the teams with numeric ids.
pub(super) fn account(
    mut entry: Entry,
    by_number: &HashMap<u64, String>,
    notes: &mut ImportDiagnostics,
) -> Option<ListedAccount> {
    let login = required(&mut entry, &["username", "id"], notes);
    let place = entry.place.clone();
    let team = entry.text(&["team_id", "team"], notes);
    let password = entry.text(&["password"], notes);
    let kind = entry
        .text(&["type", "role"], notes)
        .map(|it| role_name(&it));
    entry.finish(&IGNORED_STANDARD_KEYS, notes);
    let kind = match kind.as_deref().unwrap_or("team") {
        "judge" => AccountKind::Judge,
        "balloon" => AccountKind::Balloon,
        "admin" => AccountKind::Admin,
        "team" => {
            // The older format has the number of the team only in the name: `team-007`.
            let number = login.trim_start_matches(|it: char| !it.is_ascii_digit());
            let numbered = number.parse().ok().and_then(|it| by_number.get(&it));
            let team = team.or(numbered.cloned());
            if team.is_none() {
                notes.error(
                    &place,
                    "team_id is missing, and the name has no team's number",
                );
            }
            AccountKind::Team(team?)
        }
        other if is_unsupported_account_type(other) => {
            notes.warn(format!(
                "the account {login} is left out: Gavel has no type {other}"
            ));
            return None;
        }
        _ => {
            notes.error(
                &place,
                "type must be team, judge, admin, balloon, analyst or staff",
            );
            return None;
        }
    };
    Some(ListedAccount {
        place,
        login: Some(login),
        password,
        person_id: None,
        holder: None,
        kind,
    })
}

pub(super) fn is_problem_id(id: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
    (1..=100).contains(&id.len()) && id.bytes().all(is_allowed) && !id.starts_with(['.', '-'])
}

fn required(entry: &mut Entry, keys: &[&str], notes: &mut ImportDiagnostics) -> String {
    entry.text(keys, notes).unwrap_or_else(|| {
        notes.error(&entry.place, format!("{} is missing", keys[0]));
        String::new()
    })
}
