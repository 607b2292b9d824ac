//! Reads the results of testlib programs as Hydro does: from the beginning of standard error,
//! whatever the exit code is. Text that it does not know, including `FAIL`, is a wrong answer.

use super::{CheckerResult, number};

pub(super) fn read_testlib(stderr: &str) -> CheckerResult {
    let fraction = |text: &str| match number(text) {
        Some(percent) if percent > 1.0 => super::percentage(percent),
        part => part.unwrap_or(0.0),
    };
    let after = |prefix| stderr.strip_prefix(prefix);
    let (part, message) = if stderr.starts_with("ok ") {
        (1.0, stderr)
    } else if let Some(rest) = after("partially correct (") {
        let (points, message) = rest.split_once(')').unwrap_or((rest, ""));
        (fraction(points), message)
    } else if let Some(rest) = after("points ") {
        (
            fraction(rest.split_whitespace().next().unwrap_or_default()),
            stderr,
        )
    } else {
        (
            0.0,
            after("wrong answer ")
                .or(after("wrong output format "))
                .unwrap_or(stderr),
        )
    };
    match message.lines().find_map(stated_score) {
        Some(score) => CheckerResult::absolute(score.into(), stderr),
        None => CheckerResult::fraction(part, stderr),
    }
}

/// Returns the last `score(N)` in the run of `score(N)` and `status(N)` with which a line begins.
fn stated_score(mut line: &str) -> Option<u32> {
    let mut score = None;
    while let Some((name @ ("score" | "status"), rest)) = line.trim_start().split_once('(')
        && let Some((value, rest)) = rest.split_once(')')
        && let Ok(value) = value.parse()
    {
        score = (name == "score").then_some(value).or(score);
        line = rest;
    }
    score
}
