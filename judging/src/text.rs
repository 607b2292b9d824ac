//! Decodes text files in common encodings: UTF-8 with or without a byte-order mark, and UTF-16,
//! which Windows calls "Unicode".

use std::borrow::Cow;
use std::path::Path;
use std::{fmt, fs, io};

/// The detected encoding of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8, with or without a byte-order mark.
    Utf8,
    /// UTF-16 with a byte-order mark, which is not part of the text.
    Utf16,
}

/// The error for bytes that are neither UTF-8 nor UTF-16 with a byte-order mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidEncoding {
    /// The line of the first invalid byte, starting at 1.
    pub line: usize,
}

impl fmt::Display for InvalidEncoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "is not UTF-8 in line {}: save it as UTF-8", self.line)
    }
}

impl std::error::Error for InvalidEncoding {}

/// Reads a text file. A byte-order mark, if present, selects the encoding.
///
/// # Errors
/// Fails if the file cannot be read, or with [`InvalidEncoding`] as the cause if it cannot be
/// decoded.
pub fn read(path: &Path) -> io::Result<String> {
    match decode(&fs::read(path)?) {
        Ok((text, _)) => Ok(text),
        Err(error) => Err(io::Error::new(io::ErrorKind::InvalidData, error)),
    }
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
        && let Ok((text, _)) = decode(bytes)
    {
        return text.into_bytes().into();
    }
    strip_bom(bytes).into()
}

/// Returns whether the bytes begin with the byte-order mark of UTF-16.
#[must_use]
pub fn is_utf16(bytes: &[u8]) -> bool {
    matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..])
}

/// Decodes a text, removes its byte-order mark, and also returns the detected encoding.
///
/// # Errors
/// [`InvalidEncoding`] if the text is in another encoding.
pub fn decode(bytes: &[u8]) -> Result<(String, Encoding), InvalidEncoding> {
    let units = |order: fn([u8; 2]) -> u16| {
        let (pairs, rest) = bytes[2..].as_chunks();
        let units: Vec<u16> = pairs.iter().map(|pair| order(*pair)).collect();
        // An odd trailing byte is invalid, like a lone surrogate.
        let text = String::from_utf16(&units).ok().filter(|_| rest.is_empty());
        text.map(|text| (text, Encoding::Utf16))
            .ok_or(InvalidEncoding { line: 1 })
    };
    if bytes.starts_with(b"\xff\xfe") {
        return units(u16::from_le_bytes);
    }
    if bytes.starts_with(b"\xfe\xff") {
        return units(u16::from_be_bytes);
    }
    let text = strip_bom(bytes);
    match std::str::from_utf8(text) {
        Ok(text) => Ok((text.to_owned(), Encoding::Utf8)),
        Err(error) => {
            let before = &text[..error.valid_up_to()];
            let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
            Err(InvalidEncoding { line })
        }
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
            for (bytes, encoding) in [
                (text.clone().into_bytes(), Encoding::Utf8),
                (format!("\u{feff}{text}").into_bytes(), Encoding::Utf8),
                (utf16(&text, u16::to_le_bytes), Encoding::Utf16),
                (utf16(&text, u16::to_be_bytes), Encoding::Utf16),
            ] {
                prop_assert_eq!(decode(&bytes), Ok((text.clone(), encoding)));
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
    }
}
