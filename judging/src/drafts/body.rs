//! Parses the JSON body of a draft, which is the same over HTTP and RabbitMQ. The body is read
//! field by field, so that an error can name the invalid field.
//!
//! Unknown fields are allowed and null means absent, because a client may be newer than the server.
//! A known field in another spelling is refused.

mod spellings;
mod standalone;

pub use self::standalone::{RunRequestBody, StatedLimits};
use serde_json::Value;

use super::{DraftError, FileDraft, Source};
use crate::codes::Code;
use crate::ids::{ContestId, ProblemId, TeamId, UserId};
use crate::metadata::{INVALID_METADATA_WARNING, Metadata};
use crate::one_line;
use crate::submissions::{Priority, USER_NAME_RULE, is_user_name};

/// The longest name that a request can give a team.
pub const MAX_TEAM_NAME_CHARS: usize = 200;
/// How many unknown fields are named, and with how many characters each.
const MAX_REPORTED_FIELDS: (usize, usize) = (16, 80);

/// Returns the warnings about unknown fields, which are given as JSON pointers. Their number and
/// length are limited.
#[must_use]
pub fn unknown_field_warnings(unknown: &[String]) -> Vec<String> {
    let (fields, characters) = MAX_REPORTED_FIELDS;
    let warn = |field: &String| match field.as_str() {
        INVALID_METADATA_WARNING => field.clone(),
        _ => format!("the field {field:.characters$} is unknown or duplicated"),
    };
    unknown.iter().take(fields).map(warn).collect()
}

/// Whether the value of a `Prefer` header asks for an error instead of warnings (RFC 7240, 4.4).
pub fn prefers_strict_handling<'a>(lines: impl Iterator<Item = &'a str>) -> bool {
    let mut all = lines
        .flat_map(|line| line.split(','))
        .filter_map(|one| one.split(';').next()?.split_once('='));
    let handling = all.find(|(name, _)| name.trim().eq_ignore_ascii_case("handling"));
    handling.is_some_and(|(_, value)| value.trim().trim_matches('"') == "strict")
}

/// The parsed body of a submission. Whether the problem, language, contest and team exist is
/// checked later.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParsedSubmissionBody {
    /// The problem.
    pub problem: ProblemId,
    /// The id or alias of a language. Submit-answer problems do not need one.
    pub language: Option<String>,
    /// The main file or main class, if the language needs one.
    pub entry_point: Option<String>,
    /// The source code.
    pub source: Source,
    /// The contest, and the team unless it is that of the submitting user.
    pub entry: Option<(ContestId, Option<TeamId>)>,
    /// The name to show for the team of the submitting user. It is absent if a team is named.
    pub team_name: Option<String>,
    /// The requested priority. The default is [`Priority::default_for`].
    pub priority: Option<Priority>,
    /// Whether to judge the samples only. It then has no contest and no team.
    pub samples_only: bool,
    /// The sender's own data.
    pub metadata: Option<Metadata>,
    /// The arguments, as JSON, on which a function runs in place of the samples.
    pub args: Option<Box<str>>,
}

/// The way by which a body arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interface {
    /// Empty or very long names are passed on and match nothing.
    Http,
    /// An empty name counts as absent, and one of more than 256 bytes is malformed.
    RabbitMq,
}

/// The fields of a JSON object that have not been read yet.
pub struct JsonFieldReader {
    /// The fields by name. Most lookups are for absent names, for which a list is faster than a
    /// map.
    unread: Vec<(String, Value)>,
    /// The names of the fields that were asked for and had no value, each followed by a space.
    absent: String,
    /// The JSON pointer to this object in the body.
    at: String,
    interface: Interface,
    /// The unread fields of the objects in `files`, and [`INVALID_METADATA_WARNING`] if it applies.
    unread_below: Vec<String>,
}

impl JsonFieldReader {
    /// Returns the fields of a body.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`] if the body is not an object.
    pub fn of(body: Value, interface: Interface) -> Result<Self, DraftError> {
        Self::within(body, String::new(), interface)
    }

