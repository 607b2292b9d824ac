//! Submissions that are refused before anything is compiled: in a language that the package does
//! not allow, with too much code, or unsuitable for a function problem.

use std::sync::Arc;
use std::time::Duration;

use judging::judgements::CompileReport;
use judging::packages::ProblemPackage;
use judging::submissions::Submission;
use sandboxes::languages::{Catalogue, Language};

use super::environment::JudgeEnvironment;
use super::function::missing_driver_reason;

/// Returns why a submission is refused, as a compile report. A jury submission may use any
/// language, and any length unless the package sets a code limit.
pub(super) fn refused(
    env: &JudgeEnvironment,
    package: &ProblemPackage,
    submission: &Submission,
    is_jurys: bool,
) -> Option<CompileReport> {
    let mut message = None;
    if package.limits.code_given || !is_jurys {
        message = too_much_code(package, submission);
    }
    if !is_jurys {
        message = message.or_else(|| wrong_language(env.pools.catalogue(), package, submission));
    }
    let message = message.or_else(|| not_a_function(env.pools.catalogue(), package, submission));
    message.map(|message| CompileReport {
        success: false,
        message,
        cpu: Duration::ZERO,
        wall: Duration::ZERO,
        cached: false,
    })
}

/// A submission to a function problem is one file in a language with function templates.
fn not_a_function(
    catalogue: &Catalogue,
    package: &ProblemPackage,
    submission: &Submission,
) -> Option<String> {
    package.function.as_ref()?;
    match submission.files.len() {
        1 => missing_driver_reason(
            catalogue,
            package,
            catalogue.get(submission.language.as_str())?,
        ),
        count => Some(format!(
            "a function problem takes one source file, not {count}"
        )),
    }
}

/// Included files do not count (2025-09, "Limits").
fn too_much_code(package: &ProblemPackage, submission: &Submission) -> Option<String> {
    let files = submission.files.iter();
    let bytes: u64 = files.map(|file| file.content.len() as u64).sum();
    let max = package.limits.code_bytes;
    (bytes > max).then(|| format!("{bytes} bytes of code, and the problem allows {max}"))
}

/// Only languages that the problem lists are allowed, if it lists any (2025-09, "Languages").
fn wrong_language(
    catalogue: &Catalogue,
    package: &ProblemPackage,
    submission: &Submission,
) -> Option<String> {
    let allowed = package.languages.as_ref()?;
    let language = catalogue.get(submission.language.as_str())?;
    let mut names = allowed.iter();
    if names.any(|name| is_also(catalogue, language, name)) {
        return None;
    }
    let own = &language.name;
    let allowed = allowed.join(", ");
    Some(format!(
        "this problem cannot be solved in {own}, only in: {allowed}"
    ))
}

/// Whether the language that a package calls `name` covers `language`: it is the same language or
/// another implementation of it.
pub(super) fn is_also(catalogue: &Catalogue, language: &Language, name: &str) -> bool {
    // Python with NumPy has no extensions of its own.
    let like = language
        .environment_like
        .as_ref()
        .filter(|_| language.extensions.is_empty());
    let default = like
        .and_then(|id| catalogue.get(id))
        .map_or(language, |it| it);
    let shares = |other: &Arc<Language>| {
        let mut extensions = default.extensions.iter();
        extensions.any(|extension| other.extensions.contains(extension))
    };
    let other = catalogue.get(name);
    other.is_some_and(|other| other.id == language.id || shares(other))
}
