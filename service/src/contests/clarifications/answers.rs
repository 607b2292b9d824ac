//! The jury's answers to a question.
//!
//! **Invariant**: a later answer takes no earlier one away from anybody.

use judging::ids::{ContestId, TeamId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{ClarificationView, Message, message};
use crate::commands::retrying;
use crate::contests::Part;
use crate::contests::records::ANSWERS;
use crate::operations::audit::{self, Subject};
use crate::views::times::iso;
use crate::{Caller, Refusal, Service};

/// The most answers to one question. They share a record.
const MAX_ANSWERS: usize = 10;
/// After answers with this much text, the record has room for no further one.
const MAX_EARLIER_BYTES: usize = 16_000;

/// The jury's answer.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AnswerBody {
    /// At most 4,000 characters.
    pub text: String,
    /// Whether everybody sees the question and the answer.
    #[serde(default)]
    pub public: bool,
    /// The number of answers that you have read. If there are others, the request fails with 409.
    /// Without it, a second answer gets a warning.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub known_answers: Option<usize>,
}

/// An answer that another one has followed.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct EarlierAnswer {
    pub answer: String,
    pub answered_at: String,
    /// Only staff see this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answered_by: Option<String>,
    /// Whether everybody sees it.
    pub public: bool,
}

impl EarlierAnswer {
    pub(super) fn of(answer: Message, is_staff: bool) -> Self {
        Self {
            answer: answer.text,
            answered_at: iso(answer.at),
            answered_by: is_staff.then_some(answer.by),
            public: answer.is_public,
        }
    }
}

impl ClarificationView {
    /// Returns a copy for each answer, oldest first, with that answer as its latest.
    pub(crate) fn after_each_answer(&self) -> Vec<Self> {
        let earlier = self.earlier_answers.iter().cloned().map(|it| Self {
            answer: Some(it.answer),
            answered_at: Some(it.answered_at),
            answered_by: it.answered_by,
            public: it.public,
            ..self.clone()
        });
        earlier
            .chain(self.answer.as_ref().map(|_| self.clone()))
            .collect()
    }
}

impl Service {
    /// Adds an answer to a question. Repeating the latest answer changes nothing.
    pub async fn answer_question(
        &self,
        caller: &Caller,
        (id, question): (&ContestId, &str),
        body: AnswerBody,
    ) -> Result<ClarificationView, Refusal> {
        retrying(|| async {
            let (mut tx, contest) = self.begin_as_staff(caller, id, &[Part::Answers]).await?;
            let found = self
                .clarification(id, question)?
                .filter(|it| it.first.is_question);
            let mut found = found.ok_or(Refusal::NoSuch("question"))?;
            let mut answer = Message {
                is_public: body.public,
                earlier: in_order(found.answer.clone()),
                ..message(caller, &body.text, self.now())?
            };
            let is_same = |it: &Message| it.text == answer.text && it.is_public == body.public;
            let mut warnings = Vec::new();
            if !found.answer.as_ref().is_some_and(is_same) {
                warnings.extend(check_earlier(&answer.earlier, body.known_answers)?);
                // The time identifies an answer, and the clocks of gateways differ.
                if let Some(last) = &found.answer {
                    answer.at = answer.at.max(last.at.plus_millis(1));
                }
                let to = if body.public { "everybody" } else { "the team" };
                let team = found.first.team.as_ref().map_or("", TeamId::as_str);
                let detail = format!("question of {team}, to {to}: {} ({question})", answer.text);
                audit::add(&mut tx, caller, Subject::Contest(id), "answer", &detail);
                let key = ANSWERS.key([id, &question]);
                tx.set(&key, &answer);
                tx.commit().await?;
                found.answer = Some(answer);
            }
            let view = found.view(caller, &contest, self.now());
            let view = view.ok_or(Refusal::NoSuch("question"))?;
            Ok(ClarificationView { warnings, ..view })
        })
        .await
    }
}

/// Returns all answers in a record, oldest first.
pub(super) fn in_order(mut latest: Option<Message>) -> Vec<Message> {
    let earlier = latest.as_mut().map(|it| std::mem::take(&mut it.earlier));
    earlier.into_iter().flatten().chain(latest).collect()
}

/// Refuses an answer whose author has missed another one. Returns a warning if that is unknown.
fn check_earlier(earlier: &[Message], known: Option<usize>) -> Result<Option<String>, Refusal> {
    let Some(last) = earlier.last() else {
        return Ok(None);
    };
    let fact = format!("{} has answered this question already", last.by);
    let bytes: usize = earlier.iter().map(|it| it.text.len()).sum();
    match known {
        _ if earlier.len() >= MAX_ANSWERS || bytes > MAX_EARLIER_BYTES => {
            Err(Refusal::Conflict(format!(
                "this question has {MAX_ANSWERS} answers, or {MAX_EARLIER_BYTES} bytes of them; send \
             an announcement"
            )))
        }
        Some(known) if known == earlier.len() => Ok(None),
        Some(_) => Err(Refusal::Conflict(format!("{fact}; read that answer first"))),
        None => Ok(Some(format!("{fact}; that answer stays visible"))),
    }
}
