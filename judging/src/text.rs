//! Turns bytes into text. A byte-order mark selects UTF-8 or UTF-16, which Windows calls "Unicode".
//! Bytes without one are UTF-8.
//!
//! **Invariant**: No code page is guessed, but a user may name one.

use std::borrow::Cow;
use std::path::Path;
use std::str::FromStr;
use std::{fmt, fs, io};

use encoding_rs::{Encoding, UTF_8};

/// The error for bytes that are neither UTF-8 nor UTF-16 with a byte-order mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidEncoding {
    /// The line of the first letter that is lost, starting at 1.
    pub line: usize,
}

impl fmt::Display for InvalidEncoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "is not UTF-8 in line {}: save it as UTF-8", self.line)
    }
}

impl std::error::Error for InvalidEncoding {}

/// The encoding of a file without a byte-order mark. The default is UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TextEncoding(&'static Encoding);

impl Default for TextEncoding {
    fn default() -> Self {
        Self(UTF_8)
    }
}

/// Takes the labels of the WHATWG Encoding Standard.
impl FromStr for TextEncoding {
    type Err = String;

    fn from_str(label: &str) -> Result<Self, String> {
        let known = Encoding::for_label_no_replacement(label.as_bytes());
        known.map(Self).ok_or_else(|| {
            "unknown encoding; use a name that browsers know, such as windows-1252, windows-1251, \
             gbk or shift_jis"
                .to_owned()
        })
    }
}

impl fmt::Display for TextEncoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.name())
    }
}

impl TextEncoding {
    /// Like [`decode_lossy`], for this encoding.
    #[must_use]
    pub fn decode_lossy(self, bytes: &[u8]) -> (String, Option<InvalidEncoding>) {
        let (text, _, has_errors) = self.0.decode(bytes);
        let error = has_errors.then(|| {
            let before = text.split(char::REPLACEMENT_CHARACTER).next();
            let line = 1 + before.unwrap_or_default().matches('\n').count();
            InvalidEncoding { line }
        });
        (text.into_owned(), error)
    }
}

/// Reads a text file. A byte-order mark, if present, selects the encoding.
///
/// # Errors
/// Fails if the file cannot be read, or with [`InvalidEncoding`] as the cause if it cannot be
/// decoded.
pub fn read(path: &Path) -> io::Result<String> {
    decode(&fs::read(path)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Removes the UTF-8 byte-order mark that Windows editors add. JSON does not allow one.
#[must_use]
pub fn strip_bom(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes)
}

/// Converts a source with a byte-order mark to plain UTF-8. Many compilers treat the mark as part
/// of the program, and none reads UTF-16.
#[must_use]
pub fn to_compiler_encoding(source: Vec<u8>) -> Vec<u8> {
    match as_utf8(&source) {
        Cow::Borrowed(rest) if rest.len() == source.len() => source,
        converted => converted.into_owned(),
    }
}

/// Converts UTF-16 to UTF-8, and removes a byte-order mark. Any other bytes stay as they are.
#[must_use]
pub fn as_utf8(bytes: &[u8]) -> Cow<'_, [u8]> {
    if is_utf16(bytes)
        && let Ok(text) = decode(bytes)
    {
        return text.into_bytes().into();
    }
    strip_bom(bytes).into()
}

/// Returns whether the bytes begin with the byte-order mark of UTF-16.
#[must_use]
pub fn is_utf16(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some_and(|(encoding, _)| encoding != UTF_8)
}

/// Returns the text of a file, without its byte-order mark.
///
/// # Errors
/// [`InvalidEncoding`] if the file is in another encoding.
pub fn decode(bytes: &[u8]) -> Result<String, InvalidEncoding> {
    match decode_lossy(bytes) {
        (text, None) => Ok(text),
        (_, Some(error)) => Err(error),
    }
}

/// Like [`decode`], but replaces invalid bytes by U+FFFD, and returns the error beside the text.
/// This is for what cannot be refused: stored files, sources, and the start of a longer file.
#[must_use]
pub fn decode_lossy(bytes: &[u8]) -> (String, Option<InvalidEncoding>) {
    TextEncoding::default().decode_lossy(bytes)
}

/// Checks a statement or settings for NUL bytes. UTF-16 without a byte-order mark has them, and can
/// be valid UTF-8.
///
/// # Errors
/// A message with the line and the remedy, to follow the name of the file.
pub fn check_no_nul(text: &str) -> Result<(), String> {
    match text.lines().position(|line| line.contains('\0')) {
        Some(index) => Err(format!(
            "has NUL bytes in line {}: save it as UTF-8, without them",
            index + 1
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn utf16(text: &str, order: fn(u16) -> [u8; 2]) -> Vec<u8> {
        let units = std::iter::once(0xfeff).chain(text.encode_utf16());
        units.flat_map(order).collect()
    }

    proptest! {
        #[test]
        fn text_is_decoded_from_utf8_and_utf16_with_or_without_bom(text in "[^\u{feff}]{0,20}") {
            for bytes in [
                text.clone().into_bytes(),
                format!("\u{feff}{text}").into_bytes(),
                utf16(&text, u16::to_le_bytes),
                utf16(&text, u16::to_be_bytes),
            ] {
                prop_assert_eq!(decode(&bytes), Ok(text.clone()));
                prop_assert_eq!(to_compiler_encoding(bytes), text.clone().into_bytes());
            }
        }

        #[test]
        fn arbitrary_bytes_never_panic_the_decoder(bytes: Vec<u8>) {
            let _ = decode(&bytes);
        }
    }

    #[test]
    fn files_are_decoded_by_their_bom_or_refused_with_advice() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        fs::write(&path, utf16("a = 'ä'\r\n", u16::to_le_bytes)).unwrap();
        assert_eq!(read(&path).unwrap(), "a = 'ä'\r\n");
        fs::write(&path, b"a = '\xe4'").unwrap();
        let refused = read(&path).unwrap_err().to_string();
        assert_eq!(refused, "is not UTF-8 in line 1: save it as UTF-8");
    }

    #[test]
    fn invalid_encoding_is_reported_with_its_line() {
        assert_eq!(
            decode(b"a\nb\nM\xfcller\n"),
            Err(InvalidEncoding { line: 3 })
        );
        assert_eq!(decode(b"\xff\xfea"), Err(InvalidEncoding { line: 1 }));
        let lone_surrogate = b"\xff\xfea\0\n\0\0\xd8b\0";
        assert_eq!(decode(lone_surrogate), Err(InvalidEncoding { line: 2 }));
    }

    #[test]
    fn lossy_text_keeps_the_valid_letters() {
        let (text, error) = decode_lossy(b"\xef\xbb\xbf\xc3\xa4\nM\xfcller");
        assert_eq!(text, "ä\nM\u{fffd}ller");
        assert_eq!(error, Some(InvalidEncoding { line: 2 }));
    }
}
