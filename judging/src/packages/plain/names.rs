//! Recognises inputs and answers by their paths, and orders and names the testcases.
//!
//! The *key* of a file is its path without the parts that say whether it is an input or an answer.
//! An input and an answer with the same key are one testcase.

use crate::packages::leftovers::has;

/// The first words of directories that hold a part of the tests of one problem.
const GROUPS: &str = "test tests testcase testcases testdata testset tc case cases data subtask \
    subtasks sub st s group groups g batch set part secret hidden private public open pretest \
    pretests system main final extra small medium large big easy hard random manual edge corner";
/// The number of characters of a key that are kept in the name of a testcase.
const MAX_LABEL: usize = 100;

/// The part that a file has in a testcase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Input,
    Answer,
}

/// Returns the role that a word in a file name, or the name of a directory, indicates.
pub(super) fn role_of(word: &str) -> Option<Role> {
    match word.to_ascii_lowercase().as_str() {
        "in" | "input" | "inputs" => Some(Role::Input),
        "out" | "output" | "outputs" | "ans" | "answer" | "answers" => Some(Role::Answer),
        _ => None,
    }
}

/// Returns the role and the key of a file, or `None` if it is not test data.
pub(super) fn classify(path: &str) -> Option<(Role, String)> {
    let mut parts: Vec<&str> = path.split('/').collect();
    let name = without_text_extension(parts.pop()?);
    let of_directory = parts.iter().rev().find_map(|part| role_of(part));
    parts.retain(|part| role_of(part).is_none());
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    let (role, rest) = match role_of(extension) {
        Some(role) => (role, stem.to_owned()),
        // COCI numbers the tests of a group as in `add.in.1a`.
        None if is_lettered_number(extension) && stem.contains('.') => by_word(name)?,
        // Sources, images and the like.
        None if !is_digits(extension) => return None,
        None => match stem {
            "I" | "i" if !extension.is_empty() => (Role::Input, extension.to_owned()),
            "O" | "o" if !extension.is_empty() => (Role::Answer, extension.to_owned()),
            _ => by_word(name).or_else(|| Some((of_directory?, name.to_owned())))?,
        },
    };
    parts.push(&rest);
    Some((role, parts.join("/")))
}

/// Returns whether a file is named like an input.
pub(in crate::packages) fn is_input(path: &str) -> bool {
    matches!(classify(path), Some((Role::Input, _)))
}

/// Returns whether a directory is named like a group of tests, such as `subtask2` or `03`.
pub(super) fn is_group(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let mut words = name.split(|letter: char| !letter.is_alphabetic());
    let first = words.find(|word| !word.is_empty());
    // A longer number may be a year, or the id of a problem.
    let is_index = name.len() <= 2 || name.starts_with('0');
    first.map_or(is_index, |word| has(GROUPS, word))
}

/// Returns whether a stem is a number, perhaps after a word for a test, as in `test_07`.
pub(super) fn is_numbered_test(stem: &str) -> bool {
    let has_number = stem.ends_with(|letter: char| letter.is_ascii_digit());
    has_number && (is_digits(stem) || is_group(stem) || is_sample(stem))
}

fn is_lettered_number(text: &str) -> bool {
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_lowercase());
    !number.is_empty() && number != text && is_digits(number)
}

pub(super) fn without_text_extension(name: &str) -> &str {
    match name.rsplit_once('.') {
        Some((stem, end)) if ["txt", "dat"].iter().any(|it| end.eq_ignore_ascii_case(it)) => stem,
        _ => name,
    }
}

/// Finds the first word that indicates a role, as in `input00` or `sample_output_1`, and returns
/// the name without it.
fn by_word(name: &str) -> Option<(Role, String)> {
    let mut at = 0;
    for piece in name.split_inclusive(|letter: char| !letter.is_alphabetic()) {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphabetic());
        if let Some(role) = role_of(word) {
            let after = name[at + word.len()..].trim_start_matches(['.', '-', '_', ' ']);
            return Some((role, format!("{}{after}", &name[..at])));
        }
        at += piece.len();
    }
    None
}

pub(super) fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether the file's name or one of its directories begins with a word for a sample.
/// Samples are public, so such a word elsewhere, as in `random_sample`, does not count. COCI
/// calls its samples `NAME.dummy.in.1`.
pub(super) fn is_sample(key: &str) -> bool {
    key.contains(".dummy.")
        || key.split('/').any(|part| {
            let word = part.split(|letter: char| !letter.is_alphabetic()).next();
            let word = word.unwrap_or_default().to_ascii_lowercase();
            ["sample", "samples", "example", "examples"].contains(&word.as_str())
        })
}

/// Returns valid, distinct names whose lexicographic order is the order of `keys`. Numbers are
/// padded with zeros. Other keys get their position as a prefix.
pub(super) fn in_order(keys: &[&str]) -> Vec<String> {
    let width = keys.iter().map(|key| key.len()).max().unwrap_or(0);
    if width <= MAX_LABEL && keys.iter().all(|key| !key.is_empty() && is_digits(key)) {
        let padded: Vec<String> = keys.iter().map(|key| format!("{key:0>width$}")).collect();
        if padded.is_sorted_by(|a, b| a < b) {
            return padded;
        }
    }
    let width = keys.len().to_string().len();
    let name = |(position, key): (usize, &&str)| {
        let words = key.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let mut label = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
        label.truncate(MAX_LABEL);
        let name = format!("{position:0width$}-{label}");
        name.trim_end_matches('-').to_owned()
    };
    (1..).zip(keys).map(name).collect()
}
