//! Turns any text into file names that a package may have.

use std::collections::HashSet;

/// The number of characters that are kept from the end of a name.
const MAX_CHARS: usize = 120;

/// Returns `name` with `_` for each character that a file name may not have.
pub(crate) fn valid(name: &str) -> String {
    let excess = name.chars().count().saturating_sub(MAX_CHARS);
    let allowed = |it: char| it.is_ascii_alphanumeric() || ".-".contains(it);
    let letters = name.chars().skip(excess);
    let mut name: String = letters
        .map(|it| if allowed(it) { it } else { '_' })
        .collect();
    if name.is_empty() || name.starts_with(['.', '-']) {
        name.insert(0, '_');
    }
    name
}

/// The paths that are in use.
#[derive(Default)]
pub(super) struct Paths(HashSet<String>);

impl Paths {
    /// Returns a valid, unused path that resembles `path` and has its extension.
    pub(super) fn claim(&mut self, path: &str) -> String {
        let mut path = Vec::from_iter(path.split('/').map(valid)).join("/");
        while !self.0.insert(path.clone()) {
            let name = path.rfind('/').map_or(0, |slash| slash + 1);
            let end = path[name..].find('.').map_or(path.len(), |dot| name + dot);
            path.insert_str(end, &format!("_{}", self.0.len()));
        }
        path
    }
}
