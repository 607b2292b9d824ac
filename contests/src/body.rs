//! The request that creates or changes a contest, and its validation.

use std::collections::HashSet;
use std::time::Duration;

use judging::ids::{ProblemId, TeamId, Timestamp};
use judging::text::strip_bom;
use judging::times::{parse_length, parse_local_time};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use super::{
    Contest, ContestProblem, Feedback, Freeze, MAX_TEAMS, MedalsBody, Pause, Scoring, Settings,
    Team, TeamStatus, Teams, Times,
};
use crate::contest::letters;
use crate::contest_api::identifier;

/// The most problems that a request can give a contest.
pub const MAX_PROBLEMS: usize = 100;
const MAX_LANGUAGES: usize = 100;
const MAX_GROUPS: usize = 8;
/// Limits in characters.
pub(crate) const MAX_NAME: usize = 200;
const MAX_LABEL: usize = 10;
const MAX_RULES: usize = 8000;

/// Why a contest was not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// A field of the request is wrong. The message starts with its path.
    #[error("{0}")]
    Invalid(String),
    /// The state of the contest does not allow the change.
    #[error("{0}")]
    Conflict(String),
}

impl EditError {
    pub(crate) fn field(field: &str, reason: &str) -> Self {
        Self::Invalid(format!("{field} {reason}"))
    }
}

/// The fields of a contest. In a change, absent fields keep their value, and an empty text removes
/// an optional one.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ContestBody {
    /// The requested id of a new contest. A tenant's contests get a random suffix.
    pub id: Option<String>,
    /// The owner of a new contest. Defaults to the caller's tenant.
    pub tenant: Option<String>,
    /// Required for a new contest.
    #[schema(example = "Round 1")]
    pub name: Option<String>,
    /// The full name.
    pub formal_name: Option<String>,
    /// Whether users outside the tenant may view the contest. Defaults to true.
    pub public: Option<bool>,
    /// Required for a new contest. ISO 8601, or a local time such as
    /// `2027-01-09 09:00 Europe/Berlin`.
    #[schema(example = "2027-01-09T09:00:00Z")]
    pub start_time: Option<String>,
    /// A new contest needs this or `duration`.
    #[schema(example = "2027-01-09T14:00:00Z")]
    pub end_time: Option<String>,
    /// The length without pauses, such as `5h` or `5:00:00`.
    pub duration: Option<String>,
    /// When the public scoreboard freezes. Null or an empty text removes the freeze.
    #[serde(
        deserialize_with = "null_as_empty",
        skip_serializing_if = "Option::is_none"
    )]
    pub freeze_time: Option<String>,
    /// How long before the end the scoreboard freezes, in place of `freezeTime`.
    pub freeze_duration: Option<String>,
    /// When all results become public. Null or an empty text means a manual thaw.
    #[serde(
        deserialize_with = "null_as_empty",
        skip_serializing_if = "Option::is_none"
    )]
    pub thaw_time: Option<String>,
    /// The zone of the local times in this request, such as `Europe/Berlin`.
    pub time_zone: Option<String>,
    /// Replaces the past intervals that do not count as contest time.
    pub pauses: Option<Vec<PauseBody>>,
    /// Defaults to `icpc`.
    pub scoring: Option<Scoring>,
    /// Defaults to 20 under ICPC rules and 5 under AtCoder rules.
    pub penalty_minutes: Option<u32>,
    /// Defaults to `verdict`.
    pub feedback: Option<Feedback>,
    /// Whether teams see their programs' output on samples.
    pub sample_outputs: Option<bool>,
    /// Whether Python starts once for a submission and forks for each testcase.
    pub fork_server: Option<bool>,
    /// The ids of the allowed languages. An empty list allows all.
    pub languages: Option<Vec<String>>,
    /// Whether an unknown team is added by its first submission.
    pub open_registration: Option<bool>,
    /// How many ranks get each medal.
    pub medals: Option<MedalsBody>,
    /// A plain text for contestants.
    pub rules: Option<String>,
    /// Replaces the list of problems.
    pub problems: Option<Vec<ProblemEntry>>,
    /// Replaces the list of teams.
    pub teams: Option<Vec<TeamBody>>,
}

/// An interval that does not count as contest time.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ContestPause)]
pub struct PauseBody {
    /// Its start.
    pub from: String,
    /// Its end.
    pub until: String,
}

