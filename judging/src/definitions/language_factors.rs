//! Writes and reads the factors by which a problem multiplies its limits for a language.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::body::LanguageFactors;
use super::editor::Editor;
use super::error::{DefinitionError, invalid};
use super::reading::time_limit_ms;
use crate::packages::{EXTENDED_FORMAT_VERSION, LimitFactors, ProblemPackage};

const FIELD: &str = "languageFactors";
const KEY: &str = "language_factors";
const VERSION_KEY: &str = "problem_format_version";
const MAX_LANGUAGES: usize = 100;

/// The factors by the id of their language.
type Factors = BTreeMap<String, LanguageFactors>;

/// Returns the factors of a package.
pub(super) fn of(package: &ProblemPackage) -> Factors {
    let all = package.language_factors.iter();
    all.map(|(language, &LimitFactors { time, memory })| {
        (language.clone(), LanguageFactors { time, memory })
    })
    .collect()
}

impl Editor<'_> {
    /// Replaces all factors. `sets_time_limit` says whether the same request states a time limit.
    pub(super) fn set_language_factors(
        &mut self,
        given: &Factors,
        sets_time_limit: bool,
        stored: Option<&ProblemPackage>,
    ) -> Result<(), DefinitionError> {
        let old = stored.map(of).unwrap_or_default();
        let new = self.checked_factors(given, &old)?;
        if new == old {
            return Ok(());
        }
        if new.is_empty() {
            self.metadata.remove(KEY);
            return Ok(());
        }
        self.needs_new_format(FIELD)?;
        // Another version would change what the other files of a draft's package mean.
        let version = self.metadata.get(VERSION_KEY).and_then(Value::as_str);
        if !matches!(version, Some("2025-09" | EXTENDED_FORMAT_VERSION)) {
            let reason = "needs problem_format_version 2025-09 instead of a draft; download the \
                package, change it and upload it again";
            return Err(invalid(FIELD, reason));
        }
        if !sets_time_limit && stored.and_then(time_limit_ms).is_none() {
            let reason = "needs a time limit that is not measured; send timeLimitMs too";
            return Err(invalid(FIELD, reason));
        }
        self.metadata
            .insert(VERSION_KEY.into(), EXTENDED_FORMAT_VERSION.into());
        self.metadata.insert(KEY.into(), json!(new));
        Ok(())
    }

    /// Replaces aliases by ids. A language of the `old` factors may be unknown to this server.
    fn checked_factors(&self, given: &Factors, old: &Factors) -> Result<Factors, DefinitionError> {
        if given.len() > MAX_LANGUAGES {
            let reason = format!("there can be at most {MAX_LANGUAGES}");
            return Err(invalid(FIELD, reason));
        }
        let mut checked = Factors::new();
        for (name, factors) in given {
            let field = format!("{FIELD}.{name:.64}");
            let id = match (self.source_name)(name) {
                _ if old.contains_key(name) => name.clone(),
                Some((id, _)) => id,
                None => return Err(invalid(field, "this server knows no such language")),
            };
            let is_valid = |factor: f64| factor > 0.0 && factor <= LimitFactors::MAX;
            if !factors.time.into_iter().chain(factors.memory).all(is_valid) {
                let reason = format!("a factor must be above 0 and at most {}", LimitFactors::MAX);
                return Err(invalid(field, reason));
            }
            if checked.insert(id, *factors).is_some() {
                return Err(invalid(field, "another entry is for the same language"));
            }
        }
        Ok(checked)
    }
}
