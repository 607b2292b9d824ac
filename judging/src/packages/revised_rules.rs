//! The rules for running programs that the latest revision of the format has changed.
//!
//! **Invariant**: a rule is set only if the package has something that it concerns. So a package
//! that all revisions judge alike has none, whichever revision reads it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use bincode::{Decode, Encode};

use super::constants::substitute;
use super::error::PackageError;
use super::lint_rules::LintRule;
use super::metadata::RulesText;
use super::package::{IncludedFiles, JurySubmission, ProblemPackage};
use super::tree::PackageTree;
use crate::ids::ContentHash;
use crate::main_files::{self, may_be_main_file};

static NO_CONSTANTS: BTreeMap<String, String> = BTreeMap::new();

/// The changed rules that apply to a package.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct RevisedRules {
    /// An included `main.*` starts every submission in its language.
    pub starts_drivers: bool,
    /// The static validator gets the path of the main file, and never a class.
    pub passes_main_file: bool,
    /// Constants are not replaced in jury submissions.
    pub keeps_jury_sources: bool,
}

/// Sets the rules that concern a package, if the latest revision reads it.
pub(super) fn apply(
    tree: &PackageTree,
    package: &mut ProblemPackage,
    text: RulesText,
) -> Result<(), PackageError> {
    let drivers = package.includes.iter().map(|it| count_drivers(tree, it));
    // The signature of a function problem decides how its submissions start.
    let has_driver = drivers.sum::<usize>() > 0 && package.function.is_none();
    package.revised = RevisedRules {
        starts_drivers: has_driver && tree.is_revised(),
        passes_main_file: package.static_validator.is_some() && tree.is_revised(),
        keeps_jury_sources: text == RulesText::Published && keeps_jury_sources(tree, package)?,
    };
    if !package.kind.submit_answer {
        for submission in &mut package.submissions {
            name_nested_main_file(tree, submission);
        }
    }
    Ok(())
}

fn count_drivers(tree: &PackageTree, included: &IncludedFiles) -> usize {
    if included.program.settings.entry_point.is_some() {
        return 0;
    }
    let files = included.program.files.iter();
    let count = files.filter(|file| may_be_main_file(&file.name)).count();
    let path = Path::new("include").join(&included.language);
    if included.language == "default" && count > 0 {
        let message = "has a main file, which belongs in the directory of its language";
        tree.warn(&path, LintRule::Include, message);
    } else if count > 1 {
        tree.warn(&path, LintRule::Include, "has more than one main file");
    }
    count
}

/// Returns whether a jury submission names a constant that is not replaced, and warns of each.
fn keeps_jury_sources(tree: &PackageTree, package: &ProblemPackage) -> Result<bool, PackageError> {
    if package.constants.is_empty() {
        return Ok(false);
    }
    let mut keeps = false;
    for submission in &package.submissions {
        let path = Path::new("submissions").join(&submission.name);
        let mut names_constant = false;
        for file in &submission.program.files {
            let content = fs::read(&file.path);
            let content = content.map_err(|source| tree.read_error("read", &path, source))?;
            names_constant |= matches!(substitute(&content, &package.constants), Cow::Owned(_));
        }
        if names_constant && tree.is_revised() {
            let message = "names a constant, but constants are not replaced in submissions";
            tree.warn(&path, LintRule::Value, message);
            keeps = true;
        }
    }
    Ok(keeps)
}

fn name_nested_main_file(tree: &PackageTree, submission: &mut JurySubmission) {
    let paths = submission.program.files.iter().map(|it| it.name.as_str());
    if submission.entry_point.is_none()
        && let Some(main) = main_files::find_nested(paths)
        && tree.is_revised()
    {
        submission.entry_point = Some(main.to_owned());
    }
}

impl ProblemPackage {
    /// Returns the constants that are replaced in its jury submissions.
    #[must_use]
    pub fn constants_of_jury_submissions(&self) -> &BTreeMap<String, String> {
        match self.revised.keeps_jury_sources {
            true => &NO_CONSTANTS,
            false => &self.constants,
        }
    }

    /// Adds to a hash what decides verdicts since the latest revision. Without any of that the hash
    /// stays the same, because those of earlier versions are stored.
    pub(super) fn with_revised_judging(&self, hash: ContentHash) -> ContentHash {
        let rules = self.revised;
        let flags = [
            rules.starts_drivers,
            rules.passes_main_file,
            self.file_output,
        ];
        let modes = self.testcases.iter().map(|it| it.score_mode);
        let modes = modes.map(|mode| mode.map_or(0, |it| 1 + it as u8));
        extended(hash, flags.map(u8::from).into_iter().chain(modes))
    }

    /// Like [`Self::with_revised_judging`], for what decides how the jury's submissions run.
    pub(super) fn with_revised_timing(&self, hash: ContentHash) -> ContentHash {
        let rules = self.revised;
        let flags = [rules.starts_drivers, rules.keeps_jury_sources];
        extended(hash, flags.map(u8::from).into_iter())
    }
}

fn extended(hash: ContentHash, bytes: impl Iterator<Item = u8>) -> ContentHash {
    let bytes = Vec::from_iter(bytes);
    match bytes.iter().all(|byte| *byte == 0) {
        true => hash,
        false => ContentHash::of(&[&hash.0[..], &bytes].concat()),
    }
}
