//! Finds the files of a problem that an import does not use, and says what they look like.
//!
//! **Invariants**: a file is used, known to be harmless, or a leftover. No file outside the problem
//! and its linked directories is read.

mod declared;
mod group_files;
mod kattis;
pub mod keys;
pub mod names;
mod points;

use std::collections::HashSet;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::error::PackageError;
use super::hash::DOT_TIMELIMIT;
use super::plain::is_input;
use super::programs::is_source;
use super::report::{Resemblance, Unused};
use super::tree::MAX_ENTRIES;
use crate::spelling::is_near_file_name;

/// What operating systems and build tools leave behind, and the documents of a repository.
const HARMLESS: &str = "__macosx __pycache__ thumbs.db desktop.ini makefile readme readme.md \
    readme.txt license license.md license.txt";
const SETTINGS: &str = "yaml yml json toml xml ini conf cfg config properties timelimit";
const DOCUMENTS: &str = "md pdf tex typ html htm doc docx odt rtf png jpg jpeg gif svg eps css sty";
/// The extensions of headers and compiled programs.
const PROGRAMS: &str = "h hpp dpr exe jar class o pyc";
const ARCHIVES: &str = "zip gz tgz tar xz bz2 zst rar 7z";
/// The words in the paths of programs that take part in judging.
const CHECKERS: &str = "checker checkers chk spj interactor interact manager grader scorer \
    comparator correttore verifier evaluator";
/// The words that authors use both for those and for the scripts that test their solutions.
const CHECKERS_OR_SCRIPTS: &str = "check judge judger compare";
/// What a source has that follows the protocol of a checker.
const PROTOCOLS: [&str; 5] = ["exit(42", "exit 42", "argv[3]", "$3", "judge_output"];
/// What a script has that starts solutions, which a checker never does.
const LAUNCHES: [&str; 6] = ["subprocess", "system(", "popen", "g++", " ./", "\n./"];
/// The number of bytes of a source that are searched for these.
const SNIFFED_BYTES: u64 = 64 << 10;

/// A file that is neither used nor known to be harmless.
#[derive(Clone, Debug)]
pub struct UnusedFile {
    /// Its path in the problem.
    pub path: String,
    /// The resolved path, if it is a regular file that may be read.
    pub real: Option<PathBuf>,
}

/// Lists the leftovers below `dir`, sorted by path. `is_used` and `linked` use resolved paths.
///
/// # Errors
/// [`PackageError`] if a directory cannot be listed, or there are too many files.
pub fn find_unused_files(
    dir: &Path,
    linked: &[PathBuf],
    is_used: impl Fn(&Path) -> bool,
) -> Result<Vec<UnusedFile>, PackageError> {
    let shown = |path: &str| Path::new(dir.file_name().unwrap_or_default()).join(path);
    let failed = |path: &str, source| PackageError::Read {
        step: "list",
        path: shown(path),
        source,
    };
    let root = dir.canonicalize().map_err(|error| failed("", error))?;
    let is_allowed = |real: &PathBuf| linked.iter().chain([&root]).any(|it| real.starts_with(it));
    let mut found = Vec::new();
    let mut seen = HashSet::new();
    let mut count = 0;
    let mut pending = vec![(String::new(), root.clone())];
    while let Some((above, dir)) = pending.pop() {
        for entry in fs::read_dir(&dir).map_err(|error| failed(&above, error))? {
            let entry = entry.map_err(|error| failed(&above, error))?;
            let name = entry.file_name().to_string_lossy().into_owned();
            count += 1;
            if count > MAX_ENTRIES {
                let path = shown("");
                let limit = MAX_ENTRIES;
                return Err(PackageError::TooMany {
                    path,
                    what: "files",
                    limit,
                });
            }
            let path = format!("{above}{name}");
            match entry.path().canonicalize().ok().filter(is_allowed) {
                _ if is_ignorable_name(&name) => {}
                Some(real) if real.is_dir() => {
                    // A directory of the problem is listed under its own name only.
                    let is_alias = real.starts_with(&root) && real != entry.path();
                    if !is_alias && !root.starts_with(&real) && seen.insert(real.clone()) {
                        pending.push((path + "/", real));
                    }
                }
                Some(real) if is_used(&real) => {}
                real => found.push(UnusedFile {
                    path,
                    real: real.filter(|it| it.is_file()),
                }),
            }
        }
    }
    found.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(found)
}

