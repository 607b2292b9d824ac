//! Patterns that tell from the content of a file which language it is in.

use std::borrow::Cow;

use regex_lite::{Captures, Regex};
use serde::Deserialize;

/// How much of a file is looked at: what tells languages apart is near its beginning.
const LOOKED_AT: usize = 64 * 1024;

/// How a file shows that it is in a language.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ContentRule {
    /// Matched against the first line if that begins with `#!`. Then this alone decides.
    pub shebang: Option<Pattern>,
    /// A file whose extension several languages share is in this one if one of these patterns is in it,
    pub says: Vec<Pattern>,
    /// and none of these.
    pub unless: Vec<Pattern>,
    /// Matches a comment. Comments are removed before other patterns are matched.
    pub comment: Option<Pattern>,
    /// Matches a string literal. Other patterns see `""` in its place.
    pub string: Option<Pattern>,
}

/// A regular expression; `^` and `$` are ends of lines.
#[derive(Clone, Debug)]
pub struct Pattern(Regex);

impl<'de> Deserialize<'de> for Pattern {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Regex::new(&format!("(?m){text}"))
            .map(Self)
            .map_err(|error| serde::de::Error::custom(format!("{text:?}: {error}")))
    }
}

impl Pattern {
    /// The pattern that matches exactly `text`; `None` if that is too long for one.
    pub(super) fn literal(text: &str) -> Option<Self> {
        Regex::new(&regex_lite::escape(text)).ok().map(Self)
    }

    /// Whether it is found in `text`.
    pub(super) fn is_in(&self, text: &str) -> bool {
        self.0.is_match(text)
    }

    /// Whether one of `patterns` is found in `text`.
    pub(super) fn any(patterns: &[Self], text: &str) -> bool {
        patterns.iter().any(|pattern| pattern.is_in(text))
    }
}

/// The part of a file that is looked at, as text.
pub(super) fn top(content: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(&content[..content.len().min(LOOKED_AT)])
}

impl ContentRule {
    pub(super) fn has_shebang(&self, text: &str) -> bool {
        let line = text.lines().next().unwrap_or_default();
        line.starts_with("#!")
            && self
                .shebang
                .as_ref()
                .is_some_and(|pattern| pattern.0.is_match(line))
    }

    pub(super) fn claims(&self, text: &str) -> bool {
        if self.says.is_empty() {
            return false;
        }
        let code = self.code(text);
        Pattern::any(&self.says, &code) && !Pattern::any(&self.unless, &code)
    }

    /// Returns `text` with Unix line ends, without comments, and with empty string literals.
    pub(super) fn code(&self, text: &str) -> String {
        let text = text.replace("\r\n", "\n");
        let [comment, string] = [&self.comment, &self.string].map(|pattern| {
            let never = r"\b\B";
            pattern.as_ref().map_or(never, |pattern| pattern.0.as_str())
        });
        // One pass for both, because each may contain what begins the other.
        let Ok(either) = Regex::new(&format!("(?<comment>{comment})|{string}")) else {
            return text;
        };
        let replacement = |found: &Captures<'_>| found.name("comment").map_or("\"\"", |_| "");
        either.replace_all(&text, replacement).into_owned()
    }
}
