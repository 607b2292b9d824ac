//! Checks a package strictly against its format, and reports each deviation with a stable code.
//!
//! The loader is lenient, because real packages often deviate from the format. The linter gives
//! their authors a list of all kinds, which includes the loader's warnings and errors.

mod layout;
mod metadata;
mod texts;

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::error::{PackageError, PackageWarning};
use super::load::load_with;
use super::tree::{AllowedDeviations, Dir, Entry, PackageTree};
use super::{Format, ProblemPackage};

/// One deviation from the format.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Deviation {
    /// The file or directory, beginning with the name of the package.
    pub file: PathBuf,
    /// The stable code of the rule, such as `file_name` or `unknown_key`.
    pub rule: &'static str,
    /// The description of the deviation.
    pub message: String,
}

/// Returns all deviations of the package in `root` from its format and `leniency`, sorted by file.
///
/// # Errors
/// Fails only if the directory cannot be read at all.
pub fn lint(root: &Path, leniency: &AllowedDeviations) -> Result<Vec<Deviation>, PackageError> {
    let tree = PackageTree::open(root, leniency)?;
    let package = match load_with(root, leniency) {
        Ok(package) => package,
        Err(error) => {
            let deviation = Deviation {
                file: error.path().to_owned(),
                rule: error.code(),
                message: without_path(&error.to_string(), error.path()),
            };
            return Ok(vec![deviation]);
        }
    };
    let mut lint = Lint {
        tree: &tree,
        package: &package,
        found: Vec::new(),
    };
    lint.found.extend(package.warnings.iter().map(of_warning));
    lint.walk(&tree.root_dir())?;
    layout::check(&mut lint)?;
    metadata::check(&mut lint)?;
    let mut found = lint.found;
    found.sort();
    found.dedup();
    Ok(found)
}

/// The state of linting one package.
struct Lint<'a> {
    tree: &'a PackageTree,
    package: &'a ProblemPackage,
    found: Vec<Deviation>,
}

impl Lint<'_> {
    fn add(&mut self, path: impl AsRef<Path>, rule: &'static str, message: impl Into<String>) {
        self.found.push(Deviation {
            file: self.tree.display_path(path.as_ref()),
            rule,
            message: message.into(),
        });
    }

    fn legacy(&self) -> bool {
        self.package.format.is_legacy()
    }

    /// Checks the names of all files and directories, and the contents of text files.
    fn walk(&mut self, dir: &Dir) -> Result<(), PackageError> {
        for entry in self.tree.list(dir)? {
            let path = dir.path.join(entry.name());
            if self.package.format == Format::LegacyIcpc && !is_icpc_name(entry.name()) {
                self.add(&path, "file_name", "must have a name of at least two characters that begins and ends with a letter or digit");
            }
            match entry {
                Entry::File(_, file) => texts::check(self, &file)?,
                Entry::Dir(_, below) => self.walk(&below)?,
            }
        }
        Ok(())
    }
}

/// Checks the additional rules for names in `legacy-icpc`.
fn is_icpc_name(name: &str) -> bool {
    name.len() >= 2
        && !name.starts_with('_')
        && name.ends_with(|letter: char| letter.is_ascii_alphanumeric())
}

fn of_warning(warning: &PackageWarning) -> Deviation {
    Deviation {
        file: warning.path.clone(),
        rule: warning.rule.name(),
        message: warning.message.clone(),
    }
}

/// Removes the leading path from a message, because a deviation reports it separately.
fn without_path(message: &str, path: &Path) -> String {
    let rest = message.strip_prefix(&path.display().to_string());
    rest.map_or(message, |rest| rest.trim_start_matches([':', ' ']))
        .to_owned()
}
