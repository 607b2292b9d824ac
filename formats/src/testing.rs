//! Support for the unit tests of importers.

use std::fs;
use std::path::{Path, PathBuf};

use judging::packages;
use judging::packages::{PackageError, ProblemPackage};
use tempfile::TempDir;

use super::{Converted, Options, convert, finish_conversion};

/// A converted problem in a temporary directory.
#[derive(Debug)]
pub(crate) struct Imported {
    pub(crate) converted: Converted,
    pub(crate) root: PathBuf,
    _dir: TempDir,
}

impl Imported {
    /// Finishes and loads a package that needs no building.
    pub(crate) fn load(&self) -> ProblemPackage {
        finish_conversion(&self.root).unwrap();
        packages::load(&self.root).unwrap()
    }

    /// Reads a file of the package.
    pub(crate) fn text(&self, path: &str) -> String {
        fs::read_to_string(self.root.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
    }
}

/// Returns the path of `testdata/formats/NAME`.
pub(crate) fn example(name: &str) -> PathBuf {
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/formats");
    all.join(name)
}

/// Creates a directory with these files. A later file replaces an earlier one of the same name.
pub(crate) fn folder(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::Builder::new().prefix("p").tempdir().unwrap();
    for (name, text) in files {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    dir
}

/// Converts the problem in `source`.
pub(crate) fn import(source: &Path) -> Result<Imported, PackageError> {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("problem");
    Ok(Imported {
        converted: convert(source, &root, &Options::default())?,
        root,
        _dir: dir,
    })
}

/// Asserts that a problem with these files is refused with a message that contains `expected`.
#[track_caller]
pub(crate) fn assert_refused(files: &[(&str, &str)], expected: &str) {
    let message = import(folder(files).path())
        .expect_err(expected)
        .to_string();
    assert!(message.contains(expected), "no {expected:?} in {message:?}");
}
