//! Repairs comments that were saved in a code page, for compilers that refuse such a source.
//!
//! **Invariant:** code and literals keep their bytes, and every line keeps its number.

use super::entry::{length_until, literal_length};

/// Replaces the bytes beyond ASCII in the `//` and `/* */` comments of a source that is not UTF-8.
pub(super) fn repair(source: &mut [u8]) {
    if std::str::from_utf8(source).is_ok() {
        return;
    }
    let mut at = 0;
    while at < source.len() {
        let rest = &mut source[at..];
        let length = match *rest {
            [b'/', b'/', ..] => length_until(rest, b"\n", 2),
            [b'/', b'*', ..] => length_until(rest, b"*/", 2),
            [b'"', b'"', b'"', ..] => length_until(rest, b"\"\"\"", 3),
            [quote @ (b'"' | b'\''), ..] => literal_length(rest, quote),
            _ => 1,
        };
        if rest[0] == b'/' {
            replace_letters(&mut rest[..length]);
        }
        at += length;
    }
}

fn replace_letters(comment: &mut [u8]) {
    let mut follows_letter = false;
    for byte in comment {
        // In GBK and Shift JIS, a letter can end with a backslash, which would begin a `\u` escape.
        let is_part = !byte.is_ascii() || (follows_letter && *byte == b'\\');
        follows_letter = !byte.is_ascii();
        if is_part {
            *byte = b'?';
        }
    }
}

#[cfg(test)]
mod tests {
    fn check(source: &[u8], expected: &[u8]) {
        let mut source = source.to_vec();
        super::repair(&mut source);
        assert_eq!(source, expected);
    }

    #[test]
    fn non_utf8_bytes_are_replaced_only_in_comments() {
        check(
            b"a / b; // \xe4\n/* \x95\\u\n*/",
            b"a / b; // ?\n/* ??u\n*/",
        );
        check(b"f('\"', \"//\xe4\"); //\xe4", b"f('\"', \"//\xe4\"); //?");
        check(b"\"\"\"\n// \xe4\"\"\"", b"\"\"\"\n// \xe4\"\"\"");
        check("// ä".as_bytes(), "// ä".as_bytes());
    }
}
