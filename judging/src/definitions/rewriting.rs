//! Finds the parts of a package that a definition can write again without losing anything. A form
//! offers only these for editing.

use std::fs;
use std::path::Path;

use serde::Serialize;
use serde_json::json;
use utoipa::ToSchema;

use super::body::{ExpectedVerdict, Solution};
use super::editor::{METADATA, read_yaml};
use super::programs::{MAX_SOLUTION_BYTES, MAX_SOLUTIONS};
use super::reading::source_text;
use super::testcases::{SAMPLE, SECRET, SETTINGS};
use crate::checkers::Protocol;
use crate::packages::{JurySubmission, ProblemPackage, ProgramSource};

/// A checker of one file.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct CheckerSource {
    source: String,
    /// Null if `testlib` is only assumed.
    convention: Option<Protocol>,
}

pub(super) fn checker(
    package: &ProblemPackage,
    validators: &[ProgramSource],
) -> Option<CheckerSource> {
    let [validator] = validators else { return None };
    let mut metadata = read_yaml(&package.root.join(METADATA)).ok()?;
    let convention = serde_json::from_value(metadata.remove("validator_convention")?).ok()?;
    let is_stated = !metadata.contains_key("validator_convention_assumed");
    let has_no_flags = |dir: &&str| {
        read_yaml(&package.root.join(dir).join(SETTINGS))
            .is_ok_and(|it| !it.contains_key("output_validator_args"))
    };
    let is_plain =
        [SAMPLE, SECRET].iter().all(has_no_flags) && !metadata.contains_key("validator_flags");
    Some(CheckerSource {
        source: only_source(validator).filter(|_| is_plain)?,
        convention: is_stated.then_some(convention),
    })
}

pub(super) fn solutions(package: &ProblemPackage) -> Option<Vec<Solution>> {
    let settings = read_yaml(&package.root.join("submissions/submissions.yaml")).ok()?;
    if settings.len() != package.submissions.len() || settings.len() > MAX_SOLUTIONS {
        return None;
    }
    let solution = |it: &JurySubmission| {
        let language = it.language.clone()?;
        let verdict = ExpectedVerdict::ALL
            .into_iter()
            .find(|verdict| verdict.directory() == it.directory)?;
        let source = only_source(&it.program).filter(|it| it.len() <= MAX_SOLUTION_BYTES)?;
        (settings.get(&it.name)? == &json!({"language": language})).then_some(Solution {
            language,
            source,
            verdict: Some(verdict),
        })
    };
    package.submissions.iter().map(solution).collect()
}

pub(super) fn has_plain_testcases(package: &ProblemPackage) -> bool {
    let is_settings = |path: &Path| path.ends_with(SETTINGS);
    let is_data = |path: &Path| path.extension().is_some_and(|it| it == "in" || it == "ans");
    let is_file = |path: &Path| is_settings(path) || is_data(path);
    let is_group = |dir: &Path| has_only_points(dir) && all_entries(dir, is_file);
    package.scoring.is_none()
        && !package.format.is_legacy()
        && all_entries(&package.root.join(SAMPLE), is_file)
        && all_entries(&package.root.join(SECRET), |it| is_file(it) || is_group(it))
}

/// Whether the settings of a group are those that a definition writes.
fn has_only_points(dir: &Path) -> bool {
    read_yaml(&dir.join(SETTINGS)).is_ok_and(|settings| {
        settings.len() == 2
            && settings.get("max_score").is_some_and(|it| it.is_number())
            && settings
                .get("score_aggregation")
                .is_some_and(|it| it == "sum" || it == "min" || it == "pass-fail")
    })
}

/// The directory need not exist.
fn all_entries(dir: &Path, is_plain: impl Fn(&Path) -> bool) -> bool {
    match fs::read_dir(dir) {
        Ok(mut entries) => entries.all(|it| it.is_ok_and(|it| is_plain(&it.path()))),
        Err(_) => !dir.exists(),
    }
}

/// Returns the text of a program whose directory has nothing else.
fn only_source(program: &ProgramSource) -> Option<String> {
    let path = &program.files.first()?.path;
    let is_alone = program.files.len() == 1 && all_entries(path.parent()?, |it| it == path);
    source_text(path).filter(|_| is_alone && !program.has_run)
}
