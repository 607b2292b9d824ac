//! The gate that every new version of a problem passes, whether it comes from a directory, an
//! upload, JSON, an edit or an import. It refuses what could give wrong verdicts, and normalises
//! the test data. Trying the programs needs a sandbox, and follows later. If the package has an
//! accepted solution, the gate leaves the [`Originals`] of converted files for that trial.
//!
//! **Invariants**: loading a stored version does not pass the gate. An edit is refused only for
//! faults that the edited version lacks.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::error::PackageError;
use super::exceptions::{EXCEPTIONS_FILE, KEEP_BYTES_KEY};
use super::files::list_package_entries;
use super::load::load_knowing;
use super::originals::Originals;
use super::package::{MAX_SUBMISSION_BYTES, OutputValidation, ProblemPackage};
use super::report::{ImportOrigin, Normalised, WaivedImportFindings};
use super::revision::Revision;
use super::statement_texts::check_statement_texts;
use super::tree::AllowedDeviations;
use crate::definitions::Editor;
use crate::text::InvalidEncoding;
use crate::verdicts::Verdict;

#[cfg(test)]
mod tests;

/// A rule that no waiver lifts.
type Rule = fn(&ProblemPackage) -> Result<(), PackageError>;

const RULES: &[Rule] = &[
    check_exceptions,
    check_features,
    check_submission_size,
    check_embargo,
    check_statement_texts,
];

/// Decides whether a version may go live.
#[derive(Clone, Debug, Default)]
pub struct Gate<'a> {
    /// The findings that the request accepts, beside those that the package does.
    pub waiver: WaivedImportFindings,
    /// The version that the new one is an edit of.
    pub edited: Option<&'a ProblemPackage>,
    /// The version that has given a folder of tests its other parts.
    pub completed: Option<&'a ProblemPackage>,
    /// The paths by which the author knows the test data of a converted problem.
    pub original_paths: BTreeMap<String, String>,
    /// The revision of the format for a package that states none.
    pub revision: Revision,
}

/// A version that has passed the gate.
#[derive(Debug)]
pub struct Passed {
    /// The version, with the warnings about its original files.
    pub package: ProblemPackage,
    /// What it does not use, and what was converted.
    pub origin: ImportOrigin,
}

impl ProblemPackage {
    /// Returns whether [`Gate::pass`] would change its test data or its settings.
    #[must_use]
    pub fn needs_converting(&self) -> bool {
        self.needs_normalising() || self.lacks_rounding_rule() || self.lacks_revision()
    }
}

