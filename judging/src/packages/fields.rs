//! Reads the keys of one YAML map in a package. Unknown keys cause warnings, and invalid values
//! cause errors that name the key.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use bincode::Encode;
use serde_json::{Map, Value};

use super::constants::substitute;
use super::error::PackageError;
use super::leftovers::keys::{self, MapContent};
use super::lint_rules::LintRule;
use super::tree::{File, PackageTree};
use crate::yaml;

/// A map read from a YAML file.
#[derive(Debug)]
pub(super) struct Fields<'a> {
    tree: &'a PackageTree,
    path: PathBuf,
    /// The path of this map as a key prefix, such as `limits.`. Empty at the top level.
    above: String,
    map: Map<String, Value>,
    read: RefCell<BTreeSet<&'static str>>,
}

impl<'a> Fields<'a> {
    /// Reads a YAML file whose top level is a map, and also returns its text.
    pub(super) fn read(tree: &'a PackageTree, file: &File) -> Result<(Self, String), PackageError> {
        Self::read_with(tree, file, &BTreeMap::new())
    }

    /// Like `read`, but substitutes constants first.
    pub(super) fn read_with(
        tree: &'a PackageTree,
        file: &File,
        constants: &BTreeMap<String, String>,
    ) -> Result<(Self, String), PackageError> {
        let text = tree.text(file)?;
        let text = match substitute(text.as_bytes(), constants) {
            Cow::Borrowed(_) => text,
            Cow::Owned(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        };
        let map = yaml::parse_untrusted(&text).map_err(|reason| PackageError::Yaml {
            path: tree.display_path(&file.path),
            reason: match crate::text::check_no_nul(&text) {
                Ok(()) => reason,
                Err(cause) => format!("it {cause}"),
            },
        })?;
        let fields = Self::of(tree, file.path.clone(), map);
        fields.warn_of_duplicates(&text);
        Ok((fields, text))
    }

    fn warn_of_duplicates(&self, text: &str) {
        let Err(reason) = yaml::check_no_duplicate_keys(text) else {
            return;
        };
        let message = format!("gives a key twice; the last value is used: {reason}");
        let is_rule = |key: &String| {
            let content = self.content();
            content.is_some_and(|it| keys::is_rule(key, &Value::Bool(true), it))
        };
        let mut replaced = yaml::keys_with_replaced_values(text).into_iter();
        match replaced.find(is_rule) {
            Some(key) => {
                let remedy = format!("give {key:.200} and each of its keys only once");
                self.warn_ignored(LintRule::DuplicateKey, &key, &message, &remedy);
            }
            None => self.warn(LintRule::DuplicateKey, &message),
        }
    }

    /// Returns what the map holds, or `None` if it is only for the jury's own checks.
    fn content(&self) -> Option<MapContent> {
        let top = self.path.iter().next()?.to_str()?;
        match top {
            "submissions" => None,
            _ if top.starts_with("input_") => None,
            "problem.yaml" if self.above.is_empty() => Some(MapContent::Mixed),
            _ => Some(MapContent::Rules),
        }
    }

    /// Wraps a map that is already parsed. `path` is relative to the package.
    pub(super) fn of(tree: &'a PackageTree, path: PathBuf, map: Map<String, Value>) -> Self {
        Self {
            tree,
            path,
            above: String::new(),
            map,
            read: RefCell::default(),
        }
    }

    /// See [`PackageTree::is_revised`].
    pub(super) fn is_revised(&self) -> bool {
        self.tree.is_revised()
    }

    /// Returns the value of a key, or `None` if it is absent or null.
    pub(super) fn value(&self, key: &'static str) -> Option<&Value> {
        self.read.borrow_mut().insert(key);
        yaml::get_non_null(&self.map, key)
    }

    /// Converts the value of a key. `expected` describes the valid ones.
    fn typed<T>(
        &self,
        key: &'static str,
        expected: &'static str,
        convert: impl FnOnce(&Value) -> Option<T>,
    ) -> Result<Option<T>, PackageError> {
        self.know(&[key]);
        yaml::convert_optional_field(&self.map, key, expected, convert)
            .map_err(|_| self.wrong(key, expected))
    }

    /// All keys, in order.
    pub(super) fn keys(&self) -> Vec<String> {
        self.map.keys().cloned().collect()
    }

    /// Returns the map under a user-defined key, or `None` if the key is absent or null.
    pub(super) fn entry(&self, key: &str) -> Result<Option<Fields<'a>>, PackageError> {
        match self.map.get(key) {
            None | Some(Value::Null) => Ok(None),
            Some(Value::Object(map)) => Ok(Some(self.below(key, map.clone()))),
            Some(_) => Err(self.wrong(key, "a map")),
        }
    }

