//! Reads the nested YAML maps of DMOJ and Hydro, in which a level may inherit keys from above.
//!
//! **Invariant:** The text that is copied out of a document is limited, although every test may
//! inherit the same long value.

use std::cell::Cell;

use judging::packages::PackageError;
use judging::packages::leftovers::keys::MapContent;
use judging::yaml;
use serde_json::{Map, Value};

use super::source::ProblemDir;

/// The maximum size of all values that are read, counting an inherited one each time.
const MAX_COPIED_BYTES: usize = 32 << 20;
/// What a value costs in addition to its text.
const BYTES_PER_VALUE: usize = 32;
/// The largest number of points, seconds or bytes.
const MAX_AMOUNT: f64 = 1e10;

/// The result of reading a problem.
pub(crate) type Result<T> = std::result::Result<T, PackageError>;

/// A parsed file.
#[derive(Debug)]
pub(crate) struct Document<'a> {
    source: &'a ProblemDir,
    path: String,
    map: Map<String, Value>,
    copied_bytes: Cell<usize>,
}

/// A map in a document. A key whose value is null counts as absent.
#[derive(Clone, Debug)]
pub(crate) struct Node<'a> {
    document: &'a Document<'a>,
    /// The prefix of its keys in messages, such as `subtasks[2].`.
    place: String,
    map: &'a Map<String, Value>,
}

impl<'a> Document<'a> {
    pub(crate) fn new(source: &'a ProblemDir, path: &str, map: Map<String, Value>) -> Self {
        Self {
            source,
            path: path.to_owned(),
            map,
            copied_bytes: Cell::new(0),
        }
    }

    pub(crate) fn root(&self) -> Node<'_> {
        Node {
            document: self,
            place: String::new(),
            map: &self.map,
        }
    }
}

impl<'a> Node<'a> {
    pub(crate) fn source(&self) -> &'a ProblemDir {
        self.document.source
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.map.keys().map(String::as_str)
    }

    /// Returns whether the key is written, even with null as its value.
    pub(crate) fn mentions(&self, key: &str) -> bool {
        self.map.contains_key(key)
    }

    pub(crate) fn value(&self, key: &str) -> Option<&'a Value> {
        yaml::get_non_null(self.map, key)
    }

    /// Reads a scalar. Empty text counts as absent.
    pub(crate) fn text(&self, key: &str) -> Result<Option<String>> {
        let text = self.one(key, "text", yaml::scalar_as_string)?;
        Ok(text.filter(|text| !text.is_empty()))
    }

    pub(crate) fn required(&self, key: &str) -> Result<String> {
        self.text(key)?.ok_or_else(|| self.error(key, "is missing"))
    }

    pub(crate) fn flag(&self, key: &str) -> Result<Option<bool>> {
        self.one(key, "true or false", |value| {
            yaml::boolean(value).or_else(|| Some(value.as_u64()? != 0))
        })
    }

    pub(crate) fn amount(&self, key: &str) -> Result<Option<f64>> {
        self.one(key, "a number from 0 to 10^10", amount)
    }

    pub(crate) fn whole(&self, key: &str) -> Result<Option<u64>> {
        self.one(key, "a whole number", yaml::whole_number)
    }

    pub(crate) fn texts(&self, key: &str) -> Result<Vec<String>> {
        self.many(key, "a list of strings", yaml::scalar_as_string)
    }

    /// Converts a value. `expected` describes the valid ones.
    pub(crate) fn one<T>(
        &self,
        key: &str,
        expected: &str,
        convert: impl Fn(&'a Value) -> Option<T>,
    ) -> Result<Option<T>> {
        self.value(key)
            .map(|value| self.convert(key, value, expected, &convert))
            .transpose()
    }

    /// Converts the items of a list. A single value counts as a list of one.
    pub(crate) fn many<T>(
        &self,
        key: &str,
        expected: &str,
        convert: impl Fn(&'a Value) -> Option<T>,
    ) -> Result<Vec<T>> {
        let values = match self.value(key) {
            None => &[],
            Some(Value::Array(values)) => values.as_slice(),
            Some(value) => std::slice::from_ref(value),
        };
        values
            .iter()
            .map(|value| self.convert(key, value, expected, &convert))
            .collect()
    }

    pub(crate) fn child(&self, key: &str) -> Result<Option<Self>> {
        let map = self.one(key, "a map", Value::as_object)?;
        Ok(map.map(|map| self.below(key, map)))
    }

    /// Returns the map of a key that may also have a short form, such as a name.
    pub(crate) fn long_form(&self, key: &str) -> Option<Self> {
        Some(self.below(key, self.value(key)?.as_object()?))
    }

    pub(crate) fn children(&self, key: &str) -> Result<Vec<Self>> {
        let maps = self.many(key, "a list of maps", Value::as_object)?;
        let child = |(index, map)| self.below(&format!("{key}[{index}]"), map);
        Ok(maps.into_iter().enumerate().map(child).collect())
    }

    /// Warns about the keys that are in none of `known`, which are lists of words.
    pub(crate) fn warn_unknown(&self, known: &[&str]) {
        let content = match self.place.is_empty() {
            true => MapContent::Mixed,
            false => MapContent::Rules,
        };
        self.source()
            .warn_unknown(&self.document.path, self.keys(), known, content);
    }

    /// Warns about a key that is ignored although it could change a verdict.
    pub(crate) fn warn_ignored(&self, key: &str, message: &str, remedy: &str) {
        let message = self.about(key, message);
        self.source()
            .warn_ignored(&self.document.path, key, &message, remedy);
    }

    /// Records that this file gives points to a `subtask` without tests.
    pub(crate) fn note_unreachable_points(&self, subtask: &str) {
        self.source()
            .note_unreachable_points(&self.document.path, subtask);
    }

    pub(crate) fn warn(&self, key: &str, message: &str) {
        self.source()
            .warn(&self.document.path, self.about(key, message));
    }

    pub(crate) fn error(&self, key: &str, message: &str) -> PackageError {
        self.source()
            .error(&self.document.path, self.about(key, message))
    }

    pub(crate) fn unsupported(&self, key: &str, reason: &str) -> PackageError {
        self.source()
            .unsupported_error(&self.document.path, self.about(key, reason))
    }

    fn about(&self, key: &str, message: &str) -> String {
        format!("{}{key} {message}", self.place)
    }

    fn below(&self, key: &str, map: &'a Map<String, Value>) -> Self {
        Self {
            document: self.document,
            place: format!("{}{key}.", self.place),
            map,
        }
    }

    fn convert<T>(
        &self,
        key: &str,
        value: &'a Value,
        expected: &str,
        convert: impl Fn(&'a Value) -> Option<T>,
    ) -> Result<T> {
        let copied = &self.document.copied_bytes;
        copied.update(|bytes| bytes + BYTES_PER_VALUE + value.as_str().map_or(0, str::len));
        if copied.get() > MAX_COPIED_BYTES {
            let what = "bytes of settings for all tests together";
            return Err(self.source().limit_error(
                &self.document.path,
                what,
                MAX_COPIED_BYTES as u64,
            ));
        }
        yaml::convert(value, expected, convert).map_err(|why| self.error(key, &why.to_string()))
    }
}

/// Converts a number that is neither negative nor excessively large.
pub(crate) fn amount(value: &Value) -> Option<f64> {
    yaml::number(value).filter(|number| (0.0..=MAX_AMOUNT).contains(number))
}