impl Gate<'_> {
    /// Returns a gate for a version that is no edit. It has an `origin` if it was converted.
    #[must_use]
    pub fn waiving(waiver: WaivedImportFindings, origin: Option<&ImportOrigin>) -> Self {
        let original_paths = origin.map(|it| it.original_paths.clone());
        Self {
            waiver,
            edited: None,
            completed: None,
            original_paths: original_paths.unwrap_or_default(),
            revision: Revision::LATEST,
        }
    }

    /// Returns the revision that reads a package which states none. An edit keeps its version's.
    #[must_use]
    pub fn assumed_revision(&self) -> Revision {
        let kept = self.edited.and_then(ProblemPackage::assumed_revision);
        kept.unwrap_or(self.revision)
    }

    /// Passes a package whose directory may be changed. Blocks.
    ///
    /// # Errors
    /// [`PackageError`] naming the file, the fault and the remedy.
    pub fn pass(&self, package: ProblemPackage) -> Result<Passed, PackageError> {
        let package = package.read_by(self.assumed_revision())?;
        let origin = self.check(&package)?;
        self.convert(package, origin)
    }

    /// Passes a package whose directory belongs to the user. If it needs converting, the result
    /// is a copy in the new directory `parent`. Blocks.
    ///
    /// # Errors
    /// [`PackageError`] naming the file, the fault and the remedy.
    pub fn pass_unchanged(
        &self,
        package: ProblemPackage,
        parent: &Path,
    ) -> Result<Passed, PackageError> {
        let package = package.read_by(self.assumed_revision())?;
        let origin = self.check(&package)?;
        if !package.needs_converting() {
            self.check_values(&package)?;
            return Ok(Passed { package, origin });
        }
        let members = list_package_entries(&package.root, &package.leniency)?;
        let root = parent.join(package.id.as_str());
        fs::create_dir_all(parent)
            .and_then(|()| Editor::copy(&members, &root, false))
            .map_err(|source| failure("copy", &package, source))?;
        let leniency = AllowedDeviations {
            revision: package.leniency.revision,
            ..AllowedDeviations::for_imported()
        };
        let mut copy = super::load_with(&root, &leniency)?;
        copy.warnings = package.warnings;
        self.convert(copy, origin)
    }

    /// Refuses a package for what its names and settings say, and for text that cannot be decoded.
    /// Returns what it does not use. Blocks, but reads no test data unless it refuses.
    ///
    /// # Errors
    /// [`PackageError`] naming the file, the fault and the remedy.
    pub fn check(&self, package: &ProblemPackage) -> Result<ImportOrigin, PackageError> {
        for rule in RULES {
            if let Err(error) = rule(package)
                && self.edited.is_none_or(|old| rule(old).is_ok())
            {
                return Err(error);
            }
        }
        let mut waiver = self.waiver.clone();
        waiver.extend(&package.exceptions.waiver);
        let mut origin = ImportOrigin::of_package(package)?;
        self.check_exceptions_match(package, &origin)?;
        self.check_findings(package, &origin, &waiver)?;
        self.check_encodings(package, &waiver)?;
        origin.unconverted = package.windows_text_compared_as_bytes();
        origin.waiver = waiver;
        Ok(origin)
    }

    /// Refuses an exception without an effect, unless the previous version has left it behind.
    fn check_exceptions_match(
        &self,
        package: &ProblemPackage,
        origin: &ImportOrigin,
    ) -> Result<(), PackageError> {
        let previous = self.edited.or(self.completed);
        for listed in package.unmatched_exceptions(origin) {
            let mut inherited = previous.iter().flat_map(|old| old.exceptions.listed());
            if !inherited.any(|old| old == listed) {
                let rule = listed.describe_mismatch();
                return Err(broken_rule(package, EXCEPTIONS_FILE, rule));
            }
        }
        Ok(())
    }

    fn check_findings(
        &self,
        package: &ProblemPackage,
        origin: &ImportOrigin,
        waiver: &WaivedImportFindings,
    ) -> Result<(), PackageError> {
        let name = package.id.as_str();
        let checked = origin.check_no_verdict_affecting_loss(name, waiver);
        let Some(old) = self.edited.filter(|_| checked.is_err()) else {
            return checked;
        };
        let earlier = ImportOrigin::of_package(old)?;
        let mut added = origin.clone();
        added.unused.retain(|it| !earlier.unused.contains(it));
        // Adding one of several missing testcases changes the reason, and must be possible.
        let was_absent = |path: &str| earlier.absent.iter().any(|it| it.path == path);
        added.absent.retain(|it| !was_absent(&it.path));
        added.check_no_verdict_affecting_loss(name, waiver)
    }

    fn check_encodings(
        &self,
        package: &ProblemPackage,
        waiver: &WaivedImportFindings,
    ) -> Result<(), PackageError> {
        let old = self.edited.iter().flat_map(|old| old.text_files());
        let old: HashSet<_> = old.map(|it| it.contents.hash).collect();
        for file in package.text_files() {
            let original = self.original_paths.get(&file.path);
            let path = original.unwrap_or(&file.path);
            if !old.contains(&file.contents.hash)
                && !waiver.covers(package.id.as_str(), path)
                && let Some(line) = file.undecodable_line()
            {
                // Only a package has a file of exceptions.
                let remedy = match original {
                    Some(_) => "accept it with --waive PATH (waive=PATH)".to_owned(),
                    None => format!("list it under {KEEP_BYTES_KEY} in {EXCEPTIONS_FILE}"),
                };
                let fault = InvalidEncoding { line };
                let rule = format!("{fault}, or {remedy} if its bytes are intended");
                return Err(broken_rule(package, path, rule));
            }
        }
        Ok(())
    }

    fn convert(
        &self,
        mut package: ProblemPackage,
        mut origin: ImportOrigin,
    ) -> Result<Passed, PackageError> {
        // An edit of something else leaves the tests of an old version as they are.
        let with_same_tests = self.edited.filter(|old| old.data_hash == package.data_hash);
        let normalises = package.needs_normalising()
            && !with_same_tests.is_some_and(ProblemPackage::needs_normalising);
        origin.normalised = convert_test_data(&package, normalises)?;
        let has_pruned = prune_exceptions(&package, &origin)
            .map_err(|source| failure("clean", &package, source))?;
        let adds_rule = package.lacks_rounding_rule()
            && !with_same_tests.is_some_and(ProblemPackage::lacks_rounding_rule);
        if adds_rule {
            Editor::allow_rounded_answers(&package.root)
                .map_err(|source| failure("convert", &package, source))?;
        }
        let adds_revision = package.lacks_revision();
        if adds_revision {
            let written = package.leniency.revision.write(&package.root);
            written.map_err(|source| failure("convert", &package, source))?;
        }
        // Every program that reads the package later must see the same content.
        remove_all(&package.root, &package.misnamed)
            .map_err(|source| failure("clean", &package, source))?;
        let has_new_settings = adds_rule || adds_revision || has_pruned;
        if has_new_settings || normalises || !package.misnamed.is_empty() {
            let warnings = std::mem::take(&mut package.warnings);
            let leniency = AllowedDeviations::for_imported();
            package = load_knowing(&package.root, &leniency, &package.known_files)?;
            package.warnings = warnings;
        }
        self.check_values(&package)?;
        Ok(Passed { package, origin })
    }

    /// Checks the testcases of a function problem, unless an edit has left them alone.
    fn check_values(&self, package: &ProblemPackage) -> Result<(), PackageError> {
        let has_checker =
            |it: &ProblemPackage| matches!(it.validation, OutputValidation::Custom { .. });
        let is_checked = self.edited.is_some_and(|old| {
            old.data_hash == package.data_hash
                && old.function == package.function
                && has_checker(old) == has_checker(package)
        });
        match is_checked {
            true => Ok(()),
            false => package.check_testcases_against_signature(),
        }
    }
}

