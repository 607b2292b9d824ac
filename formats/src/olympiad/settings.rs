//! Reads typed values from a YAML or JSON file. A null value counts as a missing one.

use std::time::Duration;

use judging::packages::leftovers::keys::MapContent;
use judging::packages::{Communication, LintRule, PackageError, ProcessIo};
use judging::yaml;
use serde_json::{Map, Value};

use super::{Result, is_points};
use crate::source::ProblemDir;

/// The number of bytes in a MiB.
pub(crate) const MIB: f64 = 1_048_576.0;

const CONTEST_RULES: &str =
    "score_mode score_precision max_submission_number min_submission_interval";
/// The keys for what the web site of CMS shows and offers, besides those for tokens.
const OF_THE_SITE: &str = "feedback_level public_testcases risultati max_user_test_number \
    min_user_test_interval version description";

/// A map in the file `path`.
pub(crate) struct Settings<'a> {
    pub(crate) source: &'a ProblemDir,
    pub(crate) path: &'a str,
    pub(crate) map: Map<String, Value>,
}

impl<'a> Settings<'a> {
    pub(crate) fn json(source: &'a ProblemDir, path: &'a str) -> Result<Self> {
        let map = source.json(path)?;
        Ok(Self { source, path, map })
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Value> {
        yaml::get_non_null(&self.map, key)
    }

    /// Converts the value of `key`, which must be `what`.
    pub(crate) fn typed<T>(
        &self,
        key: &str,
        what: &str,
        convert: impl FnOnce(&Value) -> Option<T>,
    ) -> Result<Option<T>> {
        yaml::convert_optional_field(&self.map, key, what, convert)
            .map_err(|why| self.error(format!("{key} {why}")))
    }

    /// Returns the map under `key`, which is empty if the key is missing.
    pub(crate) fn nested(&self, key: &str) -> Result<Self> {
        let map = self.typed(key, "a map", |value| value.as_object().cloned())?;
        Ok(Self {
            map: map.unwrap_or_default(),
            ..*self
        })
    }

    pub(crate) fn text(&self, key: &str) -> Result<Option<String>> {
        self.typed(key, "text", yaml::scalar_as_string)
    }

    pub(crate) fn texts(&self, key: &str) -> Result<Vec<String>> {
        let texts = self.typed(key, "a list of strings", yaml::list_as_strings)?;
        Ok(texts.unwrap_or_default())
    }

    pub(crate) fn flag(&self, key: &str) -> Result<Option<bool>> {
        self.typed(key, "true or false", yaml::boolean)
    }

    pub(crate) fn count(&self, key: &str) -> Result<Option<usize>> {
        self.typed(key, "a whole number", |value| {
            yaml::whole_number(value)?.try_into().ok()
        })
    }

    pub(crate) fn points(&self, key: &str) -> Result<Option<f64>> {
        self.typed(key, "a number of points", |value| {
            yaml::number(value).filter(is_points)
        })
    }

    pub(crate) fn seconds(&self, key: &str) -> Result<Option<Duration>> {
        self.typed(key, "a number of seconds", |value| {
            Duration::try_from_secs_f64(yaml::number(value)?).ok()
        })
    }

    /// Reads a size that is given in multiples of `unit` bytes.
    pub(crate) fn bytes(&self, key: &str, unit: f64) -> Result<Option<u64>> {
        self.typed(key, "a number", |value| {
            Some((yaml::number(value)? * unit) as u64)
        })
    }

    /// Reads `num_processes` and `user_io`, which defaults to `io`.
    pub(crate) fn communication(&self, io: ProcessIo) -> Result<Communication> {
        let declared = self.typed("user_io", "fifo_io or std_io", |value| {
            match value.as_str()? {
                "fifo_io" => Some(ProcessIo::Fifos),
                "std_io" => Some(ProcessIo::Stdio),
                _ => None,
            }
        })?;
        let max = Communication::MAX_PROCESSES;
        let processes = self.typed("num_processes", &format!("from 1 to {max}"), |value| {
            let count = u32::try_from(yaml::whole_number(value)?).ok()?;
            (1..=max).contains(&count).then_some(count)
        })?;
        Ok(Communication::new(
            processes.unwrap_or(1),
            declared.unwrap_or(io),
        ))
    }

    /// Warns of the keys that set rules of a contest, which a problem does not have.
    pub(crate) fn warn_of_contest_rules(&self) {
        let found: Vec<_> = CONTEST_RULES
            .split(' ')
            .filter(|key| self.get(key).is_some())
            .collect();
        if !found.is_empty() {
            self.warn(format!(
                "the rules of a contest are not imported: {}",
                found.join(", ")
            ));
        }
    }

    /// Warns about the keys that are neither among the words of `known` nor rules of a contest.
    pub(crate) fn warn_unknown(&self, known: &str) {
        let keys = self.map.keys().map(String::as_str);
        let keys = keys.filter(|key| self.get(key).is_some() && !key.starts_with("token_"));
        let known = [known, CONTEST_RULES, OF_THE_SITE];
        self.source
            .warn_unknown(self.path, keys, &known, MapContent::Mixed);
    }

    /// Warns about a key that is ignored although it could change a verdict.
    pub(crate) fn warn_ignored(&self, key: &str, message: &str, remedy: &str) {
        self.source.warn_ignored(self.path, key, message, remedy);
    }

    pub(crate) fn warn(&self, message: impl Into<String>) {
        self.source.warn(self.path, message);
    }

    /// Like [`Self::warn`], for a warning that has a more specific rule.
    pub(crate) fn warn_as(&self, rule: LintRule, message: impl Into<String>) {
        self.source.warn_as(self.path, rule, message);
    }

    pub(crate) fn error(&self, message: impl Into<String>) -> PackageError {
        self.source.error(self.path, message)
    }
}
