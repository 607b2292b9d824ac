//! Compares an output with an answer token by token, and reports the first difference.

use std::fmt;

use super::decimal::Decimal;
use super::flags::{Flags, Tolerance};
use super::floats::{parse_float, scientific};
use crate::invisible::InvisibleChar;

/// The result of comparing an output with an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// The output is right.
    Accepted,
    /// The output is wrong, and this is the first difference.
    Rejected(Box<Difference>),
}

impl Comparison {
    /// Whether the output is right.
    #[must_use]
    pub fn is_accepted(&self) -> bool {
        matches!(self, Self::Accepted)
    }
}

/// The first difference between output and answer. Its text reveals the answer, so it must never be
/// shown to contestants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The kind of difference.
    pub kind: DifferenceKind,
    /// Line of the output, from 1.
    pub line: u64,
    /// Token of the output, from 1; for white space, the token after it.
    pub token: u64,
    /// Up to 64 bytes of the answer at that position, escaped. `None` at the end of the answer.
    pub expected: Option<String>,
    /// The output at that position. `None` at the end of the output.
    pub got: Option<String>,
    /// An invisible character that only the output has there.
    pub invisible_in_output: Option<InvisibleChar>,
    /// An invisible character that only the answer has there.
    pub invisible_in_answer: Option<InvisibleChar>,
}

/// The way in which an output differs from the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DifferenceKind {
    /// The tokens are different text.
    Text,
    /// The answer has a number, the output something else.
    NotANumber,
    /// The numbers are further apart than the tolerances.
    Number,
    /// The output ends before the answer.
    Missing,
    /// The output continues after the end of the answer.
    Extra,
    /// The white space is different, with `space_change_sensitive`.
    Space,
    /// The number of line breaks before the token is different, with `line_sensitive`.
    Lines {
        /// The number in the answer.
        expected: u64,
        /// The number in the output.
        got: u64,
    },
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let expected = self.expected.as_deref().unwrap_or("the end");
        let got = self.got.as_deref().unwrap_or("the end");
        write!(f, "line {}, token {}: ", self.line, self.token)?;
        match self.kind {
            DifferenceKind::Text => write!(f, "expected \"{expected}\", got \"{got}\""),
            DifferenceKind::NotANumber => {
                write!(f, "expected the number \"{expected}\", got \"{got}\"")
            }
            DifferenceKind::Number => write!(
                f,
                "expected \"{expected}\", got \"{got}\", which is outside the tolerance"
            ),
            DifferenceKind::Missing => {
                write!(f, "expected \"{expected}\", got the end of the output")
            }
            DifferenceKind::Extra => write!(f, "expected the end of the output, got \"{got}\""),
            DifferenceKind::Space => {
                write!(f, "expected the white space \"{expected}\", got \"{got}\"")
            }
            DifferenceKind::Lines {
                expected: wanted,
                got: found,
            } => write!(
                f,
                "the number of line breaks before \"{got}\" is {found} instead of {wanted}"
            ),
        }?;
        if let Some(character) = self.invisible_in_output {
            write!(f, "; the output has {character} there")?;
        }
        if let Some(character) = self.invisible_in_answer {
            write!(f, "; the answer file has {character} there")?;
        }
        Ok(())
    }
}

/// Compares the output of a submission with the answer file. [`Flags::preset`] is not applied.
#[must_use]
pub fn compare(output: &[u8], answer: &[u8], flags: &Flags) -> Comparison {
    // Equal bytes are equal tokens and equal white space, whatever the flags.
    let same = common_prefix(output, answer);
    if same == output.len() && same == answer.len() {
        return Comparison::Accepted;
    }
    // Skip the common prefix, up to the end of its last complete token.
    let mut start = output[..same]
        .iter()
        .rposition(|&byte| is_space(byte))
        .unwrap_or(0);
    // A difference reports all line breaks between two tokens.
    while flags.line_sensitive && start > 0 && is_space(output[start - 1]) {
        start -= 1;
    }
    let mut mine = Cursor::at(output, start);
    let mut theirs = Cursor::at(answer, start);
    loop {
        let space = mine.space();
        let expected_space = theirs.space();
        if flags.space_change_sensitive && space != expected_space {
            return reject(DifferenceKind::Space, &mine, space, expected_space);
        }
        let got = mine.token();
        let expected = theirs.token();
        let kind = match (got.is_empty(), expected.is_empty()) {
            (true, true) => return Comparison::Accepted,
            (true, false) => DifferenceKind::Missing,
            (false, true) => DifferenceKind::Extra,
            (false, false)
                if flags.line_sensitive && newlines(space) != newlines(expected_space) =>
            {
                DifferenceKind::Lines {
                    expected: newlines(expected_space),
                    got: newlines(space),
                }
            }
            (false, false) if got == expected => continue,
            (false, false) => match token_difference(got, expected, flags) {
                None => continue,
                Some(kind) => kind,
            },
        };
        return reject(kind, &mine, got, expected);
    }
}

