//! The built-in checkers of DMOJ. They end a line at every carriage return and line feed.

use super::ToleranceKind;
use super::text::{
    Mismatch, in_any_order, is_relatively_close, pairwise, same_count, same_words, trim, trim_end,
    words,
};
use crate::validation::compare::is_space;

const LINE: &str = "non-empty line";

fn all_lines(text: &[u8]) -> impl Iterator<Item = &[u8]> + Clone {
    text.split(|it| matches!(it, b'\r' | b'\n'))
}

/// A line that has only spaces is not empty.
fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> + Clone {
    all_lines(text).filter(|line| !line.is_empty())
}

pub(super) fn standard(output: &[u8], answer: &[u8]) -> Result<(), Mismatch> {
    let [output, answer] =
        [output, answer].map(|text| lines(text).filter(|it| !trim(it).is_empty()));
    pairwise(LINE, output, answer, same_words)
}

pub(super) fn easy(output: &[u8], answer: &[u8]) -> Result<(), Mismatch> {
    let [output, answer] = [output, answer].map(|text| {
        let mut counts = [0_usize; 256];
        for byte in words(text).flatten() {
            counts[usize::from(byte.to_ascii_lowercase())] += 1;
        }
        counts
    });
    match output == answer {
        true => Ok(()),
        false => Err(Mismatch::Output(
            "the output has other characters than the answer".to_owned(),
        )),
    }
}

pub(super) fn rstripped(output: &[u8], answer: &[u8], skips_empty: bool) -> Result<(), Mismatch> {
    let [output, answer] = [output, answer].map(|text| {
        let kept = all_lines(text).filter(move |line| !(skips_empty && line.is_empty()));
        kept.map(|line| trim_end(line, is_space))
    });
    pairwise(
        if skips_empty { LINE } else { "line" },
        output,
        answer,
        <[u8]>::eq,
    )
}

pub(super) fn sorted(output: &[u8], answer: &[u8]) -> Result<(), Mismatch> {
    in_any_order("line", lines(output), lines(answer))
}

pub(super) fn floats(
    output: &[u8],
    answer: &[u8],
    precision: i32,
    error: ToleranceKind,
) -> Result<(), Mismatch> {
    let tolerance = 10_f64.powf(-f64::from(precision));
    let is_close = |got: f64, expected: f64| {
        let is_near = (got - expected).abs() <= tolerance;
        match error {
            ToleranceKind::Absolute => is_near,
            ToleranceKind::Relative => is_relatively_close(got, expected, tolerance),
            ToleranceKind::Either => {
                is_near
                    || (expected.abs() >= tolerance && (1.0 - got / expected).abs() <= tolerance)
            }
        }
    };
    let same_word = |got: &[u8], expected: &[u8]| match python_float(expected) {
        Some(expected) => python_float(got).is_some_and(|got| is_close(got, expected)),
        None => got == expected,
    };
    pairwise(LINE, lines(output), lines(answer), |got, expected| {
        pairwise("word", words(got), words(expected), same_word).is_ok()
    })
}

/// Parses a number as Python does, which allows an underscore between two digits.
fn python_float(word: &[u8]) -> Option<f64> {
    let text = str::from_utf8(word).ok()?;
    if !text.contains('_') {
        return text.parse().ok();
    }
    let is_digit = |at: usize| word.get(at).is_some_and(u8::is_ascii_digit);
    let mut underscores = text.match_indices('_');
    let is_valid = underscores.all(|(at, _)| at > 0 && is_digit(at - 1) && is_digit(at + 1));
    text.replace('_', "").parse().ok().filter(|_| is_valid)
}

/// Returns the fraction of the lines that are right.
pub(super) fn linecount(output: &[u8], answer: &[u8]) -> Result<f64, Mismatch> {
    let expected = lines(answer).count();
    same_count(LINE, lines(output).count().max(expected), expected)?;
    let pairs = lines(output).zip(lines(answer));
    let right = pairs.filter(|(got, expected)| trim(got) == trim(expected));
    Ok(match expected {
        0 => 1.0,
        _ => right.count() as f64 / expected as f64,
    })
}

/// Returns the weighted fraction of the lines that are right.
pub(super) fn linematches(
    output: &[u8],
    answer: &[u8],
    weights: &[u32],
    needs_all_lines: bool,
) -> Result<f64, Mismatch> {
    let expected = lines(answer).count();
    if expected != weights.len() {
        return Err(Mismatch::Answer(format!(
            "it has {expected} lines for {} weights",
            weights.len()
        )));
    }
    if needs_all_lines {
        same_count(LINE, lines(output).count(), expected)?;
    }
    let weights = weights.iter().map(|it| f64::from(*it));
    let pairs = lines(output).zip(lines(answer)).zip(weights.clone());
    let right = pairs.filter_map(|((got, expected), weight)| (got == expected).then_some(weight));
    Ok(right.sum::<f64>() / weights.sum::<f64>())
}