    fn within(value: Value, at: String, interface: Interface) -> Result<Self, DraftError> {
        match value {
            Value::Object(map) => Ok(Self {
                unread: map.into_iter().collect(),
                absent: String::new(),
                at,
                interface,
                unread_below: Vec::new(),
            }),
            _ => Err(
                DraftError::new(Code::InvalidRequest, "this should be an object").with_pointer(at),
            ),
        }
    }

    /// Reads the fields that all interfaces share.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`], and as [`Source::read`].
    pub fn read_submission(&mut self) -> Result<ParsedSubmissionBody, DraftError> {
        self.refuse_listed_spellings(spellings::OF_SUBMISSIONS)?;
        let entry = self.entry()?;
        let samples_only = self.value("samplesOnly", "true or false")?;
        let samples_only = samples_only.unwrap_or(false);
        if samples_only && entry.is_some() {
            let message = "a samples-only submission never counts: leave out contest and team";
            return Err(self.invalid("samplesOnly", message));
        }
        Ok(ParsedSubmissionBody {
            team_name: self.team_name(matches!(entry, Some((_, None))))?,
            entry,
            metadata: self.metadata(),
            samples_only,
            args: self.function_args(samples_only)?,
            priority: self.priority()?,
            problem: ProblemId(self.needed("problem")?),
            language: self.name("language")?,
            entry_point: self.name("entryPoint")?,
            source: self.source()?,
        })
    }

    /// Reads the user for whom a service sends the request. Many platforms number their users, so
    /// an integer stands for its digits.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`] if it is no valid name.
    pub fn read_user(&mut self) -> Result<Option<UserId>, DraftError> {
        match self.take("user") {
            None | Some(Value::Null) => Ok(None),
            Some(Value::String(name)) if is_user_name(&name) => Ok(Some(UserId(name))),
            Some(Value::Number(number)) if !number.is_f64() => Ok(Some(UserId(number.to_string()))),
            Some(_) => {
                let message = format!("user should be an integer, or {USER_NAME_RULE}");
                Err(self.invalid("user", message))
            }
        }
    }

    /// Reads `args`. A client whose numbers are not exact sends the array's text as a string. In
    /// other submissions than samples-only ones, the field is unknown.
    fn function_args(&mut self, samples_only: bool) -> Result<Option<Box<str>>, DraftError> {
        let text = match samples_only.then(|| self.take("args")).flatten() {
            None | Some(Value::Null) => return Ok(None),
            Some(Value::String(text)) => text,
            Some(value) => value.to_string(),
        };
        let max = crate::functions::MAX_CUSTOM_ARGUMENTS_BYTES;
        if text.len() > max {
            return Err(self.invalid("args", format!("args may have at most {max} bytes")));
        }
        Ok(Some(text.into()))
    }

    /// The first fields that were not read, as JSON pointers. Long names are cut.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`] if one of them is an absent field in another spelling.
    pub fn unread_fields(self) -> Result<Vec<String>, DraftError> {
        self.refuse_other_spellings()?;
        let (fields, characters) = MAX_REPORTED_FIELDS;
        let own = self
            .unread
            .iter()
            .map(|(name, _)| format!("{}/{name:.characters$}", self.at));
        Ok(own.chain(self.unread_below).take(fields).collect())
    }

    /// Notes the fields of a file that were not read.
    fn note_unread(&mut self, file: Self) -> Result<(), DraftError> {
        let unread = file.unread_fields()?;
        if self.unread_below.len() < MAX_REPORTED_FIELDS.0 {
            self.unread_below.extend(unread);
        }
        Ok(())
    }

    /// Reads an optional string.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`] if the field has another type.
    pub fn text(&mut self, field: &str) -> Result<Option<String>, DraftError> {
        match self.take(field) {
            None | Some(Value::Null) => Ok(None),
            Some(Value::String(text)) => Ok(Some(text)),
            Some(_) => Err(self.invalid(field, format!("{field} should be a string"))),
        }
    }

    /// Reads an optional field of any type.
    ///
    /// # Errors
    /// Fails if the field has the wrong type. `should` describes the expected type in the message.
    pub fn value<T: serde::de::DeserializeOwned>(
        &mut self,
        field: &str,
        should: &str,
    ) -> Result<Option<T>, DraftError> {
        let found = self.take(field).filter(|it| !it.is_null());
        let read = found.map(crate::json::from_value).transpose();
        read.map_err(|_| self.invalid(field, format!("{field} should be {should}")))
    }

