//! Names characters that editors and terminals do not show, so that a wrong answer that looks right
//! can be explained.

use std::fmt;

use crate::text::is_utf16;

/// How much of a text is searched, in bytes.
pub const MAX_SEARCHED_BYTES: usize = 64 << 10;

/// A character that cannot be seen, or that looks like a space without being one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvisibleChar {
    character: char,
    name: &'static str,
}

impl InvisibleChar {
    /// Returns `None` for a character that is visible, or ordinary white space.
    pub(crate) fn of(character: char) -> Option<Self> {
        let name = match character {
            '\u{feff}' => "a byte order mark",
            '\0' => "a NUL character",
            '\u{1b}' => "a terminal escape character",
            '\u{a0}' | '\u{2007}' | '\u{202f}' => "a no-break space",
            '\u{ad}' => "a soft hyphen",
            '\u{200b}'..='\u{200d}' | '\u{2060}' => "a zero-width character",
            '\u{61c}'
            | '\u{200e}'
            | '\u{200f}'
            | '\u{202a}'..='\u{202e}'
            | '\u{2066}'..='\u{2069}' => "a text direction mark",
            '\t'..='\r' | ' ' => return None,
            other if other.is_control() => "a control character",
            other if other.is_whitespace() => "a space that is not ASCII",
            _ => return None,
        };
        Some(Self { character, name })
    }

    /// Returns the first invisible character near the start of `text` that `other` does not have.
    #[must_use]
    pub fn find_first_not_in(text: &[u8], other: &[u8]) -> Option<Self> {
        if is_utf16(text) && !is_utf16(other) {
            return Some(Self {
                character: '\u{feff}',
                name: "a UTF-16 byte order mark",
            });
        }
        let mut shared: Vec<char> = all_in(other).map(|it| it.character).collect();
        shared.sort_unstable();
        all_in(text).find(|it| shared.binary_search(&it.character).is_err())
    }
}

fn all_in(text: &[u8]) -> impl Iterator<Item = InvisibleChar> {
    let chunks = text[..text.len().min(MAX_SEARCHED_BYTES)].utf8_chunks();
    chunks.flat_map(|chunk| chunk.valid().chars().filter_map(InvisibleChar::of))
}

impl fmt::Display for InvisibleChar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (U+{:04X})", self.name, u32::from(self.character))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &[u8], other: &[u8], expected: Option<&str>) {
        let found = InvisibleChar::find_first_not_in(text, other).map(|it| it.to_string());
        assert_eq!(found.as_deref(), expected, "{text:?}");
    }

    #[test]
    fn invisible_characters_are_named() {
        check(b"\xef\xbb\xbf3", b"3", Some("a byte order mark (U+FEFF)"));
        check(
            b"\xff\xfe3\0",
            b"3",
            Some("a UTF-16 byte order mark (U+FEFF)"),
        );
        check(b"\xe4 ab\0", b"ab", Some("a NUL character (U+0000)"));
        check(
            "1\u{a0}2".as_bytes(),
            b"1 2",
            Some("a no-break space (U+00A0)"),
        );
    }

    #[test]
    fn visible_characters_and_those_in_both_texts_are_not_reported() {
        check("größe\t1\r\n".as_bytes(), b"2", None);
        check(b"\xef\xbb\xbf3", b"\xef\xbb\xbf4", None);
    }
}
