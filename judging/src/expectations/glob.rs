//! Glob patterns of `submissions.yaml` (2025-09, "Glob patterns"). Only `*` within a name and
//! `{a,b}` for alternatives are supported.

use bincode::{Decode, Encode};

/// The maximum number of alternatives that a pattern may expand to. No handwritten pattern has
/// more.
const MAX_ALTERNATIVES: usize = 256;
/// The maximum size of all texts that expanding a pattern makes. Each pair of braces copies it.
const MAX_EXPANDED_BYTES: usize = 1 << 20;

/// A pattern for paths. It matches a path itself and everything below a directory it matches.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Glob {
    text: String,
    alternatives: Vec<String>,
}

impl Glob {
    /// Parses a pattern. Returns `None` if a brace is not closed or there are too many
    /// alternatives.
    #[must_use]
    pub fn new(text: &str) -> Option<Self> {
        let alternatives = expand(text.trim_matches('/'))?;
        Some(Self {
            text: text.to_owned(),
            alternatives,
        })
    }

    /// The pattern as it was written.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the number of patterns without braces that it stands for.
    pub(crate) fn pattern_count(&self) -> usize {
        self.alternatives.len()
    }

    /// Returns whether the pattern is a literal name without wildcards or braces.
    #[must_use]
    pub fn is_literal(&self) -> bool {
        !self.text.contains(['*', '{'])
    }

    /// Whether it matches `path` or a directory above it.
    #[must_use]
    pub fn matches_path_or_ancestor(&self, path: &str) -> bool {
        let parts: Vec<&str> = path.split('/').collect();
        (1..=parts.len()).any(|depth| self.matches_parts(&parts[..depth]))
    }

    /// Whether it matches `path` itself.
    #[must_use]
    pub fn matches(&self, path: &str) -> bool {
        self.matches_parts(&path.split('/').collect::<Vec<_>>())
    }

    fn matches_parts(&self, path: &[&str]) -> bool {
        self.alternatives.iter().any(|alternative| {
            let mut patterns = alternative.split('/');
            let mut names = path.iter();
            loop {
                match (patterns.next(), names.next()) {
                    (Some(pattern), Some(name)) if matches_name(pattern, name) => {}
                    (None, None) => return true,
                    _ => return false,
                }
            }
        })
    }
}

/// Returns the patterns without braces that `text` stands for.
fn expand(text: &str) -> Option<Vec<String>> {
    let mut found = Vec::new();
    let mut pending = vec![text.to_owned()];
    let mut bytes_left = MAX_EXPANDED_BYTES;
    while let Some(text) = pending.pop() {
        let Some((before, after)) = text.split_once('{') else {
            found.push(text);
            continue;
        };
        let (alternatives, rest) = closing(after)?;
        if found.len() + pending.len() + alternatives.len() > MAX_ALTERNATIVES {
            return None;
        }
        for alternative in alternatives.into_iter().rev() {
            let parts = [before, alternative, rest];
            bytes_left = bytes_left.checked_sub(parts.map(str::len).iter().sum())?;
            pending.push(parts.concat());
        }
    }
    Some(found)
}

/// Returns the alternatives up to the closing brace, and the text after it.
fn closing(text: &str) -> Option<(Vec<&str>, &str)> {
    let mut depth = 0;
    let mut begin = 0;
    let mut alternatives = Vec::new();
    for (at, letter) in text.char_indices() {
        match letter {
            '{' => depth += 1,
            '}' if depth == 0 => {
                alternatives.push(&text[begin..at]);
                return Some((alternatives, &text[at + 1..]));
            }
            '}' => depth -= 1,
            ',' if depth == 0 && alternatives.len() == MAX_ALTERNATIVES => return None,
            ',' if depth == 0 => {
                alternatives.push(&text[begin..at]);
                begin = at + 1;
            }
            _ => {}
        }
    }
    None
}

/// Matches one path component, where `*` matches any characters. Each star takes time linear in the
/// name.
fn matches_name(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let first = parts.next().unwrap_or_default();
    let Some(mut rest) = name.strip_prefix(first) else {
        return false;
    };
    let mut parts = parts.peekable();
    if parts.peek().is_none() {
        return rest.is_empty();
    }
    while let Some(part) = parts.next() {
        if parts.peek().is_none() {
            return rest.ends_with(part);
        }
        let Some(at) = rest.find(part) else {
            return false;
        };
        rest = &rest[at + part.len()..];
    }
    true
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn stars_stay_within_a_name_and_braces_are_alternatives() {
        for (pattern, path, expected) in [
            ("accepted", "accepted/a.py", true),
            ("accepted/*", "accepted/a.py", true),
            ("accepted/", "accepted/a.py", true),
            ("accepted/*", "accepted/dir/a.py", true),
            ("*.py", "accepted/a.py", false),
            ("*/*.py", "accepted/a.py", true),
            ("*/a*b*.py", "x/aXbY.py", true),
            ("*/a*b*.py", "x/ab.py", true),
            ("*/a*b", "x/abab", true),
            ("*/a*b", "x/aba", false),
            ("mixed/{simple,complex}.py", "mixed/complex.py", true),
            ("mixed/author.{py,cpp}", "mixed/author.java", false),
            ("{a,b{c,d}}/x", "bd/x", true),
            ("{a,b{c,d}}/x", "b/x", false),
            ("secret/*-easy", "secret/01-easy", true),
            ("secret/group1", "secret/group1/03", true),
            ("secret/group1", "secret/group10/03", false),
            ("**", "a", true),
            ("**/c", "a/b/c", false),
            ("[ab]", "a", false),
            ("", "a", false),
        ] {
            assert_eq!(
                Glob::new(pattern).unwrap().matches_path_or_ancestor(path),
                expected,
                "{pattern} {path}"
            );
        }
        assert!(Glob::new("a{b").is_none());
        assert!(Glob::new(&"{a,b}".repeat(9)).is_none());
        assert!(Glob::new("secret/1").unwrap().is_literal());
    }

    proptest! {
        #[test]
        fn no_pattern_makes_it_panic(pattern in "[a*/{},]{0,40}", path in "[a/*]{0,20}") {
            if let Some(glob) = Glob::new(&pattern) {
                let _ = glob.matches_path_or_ancestor(&path);
            }
        }
    }

    #[test]
    fn braces_with_one_alternative_cannot_multiply_the_work() {
        let nested = "{".repeat(100_000) + &"}".repeat(100_000);
        for pattern in ["{a}".repeat(100_000), nested] {
            assert!(Glob::new(&pattern).is_none());
        }
        assert_eq!(Glob::new(&"{a,b}".repeat(8)).unwrap().pattern_count(), 256);
        assert_eq!(expand("{a,{b,c}}{d}").unwrap(), ["ad", "bd", "cd"]);
    }
}
