//! Names the field of a validation error.
//!
//! A validator can set the field. Otherwise its message names it, as in `problems[0].id is used
//! twice` or `the password must be longer`, and OpenAPI tells which words are fields of the route.

use actix_web::HttpRequest;
use serde_json::Value;

use super::{ApiError, Code};
use crate::openapi::{operation_of, resolved};

const MAX_FIELD_CHARS: usize = 200;
/// A later word is no longer the subject of a message.
const SUBJECT_WORDS: usize = 6;

/// The codes that concern one field, with its names in different requests.
const FIELDS_OF_CODES: [(Code, &str); 11] = [
    (Code::InvalidFileName, "files"),
    (Code::InvalidId, "submission id ids"),
    (Code::InvalidProblemId, "id"),
    (Code::InvalidSource, "source"),
    (Code::LanguageUnavailable, "language"),
    (Code::ProblemNotInContest, "problem"),
    (Code::SourceTooLarge, "source"),
    (Code::UnknownContest, "contest"),
    (Code::UnknownLanguage, "language"),
    (Code::UnknownProblem, "problem"),
    (Code::UnknownTeam, "team"),
];

impl ApiError {
    /// Sets the invalid field: a JSON pointer, or the name of a parameter.
    pub(crate) fn at(mut self, field: &str) -> Self {
        self.field = (!field.is_empty()).then(|| format!("{field:.MAX_FIELD_CHARS$}").into());
        self
    }

    /// Sets the field of a body that could not be deserialised at this path, such as `files[0]`.
    pub(crate) fn at_path(self, path: &str) -> Self {
        let field = pointer(path, &self.message);
        self.at(&field)
    }

    pub(crate) fn field(&self) -> Option<&str> {
        self.field.as_deref()
    }

    /// Finds the field of a validation error that has none yet.
    pub(crate) fn with_field(self, request: &HttpRequest) -> Self {
        let of_code = FIELDS_OF_CODES.iter().find(|it| it.0.name() == self.code);
        if self.field.is_some() || of_code.is_none() && self.code != Code::InvalidRequest.name() {
            return self;
        }
        let operation = operation_of(request);
        let message = self.message.as_str();
        let field = if message.starts_with("invalid query string") {
            quoted_field(message)
                .map(str::to_owned)
                .or_else(|| mistyped_parameter(operation, request.query_string()))
        } else {
            let default = of_code.into_iter().flat_map(|it| it.1.split(' '));
            let mut words = default.chain(message.split(' ').take(SUBJECT_WORDS));
            words.find_map(|word| field_named(operation, word, message))
        };
        let field = field.unwrap_or_else(|| pointer("", message));
        self.at(&field)
    }
}

/// Returns the field of an operation that a word of a message names.
fn field_named(operation: &Value, word: &str, message: &str) -> Option<String> {
    let path = word.trim_end_matches([':', ',', ';']);
    let mut body = resolved(&operation["requestBody"]["content"]["application/json"]["schema"]);
    // The errors of a batch are about its items.
    if let Some(item) = body
        .pointer("/properties/items/items")
        .filter(|_| path != "items")
    {
        body = resolved(item);
    }
    if has_property(body, path.split(['.', '[']).next()?) {
        return Some(pointer(path, message));
    }
    parameter(operation, path).map(|_| path.to_owned())
}

fn has_property(schema: &Value, name: &str) -> bool {
    let mut parts = schema["allOf"].as_array().into_iter().flatten();
    schema["properties"].get(name).is_some() || parts.any(|it| has_property(resolved(it), name))
}

fn parameter<'a>(operation: &'a Value, name: &str) -> Option<&'a Value> {
    operation["parameters"]
        .as_array()?
        .iter()
        .find(|it| it["name"] == name)
}

/// Finds the parameter whose value has the wrong type, which the parser's error does not name.
fn mistyped_parameter(operation: &Value, query: &str) -> Option<String> {
    let mut pairs = url::form_urlencoded::parse(query.as_bytes());
    let wrong = pairs.find(|(name, value)| {
        parameter(operation, name).is_some_and(|it| !fits(&it["schema"], value))
    });
    wrong.map(|it| it.0.into_owned())
}

fn fits(schema: &Value, text: &str) -> bool {
    let schema = resolved(schema);
    if let Some(choices) = schema["oneOf"].as_array() {
        return choices.iter().any(|it| fits(it, text));
    }
    match schema["type"].as_str().or(schema["type"][0].as_str()) {
        Some("integer") => text.parse::<u64>().is_ok(),
        Some("number") => text.parse::<f64>().is_ok(),
        Some("boolean") => text.parse::<bool>().is_ok(),
        Some("null") => false,
        _ => schema["enum"]
            .as_array()
            .is_none_or(|all| all.iter().any(|it| it == text)),
    }
}

/// Converts a path such as `teams[0]` into a JSON pointer, with the field that the message quotes.
fn pointer(path: &str, message: &str) -> String {
    let mut parts: Vec<&str> = path
        .split(['.', '[', ']'])
        .filter(|it| !matches!(*it, "" | "?"))
        .collect();
    let quoted = quoted_field(message).filter(|it| parts.last() != Some(it));
    parts.extend(quoted);
    parts.iter().fold(String::new(), |all, it| {
        all + "/" + &it.replace('~', "~0").replace('/', "~1")
    })
}

/// Returns the missing, unknown or duplicate field in a message of serde.
fn quoted_field(message: &str) -> Option<&str> {
    Some(message.split_once(" field `")?.1.split_once('`')?.0)
}
