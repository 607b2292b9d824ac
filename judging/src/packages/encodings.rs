//! Warns about test data that programs do not read as its author sees it. The data is never
//! converted: a byte-order mark becomes part of the first word, and a carriage return part of each
//! line.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use super::lint_rules::LintRule;
use super::package::Testcase;
use super::tree::PackageTree;

/// The number of bytes that are read at a time. A NUL among the first ones marks a binary file.
const PIECE_BYTES: u64 = 64 << 10;
/// The number of bytes of each file that are checked for UTF-8.
const SEARCHED_BYTES: u64 = 16 << 20;

/// Warns about byte-order marks, Windows line endings and text that is not UTF-8.
pub(super) fn warn(tree: &PackageTree, testcases: &[Testcase]) {
    let mut from_windows = Vec::new();
    let mut not_utf8 = Vec::new();
    let mut piece = Vec::with_capacity(PIECE_BYTES as usize);
    let files = testcases
        .iter()
        .flat_map(|testcase| [(&testcase.input, true), (&testcase.answer, false)]);
    for (path, is_input) in files {
        // Devices and unreadable files are reported elsewhere.
        let Ok(file) = File::open(path) else { continue };
        piece.clear();
        if (&file).take(PIECE_BYTES).read_to_end(&mut piece).is_err() {
            continue;
        }
        let shown = path.strip_prefix(tree.root()).unwrap_or(path);
        match piece[..] {
            [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => {
                tree.warn(
                    shown,
                    LintRule::Encoding,
                    "is UTF-16: programs cannot read it",
                );
                continue;
            }
            [0xef, 0xbb, 0xbf, ..] => tree.warn(
                shown,
                LintRule::ByteOrderMark,
                "begins with a byte-order mark, which programs read as a part of the first word",
            ),
            _ if is_input && has_crlf(&piece) => from_windows.push(shown),
            _ => {}
        }
        let rest = file.take(SEARCHED_BYTES - PIECE_BYTES);
        if !piece.contains(&0) && is_utf8(&mut piece, rest).is_ok_and(|is_utf8| !is_utf8) {
            not_utf8.push(shown);
        }
    }
    let what = "has Windows line endings, which programs read as a part of each line";
    warn_of_first(tree, &from_windows, LintRule::LineEndings, what, "inputs");
    let what = "is not UTF-8, so its letters differ from those of programs; save it as UTF-8";
    warn_of_first(tree, &not_utf8, LintRule::Encoding, what, "files");
}

/// A file has the same line endings throughout, so its start is enough.
fn has_crlf(piece: &[u8]) -> bool {
    let start = &piece[..piece.len().min(4096)];
    start.windows(2).any(|pair| pair == b"\r\n")
}

/// Checks the bytes in `piece` and then those of `rest`. `piece` serves as the buffer.
fn is_utf8(piece: &mut Vec<u8>, mut rest: io::Take<impl Read>) -> io::Result<bool> {
    loop {
        let checked = match std::str::from_utf8(piece) {
            Ok(text) => text.len(),
            // The next piece may have the rest of the last character.
            Err(error) if error.error_len().is_none() => error.valid_up_to(),
            Err(_) => return Ok(false),
        };
        piece.drain(..checked);
        if rest.by_ref().take(PIECE_BYTES).read_to_end(piece)? == 0 {
            return Ok(piece.is_empty() || rest.limit() == 0);
        }
    }
}

fn warn_of_first(tree: &PackageTree, paths: &[&Path], rule: LintRule, what: &str, noun: &str) {
    match paths {
        [] => {}
        [only] => tree.warn(only, rule, what),
        [first, others @ ..] => {
            let count = others.len();
            tree.warn(
                first,
                rule,
                format!("{what}; other {noun} affected: {count}"),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    /// Returns the warnings about a package with this answer, and checks that it keeps its bytes.
    fn warnings(answer: &[u8]) -> String {
        let dir = tempfile::tempdir().unwrap();
        let secret = dir.path().join("data/secret");
        fs::create_dir_all(&secret).unwrap();
        fs::write(secret.join("1.in"), "1\n").unwrap();
        fs::write(secret.join("1.ans"), answer).unwrap();
        let package = crate::packages::load(dir.path()).unwrap();
        assert_eq!(fs::read(&package.testcases[0].answer).unwrap(), answer);
        let own = package.warnings.iter();
        let own = own.filter(|warning| warning.path.ends_with("1.ans"));
        own.map(|warning| warning.message.as_str()).collect()
    }

    #[test]
    fn non_utf8_answers_give_a_warning() {
        let late = [&b"1\n".repeat(100_000)[..], b"m\xf6glich\n"].concat();
        for answer in [&b"\xc4\xe0\r\n"[..], b"men\xfc", &late] {
            assert!(warnings(answer).starts_with("is not UTF-8"));
        }
    }

    #[test]
    fn utf8_and_binary_answers_get_no_warning() {
        let across_pieces = "正确\n".repeat(100_000);
        for answer in [across_pieces.as_bytes(), b"", b"\x89PNG\0\xff"] {
            assert_eq!(warnings(answer), "");
        }
    }
}
