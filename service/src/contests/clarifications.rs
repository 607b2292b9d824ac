//! Questions of teams, the jury's answers, and announcements. An announcement is a clarification
//! without a question.
//!
//! **Invariants**: a team sees its own clarifications and the public ones, but never who asked
//! those. Before the start, only staff see a clarification about a problem.

mod answers;
mod index;
mod listing;
mod of_user;

use contests::{Contest, Phase, check_line, check_text};
use judging::drafts;
use judging::ids::{ContestId, TeamId, Timestamp};
use judging::records::RecordType;
use serde::{Deserialize, Serialize};
use store::records::Transaction;
use utoipa::ToSchema;

pub use self::answers::{AnswerBody, EarlierAnswer};
pub(super) use self::index::Indexes;
use self::index::{Index, Tag};
pub use self::listing::ClarificationQuery;
pub(crate) use self::of_user::is_erased_question;
use super::aggregates::Part;
use super::editing::check_provisional;
use super::records::{ANSWERS, MESSAGES};
use crate::commands::retrying;
use crate::operations::audit::{self, Subject, ordered_id};
use crate::views::times::iso;
use crate::{Caller, Refusal, Scope, Service};

const MAX_TEXT_CHARS: usize = 4000;
const MAX_CATEGORY_CHARS: usize = 40;
/// The most questions of one team that may wait for an answer, and that it may ask in all.
const MAX_WAITING: usize = 10;
const MAX_QUESTIONS: usize = 100;
/// The most announcements, and the most questions, of one contest.
const MAX_ANNOUNCEMENTS: usize = 2000;
const MAX_ALL_QUESTIONS: usize = 10_000;

/// A record. That of a question is written once, and its answer is a second record.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Message {
    at: Timestamp,
    by: String,
    text: String,
    is_question: bool,
    /// For an answer or an announcement: whether everybody sees it.
    is_public: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    before_start: bool,
    team: Option<TeamId>,
    problem: Option<String>,
    category: Option<String>,
    /// For an answer: those that it follows, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    earlier: Vec<Message>,
}

struct Clarification {
    id: String,
    first: Message,
    answer: Option<Message>,
}

/// A team's question.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct QuestionBody {
    /// At most 4,000 characters.
    pub text: String,
    /// The id or label of the problem that it is about.
    pub problem: Option<String>,
    /// A word such as `general` or `technical`.
    pub category: Option<String>,
    /// Defaults to the team of the caller, or of the user for whom a service acts.
    pub team: Option<String>,
}

/// A message from the jury.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AnnouncementBody {
    /// At most 4,000 characters.
    pub text: String,
    /// The id or label of the problem that it is about.
    pub problem: Option<String>,
    /// The only team that gets it. By default, everybody does.
    pub team: Option<String>,
    /// Whether teams see it before they start their window, and spectators too. It then must not
    /// reveal anything about the problems.
    #[serde(default, rename = "beforeStart")]
    pub before_start: bool,
}

/// A question with its answer, or an announcement.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClarificationView {
    pub id: String,
    pub contest_id: String,
    /// When it was asked or announced.
    pub at: String,
    /// Whether everybody sees it.
    pub public: bool,
    /// Whether teams see this announcement before they start their window.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub before_start: bool,
    /// The team that asked or is addressed. Only that team and staff see this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub category: Option<String>,
    /// Absent in an announcement.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub question: Option<String>,
    /// The latest answer that the caller may see, or the text of an announcement.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answered_at: Option<String>,
    /// Only staff see this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answered_by: Option<String>,
    /// The answers before `answer`, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub earlier_answers: Vec<EarlierAnswer>,
    /// What the author of an answer should know. Only the response to that answer has it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub warnings: Vec<String>,
}

/// The clarifications that the caller may see, newest first.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct Clarifications {
    pub clarifications: Vec<ClarificationView>,
    /// The number of questions without an answer, on all pages: for a team its own, for staff all.
    #[serde(default, rename = "unansweredCount")]
    #[schema(required = true)]
    pub unanswered_count: usize,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

impl Service {
    /// Asks the jury a question.
    pub async fn ask_question(
        &self,
        caller: &Caller,
        id: &ContestId,
        mut body: QuestionBody,
    ) -> Result<ClarificationView, Refusal> {
        caller.require_scope(Scope::Submit)?;
        let contest = self.visible_contest(caller, id)?;
        if body.team.is_none()
            && let Some(own) = self.team_of_user(caller, &contest)?
        {
            body.team = Some(own.id.0);
            if own.is_new {
                new_question(caller, &contest, &body, self.now())?;
                body.team = Some(self.register_user(caller, id, None).await?.0);
            }
        }
        let checked = || {
            let contest = self.visible_contest(caller, id)?;
            new_question(caller, &contest, &body, self.now()).map(|question| (contest, question))
        };
        // A request that is refused anyway must not make others wait.
        checked()?;
        retrying(|| async {
            let mut tx = self.begin_in(id, &[Part::Questions]).await?;
            tx.add_read_dependency(crate::access::aggregates::erasures())?;
            let (contest, question) = checked()?;
            check_question_limits(&self.clarification_index(id).await?, &question)?;
            commit_new(tx, caller, &contest, question).await
        })
        .await
    }

