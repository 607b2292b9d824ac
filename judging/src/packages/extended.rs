//! The format version of packages that use Gavel's extensions.
//!
//! Earlier versions of Gavel and other judges ignore unknown keys, so they would misjudge such a
//! package. They refuse an unknown format version.

use super::error::PackageError;
use super::fields::Fields;
use super::package::{ProblemPackage, ProgramSource, Validation};
use crate::checkers::Convention;

/// The `problem_format_version` of a 2025-09 package with keys that a judge must not ignore.
pub const EXTENDED_VERSION: &str = "2025-09-gavel.1";

impl ProblemPackage {
    /// Names an extension that this package uses, that affects verdicts and that works without
    /// [`EXTENDED_VERSION`]. Gavel 0.1.0 ignores these extensions.
    #[must_use]
    pub fn unversioned_extension(&self) -> Option<&'static str> {
        let validators = match &self.validation {
            Validation::Custom { validators, .. } => validators.as_slice(),
            Validation::Default(_) => &[],
        };
        let is_declared = |validator: &ProgramSource| match validator.convention {
            Convention::Kattis => false,
            Convention::Testlib { declared, .. } => declared || !validator.includes_testlib,
            Convention::Cms | Convention::Other { .. } => true,
        };
        [
            (self.input_file.is_some(), "input_file"),
            (self.output_file.is_some(), "output_file"),
            (self.function.is_some(), super::function::FUNCTION_FILE),
            (validators.iter().any(is_declared), "validator_convention"),
        ]
        .into_iter()
        .find_map(|(is_used, name)| is_used.then_some(name))
    }
}

/// Returns whether `problem.yaml` declares the extended version.
pub(super) fn is_declared(problem_yaml: &Fields<'_>) -> Result<bool, PackageError> {
    let version = problem_yaml.choice("problem_format_version")?;
    Ok(version.as_deref() == Some(EXTENDED_VERSION))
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
        "{key} requires \"problem_format_version: {EXTENDED_VERSION}\" in problem.yaml"
    ))
}
