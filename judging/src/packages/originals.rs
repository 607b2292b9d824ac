//! Holds the original bytes of converted test data, until the trial has shown that the conversion
//! breaks no accepted solution.
//!
//! **Invariant**: they lie beside the directory of their package, so they are no part of its hash,
//! of a transfer or of a stored version.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::error::PackageError;
use super::exceptions::KEEP_BYTES_KEY;
use super::files::list_package_entries;
use super::load::load_knowing;
use super::package::{JurySubmission, ProblemPackage};
use super::plain::copying::create_parent;
use super::tree::AllowedDeviations;
use crate::definitions::Editor;
use crate::expectations::ExpectedScore;
use crate::verdicts::Verdict;

/// A longer list of kept files becomes `data`, so that the file of exceptions stays readable.
const MAX_LIST_BYTES: usize = 1 << 20;

/// The original files of a package's converted test data, under their paths in the package.
#[derive(Clone, Debug)]
pub struct Originals {
    dir: PathBuf,
}

impl ProblemPackage {
    /// Returns the jury's submissions that must get this verdict and no other, without those that
    /// are meant to earn only a part of the points.
    pub fn submissions_expecting(&self, verdict: Verdict) -> impl Iterator<Item = &JurySubmission> {
        self.submissions.iter().filter(move |submission| {
            submission.expectation.as_ref().is_some_and(|expectation| {
                expectation.acceptable_verdicts() == [verdict]
                    && expectation.score != ExpectedScore::NotBest
            })
        })
    }
}

impl Originals {
    /// Returns the place for the originals of the package in `root`.
    #[must_use]
    pub fn beside(root: &Path) -> Self {
        let mut name = OsString::from(".");
        name.push(root.file_name().unwrap_or_default());
        name.push(".originals");
        Self {
            dir: root.with_file_name(name),
        }
    }

    /// Returns whether there are any. After the gate, this says that the conversion needs a trial.
    #[must_use]
    pub fn exist(&self) -> bool {
        self.dir.is_dir()
    }

    /// Returns the place for the original of a file of the package.
    #[must_use]
    pub fn path_of(&self, path: &str) -> PathBuf {
        self.dir.join(path)
    }

    /// Returns the indexes of the testcases whose input or answer was converted. Blocks.
    #[must_use]
    pub fn testcases(&self, package: &ProblemPackage) -> Vec<usize> {
        let files = self.files(package).into_iter();
        let mut indexes = Vec::from_iter(files.map(|(index, _)| index));
        indexes.dedup();
        indexes
    }

    /// Returns the paths of the converted files, each with the index of its testcase.
    pub(super) fn files(&self, package: &ProblemPackage) -> Vec<(usize, String)> {
        if !self.exist() {
            return Vec::new();
        }
        let testcases = package.testcases.iter().enumerate();
        let all = testcases.flat_map(|(index, testcase)| {
            ["in", "ans"].map(|extension| (index, format!("data/{}.{extension}", testcase.name)))
        });
        all.filter(|(_, path)| self.path_of(path).is_file())
            .collect()
    }

    /// Adds the file `real`, unless an earlier step has converted it and saved its original.
    pub(super) fn save(&self, path: &str, real: &Path) -> io::Result<()> {
        let original = self.path_of(path);
        if original.exists() {
            return Ok(());
        }
        link(real, &original)
    }

    /// Takes over a directory of originals, if it exists. Blocks.
    ///
    /// # Errors
    /// If it cannot be moved.
    pub fn take_from(&self, dir: &Path) -> io::Result<()> {
        if !dir.exists() {
            return Ok(());
        }
        self.discard()?;
        fs::rename(dir, &self.dir)
    }

    /// Moves them beside the package in `root`. Blocks.
    ///
    /// # Errors
    /// If they cannot be moved.
    pub fn move_to(&self, root: &Path) -> io::Result<()> {
        Self::beside(root).take_from(&self.dir)
    }

    /// Links them beside the package in `root`. Blocks.
    ///
    /// # Errors
    /// If a file cannot be linked.
    pub fn link_to(&self, root: &Path) -> io::Result<()> {
        if !self.exist() {
            return Ok(());
        }
        let other = Self::beside(root);
        other.discard()?;
        link_tree(&self.dir, &other.dir)
    }

    /// Removes them. Blocks.
    ///
    /// # Errors
    /// If a file cannot be removed.
    pub fn discard(&self) -> io::Result<()> {
        match fs::remove_dir_all(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    /// Writes the `converted` package with its original test data into the new directory `root`.
    /// The result lists these files under `keep_bytes`, so no later gate converts them. Blocks.
    ///
    /// # Errors
    /// [`PackageError`] if it cannot be written or loaded.
    pub fn restore(
        &self,
        converted: &ProblemPackage,
        root: &Path,
    ) -> Result<ProblemPackage, PackageError> {
        let members = list_package_entries(&converted.root, &converted.leniency)?;
        let files = self.files(converted).into_iter();
        let paths = BTreeSet::from_iter(files.map(|(_, path)| path));
        let write = || {
            create_parent(root)?;
            Editor::copy(&members, root, true)?;
            for path in &paths {
                fs::remove_file(root.join(path))?;
                link(&self.path_of(path), &root.join(path))?;
            }
            let mut kept = &converted.exceptions.keep_bytes | &paths;
            if kept.iter().map(String::len).sum::<usize>() > MAX_LIST_BYTES {
                kept = BTreeSet::from(["data".to_owned()]);
            }
            Editor::set_exception(root, KEEP_BYTES_KEY, &Vec::from_iter(kept))
        };
        write().map_err(|source| PackageError::Read {
            step: "restore",
            path: converted.id.as_str().into(),
            source,
        })?;
        let leniency = AllowedDeviations::for_imported();
        let mut package = load_knowing(root, &leniency, &converted.known_files)?;
        package.warnings.clone_from(&converted.warnings);
        Ok(package)
    }
}

/// A file system limits the number of links to a file, so this may copy.
fn link(from: &Path, to: &Path) -> io::Result<()> {
    create_parent(to)?;
    fs::hard_link(from, to).or_else(|_| fs::copy(from, to).map(drop))
}

fn link_tree(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        match entry.file_type()?.is_dir() {
            true => link_tree(&entry.path(), &target)?,
            false => link(&entry.path(), &target)?,
        }
    }
    Ok(())
}