    /// Sends a message to everybody, or to one team.
    pub async fn announce(
        &self,
        caller: &Caller,
        id: &ContestId,
        body: AnnouncementBody,
    ) -> Result<ClarificationView, Refusal> {
        retrying(|| async {
            let (mut tx, contest) = self.begin_as_staff(caller, id, &[Part::Answers]).await?;
            let team = body.team.clone().filter(|it| !it.is_empty()).map(TeamId);
            team.iter()
                .try_for_each(|team| known_team(&contest, team))?;
            let announcement = Message {
                is_public: team.is_none(),
                before_start: body.before_start,
                problem: problem(caller, &contest, body.problem.clone(), self.now())?,
                team,
                ..message(caller, &body.text, self.now())?
            };
            let index = self.clarification_index(id).await?;
            if index.ids(&Tag::Announcements).len() >= MAX_ANNOUNCEMENTS {
                let text = format!("a contest can have at most {MAX_ANNOUNCEMENTS} announcements");
                return Err(Refusal::Conflict(text));
            }
            let to = announcement
                .team
                .as_ref()
                .map_or("everybody", TeamId::as_str);
            let detail = format!("to {to}: {}", announcement.text);
            audit::add(&mut tx, caller, Subject::Contest(id), "announce", &detail);
            commit_new(tx, caller, &contest, announcement).await
        })
        .await
    }

    /// Deletes a question or an announcement.
    pub async fn delete_clarification(
        &self,
        caller: &Caller,
        id: &ContestId,
        which: &str,
    ) -> Result<(), Refusal> {
        retrying(|| async {
            let parts = [Part::Questions, Part::Answers];
            let (mut tx, _) = self.begin_as_staff(caller, id, &parts).await?;
            let found = self
                .clarification(id, which)?
                .ok_or(Refusal::NoSuch("clarification"))?;
            let detail = format!("{} ({which})", found.first.text);
            audit::add(
                &mut tx,
                caller,
                Subject::Contest(id),
                "clarification.delete",
                &detail,
            );
            let keys = [MESSAGES, ANSWERS].map(|it| it.key([id, &which]).to_deletion());
            tx.write_all(keys);
            Ok(tx.commit().await?)
        })
        .await
    }

    /// Returns a clarification for a subscriber. It is `None` if there is none, and `Some(None)` if
    /// the caller may not see it.
    pub(crate) fn clarification_for(
        &self,
        caller: &Caller,
        contest: &Contest,
        which: &str,
    ) -> Option<Option<ClarificationView>> {
        let found = self.clarification(&contest.id, which).ok()??;
        Some(found.view(caller, contest, self.now()))
    }

    pub(super) async fn unanswered_questions(&self, id: &ContestId) -> Result<usize, Refusal> {
        Ok(self
            .clarification_index(id)
            .await?
            .ids(&Tag::Unanswered(None))
            .len())
    }

    fn clarification(
        &self,
        contest: &ContestId,
        id: &str,
    ) -> Result<Option<Clarification>, Refusal> {
        if !id.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return Ok(None);
        }
        let get = |records: RecordType<Message, 2>| {
            self.contests.records.get(&records.key([contest, &id]))
        };
        let id = id.to_owned();
        let answer = get(ANSWERS)?;
        Ok(get(MESSAGES)?.map(|first| Clarification { id, first, answer }))
    }

    /// Returns all clarifications, oldest first.
    async fn all_clarifications(&self, id: &ContestId) -> Result<Vec<Clarification>, Refusal> {
        let mut all: Vec<Clarification> = Vec::new();
        // An answer's key follows that of its question.
        for (key, message) in self.records_below(MESSAGES.with_prefix([id])).await? {
            match (key.strip_suffix("/answer"), all.last_mut()) {
                (Some(id), Some(question)) if question.id == id => question.answer = Some(message),
                (Some(_), _) => {}
                (None, _) => all.push(Clarification {
                    id: key,
                    first: message,
                    answer: None,
                }),
            }
        }
        Ok(all)
    }
}

impl Clarification {
    fn view(self, caller: &Caller, contest: &Contest, now: Timestamp) -> Option<ClarificationView> {
        let Self { id, first, answer } = self;
        let is_staff = caller.is_staff_of(contest);
        let is_own = is_staff || first.team.is_some() && first.team == caller.team_in(contest);
        let answer = if first.is_question {
            answer
        } else {
            Some(first.clone())
        };
        let mut answers = answers::in_order(answer);
        answers.retain(|it| is_own || it.is_public);
        let answer = answers.pop();
        let public = answer.as_ref().is_some_and(|it| it.is_public);
        // Any message to the teams that have started may be about a problem.
        let is_for_started = !is_own
            && !first.before_start
            && answer
                .as_ref()
                .is_some_and(|it| contest.phase(it.at) != Phase::Before);
        let is_early = first.problem.is_some() && !caller.sees_problems(contest, now)
            || is_for_started && caller.awaits_start(contest, now);
        (is_staff || (is_own || public) && !is_early).then(|| ClarificationView {
            id,
            contest_id: contest.id.to_string(),
            at: iso(first.at),
            before_start: first.before_start,
            public,
            team: first.team.filter(|_| is_own).map(|team| team.0),
            problem: first.problem,
            category: first.category,
            question: first.is_question.then_some(first.text),
            answered_at: answer.as_ref().map(|it| iso(it.at)),
            answered_by: answer.as_ref().filter(|_| is_staff).map(|it| it.by.clone()),
            answer: answer.map(|it| it.text),
            earlier_answers: answers
                .into_iter()
                .map(|it| EarlierAnswer::of(it, is_staff))
                .collect(),
            warnings: Vec::new(),
        })
    }
}