/// Returns how two unequal tokens differ under these flags, or `None` if they match.
fn token_difference(got: &[u8], expected: &[u8], flags: &Flags) -> Option<DifferenceKind> {
    if flags.compares_numbers()
        && let Some(answer) = parse_float(expected)
    {
        return match parse_float(got) {
            None => Some(DifferenceKind::NotANumber),
            Some(output) if numbers_match((output, got), (answer, expected), flags) => None,
            Some(_) => Some(DifferenceKind::Number),
        };
    }
    let equal = !flags.case_sensitive && got.eq_ignore_ascii_case(expected);
    (!equal).then_some(DifferenceKind::Text)
}

/// Returns whether the number `s` is within one of the tolerances of `a`. Each is given with its
/// original text.
fn numbers_match(s: (f64, &[u8]), a: (f64, &[u8]), flags: &Flags) -> bool {
    if s.0 == a.0 && s.0.is_infinite() {
        return huge_numbers_match(s.1, a.1, flags);
    }
    let within = |tolerance: &Tolerance, relative: bool| {
        let bound = if relative {
            tolerance.value * a.0.abs()
        } else {
            tolerance.value
        };
        let distance = (s.0 - a.0).abs();
        // This bounds the combined rounding error of `s`, `a` and `bound`. Beyond it, the
        // floating-point comparison is reliable.
        let doubt = (s.0.abs() + a.0.abs() + bound) * (4.0 * f64::EPSILON) + f64::MIN_POSITIVE;
        if !distance.is_finite() || !bound.is_finite() {
            return false;
        }
        if (distance - bound).abs() > doubt {
            return distance < bound;
        }
        exactly_within(s.1, a.1, tolerance, relative).unwrap_or(distance <= bound)
    };
    flags
        .absolute
        .as_ref()
        .is_some_and(|tolerance| within(tolerance, false))
        || flags
            .relative
            .as_ref()
            .is_some_and(|tolerance| within(tolerance, true))
}

/// Compares two numbers of the same sign that overflow an `f64`, by their leading digits. An
/// absolute tolerance does not reach those.
fn huge_numbers_match(s: &[u8], a: &[u8], flags: &Flags) -> bool {
    let Some(((s, s_exponent), (a, a_exponent))) = scientific(s).zip(scientific(a)) else {
        return false;
    };
    let shift = (s_exponent - a_exponent).clamp(-400, 400) as i32;
    let relative = flags.relative.as_ref().map_or(0.0, Tolerance::value);
    (s * 10_f64.powi(shift) - a).abs() <= relative * a
}

/// 2^-64. A smaller relative difference is lost in a `long double`, which the reference
/// implementations use.
const LONG_DOUBLE_EPSILON: &[u8] = b"5.421010862427522e-20";

fn exactly_within(s: &[u8], a: &[u8], tolerance: &Tolerance, relative: bool) -> Option<bool> {
    let answer = Decimal::parse(a)?;
    let distance = Decimal::parse(s)?.distance(&answer)?;
    let tolerance = Decimal::parse(tolerance.spelling.as_bytes())?;
    let bound = if relative {
        tolerance.magnitude_times(&answer)
    } else {
        tolerance
    };
    let unseen = Decimal::parse(LONG_DOUBLE_EPSILON)?.magnitude_times(&answer);
    Some(distance.at_most(&bound)? || distance.at_most(&unseen)?)
}

/// White space of the format: space, form feed, line feed, carriage return, horizontal and vertical
/// tab.
pub(super) fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | 0x09..=0x0d)
}

/// The largest count that fits into a `u8`. Summing bytes lets the CPU add many in parallel.
pub(super) const CHUNK_BYTES: usize = 255;

