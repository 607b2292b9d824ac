//! Translates clarifications. In the Contest API, a question and its answer are two objects.

use contests::contest_api::{Version, contest_time, to_api_identifier};
use contests::{Contest, Phase};
use judging::audiences::Audience::{Owner, Public, Staff};
use judging::ids::{ContestId, TeamId, Timestamp};
use judging::times::parse_time;
use serde::Deserialize;
use serde_json::{Value, json};

use super::objects::{Kind, Object};
use super::submitting::{check_absent, problem_named};
use crate::contests::{AnnouncementBody, AnswerBody, ClarificationView, QuestionBody};
use crate::{Caller, Refusal, Service};

/// The body of `POST clarifications`, in either version. An unknown property is refused, because a
/// misspelt recipient would publish a private message.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewClarification {
    text: String,
    id: Option<String>,
    time: Option<String>,
    contest_time: Option<String>,
    problem_id: Option<String>,
    reply_to_id: Option<String>,
    from_team_id: Option<String>,
    to_team_id: Option<String>,
    to_team_ids: Option<Vec<String>>,
    to_group_ids: Option<Vec<String>>,
}

impl Service {
    /// Asks, answers or announces, and returns the new object.
    pub async fn api_create_clarification(
        &self,
        caller: &Caller,
        (version, id): (Version, &ContestId),
        body: NewClarification,
    ) -> Result<Value, Refusal> {
        let contest = self.visible_contest(caller, id)?;
        let is_staff = caller.is_staff_of(&contest);
        let to = body.recipient()?;
        check_absent("id", &body.id)?;
        if !is_staff {
            check_absent("time", &body.time)?;
            check_absent("contest_time", &body.contest_time)?;
        }
        let problem = body.problem_id.map(|it| problem_named(&contest, it));
        let replied = match &body.reply_to_id {
            Some(which) => Some(self.replied_to(caller, &contest, which)?),
            None => None,
        };
        let text = body.text;
        if !is_staff || body.from_team_id.is_some() {
            check_absent("a recipient", &to)?;
            let asked = QuestionBody {
                text,
                problem,
                category: None,
                team: body.from_team_id,
            };
            return Ok(question(
                &contest,
                &self.ask_question(caller, id, asked).await?,
            ));
        }
        let view = match replied.filter(|it| it.question.is_some()) {
            Some(asked) if to.is_some() && to != asked.team => {
                return Err(Refusal::invalid(
                    "a reply goes to the team that asked, or to everybody",
                ));
            }
            Some(asked) => {
                let public = to.is_none();
                self.answer_question(
                    caller,
                    (id, &asked.id),
                    AnswerBody {
                        text,
                        public,
                        known_answers: None,
                    },
                )
                .await?
            }
            None => {
                self.announce(
                    caller,
                    id,
                    AnnouncementBody {
                        text,
                        problem,
                        team: to,
                        before_start: false,
                    },
                )
                .await?
            }
        };
        Ok(answer(version, &contest, &view))
    }

    fn replied_to(
        &self,
        caller: &Caller,
        contest: &Contest,
        id: &str,
    ) -> Result<ClarificationView, Refusal> {
        let id = id.split_once('-').map_or(id, |(question, _)| question);
        let found = self.clarification_for(caller, contest, id).flatten();
        found.ok_or_else(|| Refusal::invalid("reply_to_id: there is no such clarification"))
    }
}

impl NewClarification {
    fn recipient(&self) -> Result<Option<String>, Refusal> {
        let mut teams = self.to_team_ids.iter().flatten().chain(&self.to_team_id);
        let first = teams.next();
        let has_groups = self.to_group_ids.as_ref().is_some_and(|it| !it.is_empty());
        if has_groups || teams.any(|it| Some(it) != first) || first.is_some_and(String::is_empty) {
            return Err(Refusal::invalid(
                "a clarification goes to one team or to everybody",
            ));
        }
        Ok(first.cloned())
    }
}

/// Builds the section from the clarifications that staff see, newest first.
pub(super) fn section(contest: &Contest, all: &[ClarificationView], now: Timestamp) -> Vec<Object> {
    let mut objects = Vec::new();
    for view in all.iter().rev() {
        let team = view.team.as_deref().map(TeamId::from);
        // Nothing may refer to a team that is virtual or was removed.
        let team = team.filter(|it| contest.teams.get(it).is_some_and(|it| !it.is_virtual));
        let is_early = view.problem.is_some() && contest.phase(now) == Phase::Before;
        let answered = view.answered_at.as_deref().and_then(parse_time);
        let is_for_started =
            !view.before_start && answered.is_some_and(|at| contest.phase(at) != Phase::Before);
        let object = |data: Value, least, max| {
            let needs_start = view.problem.is_some() || least == Public && is_for_started;
            let least = if is_early { Staff } else { least };
            let id = data["id"].as_str().unwrap_or_default();
            Object::new(Kind::Clarifications, id, &data)
                .seen_by(least..=max)
                .owned_by(team.clone())
                .needing_start(needs_start)
        };
        if view.question.is_some() && team.is_some() {
            objects.push(object(question(contest, view), Owner, Staff));
        }
        let answers = view.after_each_answer();
        for (view, version) in answers
            .iter()
            .flat_map(|it| Version::ALL.map(|version| (it, version)))
        {
            let text = view.answer.as_deref().unwrap_or_default();
            let mut data = answer(version, contest, view);
            if team.is_some() {
                objects.push(object(data.clone(), Owner, Staff).only_in(version));
            }
            if let Some(question) = &view.question {
                // Others do not get the question as an object, because that names its team.
                data["reply_to_id"] = Value::Null;
                data["text"] = format!("> {}\n\n{text}", question.replace('\n', "\n> ")).into();
            }
            if view.public {
                let max = if team.is_some() { Public } else { Staff };
                objects.push(object(data, Public, max).only_in(version));
            }
        }
    }
    objects
}

fn question(contest: &Contest, view: &ClarificationView) -> Value {
    let mut data = message(contest, view, &view.at, view.question.as_deref());
    data["from_team_id"] = json!(view.team);
    data
}

/// Returns an answer or an announcement.
fn answer(version: Version, contest: &Contest, view: &ClarificationView) -> Value {
    let at = view.answered_at.as_ref().unwrap_or(&view.at);
    let mut data = message(contest, view, at, view.answer.as_deref());
    if view.question.is_some() {
        // A corrected answer gets a new id, so that clients announce it.
        data["id"] = format!("{}-{:x}", view.id, parse_time(at).unwrap_or_default().0).into();
        data["reply_to_id"] = json!(view.id);
    }
    match (version, view.team.as_ref().filter(|_| !view.public)) {
        (Version::V2023, team) => data["to_team_id"] = json!(team),
        (Version::V2026, Some(team)) => data["to_team_ids"] = json!([team]),
        (Version::V2026, None) => {}
    }
    data
}

fn message(contest: &Contest, view: &ClarificationView, at: &str, text: Option<&str>) -> Value {
    let problem = view
        .problem
        .as_deref()
        .filter(|id| contest.has_problem(&(*id).into()));
    json!({
        "id": view.id,
        "from_team_id": null,
        "reply_to_id": null,
        "problem_id": problem.map(to_api_identifier),
        "text": text,
        "time": at,
        "contest_time": contest_time(&contest.schedule, parse_time(at).unwrap_or_default()),
    })
}
