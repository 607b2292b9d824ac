//! A draft as JSON, the same over HTTP and RabbitMQ: read field by field, so that a refusal says where the mistake is.
//!
//! Unknown fields are no mistake and null is the same as absent: a client may be newer than its server.

mod snippet;

pub use self::snippet::SnippetBody;
use serde_json::Value;

use super::{Code, FileDraft, Refusal, Source};
use crate::ids::{ContestId, ProblemId, TeamId};
use crate::submissions::Priority;

/// How many unknown fields are named, and with how many characters each.
const MOST_UNREAD: (usize, usize) = (16, 80);

/// What a body hands in. Whether the things that it names exist is asked later.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// The problem.
    pub problem: ProblemId,
    /// Id or alias of a language; answers need none.
    pub language: Option<String>,
    /// Main file or main class, where the language needs one named.
    pub entry_point: Option<String>,
    /// What is to be judged.
    pub source: Source,
    /// The contest and the team.
    pub entry: Option<(ContestId, TeamId)>,
    /// How urgent it is; else [`Priority::usual`].
    pub priority: Option<Priority>,
}

/// What becomes of names that are empty or very long. The released interfaces differ in this, and so do the codes of their refusals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Names {
    /// They name nothing that exists: HTTP.
    AsGiven,
    /// An empty one is absent, one of more than 256 bytes is malformed: RabbitMQ.
    Bounded,
}

/// The fields of an object that are not read yet.
pub struct Fields {
    /// By their names. Most names that are asked for are not there, which a list tells sooner than a map.
    unread: Vec<(String, Value)>,
    /// Where the object lies in the body, as a JSON pointer.
    at: String,
    names: Names,
    /// What was not read of its files.
    unread_below: Vec<String>,
}

impl Fields {
    /// The fields of a body.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`] for what is no object.
    pub fn of(body: Value, names: Names) -> Result<Self, Refusal> {
        Self::within(body, String::new(), names)
    }

    fn within(value: Value, at: String, names: Names) -> Result<Self, Refusal> {
        match value {
            Value::Object(map) => Ok(Self {
                unread: map.into_iter().collect(),
                at,
                names,
                unread_below: Vec::new(),
            }),
            _ => Err(Refusal::new(Code::InvalidRequest, "this should be an object").at(at)),
        }
    }

    /// Reads all that every way in has.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`], and as [`Source::read`].
    pub fn body(&mut self) -> Result<Body, Refusal> {
        Ok(Body {
            entry: self.entry()?,
            priority: self.priority()?,
            problem: ProblemId(self.needed(&["problem", "problemId", "problem_id"])?),
            language: self.name(&["language", "languageId", "language_id"])?,
            entry_point: self.name(&["entryPoint", "entry_point"])?,
            source: self.source()?,
        })
    }

    /// The first fields that were not read, as JSON pointers. Long names are cut.
    #[must_use]
    pub fn unread(self) -> Vec<String> {
        let (fields, characters) = MOST_UNREAD;
        let own = self
            .unread
            .iter()
            .map(|(name, _)| format!("{}/{name:.characters$}", self.at));
        own.chain(self.unread_below).take(fields).collect()
    }

    /// Notes the fields of a file that were not read.
    fn note_unread(&mut self, file: Self) {
        if self.unread_below.len() < MOST_UNREAD.0 {
            self.unread_below.extend(file.unread());
        }
    }

    /// A text that may be absent.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`] for another type.
    pub fn text(&mut self, field: &str) -> Result<Option<String>, Refusal> {
        match self.take(field) {
            None | Some(Value::Null) => Ok(None),
            Some(Value::String(text)) => Ok(Some(text)),
            Some(_) => Err(self.invalid(field, format!("{field} should be a text"))),
        }
    }

    /// Takes a field of any form, under the first of these spellings.
    ///
    /// # Errors
    /// When it has another form than what it `should` be.
    pub fn value<T: serde::de::DeserializeOwned>(
        &mut self,
        spellings: &[&str],
        should: &str,
    ) -> Result<Option<T>, Refusal> {
        let found = spellings
            .iter()
            .find_map(|field| Some((field, self.take(field).filter(|it| !it.is_null())?)));
        let read = |(field, value): (&&str, _)| {
            crate::json::from_value(value)
                .map_err(|_| self.invalid(field, format!("{field} should be {should}")))
        };
        found.map(read).transpose()
    }

    fn take(&mut self, field: &str) -> Option<Value> {
        let at = self.unread.iter().position(|(name, _)| name == field)?;
        Some(self.unread.remove(at).1)
    }

    fn invalid(&self, field: &str, sentence: impl Into<String>) -> Refusal {
        Refusal::new(Code::InvalidRequest, sentence).at(format!("{}/{field}", self.at))
    }

    /// A name, under the first of these spellings of its field.
    fn name(&mut self, spellings: &[&str]) -> Result<Option<String>, Refusal> {
        for field in spellings {
            let Some(name) = self.text(field)? else {
                continue;
            };
            match (self.names, name.len()) {
                (Names::Bounded, 0) => {}
                (Names::Bounded, 257..) => {
                    return Err(self.invalid(field, format!("{field} should have 1 to 256 bytes")));
                }
                _ => return Ok(Some(name)),
            }
        }
        Ok(None)
    }

    fn needed(&mut self, spellings: &[&str]) -> Result<String, Refusal> {
        let (name, field) = (self.name(spellings)?, spellings[0]);
        name.ok_or_else(|| self.invalid(field, format!("{field} is missing")))
    }

    fn entry(&mut self) -> Result<Option<(ContestId, TeamId)>, Refusal> {
        let contest = self.name(&["contest", "contestId", "contest_id"])?;
        match (contest, self.name(&["team", "teamId", "team_id"])?) {
            (None, None) => Ok(None),
            (Some(contest), Some(team)) => Ok(Some((ContestId(contest), TeamId(team)))),
            (contest, _) => {
                let missing = if contest.is_some() { "team" } else { "contest" };
                Err(self.invalid(missing, "contest and team come together"))
            }
        }
    }

    fn priority(&mut self) -> Result<Option<Priority>, Refusal> {
        match self.text("priority")?.as_deref() {
            None => Ok(None),
            Some("high") => Ok(Some(Priority::High)),
            Some("normal") => Ok(Some(Priority::Normal)),
            Some("low") => Ok(Some(Priority::Low)),
            Some(_) => Err(self.invalid("priority", "priority should be high, normal or low")),
        }
    }

    fn source(&mut self) -> Result<Source, Refusal> {
        let source = self.text("source")?;
        let files = match self.take("files") {
            None | Some(Value::Null) => None,
            Some(Value::Array(files)) => {
                let read = |(index, file)| {
                    let mut fields = Self::within(file, format!("/files/{index}"), self.names)?;
                    let file = fields.file();
                    self.note_unread(fields);
                    file
                };
                let files = files.into_iter().enumerate().map(read);
                Some(files.collect::<Result<_, _>>()?)
            }
            Some(_) => return Err(self.invalid("files", "files should be a list")),
        };
        Source::read(source, files)
    }

    fn file(&mut self) -> Result<FileDraft, Refusal> {
        Ok(FileDraft {
            name: self.needed(&["name"])?,
            content: self.text("content")?,
            content_base64: self.text("contentBase64")?,
        })
    }
}