/// Normalises the test data if that is wanted. Returns all conversions, with those of an importer
/// or of the editor.
fn convert_test_data(
    package: &ProblemPackage,
    normalises: bool,
) -> Result<Vec<Normalised>, PackageError> {
    let failed = |source| failure("convert", package, source);
    let originals = Originals::beside(&package.root);
    let earlier = package.earlier_conversions(&originals).map_err(failed)?;
    if package.submissions_expecting(Verdict::Ac).next().is_none() {
        originals.discard().map_err(failed)?;
    } else if normalises {
        package.save_originals(&originals).map_err(failed)?;
    }
    let mut all = match normalises {
        true => package.normalise()?,
        false => BTreeMap::new(),
    };
    all.extend(earlier);
    let entry = |(path, changes)| Normalised { path, changes };
    Ok(all.into_iter().map(entry).collect())
}

/// Removes the exceptions whose files are gone, so that a download can be uploaded again. Returns
/// whether there were any.
fn prune_exceptions(package: &ProblemPackage, origin: &ImportOrigin) -> io::Result<bool> {
    let unmatched = package.unmatched_exceptions(origin);
    for (key, paths) in package.exceptions.without(&unmatched) {
        Editor::set_exception(&package.root, key, &paths)?;
    }
    Ok(!unmatched.is_empty())
}

fn check_exceptions(package: &ProblemPackage) -> Result<(), PackageError> {
    let Some(error) = &package.exceptions.error else {
        return Ok(());
    };
    Err(PackageError::Rule {
        path: package.id.as_str().into(),
        rule: format!("its exceptions cannot be read: {error}"),
    })
}

fn check_features(package: &ProblemPackage) -> Result<(), PackageError> {
    let Some(missing) = package.unsupported_features().into_iter().next() else {
        return Ok(());
    };
    Err(PackageError::Unsupported {
        path: package.id.as_str().into(),
        reason: missing.to_string(),
    })
}

/// Refuses size limits (2025-09, "Limits") above what can be submitted.
fn check_submission_size(package: &ProblemPackage) -> Result<(), PackageError> {
    let limits = &package.limits;
    let (key, bytes) = match package.kind.submit_answer {
        true => ("output", limits.output_bytes),
        false if limits.code_given => ("code", limits.code_bytes),
        false => return Ok(()),
    };
    if bytes <= MAX_SUBMISSION_BYTES {
        return Ok(());
    }
    Err(PackageError::SubmissionSize {
        path: Path::new(package.id.as_str()).join("problem.yaml"),
        key,
        bytes,
    })
}

fn check_embargo(package: &ProblemPackage) -> Result<(), PackageError> {
    if package.about.has_valid_embargo() {
        return Ok(());
    }
    let rule = "embargo_until must be YYYY-MM-DD or YYYY-MM-DDThh:mm:ssZ".to_owned();
    Err(broken_rule(package, "problem.yaml", rule))
}

fn broken_rule(package: &ProblemPackage, path: &str, rule: String) -> PackageError {
    let path = Path::new(package.id.as_str()).join(path);
    PackageError::Rule { path, rule }
}

fn failure(step: &'static str, package: &ProblemPackage, source: io::Error) -> PackageError {
    let path = package.id.as_str().into();
    PackageError::Read { step, path, source }
}

/// Removes files and directories of a package.
fn remove_all(root: &Path, paths: &[PathBuf]) -> io::Result<()> {
    for path in paths.iter().map(|path| root.join(path)) {
        if path.symlink_metadata()?.is_dir() {
            fs::remove_dir_all(path)?;
        } else {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}