/// A problem in a request.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProblemEntry {
    /// The id by which the contest's tenant knows the problem.
    pub id: String,
    /// Defaults to a letter.
    pub label: Option<String>,
    /// The balloon colour, such as `#ff0000`.
    pub rgb: Option<String>,
    /// The name of the balloon colour.
    pub color: Option<String>,
    /// The points for the full score. Defaults to the problem's own full score, or else to 100.
    pub points: Option<u32>,
}

/// A team in a request. Absent fields of an existing team keep their value.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct TeamBody {
    /// 1 to 36 letters, digits, '_', '.' or '-'. Required unless the route has it.
    pub id: Option<String>,
    /// Defaults to the id.
    pub name: Option<String>,
    /// The team's university or other organisation.
    pub organization: Option<String>,
    /// Defaults to `ranked`.
    pub status: Option<TeamStatus>,
    /// The groups in which the team is also ranked.
    pub groups: Option<Vec<String>>,
    /// Where the team sits.
    pub location: Option<String>,
    /// The team's id at the ICPC.
    pub icpc_id: Option<String>,
    /// A short label for the Contest API, such as a seat number. Defaults to the id.
    pub label: Option<String>,
    /// The name under which it registered, if the scoreboard shows another one.
    pub registered_name: Option<String>,
    /// The id of its organisation, if that was imported.
    pub organization_id: Option<String>,
    /// Ignored, so that a team from a response can be sent back.
    pub logo: Option<String>,
}

/// Parses the JSON of a request.
///
/// # Errors
/// Names the first field that is wrong or unknown.
pub fn parse_json<T: DeserializeOwned>(json: &[u8]) -> Result<T, EditError> {
    let mut parser = serde_json::Deserializer::from_slice(strip_bom(json));
    let body = serde_path_to_error::deserialize(&mut parser).map_err(|error| {
        let field = match error.path().to_string() {
            root if root == "." || root == "?" => "the body".to_owned(),
            path => format!("{path:.100}"),
        };
        // The reason may quote a value of any length.
        EditError::Invalid(format!("{field}: {:.400}", error.into_inner().to_string()))
    })?;
    let rest = parser.end();
    rest.map_err(|error| EditError::Invalid(format!("the body: {error}")))?;
    Ok(body)
}

impl ContestBody {
    /// Applies everything but `id` and `tenant`.
    ///
    /// # Errors
    /// Names the first field that is wrong. The contest is then partly changed and must be
    /// discarded.
    pub fn apply(self, contest: &mut Contest, now: Timestamp) -> Result<(), EditError> {
        contest.schedule.change(self.times()?, now)?;
        self.apply_settings(&mut contest.settings)?;
        if let Some(entries) = self.problems {
            contest.problems = problems(entries, contest)?;
        }
        if let Some(teams) = self.teams {
            let ids: HashSet<_> = teams.iter().filter_map(|it| it.id.as_ref()).collect();
            contest.teams.retain(|team| ids.contains(&team.id.0));
            TeamBody::apply_all(teams, &mut contest.teams)?;
        }
        Ok(())
    }

    fn times(&self) -> Result<Times, EditError> {
        let time = |field: &str, text: &str| {
            let time = parse_local_time(text, self.time_zone.as_deref());
            time.map_err(|reason| EditError::field(field, &reason))
        };
        let optional = |field, text: Option<&str>| text.map(|it| time(field, it)).transpose();
        if self.end_time.is_some() && self.duration.is_some() {
            return Err(EditError::field("duration", "cannot be given with endTime"));
        }
        let freeze = match (self.freeze_time.as_deref(), self.freeze_duration.as_deref()) {
            (None, None) => None,
            (None | Some(""), None | Some("" | "0")) => Some(Freeze::Never),
            (None | Some(""), Some(text)) => {
                Some(Freeze::BeforeEnd(length("freezeDuration", text)?))
            }
            (Some(text), None) => Some(Freeze::At(time("freezeTime", text)?)),
            (Some(_), Some(_)) => {
                let reason = "cannot be given with freezeTime";
                return Err(EditError::field("freezeDuration", reason));
            }
        };
        let pause = |pause: &PauseBody| {
            let (from, until) = (time("pauses", &pause.from)?, time("pauses", &pause.until)?);
            Ok::<_, EditError>(Pause { from, until })
        };
        let thaw = |text: &str| match text {
            "" => Ok(None),
            text => time("thawTime", text).map(Some),
        };
        let (duration, pauses) = (self.duration.as_deref(), self.pauses.as_ref());
        Ok(Times {
            start: optional("startTime", self.start_time.as_deref())?,
            end: optional("endTime", self.end_time.as_deref())?,
            duration: duration.map(|it| length("duration", it)).transpose()?,
            freeze,
            thaw: self.thaw_time.as_deref().map(thaw).transpose()?,
            pauses: pauses
                .map(|it| it.iter().map(pause).collect())
                .transpose()?,
        })
    }

