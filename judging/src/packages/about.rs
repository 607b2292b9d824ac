//! Descriptive metadata in `problem.yaml` that does not affect judging (legacy and 2025-09,
//! "Problem metadata").

use serde_json::Value;

use super::error::PackageError;
use super::fields::Fields;
use super::lint_rules::LintRule;
use super::package::{DescriptiveMetadata, Format};
use super::submissions_yaml::people;
use crate::ids::Timestamp;
use crate::times::parse_time;
use crate::yaml;

const NEVER: Timestamp = Timestamp(i64::MAX);

/// Reads the metadata. Invalid values cause warnings, because they cannot change a verdict.
pub(super) fn read(
    fields: &Fields<'_>,
    format: Format,
) -> Result<DescriptiveMetadata, PackageError> {
    let text = |key| fields.value(key).and_then(yaml::scalar_as_string);
    let mut about = DescriptiveMetadata {
        uuid: text("uuid"),
        authors: authors(fields),
        sources: sources(fields),
        license: text("license").unwrap_or_else(|| "unknown".to_owned()),
        rights_owner: text("rights_owner"),
        keywords: fields.words("keywords")?.unwrap_or_default(),
        ..DescriptiveMetadata::default()
    };
    fields.know(&["source_url"]);
    if !format.is_legacy() {
        about.version = text("version");
    }
    about.embargo_until = text("embargo_until");
    if !about.has_valid_embargo() {
        fields.warn(
            LintRule::Value,
            "embargo_until is neither YYYY-MM-DD nor YYYY-MM-DDThh:mm:ssZ, so it never ends",
        );
    }
    Ok(about)
}

/// Reads the authors. `author` (legacy) has names separated by commas or "and", or a list as in the
/// drafts. `credits` (2025-09) is text or a map with `authors`.
fn authors(fields: &Fields<'_>) -> Vec<String> {
    let credits = match fields.value("credits") {
        Some(Value::Object(map)) => people(map.get("authors")),
        Some(credits) => people(Some(credits)),
        None => Vec::new(),
    };
    if !credits.is_empty() {
        return credits;
    }
    match fields.value("author") {
        Some(Value::String(text)) => text
            .split(',')
            .flat_map(|part| part.split(" and "))
            .flat_map(|part| part.split(" & "))
            .map(|name| name.split('<').next().unwrap_or_default().trim().to_owned())
            .filter(|name| !name.is_empty())
            .collect(),
        author => people(author),
    }
}

fn sources(fields: &Fields<'_>) -> Vec<String> {
    people(fields.value("source"))
}

impl DescriptiveMetadata {
    /// Returns when the problem may be published. An embargo with an invalid date never ends.
    #[must_use]
    pub fn embargo_end(&self) -> Option<Timestamp> {
        let text = self.embargo_until.as_deref()?;
        let end = parse_time(text).or_else(|| parse_time(&format!("{text}T00:00:00Z")));
        Some(end.unwrap_or(NEVER))
    }

    /// Whether there is no embargo, or one with a valid date.
    pub(super) fn has_valid_embargo(&self) -> bool {
        self.embargo_end() != Some(NEVER)
    }
}