/// Commits a question or an announcement.
async fn commit_new(
    mut tx: Transaction,
    caller: &Caller,
    contest: &Contest,
    first: Message,
) -> Result<ClarificationView, Refusal> {
    let id = ordered_id();
    tx.set(&MESSAGES.key([&contest.id, &id]), &first);
    let is_withheld = first.is_public
        && (!first.before_start || first.problem.is_some())
        && contest.schedule.window.is_some()
        && contest.is_open(first.at);
    let warning = "teams see this only once they have started; to reach the others, announce it \
                   with beforeStart and without a problem";
    let warnings = Vec::from_iter(is_withheld.then(|| warning.to_owned()));
    let new = Clarification {
        id,
        first,
        answer: None,
    };
    let view = new
        .view(caller, contest, tx.now())
        .map(|view| ClarificationView { warnings, ..view });
    tx.set_response(|| view.as_ref());
    tx.commit().await?;
    view.ok_or(Refusal::NoSuch("clarification"))
}

fn new_question(
    caller: &Caller,
    contest: &Contest,
    body: &QuestionBody,
    now: Timestamp,
) -> Result<Message, Refusal> {
    let team = body
        .team
        .clone()
        .map(TeamId)
        .or_else(|| caller.team_in(contest));
    let team = team.ok_or_else(|| caller.may_not("ask without a team of this contest"))?;
    caller.may_enter(contest, &team)?;
    if contest.teams.get(&team).is_none() && !contest.would_auto_register(&team) {
        return Err(drafts::DraftError::from(contest.reject_unknown_team(&team)).into());
    }
    check_provisional(contest)?;
    let category = check_line(
        "category",
        body.category.as_deref().unwrap_or_default(),
        MAX_CATEGORY_CHARS,
    )?;
    Ok(Message {
        is_question: true,
        problem: problem(caller, contest, body.problem.clone(), now)?,
        category,
        team: Some(team),
        ..message(caller, &body.text, now)?
    })
}

fn check_question_limits(index: &Index, question: &Message) -> Result<(), Refusal> {
    let asked = |team| index.ids(&Tag::Questions(team)).len();
    if index.ids(&Tag::Unanswered(question.team.clone())).len() >= MAX_WAITING {
        let message = format!("{MAX_WAITING} of your questions wait for an answer already");
        return Err(Refusal::Conflict(message));
    }
    if asked(question.team.clone()) >= MAX_QUESTIONS || asked(None) >= MAX_ALL_QUESTIONS {
        return Err(Refusal::Conflict(format!(
            "a team can ask at most {MAX_QUESTIONS} questions, and all teams {MAX_ALL_QUESTIONS}"
        )));
    }
    Ok(())
}

fn message(caller: &Caller, text: &str, now: Timestamp) -> Result<Message, Refusal> {
    let text = check_text("text", text, MAX_TEXT_CHARS)?;
    if text.is_empty() {
        return Err(Refusal::invalid("text must not be empty"));
    }
    Ok(Message {
        at: now,
        by: caller.user.to_string(),
        text,
        is_question: false,
        is_public: false,
        before_start: false,
        team: None,
        problem: None,
        category: None,
        earlier: Vec::new(),
    })
}

/// Returns the id of the problem with this id or label.
fn problem(
    caller: &Caller,
    contest: &Contest,
    named: Option<String>,
    now: Timestamp,
) -> Result<Option<String>, Refusal> {
    use contests::SubmissionRejection::{NotStarted, UnknownProblem};
    let Some(named) = named.filter(|it| !it.is_empty()) else {
        return Ok(None);
    };
    if !caller.sees_problems(contest, now) {
        return Err(drafts::DraftError::from(NotStarted).into());
    }
    let by_label = || contest.problems.iter().find(|it| it.label == named);
    let found = contest
        .problem_entry(&named.as_str().into())
        .or_else(by_label);
    let found = found.ok_or_else(|| drafts::DraftError::from(UnknownProblem))?;
    Ok(Some(found.id.to_string()))
}

fn known_team(contest: &Contest, team: &TeamId) -> Result<(), Refusal> {
    let unknown = || drafts::DraftError::from(contests::SubmissionRejection::UnknownTeam).into();
    contest.teams.get(team).map(drop).ok_or_else(unknown)
}