    fn below(&self, key: &str, map: Map<String, Value>) -> Fields<'a> {
        Fields {
            tree: self.tree,
            path: self.path.clone(),
            above: format!("{}{key:.200}.", self.above),
            map,
            read: RefCell::default(),
        }
    }

    /// Counts what a key of this file has expanded to. See [`PackageTree::count_expanded`].
    pub(super) fn count_expanded(&self, settings: impl Encode) -> Result<(), PackageError> {
        self.tree.count_expanded(&self.path, settings)
    }

    /// Returns the value of a user-defined key.
    pub(super) fn any(&self, key: &str) -> Option<&Value> {
        self.map.get(key)
    }

    /// Marks keys that do not affect judging as known, so that they cause no warning.
    pub(super) fn know(&self, keys: &[&'static str]) {
        self.read.borrow_mut().extend(keys);
    }

    /// Warns about every key that was neither read nor known.
    pub(super) fn warn_unknown(&self) {
        let read = self.read.borrow();
        let known = Vec::from_iter(read.iter().copied());
        for (key, value) in self.map.iter().filter(|it| !read.contains(it.0.as_str())) {
            let content = self.content();
            let remedy = content.and_then(|it| keys::remedy_in_package(key, value, &known, it));
            let key = format!("{}{key}", self.above);
            let message = format!("unknown key \"{key}\"");
            self.tree
                .warn_of_name(&self.path, LintRule::UnknownKey, &key, message, remedy);
        }
    }

    /// Fails for the first key that was neither read nor known.
    pub(super) fn refuse_unknown(&self) -> Result<(), PackageError> {
        let read = self.read.borrow();
        match self.map.keys().find(|key| !read.contains(key.as_str())) {
            Some(key) => Err(self.rule(format!("unknown key \"{}{key:.64}\"", self.above))),
            None => Ok(()),
        }
    }

    pub(super) fn warn(&self, rule: LintRule, message: &str) {
        self.tree.warn(&self.path, rule, message);
    }

    pub(super) fn warn_of_name(&self, rule: LintRule, name: &str, message: String) {
        self.tree
            .warn_of_name(&self.path, rule, name, message, None);
    }

    /// Warns about a key that is ignored although it could change a verdict.
    pub(super) fn warn_ignored(&self, rule: LintRule, key: &str, message: &str, remedy: &str) {
        let key = format!("{}{key}", self.above);
        let remedy = Some(remedy.to_owned());
        self.tree
            .warn_of_name(&self.path, rule, &key, message.to_owned(), remedy);
    }

    pub(super) fn wrong(&self, key: &str, expected: &'static str) -> PackageError {
        PackageError::Value {
            path: self.tree.display_path(&self.path),
            key: format!("{}{key}", self.above),
            expected,
            found: self
                .map
                .get(key)
                .map_or_else(|| "nothing".to_owned(), yaml::display_value),
        }
    }

    /// Creates the error for a violated rule that involves several values.
    pub(super) fn rule(&self, rule: String) -> PackageError {
        PackageError::Rule {
            path: self.tree.display_path(&self.path),
            rule,
        }
    }

    pub(super) fn unknown_format(&self, version: &str) -> PackageError {
        PackageError::UnknownFormat {
            path: self.tree.display_path(&self.path),
            version: version.to_owned(),
        }
    }

    /// A map below a key.
    pub(super) fn map(&self, key: &'static str) -> Result<Option<Fields<'a>>, PackageError> {
        self.know(&[key]);
        self.entry(key)
    }

    /// Reads a list of maps, which is empty if the key is absent.
    pub(super) fn maps(&self, key: &'static str) -> Result<Vec<Fields<'a>>, PackageError> {
        let Some(value) = self.value(key) else {
            return Ok(Vec::new());
        };
        let wrong = || self.wrong(key, "a list of maps");
        let mut maps = Vec::new();
        for (index, item) in value.as_array().ok_or_else(wrong)?.iter().enumerate() {
            let map = item.as_object().ok_or_else(wrong)?;
            maps.push(self.below(&format!("{key}[{index}]"), map.clone()));
        }
        Ok(maps)
    }

    /// Reads a string. Numbers and booleans are converted to text.
    pub(super) fn text(&self, key: &'static str) -> Result<Option<String>, PackageError> {
        self.typed(key, "text", yaml::scalar_as_string)
    }

    /// Reads a keyword and converts it to lower case.
    pub(super) fn choice(&self, key: &'static str) -> Result<Option<String>, PackageError> {
        let text = self.text(key)?;
        Ok(text.map(|text| text.trim().to_ascii_lowercase()))
    }

    /// Reads several keywords, like [`Fields::choice`].
    pub(super) fn choices(&self, key: &'static str) -> Result<Option<Vec<String>>, PackageError> {
        let words = self.words(key)?;
        let lower = |word: String| word.to_ascii_lowercase();
        Ok(words.map(|words| words.into_iter().map(lower).collect()))
    }

    /// Reads a list of strings, or a string that is split at white space.
    pub(super) fn words(&self, key: &'static str) -> Result<Option<Vec<String>>, PackageError> {
        let split = |text: String| text.split_whitespace().map(str::to_owned).collect();
        self.typed(key, "a string or a list of strings", |value| {
            yaml::list_as_strings(value).or_else(|| yaml::scalar_as_string(value).map(split))
        })
    }

    /// Reads program arguments: a list, or text that is split at white space. Quotes group words,
    /// as in DOMjudge, whose example package relies on it. If a quote is not closed, quotes get no
    /// special treatment.
    pub(super) fn arguments(&self, key: &'static str) -> Result<Option<Vec<String>>, PackageError> {
        let words = self.words(key)?;
        Ok(match self.value(key) {
            Some(Value::String(text)) => yaml::quoted_words(text).or(words),
            _ => words,
        })
    }

    pub(super) fn number(&self, key: &'static str) -> Result<Option<f64>, PackageError> {
        self.typed(key, "a number", |value| {
            yaml::number(value).filter(|number| !number.is_nan())
        })
    }

    /// A number above 0 and at most `max`.
    pub(super) fn positive(
        &self,
        key: &'static str,
        max: f64,
    ) -> Result<Option<f64>, PackageError> {
        match self.number(key)? {
            Some(number) if number > 0.0 && number <= max => Ok(Some(number)),
            Some(_) => Err(self.wrong(key, "a number above 0 and not excessively large")),
            None => Ok(None),
        }
    }

    pub(super) fn flag(&self, key: &'static str) -> Result<Option<bool>, PackageError> {
        self.typed(key, "true or false", yaml::boolean)
    }
}
