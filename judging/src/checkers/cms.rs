//! Reads the result of a checker that follows CMS and TPS: it exits with 0, prints a score from 0
//! to 1 as its first line of standard output, and a message on standard error.

use super::{CheckerOutput, CheckerResult};

/// Reads the result of a checker that exited with `code`. `Err` says what it did wrong.
pub(super) fn read(code: i32, printed: CheckerOutput<'_>) -> Result<CheckerResult, String> {
    if code != 0 {
        return Err(format!(
            "exited with code {code}, but a CMS checker must exit with 0"
        ));
    }
    let line = printed.stdout.lines().next().unwrap_or_default().trim();
    // Subtasks with a threshold allow more than 1, so grading checks the upper bound.
    let score = super::number(line);
    let Some(score) = score.filter(|score| *score >= 0.0) else {
        let shown = format!("{line:.64}");
        return Err(format!(
            "printed {shown:?}, but a CMS checker must print a score from 0 to 1"
        ));
    };
    let message = printed.stderr.trim();
    let (first, rest) = message.split_once('\n').unwrap_or((message, ""));
    let first = match first.strip_prefix("translate:").map(str::trim) {
        Some("success") => "the output is correct",
        Some("partial") => "the output is partially correct",
        Some("wrong") => "the output is not correct",
        _ => first,
    };
    Ok(CheckerResult::fraction(score, &format!("{first}\n{rest}")))
}
