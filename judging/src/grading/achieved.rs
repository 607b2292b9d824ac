//! Tells a solution from a partial score. Both have the verdict `AC`.

use super::ScoreScale;
use crate::submissions::Submission;
use crate::verdicts::Verdict;

/// How the message of a run begins that earned only a part of its testcase's score.
pub const PARTIALLY_CORRECT: &str = "partially correct";

/// What a judgement has achieved. The default is that of a run without a problem.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SolveStatus {
    /// Whether it solves the problem.
    pub solved: Option<bool>,
    /// The full score, if the problem states one.
    pub max_score: Option<f64>,
    /// Describes an `AC` that does not solve the problem.
    wording: Option<String>,
}

impl ScoreScale {
    /// Returns what a judgement of `submission` with this verdict and score has achieved.
    #[must_use]
    pub fn solve_status(
        self,
        submission: &Submission,
        verdict: Verdict,
        score: Option<f64>,
    ) -> SolveStatus {
        if submission.is_standalone_run() {
            return SolveStatus::default();
        }
        let samples_only = submission.extras.samples_only;
        let solved = !samples_only && self.counts_as_solved(verdict, score);
        let wording = || match score {
            None => "the samples passed".to_owned(),
            Some(it) if it > 0.0 && self.lacks_full_score() => format!("score: {it}"),
            Some(it) if it > 0.0 => format!("partial score: {}", score_text(it, self.max_score)),
            Some(it) => format!("no points: {}", score_text(it, self.max_score)),
        };
        SolveStatus {
            solved: Some(solved),
            max_score: self.max_score.filter(|_| !samples_only),
            wording: (verdict == Verdict::Ac && !solved).then(wording),
        }
    }
}

impl SolveStatus {
    /// Returns the message for the contestant. The `stored` one calls every `AC` accepted.
    #[must_use]
    pub fn message(&self, stored: &str) -> String {
        match &self.wording {
            None => stored.to_owned(),
            Some(wording) if stored.ends_with("accepted") => wording.clone(),
            Some(wording) => format!("{wording}; {stored}"),
        }
    }
}

/// Formats a score like `33.33 / 100`. Rounding never makes it look full or zero.
#[must_use]
pub fn score_text(score: f64, max_score: Option<f64>) -> String {
    let Some(full) = max_score else {
        return score.to_string();
    };
    let unit = if score.min(full - score) < 0.01 {
        1e6
    } else {
        100.0
    };
    let [score, full] = [score, full].map(|it| (it * unit).round() / unit);
    format!("{score} / {full}")
}

#[cfg(test)]
mod tests {
    use super::score_text;

    #[test]
    fn score_text_is_never_rounded_to_the_full_score_or_zero() {
        let texts = [100.0 / 3.0, 99.999, 0.001].map(|it| score_text(it, Some(100.0)));
        assert_eq!(texts, ["33.33 / 100", "99.999 / 100", "0.001 / 100"]);
    }
}