    fn apply_settings(&self, to: &mut Settings) -> Result<(), EditError> {
        if let Some(name) = &self.name {
            to.name = required("name", name, MAX_NAME)?;
        }
        if let Some(name) = &self.formal_name {
            to.formal_name = line("formalName", name, MAX_NAME)?;
        }
        if let Some(rules) = &self.rules {
            to.rules = Some(check_text("rules", rules, MAX_RULES)?).filter(|it| !it.is_empty());
        }
        if let Some(languages) = &self.languages {
            to.languages = names("languages", languages, MAX_LANGUAGES)?;
        }
        if self.penalty_minutes > Some(Settings::MAX_PENALTY) {
            let reason = format!("must be at most {}", Settings::MAX_PENALTY);
            return Err(EditError::field("penaltyMinutes", &reason));
        }
        to.penalty_minutes = self.penalty_minutes.or(to.penalty_minutes);
        to.public = self.public.unwrap_or(to.public);
        to.sample_outputs = self.sample_outputs.unwrap_or(to.sample_outputs);
        to.fork_server = self.fork_server.unwrap_or(to.fork_server);
        to.scoring = self.scoring.unwrap_or(to.scoring);
        to.feedback = self.feedback.unwrap_or(to.feedback);
        to.open_registration = self.open_registration.unwrap_or(to.open_registration);
        to.medals = self.medals.unwrap_or_default().over(to.medals);
        Ok(())
    }
}

impl TeamBody {
    /// Adds or changes these teams, and keeps all others.
    ///
    /// # Errors
    /// Names the first field that is wrong. The teams are then partly changed.
    pub fn apply_all(bodies: Vec<Self>, teams: &mut Teams) -> Result<(), EditError> {
        let too_many =
            || EditError::field("teams", &format!("may have at most {MAX_TEAMS} entries"));
        if bodies.len() > MAX_TEAMS {
            return Err(too_many());
        }
        let (mut seen, before, first) = (HashSet::new(), teams.len(), teams.next_position());
        for (index, body) in bodies.into_iter().enumerate() {
            let at = format!("teams[{index}].");
            let team = body.over(teams, first + index as u64, &at)?;
            if !seen.insert(team.id.clone()) {
                return Err(EditError::field(&format!("{at}id"), "is used twice"));
            }
            teams.put(team);
        }
        match teams.len() > MAX_TEAMS.max(before) {
            true => Err(too_many()),
            false => Ok(()),
        }
    }

    /// Returns the team that results from this request. `at` is the prefix of fields in errors.
    ///
    /// # Errors
    /// Names the first field that is wrong.
    pub fn over(self, teams: &Teams, position: u64, at: &str) -> Result<Team, EditError> {
        let field = |name: &str| format!("{at}{name}");
        let id = TeamId(self.id.unwrap_or_default());
        check_id(&field("id"), id.as_str())?;
        let known = teams.get(&id).map(|team| Team::clone(team));
        let mut team = known.unwrap_or_else(|| teams.restored_or_new(id, position));
        if let Some(name) = &self.name {
            team.name = required(&field("name"), name, MAX_NAME)?;
        }
        for (name, given, to) in [
            ("organization", &self.organization, &mut team.organization),
            (
                "organizationId",
                &self.organization_id,
                &mut team.organization_id,
            ),
            ("location", &self.location, &mut team.location),
            ("icpcId", &self.icpc_id, &mut team.icpc_id),
            ("label", &self.label, &mut team.label),
            (
                "registeredName",
                &self.registered_name,
                &mut team.registered_name,
            ),
        ] {
            if let Some(text) = given {
                *to = line(&field(name), text, MAX_NAME)?;
            }
        }
        team.label.take_if(|it| *it == team.id.0);
        team.registered_name.take_if(|it| *it == team.name);
        // The id only chooses among the imported organisations that have the team's name for it.
        team.organization_id.take_if(|id| {
            let name = teams.organizations.get(id.as_str()).map(|it| &it.name);
            name != team.organization.as_ref()
                || name.is_none_or(|it| identifier(it) == id.as_str())
        });
        if let Some(groups) = &self.groups {
            team.groups = names(&field("groups"), groups, MAX_GROUPS)?;
        }
        team.status = self.status.unwrap_or(team.status);
        teams.check_inherits_nothing(&team)?;
        Ok(team)
    }
}