/// Returns whether a file or directory with this name never has a part of a problem.
#[must_use]
pub fn is_ignorable_name(name: &str) -> bool {
    let is_hidden = name.starts_with('.') && !is_near_file_name(name, DOT_TIMELIMIT);
    is_hidden || has(HARMLESS, &name.to_ascii_lowercase())
}

impl UnusedFile {
    /// Returns whether it is one of `places`, or below one. They are separated by spaces.
    #[must_use]
    pub fn is_under_any_of(&self, places: &str) -> bool {
        places
            .split_whitespace()
            .any(|place| Path::new(&self.path).starts_with(place))
    }

    /// Returns what it looks like in a format whose settings say which files count.
    #[must_use]
    pub fn likely_role(&self) -> Option<Resemblance> {
        self.resemblance_beside(true)
    }

    fn resemblance_beside(&self, has_settings: bool) -> Option<Resemblance> {
        let extension = self.extension();
        // Running a solution by hand leaves an `input.txt` behind.
        let is_test = is_input(&self.path) && self.name() != "input.txt";
        if is_test || has("a inp", &extension) && self.has_number() {
            Some(Resemblance::Tests)
        } else if has(SETTINGS, &extension) {
            Some(Resemblance::Settings)
        } else {
            self.is_checker(has_settings)
                .then_some(Resemblance::Checker)
        }
    }

    /// Returns what it looks like in a plain folder, where any data may be a test.
    pub(super) fn resemblance_in_plain_folder(&self) -> Option<Resemblance> {
        let extension = self.extension();
        let is_known = self.is_program() || has(DOCUMENTS, &extension);
        let has_role = self.has_word("in input inputs test tests case cases expected");
        let is_data = self.has_number() || has_role || has(ARCHIVES, &extension);
        let names_rules = self.has_word("config limit limits timelimit subtasks scores points");
        self.resemblance_beside(false).or(match () {
            () if is_known => None,
            () if names_rules => Some(Resemblance::Settings),
            () => is_data.then_some(Resemblance::Tests),
        })
    }

    /// Returns its entry in a report.
    #[must_use]
    pub fn to_report_entry(&self, looks_like: Option<Resemblance>) -> Unused {
        Unused {
            path: self.path.clone(),
            key: None,
            looks_like,
            remedy: None,
        }
    }

    fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    /// Returns the extension in lower case. Editors and tools may have appended another one.
    fn extension(&self) -> String {
        let name = self.name().to_ascii_lowercase();
        let name = name.trim_end_matches(".txt").trim_end_matches(".orig");
        name.rsplit_once('.').unwrap_or_default().1.to_owned()
    }

    fn has_number(&self) -> bool {
        self.path.contains(|letter: char| letter.is_ascii_digit())
    }

    fn has_word(&self, words: &str) -> bool {
        let path = self.path.to_ascii_lowercase();
        path.split(|letter: char| !letter.is_alphabetic())
            .any(|word| has(words, word))
    }

    fn is_program(&self) -> bool {
        is_source(self.name()) || has(PROGRAMS, &self.extension())
    }

    /// A script with an ambiguous name counts by what it does. If that is unclear, it counts only
    /// in a problem without settings, which has no other way to name a checker.
    fn is_checker(&self, has_settings: bool) -> bool {
        let is_bare = !self.name().contains('.');
        if !self.is_program() && !is_bare {
            return false;
        }
        if self.has_word(CHECKERS) || self.path.starts_with("output_validator") {
            return true;
        }
        let is_named = self.has_word(CHECKERS_OR_SCRIPTS);
        let mut start = Vec::new();
        if let Some(real) = self
            .real
            .as_ref()
            .filter(|_| is_named || is_source(self.name()))
        {
            // A source that cannot be read is still named in the report.
            let _ =
                fs::File::open(real).and_then(|it| it.take(SNIFFED_BYTES).read_to_end(&mut start));
        }
        let text = String::from_utf8_lossy(&start);
        let says = |words: &[&str]| words.iter().any(|it| text.contains(it));
        let is_script = text.starts_with("#!") || has("py sh", &self.extension());
        let is_for_testing = !text.contains('\0') && says(&LAUNCHES)
            || has_settings && is_script && !says(&PROTOCOLS);
        says(&["registerTestlibCmd", "registerInteraction"]) || is_named && !is_for_testing
    }
}

/// Returns whether `word` is among `words`, which are separated by spaces.
pub(super) fn has(words: &str, word: &str) -> bool {
    words.split_whitespace().any(|known| known == word)
}
