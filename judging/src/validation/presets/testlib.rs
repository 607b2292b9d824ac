//! The checkers that come with testlib, for judges that refer to them only by name.

use super::text::{
    Mismatch, in_any_order, is_relatively_close, lines, pairwise, same_words, shown,
};

/// testlib adds this to every tolerance.
const SLACK: f64 = 1e-15;
/// testlib treats larger numbers as infinite.
const LARGEST: f64 = 1e300;

/// The kind of word that a checker reads.
#[derive(Clone, Copy)]
pub(super) enum Word {
    Any,
    /// An integer of any size.
    Huge,
    /// An integer of 64 bits.
    Long,
    YesOrNo,
    /// A number with this absolute tolerance.
    Absolute(f64),
    /// A number with this absolute or relative tolerance.
    Either(f64),
}

/// How a checker reads the files.
#[derive(Clone, Copy)]
pub(super) enum Rule {
    /// The first word of the answer, and nothing else in the output.
    One(Word),
    All(Word),
    Unordered,
    Lines(fn(&[u8], &[u8]) -> bool),
}

impl Rule {
    pub(super) fn of(name: &str) -> Option<Self> {
        Some(match name {
            "acmp" | "rcmp" => Self::One(Word::Absolute(1.5e-6)),
            "dcmp" => Self::One(Word::Either(1e-6)),
            "hcmp" => Self::One(Word::Huge),
            "icmp" => Self::One(Word::Long),
            "yesno" => Self::One(Word::YesOrNo),
            // Integers and the labels of cases have only one valid spelling.
            "wcmp" | "caseicmp" | "casencmp" | "casewcmp" => Self::All(Word::Any),
            "ncmp" => Self::All(Word::Long),
            "nyesno" => Self::All(Word::YesOrNo),
            "rcmp4" => Self::All(Word::Either(1e-4)),
            "rcmp6" => Self::All(Word::Either(1e-6)),
            "rcmp9" => Self::All(Word::Either(1e-9)),
            "rncmp" => Self::All(Word::Absolute(1.5e-5)),
            "uncmp" => Self::Unordered,
            "fcmp" => Self::Lines(<[u8]>::eq),
            "lcmp" => Self::Lines(same_words),
            _ => return None,
        })
    }

    pub(super) fn compare(self, output: &[u8], answer: &[u8]) -> Result<(), Mismatch> {
        let output = output.strip_prefix(b"\xef\xbb\xbf").unwrap_or(output);
        let (word, count) = match self {
            Self::Lines(matches) => return by_lines(output, answer, matches),
            Self::One(_) if words(answer).next().is_none() => {
                return Err(Mismatch::Answer("it is empty".to_owned()));
            }
            Self::One(Word::Huge) if words(answer).nth(1).is_some() => {
                return Err(Mismatch::Answer("it has more than one word".to_owned()));
            }
            Self::One(word) => (word, 1),
            Self::All(word) => (word, usize::MAX),
            Self::Unordered => (Word::Long, usize::MAX),
        };
        let output = words(output);
        let answer = words(answer).take(count);
        let invalid = |it: &[u8]| format!("{} is not a valid value", shown(Some(it)));
        if let Some(found) = answer.clone().find(|it| !word.matches(it, it)) {
            return Err(Mismatch::Answer(invalid(found)));
        }
        if !matches!(self, Self::Unordered) {
            return pairwise("word", output, answer, |got, expected| {
                word.matches(got, expected)
            });
        }
        match output.clone().find(|it| !word.matches(it, it)) {
            Some(found) => Err(Mismatch::Output(invalid(found))),
            None => in_any_order("word", output, answer),
        }
    }
}

impl Word {
    /// Returns whether both words are of this kind and agree.
    fn matches(self, got: &[u8], expected: &[u8]) -> bool {
        let numbers = || number(got).zip(number(expected));
        match self {
            Self::Any => got == expected,
            Self::Huge => got == expected && is_integer(got),
            Self::Long => {
                Self::Huge.matches(got, expected)
                    && str::from_utf8(got).is_ok_and(|it| it.parse::<i64>().is_ok())
            }
            Self::YesOrNo => {
                let is = |word: &[u8]| got.eq_ignore_ascii_case(word);
                is(expected) && (is(b"yes") || is(b"no"))
            }
            Self::Absolute(max) => {
                numbers().is_some_and(|(got, expected)| (got - expected).abs() <= max + SLACK)
            }
            Self::Either(max) => numbers().is_some_and(|(got, expected)| {
                if got.abs().max(expected.abs()) > LARGEST {
                    return got.min(expected) > LARGEST || got.max(expected) < -LARGEST;
                }
                (got - expected).abs() <= max + SLACK
                    || is_relatively_close(got, expected, max + SLACK)
            }),
        }
    }
}

/// testlib does not treat form feeds and vertical tabs as white space.
fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> + Clone {
    text.split(|it| b" \t\r\n".contains(it))
        .filter(|it| !it.is_empty())
}

/// A plus sign, leading zeros and `-0` are not allowed.
fn is_integer(word: &[u8]) -> bool {
    match word.strip_prefix(b"-").unwrap_or(word) {
        [b'1'..=b'9', rest @ ..] => rest.iter().all(u8::is_ascii_digit),
        _ => word == b"0",
    }
}

fn number(word: &[u8]) -> Option<f64> {
    let number = str::from_utf8(word).ok()?.parse().ok();
    number.filter(|_| word.iter().any(u8::is_ascii_digit))
}

/// Missing lines of the output count as empty, and white space may follow the last line.
fn by_lines(
    output: &[u8],
    answer: &[u8],
    matches: fn(&[u8], &[u8]) -> bool,
) -> Result<(), Mismatch> {
    let split = |text| lines(text).map(|line| line.strip_suffix(b"\r").unwrap_or(line));
    let ends_empty = split(answer).last().is_some_and(<[u8]>::is_empty);
    let count = split(answer).count() - usize::from(ends_empty);
    let padded = split(output).chain(std::iter::repeat(&[][..])).take(count);
    let extra = split(output).skip(count).flat_map(words);
    pairwise(
        "line",
        padded.chain(extra),
        split(answer).take(count),
        matches,
    )
}
