//! The protocol of a custom grader (legacy, "Graders"): its standard input, and how its output is
//! parsed.

use std::fmt::Write as _;

use super::ItemResult;
use super::exact::{Exact, exact, nearest};
use crate::verdicts::Verdict;

/// A grader that must be run before the grade is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GraderCall {
    /// Index of the group, for [`super::Grading::record_grader_reply`].
    pub group: usize,
    /// Name of the group, for messages; empty for the root.
    pub name: String,
    /// Arguments of the grader: `grader_flags`.
    pub arguments: Vec<String>,
    /// The grader's standard input: one line `VERDICT score` for each judged item of the group, in
    /// order.
    pub input: String,
}

/// The parsed output of a grader.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct GraderReply {
    /// The verdict of the group.
    pub verdict: Verdict,
    /// The score of the group.
    pub score: f64,
}

impl GraderReply {
    /// Parses a grader's standard output, which is one line in the same format as its input.
    ///
    /// # Errors
    /// Returns a message for staff if the output is malformed, which is a judge error. So is a
    /// non-zero exit code, which the caller must check.
    pub fn read(output: &[u8]) -> Result<Self, String> {
        let text = String::from_utf8_lossy(output);
        let shown: String = text.chars().take(80).collect();
        let wrong = |why: &str| Err(format!("the grader wrote {shown:?}, {why}"));
        let mut words = text.split_ascii_whitespace();
        let (Some(code), Some(score), None) = (words.next(), words.next(), words.next()) else {
            return wrong("but one verdict and one score are expected");
        };
        let Some(verdict) = verdict(code) else {
            return wrong("which has an unknown verdict");
        };
        match score.parse::<f64>() {
            Ok(score) if score.is_finite() => Ok(Self { verdict, score }),
            _ => wrong("whose score is not a number"),
        }
    }
}

/// Formats a grader's input. Graders understand only AC, WA, RTE and TLE (legacy, "Input"), so MLE
/// is written as RTE and OLE as WA. As in problemtools, a score of 1 is written as `1`, not `1.0`.
pub(super) fn input(subs: &[ItemResult]) -> String {
    let mut lines = String::new();
    for sub in subs {
        let code = match sub.verdict {
            Verdict::Mle => Verdict::Rte,
            Verdict::Ole => Verdict::Wa,
            verdict => verdict,
        };
        let _ = writeln!(lines, "{code} {}", nearest(&sub.score));
    }
    lines
}

pub(super) fn score(reply: GraderReply) -> Exact {
    exact(reply.score)
}

fn verdict(code: &str) -> Option<Verdict> {
    Some(match code {
        "AC" => Verdict::Ac,
        "WA" | "PE" => Verdict::Wa,
        "TLE" => Verdict::Tle,
        "RTE" => Verdict::Rte,
        "MLE" => Verdict::Mle,
        "OLE" => Verdict::Ole,
        "JE" | "IF" => Verdict::Je,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grader_reply_must_be_one_line_with_verdict_and_score() {
        let read = |text: &str| GraderReply::read(text.as_bytes());
        let reply = |verdict, score| Ok(GraderReply { verdict, score });
        assert_eq!(read("AC 12.5\n"), reply(Verdict::Ac, 12.5));
        assert_eq!(read("  WA\t0"), reply(Verdict::Wa, 0.0));
        for (text, expected) in [
            ("", "but one verdict and one score are expected"),
            ("AC", "but one verdict and one score are expected"),
            ("AC 1\nAC 2\n", "but one verdict and one score are expected"),
            ("OK 1", "which has an unknown verdict"),
            ("AC one", "whose score is not a number"),
            ("AC inf", "whose score is not a number"),
        ] {
            let found = read(text).unwrap_err();
            assert!(found.contains(expected), "{text}: {found}");
        }
        assert!(GraderReply::read(b"\xff\xfe").is_err());
    }
}
