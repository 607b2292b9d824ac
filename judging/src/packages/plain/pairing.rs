//! Pairs the inputs of a plain folder with their answers.
//!
//! The names that always mean test data are paired first ([`names`]). The remaining files are
//! paired by their stems ([`stems`]), in any letter case.
//!
//! **Invariant**: no partner is guessed. Several candidates for one role are an error.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use super::names::{self, Role};
use super::stems::{self, base_name};
use crate::packages::error::PackageError;
use crate::packages::tree::{File, PackageTree};

/// A file with its path below the wrapping directories.
pub(super) type NamedFile = (String, File);

/// One testcase.
pub(super) struct Pair<'a> {
    pub(super) key: String,
    pub(super) input: &'a File,
    pub(super) answer: &'a File,
}

/// The files of a folder, divided into testcases and the rest.
pub(super) struct Pairing<'a> {
    pairs: Vec<Pair<'a>>,
    unpaired: Vec<&'a NamedFile>,
    /// The keys of the pairs by [`stems`]. Other files with such a key only describe a testcase.
    taken_stems: HashSet<String>,
    /// The first testcase with more than two files.
    ambiguous: Option<Candidates<'a>>,
}

/// The files that have one key.
#[derive(Default)]
struct Candidates<'a> {
    /// The key as the first input spells it.
    key: Option<String>,
    inputs: Vec<&'a NamedFile>,
    answers: Vec<&'a NamedFile>,
}

impl<'a> Pairing<'a> {
    pub(super) fn of(files: Vec<&'a NamedFile>) -> Self {
        let paths: HashSet<&str> = files.iter().map(|&(path, _)| path.as_str()).collect();
        // PCMS and Polygon have `01` with `01.a`.
        let by_name = |path: &str| match path.strip_suffix(".a") {
            Some(input) if paths.contains(input) => Some((Role::Answer, input.to_owned())),
            _ if paths.contains(format!("{path}.a").as_str()) => {
                Some((Role::Input, path.to_owned()))
            }
            _ => names::classify(path),
        };
        let mut pairing = Self {
            pairs: Vec::new(),
            unpaired: files,
            taken_stems: HashSet::new(),
            ambiguous: None,
        };
        pairing.pair(by_name, str::to_owned);
        pairing.pair(stems::by_file_name, str::to_lowercase);
        pairing.pair(stems::by_directory, str::to_lowercase);
        pairing
    }

    /// Pairs the remaining files whose keys are equal after `fold`.
    fn pair(&mut self, read: impl Fn(&str) -> Option<(Role, String)>, fold: fn(&str) -> String) {
        let mut by_key: BTreeMap<String, Candidates<'a>> = BTreeMap::new();
        for &file in &self.unpaired {
            let Some((role, key)) = read(&file.0) else {
                continue;
            };
            let folded = fold(&key);
            if self.taken_stems.contains(&folded) {
                continue;
            }
            let candidates = by_key.entry(folded).or_default();
            match role {
                Role::Input => {
                    candidates.key.get_or_insert(key);
                    candidates.inputs.push(file);
                }
                Role::Answer => candidates.answers.push(file),
            }
        }
        let mut paired = HashSet::new();
        for candidates in by_key.into_values() {
            match (&candidates.inputs[..], &candidates.answers[..]) {
                ([], _) | (_, []) => {}
                (&[(input_path, input)], &[(answer_path, answer)]) => {
                    paired.extend([input_path, answer_path]);
                    let stem = stems::by_file_name(input_path);
                    self.taken_stems
                        .extend(stem.map(|(_, key)| key.to_lowercase()));
                    let key = candidates.key.unwrap_or_default();
                    self.pairs.push(Pair { key, input, answer });
                }
                _ => {
                    self.ambiguous.get_or_insert(candidates);
                }
            }
        }
        self.unpaired.retain(|(path, _)| !paired.contains(path));
    }

    /// Whether any file is an input or an answer.
    pub(super) fn has_test_data(&self) -> bool {
        let is_test_data = |(path, _): &&NamedFile| names::classify(path).is_some();
        !self.pairs.is_empty() || self.ambiguous.is_some() || self.unpaired.iter().any(is_test_data)
    }

    /// Returns the testcases.
    ///
    /// # Errors
    /// If a testcase is ambiguous, or a file that is named like test data has no partner.
    pub(super) fn into_pairs(self, tree: &PackageTree) -> Result<Vec<Pair<'a>>, PackageError> {
        if let Some(candidates) = &self.ambiguous {
            return Err(candidates.error(tree));
        }
        for (path, file) in &self.unpaired {
            let is_compiler_output = file.executable && base_name(path) == "a.out";
            if let Some((role, _)) = names::classify(path).filter(|_| !is_compiler_output) {
                return Err(PackageError::Unpaired {
                    path: tree.display_path(&file.path),
                    is_input: role == Role::Input,
                    beside: self.possible_partners(&file.path),
                });
            }
        }
        Ok(self.pairs)
    }

    /// Returns the names of the unpaired files with the stem of `path`, or else of those beside it
    /// that could be test data.
    fn possible_partners(&self, path: &Path) -> Vec<String> {
        let is_beside =
            |(_, file): &&NamedFile| file.path != path && file.path.parent() == path.parent();
        let has_stem = |(_, file): &&NamedFile| file.path.file_stem() == path.file_stem();
        let beside = self.unpaired.iter().copied().filter(is_beside);
        let (mut named, mut others): (Vec<_>, Vec<_>) = beside.partition(has_stem);
        if named.is_empty() {
            others.retain(|(other, _)| stems::by_file_name(other).is_some());
            named = others;
        }
        let names = named.into_iter().map(|(other, _)| base_name(other));
        names.map(str::to_owned).collect()
    }
}

impl Candidates<'_> {
    fn error(&self, tree: &PackageTree) -> PackageError {
        let (rivals, partners) = match self.inputs.len() {
            1 => (&self.answers, &self.inputs),
            _ => (&self.inputs, &self.answers),
        };
        let shown = |(_, file): &NamedFile| tree.display_path(&file.path);
        PackageError::Rule {
            path: shown(rivals[1]),
            rule: format!(
                "has the same role as {} in the testcase of {}; remove one",
                shown(rivals[0]).display(),
                shown(partners[0]).display()
            ),
        }
    }
}
