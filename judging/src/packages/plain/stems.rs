//! Reads the paths that mean an input or an answer only if the other half of the pair exists, such
//! as `001.dat` beside `001.ans`, or `test_in/01.txt` with `test_out/01.txt`.
//!
//! The key of such a file is its path without its extension and without the words for roles.

use super::names::{self, Role};
use crate::packages::leftovers::has;

/// The extensions of inputs that other kinds of files have too.
const INPUT_EXTENSIONS: &str = "inp dat";
/// The same for answers.
const ANSWER_EXTENSIONS: &str = "ok sol res exp expected cor oup a";
/// What separates the words of a name.
const SEPARATORS: [char; 4] = ['.', '-', '_', ' '];

/// Reads a path whose file name gives the role.
pub(super) fn by_file_name(path: &str) -> Option<(Role, String)> {
    let name = base_name(path);
    let (stem, of_extension) = split_extension(name)?;
    let of_word = || without_role_words(stem).0;
    let of_directory = || Some(names::classify(path)?.0);
    // A bare number says nothing, so it is the input of the answer that has its stem.
    let is_input = extension(name) == "dat" || names::is_numbered_test(stem);
    let role = of_extension.or_else(of_word).or_else(of_directory);
    let role = role.or(is_input.then_some(Role::Input))?;
    Some((role, key(path, stem)))
}

/// Reads a path whose nearest directory with a word for a role gives the role.
pub(super) fn by_directory(path: &str) -> Option<(Role, String)> {
    let (stem, _) = split_extension(base_name(path))?;
    let mut directories = path.rsplit('/').skip(1);
    let role = directories.find_map(|directory| without_role_words(directory).0)?;
    Some((role, key(path, stem)))
}

/// Returns the extension of a file in lower case, if only a partner makes it one of test data.
pub(super) fn ambiguous_extension(path: &str) -> Option<String> {
    let extension = extension(base_name(path));
    let is_ambiguous = has(INPUT_EXTENSIONS, &extension) || has(ANSWER_EXTENSIONS, &extension);
    is_ambiguous.then_some(extension)
}

pub(super) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn extension(name: &str) -> String {
    let (_, extension) = name.rsplit_once('.').unwrap_or_default();
    extension.to_ascii_lowercase()
}

/// Returns the stem and the role of the extension, or `None` for sources, images and the like.
fn split_extension(name: &str) -> Option<(&str, Option<Role>)> {
    let text_stem = names::without_text_extension(name);
    let (stem, extension) = text_stem.rsplit_once('.').unwrap_or((text_stem, ""));
    let extension = extension.to_ascii_lowercase();
    let role = match names::role_of(&extension) {
        None if has(INPUT_EXTENSIONS, &extension) => Some(Role::Input),
        None if has(ANSWER_EXTENSIONS, &extension) => Some(Role::Answer),
        role => role,
    };
    let is_data = text_stem != name || names::is_digits(&extension);
    match role {
        Some(_) => Some((stem, role)),
        None => is_data.then_some((text_stem, None)),
    }
}

fn key(path: &str, stem: &str) -> String {
    let mut parts = Vec::from_iter(path.split('/'));
    parts.pop();
    let directories = parts.into_iter().map(|part| without_role_words(part).1);
    let mut parts = Vec::from_iter(directories.filter(|part| !part.is_empty()));
    parts.push(without_role_words(stem).1);
    parts.join("/")
}

/// Returns the first role that a word of `name` indicates, and the name without all such words.
fn without_role_words(name: &str) -> (Option<Role>, String) {
    let mut first = None;
    let mut rest = String::new();
    for piece in name.split_inclusive(|letter: char| !letter.is_alphabetic()) {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphabetic());
        let role = match word.to_ascii_lowercase().as_str() {
            "inp" => Some(Role::Input),
            "expected" => Some(Role::Answer),
            other => names::role_of(other),
        };
        first = first.or(role);
        rest += match role {
            Some(_) => piece[word.len()..].trim_matches(SEPARATORS),
            None => piece,
        };
    }
    (first, rest.trim_matches(SEPARATORS).to_owned())
}
