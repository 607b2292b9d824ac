//! The format version of packages that use Gavel's extensions.
//!
//! Other judges ignore unknown keys, so they would misjudge such a
//! package. They refuse an unknown format version.

use super::error::PackageError;
use super::fields::Fields;

/// The `problem_format_version` of a 2025-09 package with keys that a judge must not ignore.
pub const EXTENDED_FORMAT_VERSION: &str = "2025-09-gavel.1";

/// Returns whether `problem.yaml` declares the extended version.
pub(super) fn is_declared(problem_yaml: &Fields<'_>) -> Result<bool, PackageError> {
    let version = problem_yaml.choice("problem_format_version")?;
    Ok(version.as_deref() == Some(EXTENDED_FORMAT_VERSION))
}

/// Fails unless `problem.yaml` declares the extended version, which `key` needs.
pub(super) fn require(problem_yaml: &Fields<'_>, key: &str) -> Result<(), PackageError> {
    match is_declared(problem_yaml)? {
        true => Ok(()),
        false => Err(missing(problem_yaml, key)),
    }
}

/// Returns the error for a key of any file that is used without the extended version.
pub(super) fn missing(fields: &Fields<'_>, key: &str) -> PackageError {
    fields.rule(format!(
        "{key} requires \"problem_format_version: {EXTENDED_FORMAT_VERSION}\" in problem.yaml"
    ))
}
