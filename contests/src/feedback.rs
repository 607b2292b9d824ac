//! What a team learns about secret testcases.
//!
//! Juries name testcases after the trap in them. A program can also choose its exit code, output
//! size, memory and run time, and so spell out its input.

use std::time::Duration;

use judging::evidence::{Evidence, Exit};
use judging::grading::PARTIALLY_CORRECT;
use judging::judgements::{Decider, RunReport, VerdictReport};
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
                message: match run.details.is_partial {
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
                details: run.details.without_measurements(),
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
        let is_deciding = |run: &&RunReport| report.decided_by == Decider::Run(run.ordinal);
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

#[cfg(test)]
mod tests {
    use judging::amendments::{CurrentJudgement, OVERRIDE_MESSAGE};
    use judging::grading::ScoreScale;
    use judging::ids::{JudgementId, SubmissionId, Timestamp};
    use judging::judgements::RunDetails;

    use super::*;
    use crate::scoreboards::Outcome;

    fn run(ordinal: u32, testcase: &str) -> RunReport {
        RunReport {
            ordinal,
            testcase: testcase.to_owned(),
            verdict: Verdict::Ac,
            message: PARTIALLY_CORRECT.to_owned(),
            judge_message: None,
            score: None,
            evidence: Evidence {
                exit: Exit::Code(0),
                stop: None,
                cpu: Duration::from_secs(1),
                wall: Duration::from_secs(1),
                memory_bytes: 1,
                oom_kills: 0,
                output_bytes: 1,
            },
            details: RunDetails::default(),
            attachments: Vec::new(),
        }
    }

    /// Returns a report whose message also fits its sample.
    fn report() -> VerdictReport {
        let submission: SubmissionId = "00000000-0000-0000-0000-000000000007".parse().unwrap();
        let judgement = JudgementId::first(submission);
        VerdictReport {
            verdict: Verdict::Wa,
            decided_by: Decider::Run(2),
            message: "sample/1: the secret input".to_owned(),
            runs: vec![run(1, "sample/1"), run(2, "secret/trap")],
            ..VerdictReport::judge_error(judgement, String::new(), Timestamp(0))
        }
    }

    #[test]
    fn redacted_run_is_partial_by_its_field_and_has_no_measurements() {
        let mut run = run(2, "secret/trap");
        run.details.first_measurement = Some(run.evidence.into());
        run.details.record_withheld(Duration::from_secs(1));
        for (is_partial, message) in [(false, "accepted"), (true, PARTIALLY_CORRECT)] {
            run.details.is_partial = is_partial;
            let redacted = Feedback::Testcase.redact_run(run.clone()).unwrap();
            let details = RunDetails {
                is_partial,
                ..RunDetails::default()
            };
            assert_eq!((&*redacted.message, redacted.details), (message, details));
        }
    }

    #[test]
    fn message_does_not_choose_the_deciding_run() {
        let redacted = Feedback::Testcase.redact_report(report());
        assert_eq!(redacted.message, "testcase 2: wrong answer");
    }

    #[test]
    fn only_an_amendment_makes_an_override() {
        let is_overridden = |report| Outcome::of(report, ScoreScale::default(), None).is_overridden;
        let measured = VerdictReport {
            message: OVERRIDE_MESSAGE.to_owned(),
            ..report()
        };
        let current = CurrentJudgement {
            overridden: Some((Verdict::Tle, None)),
            ..CurrentJudgement::of(measured.judgement.submission, &[])
        };
        let overridden = current.apply_to_report(measured.clone());
        assert!(!is_overridden(&measured));
        assert!(is_overridden(&overridden));
        let redacted = Feedback::Testcase.redact_report(overridden.clone());
        assert_eq!(redacted.message, "time limit exceeded");
    }
}
