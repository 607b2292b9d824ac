//! Combines the passes of a testcase into its verdict, score and evidence.

use std::fmt::Write;
use std::io;
use std::time::Duration;

use judging::evidence::{Evidence, Exit};
use judging::grading::{PARTIALLY_CORRECT, TestcaseResult};
use judging::judgements::{Attachment, RunDetails, RunReport};
use judging::packages::Testcase;
use judging::rules::{Cause, RunVerdict};
use judging::validators::{Decision, ScoreRule, ValidatorScores};
use judging::verdicts::Verdict;

use super::SlotRuns;
use crate::judge::feedback::Feedback;
use crate::judge::judgement_runs::Judged;
use crate::judge::pass::{Pass, PassEnding};
use crate::judge::traces::Trace;

impl SlotRuns<'_> {
    /// The result of a testcase from its last pass and the evidence of those `before` it.
    pub(super) fn judged(&self, index: usize, pass: Pass, before: Vec<Evidence>) -> Judged {
        let testcase = &self.prepared.package.testcases[index];
        let rule = ScoreRule::for_testcase(self.prepared.package, index);
        let Pass {
            evidence,
            ending,
            mut attachments,
            mut traces,
            first_measurement,
            withheld,
        } = pass;
        let shortfall = self.prepared.shortfalls.get(&testcase.limits);
        let (verdict, message, feedback, scores, fault) = match ending {
            PassEnding::Failed(failed) if failed.verdict == Verdict::Mle && shortfall.is_some() => {
                (
                    Verdict::Je,
                    "the judge has less memory than the limit".to_owned(),
                    Feedback::default(),
                    ValidatorScores::default(),
                    shortfall.cloned(),
                )
            }
            PassEnding::Failed(failed) => {
                let nothing = (Feedback::default(), ValidatorScores::default());
                (failed.verdict, failed.message, nothing.0, nothing.1, None)
            }
            PassEnding::Judged(decision, feedback) => {
                let (decision, scores) =
                    self.scored(index, decision, &feedback)
                        .unwrap_or_else(|what| {
                            let reason = self.blamed(testcase, &what);
                            (Decision::JudgeError(reason), ValidatorScores::default())
                        });
                let (verdict, message, fault) =
                    describe(decision, &feedback, rule.is_partial(scores));
                (verdict, message, feedback, scores, fault)
            }
        };
        let budget = &self.prepared.trace_budget;
        let is_accepted = verdict == Verdict::Ac;
        attachments.extend(budget.keep_images(feedback.attachments, is_accepted));
        attachments.extend(self.prepared.limits_attachment(testcase));
        if !before.is_empty() {
            attachments.push(counters(&before, &evidence));
        }
        traces.extend(feedback.traces);
        if is_accepted {
            attachments.extend(budget.keep(std::mem::take(&mut traces), true));
        }
        let mut details = RunDetails {
            is_partial: is_accepted && rule.is_partial(scores),
            first_measurement: first_measurement.map(Into::into),
            ..RunDetails::default()
        };
        details.record_withheld(withheld);
        Judged {
            report: RunReport {
                ordinal: u32::try_from(index + 1).unwrap_or(u32::MAX),
                testcase: testcase.name.clone(),
                verdict,
                message,
                judge_message: feedback.judge_message.or_else(|| fault.clone()),
                score: rule.testcase_score(scores),
                evidence: before.iter().fold(evidence, largest),
                details,
                attachments,
            },
            result: TestcaseResult {
                verdict,
                score: scores.score,
                multiplier: scores.multiplier,
            },
            fault,
            traces: traces.into_iter().filter_map(Trace::shortened).collect(),
        }
    }

    /// The validators' decision with their scores, which may turn it into a rejection. `Err` says
    /// what is wrong with the scores.
    fn scored(
        &self,
        index: usize,
        decision: Decision,
        feedback: &Feedback,
    ) -> Result<(Decision, ValidatorScores), String> {
        let package = self.prepared.package;
        let rule = ScoreRule::for_testcase(package, index);
        if self.prepared.custom().is_some() {
            return Ok((decision, ValidatorScores::default()));
        }
        let score = &feedback.score;
        let multiplier = &feedback.score_multiplier;
        let has_files = score.is_some() || multiplier.is_some();
        if decision == Decision::Accept {
            if feedback.scores_differ || (has_files && feedback.points.is_some()) {
                return Err("gave several scores for one output".to_owned());
            }
            if feedback.is_of_checker && !has_files {
                let group = &package.groups[package.testcases[index].group];
                return rule.convert_checker_points(feedback.points, group.config.accept_score);
            }
        }
        let scores = rule.parse_score_files(&decision, score.as_deref(), multiplier.as_deref())?;
        if let (Decision::Accept, ScoreRule::Bounded(_), Some(mode)) =
            (&decision, rule, package.testcases[index].score_mode)
        {
            mode.check(scores)?;
        }
        Ok((decision, scores))
    }

    /// Formats the reason for a judge error. `what` says what the testcase's validator did.
    pub(super) fn blamed(&self, testcase: &Testcase, what: &str) -> String {
        if let (Some(_), Some(check)) = (&testcase.static_validation, &self.prepared.sources_check)
        {
            return format!("the static validator {} {what}", check.program.name);
        }
        match &self.validators {
            Some(validators) => {
                format!("the output validator {} {what}", validators.names(testcase))
            }
            None => format!("the default output validator {what}"),
        }
    }

    /// The result of a testcase when the kernel would not execute the submission, although it was
    /// compiled.
    pub(super) fn not_executable(&self, index: usize, source: &io::Error) -> Judged {
        self.judged(index, unexecutable(&source.to_string()), Vec::new())
    }
}