/// Counts the line feeds.
pub(super) fn newlines(bytes: &[u8]) -> u64 {
    let parts = bytes.chunks(CHUNK_BYTES);
    let counts = parts.map(|part| part.iter().map(|byte| u8::from(*byte == b'\n')).sum::<u8>());
    counts.map(u64::from).sum()
}

/// Returns the length of the common prefix.
pub(super) fn common_prefix(a: &[u8], b: &[u8]) -> usize {
    const BLOCK: usize = 4096;
    let len = a.len().min(b.len());
    let mut at = 0;
    while at < len {
        let end = len.min(at + BLOCK);
        if a[at..end] != b[at..end] {
            let inside = a[at..end]
                .iter()
                .zip(&b[at..end])
                .take_while(|(x, y)| x == y);
            return at + inside.count();
        }
        at = end;
    }
    len
}

/// A reader of alternating white space and tokens.
struct Cursor<'a> {
    bytes: &'a [u8],
    at: usize,
    /// Where the last piece began.
    piece: usize,
}

impl<'a> Cursor<'a> {
    fn at(bytes: &'a [u8], at: usize) -> Self {
        Self {
            bytes,
            at,
            piece: at,
        }
    }

    /// The white space up to the next token; empty where there is none.
    fn space(&mut self) -> &'a [u8] {
        self.take(|byte| !is_space(byte))
    }

    /// The token up to the next white space; empty at the end.
    fn token(&mut self) -> &'a [u8] {
        self.take(is_space)
    }

    fn take(&mut self, ends: impl Fn(u8) -> bool) -> &'a [u8] {
        self.piece = self.at;
        let rest = &self.bytes[self.at..];
        let len = rest
            .iter()
            .position(|&byte| ends(byte))
            .unwrap_or(rest.len());
        self.at += len;
        &rest[..len]
    }
}

#[cold]
fn reject(kind: DifferenceKind, output: &Cursor<'_>, got: &[u8], expected: &[u8]) -> Comparison {
    let before = &output.bytes[..output.piece];
    let tokens = before
        .split(|&byte| is_space(byte))
        .filter(|token| !token.is_empty())
        .count();
    let shown =
        |bytes: &[u8]| (kind == DifferenceKind::Space || !bytes.is_empty()).then(|| excerpt(bytes));
    Comparison::Rejected(Box::new(Difference {
        kind,
        line: newlines(before) + 1,
        token: tokens as u64 + 1,
        expected: shown(expected),
        got: shown(got),
        invisible_in_output: InvisibleChar::find_first_not_in(got, expected),
        invisible_in_answer: InvisibleChar::find_first_not_in(expected, got),
    }))
}

/// Returns the beginning of `bytes` as text, cut after 64 bytes with `...`. Invisible characters
/// and bytes that are not UTF-8 are escaped, as in `\n` or `\x07`.
pub(super) fn excerpt(bytes: &[u8]) -> String {
    const CAP: usize = 64;
    // A character that begins before the cut is shown whole.
    let after = bytes.iter().skip(CAP).take(3);
    let continuation = after.take_while(|byte| (0x80..0xc0).contains(*byte));
    let end = bytes.len().min(CAP) + continuation.count();
    let mut text = String::new();
    for chunk in bytes[..end].utf8_chunks() {
        for letter in chunk.valid().chars() {
            if letter.is_ascii() || InvisibleChar::of(letter).is_some() {
                let mut buffer = [0; 4];
                let encoded = letter.encode_utf8(&mut buffer).as_bytes();
                text.extend(encoded.escape_ascii().map(char::from));
            } else {
                text.push(letter);
            }
        }
        text.extend(chunk.invalid().escape_ascii().map(char::from));
    }
    if bytes.len() > end {
        text.push_str("...");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::excerpt;

    #[test]
    fn excerpts_show_utf8_as_text() {
        assert_eq!(excerpt("Да 正确\n".as_bytes()), r"Да 正确\n");
        assert_eq!(excerpt(b"\xc4\xe0\x07"), r"\xc4\xe0\x07");
        assert_eq!(
            excerpt("1\u{a0}2\u{202e}".as_bytes()),
            r"1\xc2\xa02\xe2\x80\xae"
        );
        assert_eq!(excerpt("正".repeat(30).as_bytes()), "正".repeat(22) + "...");
    }
}
