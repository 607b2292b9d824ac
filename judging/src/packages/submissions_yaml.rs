//! Reads `submissions/submissions.yaml` (2025-09, "Example submissions"), which maps globs of
//! submissions to metadata and expected results.

use serde_json::Value;

use super::Format;
use super::error::PackageError;
use super::fields::Fields;
use super::lint_rules::LintRule;
use super::tree::{Dir, PackageTree};
use crate::expectations::{Glob, RequiredScore, Requirement, TimeLimitInferenceRole};
use crate::verdicts::Verdict;
use crate::yaml;

/// The metadata of a submission, apart from its expected result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Details {
    pub(super) language: Option<String>,
    pub(super) entry_point: Option<String>,
    pub(super) authors: Vec<String>,
    pub(super) model_solution: bool,
}

impl Details {
    /// Merges two sets of details. Values in `stronger` take precedence.
    pub(super) fn under(self, stronger: Self) -> Self {
        let authors = [stronger.authors, self.authors];
        Self {
            language: stronger.language.or(self.language),
            entry_point: stronger.entry_point.or(self.entry_point),
            authors: authors
                .into_iter()
                .find(|authors| !authors.is_empty())
                .unwrap_or_default(),
            model_solution: stronger.model_solution || self.model_solution,
        }
    }
}

/// One entry: a glob and its settings.
#[derive(Debug)]
pub(super) struct SubmissionEntry {
    pub(super) glob: Glob,
    pub(super) details: Details,
    pub(super) requirements: Vec<Partial>,
}

/// A requirement in which every key is optional.
#[derive(Clone, Debug, Default)]
pub(super) struct Partial {
    pub(super) scope: Option<Glob>,
    pub(super) permitted: Option<Vec<Verdict>>,
    pub(super) required: Option<Vec<Verdict>>,
    pub(super) score: Option<RequiredScore>,
    pub(super) message: Option<String>,
    pub(super) time_limit: Option<TimeLimitInferenceRole>,
}

impl Partial {
    /// Completes the requirement with values from `default`.
    pub(super) fn over(&self, from: &str, default: &Requirement) -> Requirement {
        Requirement {
            from: from.to_owned(),
            scope: self.scope.clone().or_else(|| default.scope.clone()),
            permitted: self
                .permitted
                .clone()
                .unwrap_or_else(|| default.permitted.clone()),
            required: self
                .required
                .clone()
                .unwrap_or_else(|| default.required.clone()),
            score: self.score.or(default.score),
            message: self.message.clone().or_else(|| default.message.clone()),
            time_limit: self.time_limit.unwrap_or(default.time_limit),
        }
    }

    fn is_empty(&self) -> bool {
        self.permitted.is_none()
            && self.required.is_none()
            && self.score.is_none()
            && self.message.is_none()
            && self.time_limit.is_none()
    }
}

/// All entries, in the order of the file.
#[derive(Debug, Default)]
pub(super) struct Entries {
    pub(super) entries: Vec<SubmissionEntry>,
}

/// Keys of an entry; any other is a glob of testcases.
const KEYS: [&str; 11] = [
    "language",
    "main_file",
    "judge_message",
    // The earlier names of these two keys.
    "entrypoint",
    "message",
    "authors",
    "model_solution",
    "permitted",
    "required",
    "score",
    "use_for_time_limit",
];

impl Entries {
    /// Reads the file if it exists. It belongs to 2025-09, but is also used in legacy packages.
    pub(super) fn read(
        tree: &PackageTree,
        dir: &Dir,
        format: Format,
    ) -> Result<Self, PackageError> {
        let mut entries = Vec::new();
        let Some(file) = tree.find_file(dir, "submissions.yaml")? else {
            return Ok(Self::default());
        };
        if format.is_legacy() {
            tree.warn(
                &file.path,
                LintRule::OtherFormat,
                "requires format 2025-09; it is used anyway",
            );
        }
        let (fields, _) = Fields::read(tree, &file)?;
        for key in fields.keys() {
            let glob = glob(&fields, &key)?;
            let Some(entry) = fields.entry(&key)? else {
                continue;
            };
            entries.push(Self::entry(glob, &entry)?);
        }
        Ok(Self { entries })
    }

    fn entry(glob: Glob, entry: &Fields<'_>) -> Result<SubmissionEntry, PackageError> {
        let own = partial(entry)?;
        let details = Details {
            language: entry.text("language")?,
            entry_point: either(entry, "entrypoint", "main_file")?,
            authors: people(entry.value("authors")),
            model_solution: entry.flag("model_solution")?.unwrap_or(false),
        };
        let mut requirements = Vec::new();
        if !own.is_empty() {
            requirements.push(own);
        }
        for key in entry.keys() {
            if KEYS.contains(&key.as_str()) {
                continue;
            }
            // This key is misspelt or comes from a newer tool. It is not a glob of testcases.
            if !matches!(entry.any(&key), Some(Value::Object(_) | Value::Null)) {
                entry.warn_of_name(
                    LintRule::UnknownKey,
                    &key,
                    format!("unknown key \"{key}\" of a submission"),
                );
                continue;
            }
            let scope = self::glob(entry, &key)?;
            let Some(below) = entry.entry(&key)? else {
                continue;
            };
            requirements.push(Partial {
                scope: Some(scope),
                ..partial(&below)?
            });
            below.warn_unknown();
        }
        Ok(SubmissionEntry {
            glob,
            details,
            requirements,
        })
    }

