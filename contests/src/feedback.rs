//! What a team learns about secret testcases.
//!
//! Juries name testcases after the trap in them. A program can also choose its exit code, output
//! size, memory and run time, and so spell out its input.

use std::time::Duration;

use judging::evidence::{Evidence, Exit};
use judging::grading::PARTIALLY_CORRECT;
use judging::judgements::{RunReport, VerdictReport};
use judging::verdicts::Verdict;
use serde::{Deserialize, Serialize};

/// What a team learns about secret testcases. Runs on samples are always shown in full.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = FeedbackLevel)]
pub enum Feedback {
    /// Only the verdict and the score.
    #[default]
    Verdict,
    /// Also the number, verdict and score of each testcase.
    Testcase,
    /// Also names, messages and measurements.
    Full,
}

impl Feedback {
    /// Returns what a team may see of a run.
    #[must_use]
    pub fn redact_run(self, run: RunReport) -> Option<RunReport> {
        match self {
            _ if is_sample(&run.testcase) => Some(run),
            Self::Full => Some(run),
            Self::Verdict => None,
            Self::Testcase => Some(RunReport {
                ordinal: run.ordinal,
                testcase: format!("secret/{}", run.ordinal),
                verdict: run.verdict,
                message: match run.is_partially_correct() {
                    true => PARTIALLY_CORRECT.to_owned(),
                    false => in_words(run.verdict).to_owned(),
                },
                judge_message: None,
                score: run.score,
                evidence: Evidence {
                    exit: Exit::Code(0),
                    stop: None,
                    cpu: Duration::ZERO,
                    wall: Duration::ZERO,
                    memory_bytes: 0,
                    oom_kills: 0,
                    output_bytes: 0,
                },
                attachments: Vec::new(),
            }),
        }
    }

    /// Returns what a team may see of a judgement.
    #[must_use]
    pub fn redact_report(self, mut report: VerdictReport) -> VerdictReport {
        if self == Self::Full {
            return report;
        }
        let is_deciding = |run: &&RunReport| {
            let rest = report.message.strip_prefix(&run.testcase);
            rest.is_some_and(|rest| rest.starts_with(": "))
        };
        let words = in_words(report.verdict);
        let message = match report.runs.iter().find(is_deciding) {
            Some(run) if is_sample(&run.testcase) => None,
            None if matches!(report.verdict, Verdict::Ce | Verdict::Je) => None,
            Some(run) if self == Self::Testcase => {
                Some(format!("testcase {}: {words}", run.ordinal))
            }
            _ => Some(words.to_owned()),
        };
        report.message = message.unwrap_or(report.message);
        let runs = report.runs.into_iter();
        report.runs = runs.filter_map(|run| self.redact_run(run)).collect();
        report
    }
}

fn is_sample(testcase: &str) -> bool {
    testcase.starts_with("sample/")
}

fn in_words(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Ac => "accepted",
        Verdict::Wa => "wrong answer",
        Verdict::Tle => "time limit exceeded",
        Verdict::Mle => "memory limit exceeded",
        Verdict::Ole => "output limit exceeded",
        Verdict::Rte => "run-time error",
        Verdict::Ce => "compile error",
        Verdict::Je => "judge error",
    }
}