/// The pass of a program that the kernel would not execute.
pub(in crate::judge) fn unexecutable(why: &str) -> Pass {
    let (evidence, failed) = never_executed(why);
    Pass::new(evidence, PassEnding::Failed(failed))
}

/// The evidence and verdict for a program that the kernel would not execute.
pub(in crate::judge) fn never_executed(why: &str) -> (Evidence, RunVerdict) {
    let evidence = Evidence {
        // The exit code that shells give for such a program.
        exit: Exit::Code(126),
        stop: None,
        cpu: Duration::ZERO,
        wall: Duration::ZERO,
        memory_bytes: 0,
        oom_kills: 0,
        output_bytes: 0,
    };
    (
        evidence,
        RunVerdict {
            verdict: Verdict::Rte,
            cause: Cause::ExitCode(126),
            message: format!("the program cannot be executed: {why}"),
        },
    )
}

/// The verdict, a sentence for the contestant, and the reason for staff when the validator is at
/// fault.
fn describe(
    decision: Decision,
    feedback: &Feedback,
    is_partial: bool,
) -> (Verdict, String, Option<String>) {
    let (verdict, text, fault) = match decision {
        Decision::Accept if is_partial => (Verdict::Ac, PARTIALLY_CORRECT, None),
        Decision::Accept => (Verdict::Ac, "accepted", None),
        Decision::Reject => (Verdict::Wa, "the output is wrong", None),
        Decision::JudgeError(reason) => (Verdict::Je, "the judges' program failed", Some(reason)),
    };
    let mut message = match &feedback.team_message {
        Some(detail) => format!("{text}: {detail}"),
        None => text.to_owned(),
    };
    if let (Verdict::Wa, Some(character)) = (verdict, feedback.invisible) {
        message = format!("{message}; it contains {character}");
    }
    (verdict, message, fault)
}

/// Takes the maximum of each counter. Limits apply to each pass separately, so this shows how close
/// the submission came to them.
fn largest(last: Evidence, earlier: &Evidence) -> Evidence {
    Evidence {
        cpu: last.cpu.max(earlier.cpu),
        wall: last.wall.max(earlier.wall),
        memory_bytes: last.memory_bytes.max(earlier.memory_bytes),
        oom_kills: last.oom_kills,
        output_bytes: last.output_bytes.max(earlier.output_bytes),
        exit: last.exit,
        stop: last.stop,
    }
}

/// The evidence of every pass, a line each.
fn counters(before: &[Evidence], last: &Evidence) -> Attachment {
    let mut text = String::new();
    for (index, evidence) in before.iter().chain([last]).enumerate() {
        // Writing into a string cannot fail.
        let _ = writeln!(
            text,
            "pass {}: {:?} of CPU time, {:?} in all, {} bytes of memory, {} bytes of output, {}",
            index + 1,
            evidence.cpu,
            evidence.wall,
            evidence.memory_bytes,
            evidence.output_bytes,
            match (evidence.stop, evidence.exit) {
                (Some(stop), _) => format!("stopped: {stop:?}"),
                (None, Exit::Code(code)) => format!("exit code {code}"),
                (None, Exit::Signal(signal)) => format!("signal {signal}"),
            }
        );
    }
    Attachment {
        name: "passes.txt".to_owned(),
        content: text.into_bytes(),
    }
}