fn problems(entries: Vec<ProblemEntry>, old: &Contest) -> Result<Vec<ContestProblem>, EditError> {
    if entries.len() > MAX_PROBLEMS {
        let reason = format!("may have at most {MAX_PROBLEMS} entries");
        return Err(EditError::field("problems", &reason));
    }
    let given: HashSet<_> = entries.iter().filter_map(|it| it.label.clone()).collect();
    let mut all: Vec<ContestProblem> = Vec::new();
    for (index, entry) in entries.into_iter().enumerate() {
        let field = |name: &str| format!("problems[{index}].{name}");
        let id = ProblemId(required(&field("id"), &entry.id, MAX_NAME)?);
        let id = ProblemId::from(id.name_for(&old.tenant));
        let is_used = |label: &String| all.iter().any(|it| it.label == *label);
        let mut free = (index..).map(letters);
        let label = match &entry.label {
            Some(label) => Some(required(&field("label"), label, MAX_LABEL)?),
            None => free.find(|label| !given.contains(label) && !is_used(label)),
        };
        let label = label.unwrap_or_default();
        if all.iter().any(|it| it.id == id) {
            return Err(EditError::field(&field("id"), "is used twice"));
        }
        if is_used(&label) {
            return Err(EditError::field(&field("label"), "is used twice"));
        }
        let rgb = entry.rgb.filter(|rgb| !rgb.is_empty());
        if rgb.as_ref().is_some_and(|rgb| !is_rgb(rgb)) {
            return Err(EditError::field(&field("rgb"), "must be like #ff0000"));
        }
        all.push(ContestProblem {
            is_granted: old.listing(&id).is_some_and(|it| it.is_granted),
            color: line(&field("color"), &entry.color.unwrap_or_default(), MAX_NAME)?,
            points: entry.points,
            id,
            label,
            rgb,
        });
    }
    Ok(all)
}

pub(crate) fn is_rgb(text: &str) -> bool {
    let digits = text.strip_prefix('#').unwrap_or_default();
    digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Checks a Contest API identifier: `[A-Za-z0-9_][A-Za-z0-9_.-]{0,35}`, not ending in a dot.
///
/// # Errors
/// Names the field.
pub fn check_id(field: &str, id: &str) -> Result<(), EditError> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
    let is_valid = (1..=36).contains(&id.len())
        && id.bytes().all(is_allowed)
        && !id.starts_with(['.', '-'])
        && !id.ends_with('.');
    let reason = "must be 1 to 36 characters from A-Z a-z 0-9 _ . -";
    is_valid
        .then_some(())
        .ok_or_else(|| EditError::field(field, reason))
}

/// Trims a text of several lines, and checks its length in characters.
///
/// # Errors
/// Fails if it is too long or has control characters other than line breaks and tabs.
pub fn check_text(field: &str, text: &str, most: usize) -> Result<String, EditError> {
    let text = text.trim().replace("\r\n", "\n");
    if text.chars().count() > most {
        let reason = format!("may have at most {most} characters");
        return Err(EditError::field(field, &reason));
    }
    if text.contains(|it: char| it.is_control() && !matches!(it, '\n' | '\t')) {
        return Err(EditError::field(field, "must not have control characters"));
    }
    Ok(text)
}

/// Checks a text of one line. An empty one is `None`.
pub(crate) fn line(field: &str, text: &str, most: usize) -> Result<Option<String>, EditError> {
    let text = check_text(field, text, most)?;
    if text.contains(char::is_control) {
        return Err(EditError::field(field, "must be one line without tabs"));
    }
    Ok(Some(text).filter(|text| !text.is_empty()))
}

fn required(field: &str, text: &str, most: usize) -> Result<String, EditError> {
    line(field, text, most)?.ok_or_else(|| EditError::field(field, "must not be empty"))
}

/// Checks a list of names and removes repetitions.
fn names(field: &str, given: &[String], most: usize) -> Result<Vec<String>, EditError> {
    if given.len() > most {
        let reason = format!("may have at most {most} entries");
        return Err(EditError::field(field, &reason));
    }
    let mut all = Vec::new();
    for name in given {
        let name = required(field, name, MAX_NAME)?;
        if !all.contains(&name) {
            all.push(name);
        }
    }
    Ok(all)
}

fn length(field: &str, text: &str) -> Result<Duration, EditError> {
    parse_length(text).ok_or_else(|| EditError::field(field, "must be like 5h, 90m or 5:00:00"))
}

fn null_as_empty<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    Ok(Some(Option::deserialize(from)?.unwrap_or_default()))
}