    /// Merges the details of all entries that match a submission. Later entries take precedence.
    pub(super) fn details(&self, name: &str) -> Details {
        self.matching(name)
            .fold(Details::default(), |details, entry| {
                details.under(entry.details.clone())
            })
    }

    /// Returns how many patterns the name of a submission is compared with.
    pub(super) fn pattern_count(&self) -> usize {
        self.entries.iter().map(|it| it.glob.pattern_count()).sum()
    }

    /// The entries that match a submission.
    pub(super) fn matching(&self, name: &str) -> impl Iterator<Item = &SubmissionEntry> {
        self.entries
            .iter()
            .filter(move |entry| entry.glob.matches_path_or_ancestor(name))
    }

    /// Warns about entries that match no submission.
    pub(super) fn warn_unused<'n>(
        &self,
        tree: &PackageTree,
        names: impl Iterator<Item = &'n str> + Clone,
    ) {
        for entry in &self.entries {
            if !names
                .clone()
                .any(|name| entry.glob.matches_path_or_ancestor(name))
            {
                let text = entry.glob.text();
                tree.warn(
                    "submissions/submissions.yaml".as_ref(),
                    LintRule::UnusedGlob,
                    format!("no submission matches \"{text}\""),
                );
            }
        }
    }
}

fn glob(fields: &Fields<'_>, key: &str) -> Result<Glob, PackageError> {
    let glob = Glob::new(key).ok_or_else(|| {
        fields.rule(format!(
            "\"{key:.200}\" is not a valid glob: a brace is not closed, or there are too many alternatives"
        ))
    })?;
    fields.count_expanded(&glob)?;
    Ok(glob)
}

/// Reads a string that may be under either of two keys.
fn either(
    fields: &Fields<'_>,
    name: &'static str,
    newer: &'static str,
) -> Result<Option<String>, PackageError> {
    Ok(fields.text(name)?.or(fields.text(newer)?))
}

fn partial(fields: &Fields<'_>) -> Result<Partial, PackageError> {
    Ok(Partial {
        scope: None,
        permitted: verdicts(fields, "permitted")?,
        required: verdicts(fields, "required")?,
        score: score(fields)?,
        message: either(fields, "message", "judge_message")?,
        time_limit: match fields.choice("use_for_time_limit")?.as_deref() {
            None => None,
            Some("true") => Some(TimeLimitInferenceRole::ByVerdicts),
            Some("false") => Some(TimeLimitInferenceRole::No),
            Some("lower") => Some(TimeLimitInferenceRole::Lower),
            Some("upper") => Some(TimeLimitInferenceRole::Upper),
            Some(_) => {
                return Err(fields.wrong("use_for_time_limit", "true, false, lower or upper"));
            }
        },
    })
}

fn verdicts(fields: &Fields<'_>, key: &'static str) -> Result<Option<Vec<Verdict>>, PackageError> {
    let Some(words) = fields.words(key)? else {
        return Ok(None);
    };
    let verdicts = words.iter().map(|word| match word.as_str() {
        "AC" => Some(Verdict::Ac),
        "WA" => Some(Verdict::Wa),
        "TLE" => Some(Verdict::Tle),
        "RTE" => Some(Verdict::Rte),
        // The drafts allowed these verdicts.
        "MLE" => Some(Verdict::Mle),
        "OLE" => Some(Verdict::Ole),
        "CE" => Some(Verdict::Ce),
        _ => None,
    });
    let verdicts: Option<Vec<Verdict>> = verdicts.collect();
    match verdicts {
        Some(verdicts) if !verdicts.is_empty() => Ok(Some(verdicts)),
        _ => Err(fields.wrong(key, "a list of AC, WA, TLE and RTE")),
    }
}

fn score(fields: &Fields<'_>) -> Result<Option<RequiredScore>, PackageError> {
    let wrong = || {
        fields.wrong(
            "score",
            "a number, or a list of the lowest and the highest one",
        )
    };
    match fields.value("score") {
        None => Ok(None),
        Some(word) if word == "full" => Ok(Some(RequiredScore::Full)),
        Some(word) if word == "partial" => Ok(Some(RequiredScore::Partial)),
        Some(word) if word == "not-full" => Ok(Some(RequiredScore::NotFull)),
        Some(Value::Array(range)) => {
            let numbers: Vec<f64> = range.iter().filter_map(yaml::number).collect();
            match numbers[..] {
                [least, max] if range.len() == 2 && least <= max => {
                    Ok(Some(RequiredScore::Range(least, max)))
                }
                _ => Err(wrong()),
            }
        }
        Some(value) => {
            let score = yaml::number(value).filter(|score| score.is_finite());
            score
                .map(|score| Some(RequiredScore::Range(score, score)))
                .ok_or_else(wrong)
        }
    }
}

/// Names of people: one or a list, each as text `Name <address>` or as a map with a `name`.
pub(super) fn people(value: Option<&Value>) -> Vec<String> {
    match value {
        Some(Value::Array(people)) => people.iter().flat_map(people_of).collect(),
        Some(person) => people_of(person).into_iter().collect(),
        None => Vec::new(),
    }
}

fn people_of(person: &Value) -> Option<String> {
    let text = match person {
        Value::Object(map) => yaml::scalar_as_string(map.get("name")?)?,
        other => yaml::scalar_as_string(other)?,
    };
    let name = text.split('<').next().unwrap_or_default().trim();
    Some(if name.is_empty() {
        text
    } else {
        name.to_owned()
    })
}
