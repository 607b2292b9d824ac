//! Compares an output with an answer line by line, for display. Lines are paired by their number,
//! because a missing or extra line in an output is a mistake and not an edit.

use serde::{Deserialize, Serialize};

/// The maximum number of differing lines in a diff.
const MAX_LINES: usize = 100;
/// How many bytes of a line are shown before and from its first difference.
const CONTEXT_BYTES: usize = 100;

/// The beginning of a text.
#[derive(Clone, Copy, Debug)]
pub struct TextPrefix<'a> {
    /// The known bytes.
    pub content: &'a [u8],
    /// Whether more follows.
    pub is_cut: bool,
}

/// The lines in which an output differs from the answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct Diff {
    /// At most 100.
    pub lines: Vec<DifferingLine>,
    /// False if more lines differ, or if only the beginning could be compared.
    pub complete: bool,
}

/// A line that differs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DifferingLine {
    /// Its number, from 1.
    pub line: usize,
    /// The position of the first differing byte, from 1.
    pub column: usize,
    /// The line of the answer, shortened around the difference. Null if the answer has ended.
    pub expected: Option<String>,
    /// The line of the output, likewise.
    pub actual: Option<String>,
}

/// What is known about one line of a text.
#[derive(Clone, Copy, PartialEq)]
enum Line<'a> {
    Whole(&'a [u8]),
    /// The line at which the text was cut.
    Partial(&'a [u8]),
    Missing,
}

impl<'a> Line<'a> {
    fn bytes(self) -> Option<&'a [u8]> {
        match self {
            Self::Whole(bytes) | Self::Partial(bytes) => Some(bytes),
            Self::Missing => None,
        }
    }

    /// Whether the line is unknown from this position on.
    fn is_unknown_at(self, position: usize) -> bool {
        matches!(self, Self::Partial(bytes) if position >= bytes.len())
    }
}

/// Returns the lines of a text, and then [`Line::Missing`] forever.
fn lines(text: TextPrefix<'_>) -> impl Iterator<Item = Line<'_>> {
    let content = match text.is_cut {
        true => text.content,
        false => text.content.trim_ascii_end(),
    };
    let mut parts = content.split(|byte| *byte == b'\n').peekable();
    std::iter::repeat_with(move || match parts.next() {
        Some(part) if text.is_cut && parts.peek().is_none() => Line::Partial(part.trim_ascii_end()),
        Some(part) if !content.is_empty() => Line::Whole(part.trim_ascii_end()),
        _ => Line::Missing,
    })
}

/// Compares two texts, ignoring white space at the end of each line and of the text.
#[must_use]
pub fn diff(answer: TextPrefix<'_>, output: TextPrefix<'_>) -> Diff {
    let mut found = Vec::new();
    for (index, (expected, actual)) in lines(answer).zip(lines(output)).enumerate() {
        let [one, other] = [expected, actual].map(|it| it.bytes().unwrap_or_default());
        let same = one.iter().zip(other).take_while(|(a, b)| a == b).count();
        if expected != actual && !expected.is_unknown_at(same) && !actual.is_unknown_at(same) {
            if found.len() == MAX_LINES {
                break;
            }
            found.push(DifferingLine {
                line: index + 1,
                column: same + 1,
                expected: expected.bytes().map(|it| around(it, same)),
                actual: actual.bytes().map(|it| around(it, same)),
            });
        }
        match (expected, actual) {
            (Line::Missing, Line::Missing) => {
                return Diff {
                    lines: found,
                    complete: true,
                };
            }
            (Line::Partial(_), _) | (_, Line::Partial(_)) => break,
            _ => {}
        }
    }
    Diff {
        lines: found,
        complete: false,
    }
}

/// Returns the part of a line around `position`.
fn around(line: &[u8], position: usize) -> String {
    let is_inside_character = |at: usize| line.get(at).is_some_and(|byte| byte & 0xc0 == 0x80);
    // A character has at most four bytes.
    let boundary = |at: usize| {
        (at..at + 4)
            .find(|it| !is_inside_character(*it))
            .unwrap_or(at)
    };
    let from = match position.saturating_sub(CONTEXT_BYTES) {
        0 => 0,
        from => boundary(from),
    };
    let to = boundary(position + CONTEXT_BYTES).min(line.len());
    let mark = |is_shortened| if is_shortened { "…" } else { "" };
    let text = String::from_utf8_lossy(&line[from..to]);
    [mark(from > 0), &text, mark(to < line.len())].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// A text that ends with `…` was cut there.
    fn of(answer: &str, output: &str) -> Diff {
        let [answer, output] = [answer, output].map(|text| TextPrefix {
            content: text.trim_end_matches('…').as_bytes(),
            is_cut: text.ends_with('…'),
        });
        diff(answer, output)
    }

    fn check(answer: &str, output: &str, expected: &str, complete: bool) {
        let found = of(answer, output);
        let shown = found.lines.iter().map(|it| {
            let [expected, actual] =
                [&it.expected, &it.actual].map(|it| it.as_deref().unwrap_or("none"));
            format!("{}:{} {expected}|{actual}", it.line, it.column)
        });
        let shown = Vec::from_iter(shown).join(", ");
        assert_eq!((shown.as_str(), found.complete), (expected, complete));
    }

    #[test]
    fn lines_are_paired_by_number() {
        check("1\n2\n", "1 \r\n2", "", true);
        check("42\nb\nc\n", "41\nb\n", "1:2 42|41, 3:1 c|none", true);
        check("", "x", "1:1 none|x", true);
        check("a\nb", "a\n\nb", "2:1 b|, 3:1 none|b", true);
    }

    #[test]
    fn truncation_is_not_shown_as_a_difference() {
        check("1 2 3\n4\n", "1 2…", "", false);
        check("1\n2\n", "1\n…", "", false);
        check("1 2 3…", "1 5 3 4\n6", "1:3 1 2 3|1 5 3 4", false);
        check("1\n", "1\n2…", "2:1 none|2", false);
    }

    #[test]
    fn a_diff_is_bounded() {
        let many = of(&"a\n".repeat(101), &"b\n".repeat(101));
        assert_eq!((many.lines.len(), many.complete), (100, false));
        let long = |middle| format!("{0}{middle}{0}", "ä".repeat(500));
        let shown = of(&long("x"), &long("y")).lines.remove(0);
        let expected = format!("…{0}y{0}…", "ä".repeat(50));
        assert_eq!((shown.column, shown.actual), (1001, Some(expected)));
    }

    proptest! {
        #[test]
        fn diff_is_empty_exactly_when_the_output_is_as_expected(answer in "[ab \n]{0,8}", output in "[ab \n]{0,8}") {
            let is_expected =
                crate::outputs::matches_expected_output(output.as_bytes(), answer.as_bytes());
            prop_assert_eq!(of(&answer, &output).lines.is_empty(), is_expected);
        }
    }
}
