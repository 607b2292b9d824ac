//! Splits text into lines and words, and compares such sequences.

use crate::validation::compare::{excerpt, is_space};

/// Why an output earns nothing. The text is for staff.
#[derive(Debug)]
pub(super) enum Mismatch {
    /// The output is wrong.
    Output(String),
    /// The answer file does not suit the comparison.
    Answer(String),
}

pub(super) fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> + Clone {
    text.split(|it| is_space(*it)).filter(|it| !it.is_empty())
}

pub(super) fn same_words(left: &[u8], right: &[u8]) -> bool {
    left == right || words(left).eq(words(right))
}

/// Returns the lines without their line feeds. The last one need not have any.
pub(super) fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let lines = text.split_inclusive(|it| *it == b'\n');
    lines.map(|line| line.strip_suffix(b"\n").unwrap_or(line))
}

pub(super) fn trim_end(text: &[u8], is_trimmed: impl Fn(u8) -> bool) -> &[u8] {
    let last = text.iter().rposition(|it| !is_trimmed(*it));
    &text[..last.map_or(0, |at| at + 1)]
}

pub(super) fn trim(text: &[u8]) -> &[u8] {
    let first = text.iter().position(|it| !is_space(*it));
    trim_end(&text[first.unwrap_or(0)..], is_space)
}

/// Quotes the beginning of a line or word for a message.
pub(super) fn shown(item: Option<&[u8]>) -> String {
    item.map_or_else(
        || "the end of the output".to_owned(),
        |it| format!("\"{}\"", excerpt(it)),
    )
}

/// Checks that two sequences have the same length and matching items. Messages call an item `unit`.
pub(super) fn pairwise<'a>(
    unit: &str,
    mut output: impl Iterator<Item = &'a [u8]>,
    mut answer: impl Iterator<Item = &'a [u8]>,
    matches: impl Fn(&[u8], &[u8]) -> bool,
) -> Result<(), Mismatch> {
    let mut number = 1_u64;
    loop {
        match (output.next(), answer.next()) {
            (None, None) => return Ok(()),
            (Some(got), Some(expected)) if matches(got, expected) => number += 1,
            (got, expected) => {
                let got = shown(got);
                let expected = shown(expected);
                let message = format!("{unit} {number}: expected {expected}, got {got}");
                return Err(Mismatch::Output(message));
            }
        }
    }
}

/// Checks that two sequences have items with the same words, in any order.
pub(super) fn in_any_order<'a>(
    unit: &str,
    output: impl Iterator<Item = &'a [u8]> + Clone,
    answer: impl Iterator<Item = &'a [u8]> + Clone,
) -> Result<(), Mismatch> {
    // Counting first bounds the memory by the size of the answer.
    same_count(unit, output.clone().count(), answer.clone().count())?;
    // Trimmed copies keep long runs of white space from slowing down every step of the sort.
    let [output, answer] = [canonical(output), canonical(answer)];
    let [output, answer] = [&output, &answer].map(|text| {
        let mut items = Vec::from_iter(lines(text));
        items.sort_unstable();
        items.into_iter()
    });
    pairwise(&format!("sorted {unit}"), output, answer, <[u8]>::eq)
}

/// Writes each item as a line with single spaces between its words.
fn canonical<'a>(items: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut text = Vec::new();
    for item in items {
        for (index, word) in words(item).enumerate() {
            text.extend((index > 0).then_some(b' '));
            text.extend_from_slice(word);
        }
        text.push(b'\n');
    }
    text
}

pub(super) fn same_count(unit: &str, got: usize, expected: usize) -> Result<(), Mismatch> {
    match got == expected {
        true => Ok(()),
        false => Err(Mismatch::Output(format!(
            "the number of {unit}s is {got} instead of {expected}"
        ))),
    }
}

/// Returns whether `got` differs from `expected` by at most the fraction `tolerance`.
pub(super) fn is_relatively_close(got: f64, expected: f64, tolerance: f64) -> bool {
    let one = expected * (1.0 - tolerance);
    let other = expected * (1.0 + tolerance);
    (one.min(other)..=one.max(other)).contains(&got)
}