    fn take(&mut self, field: &str) -> Option<Value> {
        let at = self.unread.iter().position(|(name, _)| name == field);
        let value = at.map(|at| self.unread.remove(at).1);
        if value.as_ref().is_none_or(Value::is_null) {
            self.absent.extend([field, " "]);
        }
        value
    }

    fn invalid(&self, field: &str, message: impl Into<String>) -> DraftError {
        DraftError::new(Code::InvalidRequest, message).with_pointer(format!("{}/{field}", self.at))
    }

    /// Reads an optional name.
    fn name(&mut self, field: &str) -> Result<Option<String>, DraftError> {
        let name = self.text(field)?;
        match (self.interface, name.as_ref().map(String::len)) {
            (Interface::RabbitMq, Some(0)) => Ok(None),
            (Interface::RabbitMq, Some(257..)) => {
                Err(self.invalid(field, format!("{field} should have 1 to 256 bytes")))
            }
            _ => Ok(name),
        }
    }

    fn needed(&mut self, field: &str) -> Result<String, DraftError> {
        let name = self.name(field)?;
        name.ok_or_else(|| self.invalid(field, format!("{field} is missing")))
    }

    fn entry(&mut self) -> Result<Option<(ContestId, Option<TeamId>)>, DraftError> {
        let contest = self.name("contest")?.map(ContestId);
        let team = self.name("team")?.map(TeamId);
        if contest.is_none() && team.is_some() {
            return Err(self.invalid("contest", "a team needs a contest"));
        }
        Ok(contest.map(|contest| (contest, team)))
    }

    /// Reads `teamName`. Unless the submission is for the team of its user, the field is unknown.
    fn team_name(&mut self, is_for_user: bool) -> Result<Option<String>, DraftError> {
        const FIELD: &str = "teamName";
        if !is_for_user {
            return Ok(None);
        }
        let name = self.text(FIELD)?.unwrap_or_default();
        let name = name.trim();
        if name.chars().count() > MAX_TEAM_NAME_CHARS || !one_line::is_valid(name) {
            let rule = one_line::RULE;
            let message =
                format!("{FIELD} must be {rule}, and at most {MAX_TEAM_NAME_CHARS} characters");
            return Err(self.invalid(FIELD, message));
        }
        Ok((!name.is_empty()).then(|| name.to_owned()))
    }

    fn metadata(&mut self) -> Option<Metadata> {
        let metadata = Metadata::new(self.take("metadata").filter(|it| !it.is_null())?);
        if metadata.is_none() {
            self.unread_below.push(INVALID_METADATA_WARNING.to_owned());
        }
        metadata
    }

    fn priority(&mut self) -> Result<Option<Priority>, DraftError> {
        match self.text("priority")?.as_deref() {
            None => Ok(None),
            Some("high") => Ok(Some(Priority::High)),
            Some("normal") => Ok(Some(Priority::Normal)),
            Some("low") => Ok(Some(Priority::Low)),
            Some(_) => Err(self.invalid("priority", "priority should be high, normal or low")),
        }
    }

    fn source(&mut self) -> Result<Source, DraftError> {
        let source = self.text("source")?;
        let files = match self.take("files") {
            None | Some(Value::Null) => None,
            Some(Value::Array(files)) => {
                let read = |(index, file)| {
                    let mut fields = Self::within(file, format!("/files/{index}"), self.interface)?;
                    let file = fields.file();
                    self.note_unread(fields)?;
                    file
                };
                let files = files.into_iter().enumerate().map(read);
                Some(files.collect::<Result<_, _>>()?)
            }
            Some(_) => return Err(self.invalid("files", "files should be a list")),
        };
        Source::read(source, files)
    }

    fn file(&mut self) -> Result<FileDraft, DraftError> {
        Ok(FileDraft {
            name: self.needed("name")?,
            content: self.text("content")?,
            content_base64: self.text("contentBase64")?,
        })
    }
}
