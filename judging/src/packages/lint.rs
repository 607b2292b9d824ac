//! Checks a package strictly against its format, and reports each deviation with a stable code.
//!
//! The loader is lenient, because real packages often deviate from the format. The linter gives
//! their authors the complete list, which includes the loader's warnings and errors.

mod layout;
mod metadata;
mod texts;

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::error::{PackageError, PackageWarning};
use super::load::load_with;
use super::tree::{Dir, Entry, Leniency, Tree};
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
pub fn lint(root: &Path, leniency: &Leniency) -> Result<Vec<Deviation>, PackageError> {
    let tree = Tree::open(root, leniency)?;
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
    lint.walk(&tree.top())?;
    layout::check(&mut lint)?;
    metadata::check(&mut lint)?;
    let mut found = lint.found;
    found.sort();
    found.dedup();
    Ok(found)
}

/// The state of linting one package.
struct Lint<'a> {
    tree: &'a Tree,
    package: &'a ProblemPackage,
    found: Vec<Deviation>,
}

impl Lint<'_> {
    fn add(&mut self, path: impl AsRef<Path>, rule: &'static str, message: impl Into<String>) {
        self.found.push(Deviation {
            file: self.tree.shown(path.as_ref()),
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
        rule: rule_of(&warning.message),
        message: warning.message.clone(),
    }
}

/// Returns the rule code for a loader warning by matching its text. Keep this table in sync with
/// the messages.
pub(super) fn rule_of(message: &str) -> &'static str {
    const RULES: [(&str, &str); 42] = [
        ("Windows line endings", "line_endings"),
        ("is ignored because of its name", "file_name"),
        ("gives a key twice", "duplicate_key"),
        ("is UTF-16", "encoding"),
        ("byte-order mark", "byte_order_mark"),
        ("uses legacy grading", "other_format"),
        ("both pass-fail and scoring", "type"),
        ("the format expects a single value", "other_format"),
        ("is not a valid constant name", "constant_name"),
        ("is not below sample or secret", "other_format"),
        ("unknown key", "unknown_key"),
        ("unknown word", "unknown_word"),
        ("dangling symbolic link", "dangling_link"),
        ("is not UTF-8", "encoding"),
        ("a name that is not UTF-8", "file_name"),
        ("has no input file", "missing_input"),
        ("is missing", "missing"),
        ("contains no statement", "missing_statement"),
        ("requires format 2025-09", "other_format"),
        ("is not a key of this format", "other_format"),
        ("should be named", "other_format"),
        ("should be written as", "other_format"),
        ("validation is a map", "other_format"),
        ("names a program of a DOMjudge server", "foreign_program"),
        ("is not a program", "no_program"),
        ("is not in a verdict directory", "no_program"),
        ("is not in a language directory", "include"),
        ("is neither data/sample nor data/secret", "unknown_entry"),
        ("a different time limit", "time_limit"),
        ("sets no time limit", "time_limit"),
        ("is not used, as validation is default", "unused_validator"),
        ("there is no output validator", "unknown_validator"),
        ("no submission matches", "unused_glob"),
        ("no testcase matches", "unused_glob"),
        ("contains both groups and testcases", "mixed_group"),
        ("ignore_sample below the root", "ignore_sample"),
        ("does not apply to", "unused_key"),
        ("has no effect", "unused_key"),
        ("is not a whole number", "value"),
        ("is less than 1", "value"),
        ("not valid JSON", "submissions_json"),
        ("not a JSON object", "submissions_json"),
    ];
    let found = RULES.iter().find(|(words, _)| message.contains(words));
    found.map_or("value", |(_, rule)| rule)
}

/// Removes the leading path from a message, because a deviation reports it separately.
fn without_path(message: &str, path: &Path) -> String {
    let rest = message.strip_prefix(&path.display().to_string());
    rest.map_or(message, |rest| rest.trim_start_matches([':', ' ']))
        .to_owned()
}
