//! Reads a run's output, attaches it to reports, and applies the default output validator.
//!
//! Small outputs are compared inline. Large ones are streamed on a blocking thread.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use judging::checkers::CheckerResult;
use judging::invisible::{InvisibleChar, MAX_SEARCHED_BYTES};
use judging::judgements::Attachment;
use judging::outputs::{STDERR, STDOUT, output_attachment};
use judging::validation::{Comparison, ComparisonPreset, Flags, compare, compare_readers};
use sandboxes::excerpt::excerpt;
use sandboxes::outcome::{CapturedOutput, Outcome, RunStopReason};

use crate::problems::{AnswerContent, OpenTestcase};

/// Outputs up to this size are compared inline. That takes about 0.1 ms, which does not justify
/// another thread.
const INLINE_BYTES: u64 = 64 << 10;

/// Compares `output` with the answer of `testcase`.
pub(super) async fn compare_output(
    output: &CapturedOutput,
    testcase: &Arc<OpenTestcase>,
    flags: &Flags,
) -> io::Result<Comparison> {
    if let (AnswerContent::Bytes(answer), true) = (&testcase.answer, output.len <= INLINE_BYTES) {
        return Ok(compare(&output.bytes()?, answer, flags));
    }
    let output = output.clone();
    let testcase = Arc::clone(testcase);
    let flags = flags.clone();
    let compared = supervision::blocking(move || compare_large(&output, &testcase, &flags));
    compared.await.map_err(io::Error::other)?
}

/// Judges `output` with the comparison of another judge.
pub(super) async fn judge_with(
    preset: &ComparisonPreset,
    output: &CapturedOutput,
    testcase: &Arc<OpenTestcase>,
) -> io::Result<CheckerResult> {
    if let (AnswerContent::Bytes(answer), true) = (&testcase.answer, output.len <= INLINE_BYTES) {
        return Ok(preset.judge(&output.bytes()?, answer));
    }
    let output = output.clone();
    let testcase = Arc::clone(testcase);
    let preset = preset.clone();
    let judged = supervision::blocking(move || {
        Ok(match &testcase.answer {
            AnswerContent::Bytes(answer) => preset.judge(&output.bytes()?, answer),
            AnswerContent::File(file, len) => {
                preset.judge(&output.bytes()?, &read_all(file, *len)?)
            }
        })
    });
    judged.await.map_err(io::Error::other)?
}

/// An invisible character near the start of `output` that the answer of `testcase` does not have.
pub(super) fn invisible_in(
    output: &CapturedOutput,
    testcase: &OpenTestcase,
) -> io::Result<Option<InvisibleChar>> {
    let output = output.read_prefix(MAX_SEARCHED_BYTES as u64)?;
    Ok(match &testcase.answer {
        AnswerContent::Bytes(answer) => InvisibleChar::find_first_not_in(&output, answer),
        AnswerContent::File(file, len) => InvisibleChar::find_first_not_in(
            &output,
            &read_all(file, (*len).min(MAX_SEARCHED_BYTES as u64))?,
        ),
    })
}

/// Standard output and error of a run as attachments, of `max` bytes together.
pub(super) fn kept(outcome: &Outcome, max: u64) -> io::Result<Vec<Attachment>> {
    // Each stream may use at least half.
    let for_errors = (outcome.stderr.len() as u64).min(max - outcome.stdout.len.min(max / 2));
    let stdout = outcome.stdout.read_prefix(max - for_errors)?;
    let is_cut = (stdout.len() as u64) < outcome.stdout.len
        || outcome.stop == Some(RunStopReason::OutputLimit);
    let stderr = excerpt(&outcome.stderr, for_errors as usize);
    Ok(vec![
        output_attachment(STDOUT, stdout, is_cut),
        output_attachment(STDERR, stderr, for_errors < outcome.stderr_len),
    ])
}

fn compare_large(
    output: &CapturedOutput,
    testcase: &OpenTestcase,
    flags: &Flags,
) -> io::Result<Comparison> {
    let file = output.file()?;
    let output = Part::of(&file, output.len);
    match &testcase.answer {
        AnswerContent::Bytes(answer) => compare_readers(output, answer.as_slice(), flags),
        AnswerContent::File(file, len) => compare_readers(output, Part::of(file, *len), flags),
    }
}

/// The beginning of a file, read without moving its offset.
struct Part<'a> {
    file: &'a File,
    at: u64,
    end: u64,
}

impl<'a> Part<'a> {
    fn of(file: &'a File, len: u64) -> Self {
        Self {
            file,
            at: 0,
            end: len,
        }
    }
}

impl Read for Part<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let left = usize::try_from(self.end - self.at).unwrap_or(usize::MAX);
        let max = buffer.len().min(left);
        let read = self.file.read_at(&mut buffer[..max], self.at)?;
        self.at += read as u64;
        Ok(read)
    }
}

/// Reads the beginning of a file.
pub(super) fn read_all(file: &File, len: u64) -> io::Result<Vec<u8>> {
    let len = usize::try_from(len).map_err(io::Error::other)?;
    let mut bytes = vec![0; len];
    file.read_exact_at(&mut bytes, 0)?;
    Ok(bytes)
}
