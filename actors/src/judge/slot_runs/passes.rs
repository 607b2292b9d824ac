//! Judges one testcase in passes: a run and then its validators, and again with new input as long
//! as a multi-pass validator asks for it.

use std::sync::Arc;
use std::time::Duration;

use judging::evidence::{Evidence, Exit};
use judging::packages::Testcase;
use judging::rules::{Cause, RunVerdict, is_borderline, run_verdict};
use judging::validation::Comparison;
use judging::validators::{Decision, MultiPassStep, next_multi_pass_step};
use sandboxes::outcome::{CapturedOutput, Outcome};
use sandboxes::sandbox::BackendError;

use super::SlotRuns;
use crate::judge::errors::{AttemptError, RunError};
use crate::judge::evidence::evidence;
use crate::judge::feedback::Feedback;
use crate::judge::forking::count_start;
use crate::judge::interaction::conditions::Conditions;
use crate::judge::judgement_runs::Judged;
use crate::judge::output::{compare_output, invisible_in, judge_with};
use crate::judge::pass::{Pass, PassEnding, Turn};
use crate::judge::prepared::Submitted;
use crate::judge::repeats::Repeats;
use crate::judge::traces::Trace;
use crate::sandbox::SandboxHandle;

/// How much output is kept for display: for one sample testcase, and for all samples together.
const SAMPLE_BYTES: u64 = 64 << 10;
const SAMPLES_BYTES: u64 = 1 << 20;

impl SlotRuns<'_> {
    /// Judges a testcase. `first` is the outcome of its first run, if that was started ahead. If
    /// `dialogue` is given, each pass is an interaction under these conditions.
    pub(in crate::judge) async fn judge_passes(
        &mut self,
        sandbox: &mut SandboxHandle,
        index: usize,
        mut first: Option<Outcome>,
        mut interaction: Option<&mut Conditions>,
    ) -> Result<Judged, RunError> {
        let package = self.prepared.package;
        let kind = package.kind;
        let max = kind.multi_pass.then_some(package.limits.validation_passes);
        let files = self.files(index).await?;
        let mut turn = Turn::first(&package.testcases[index], &files);
        let mut before = Vec::new();
        let mut first_measurement = None;
        loop {
            let pass = match (interaction.as_deref_mut(), first.take()) {
                (Some(conditions), _) => self.interactive_pass(sandbox, &turn, conditions).await,
                (None, Some(outcome)) => self.plain_pass(sandbox, &turn, outcome).await,
                (None, None) => self.pass(sandbox, index, &turn).await,
            };
            let mut pass = match pass {
                Err(RunError::Backend(BackendError::NotExecutable { cause })) => {
                    return Ok(self.not_executable(index, &cause));
                }
                pass => pass?,
            };
            first_measurement = pass.first_measurement.or(first_measurement);
            pass.first_measurement = first_measurement;
            let PassEnding::Judged(decision, feedback) = &mut pass.ending else {
                return Ok(self.judged(index, pass, before));
            };
            let next = feedback.next_pass.take();
            match next_multi_pass_step(decision, next.is_some(), turn.number, max) {
                MultiPassStep::Done => return Ok(self.judged(index, pass, before)),
                MultiPassStep::Fault(what) => {
                    *decision = Decision::JudgeError(self.blamed(turn.testcase, &what));
                    return Ok(self.judged(index, pass, before));
                }
                MultiPassStep::Again => {}
            }
            before.push(pass.evidence);
            turn.number += 1;
            turn.input = next.unwrap_or_else(|| Arc::clone(&turn.input));
        }
    }

    /// One pass from its beginning.
    async fn pass(
        &mut self,
        sandbox: &mut SandboxHandle,
        index: usize,
        turn: &Turn<'_>,
    ) -> Result<Pass, RunError> {
        if let Some(args) = &turn.testcase.static_validation {
            return self.static_pass(args).await;
        }
        if let Submitted::Answers(answers) = &self.prepared.submitted {
            return self.answered(turn, answers.get(index)).await;
        }
        let outcome = self.run_alone(sandbox, turn, Repeats::default()).await?;
        self.plain_pass(sandbox, turn, outcome).await
    }

    /// Runs the static validator on the sources.
    async fn static_pass(&self, args: &[String]) -> Result<Pass, RunError> {
        let (decision, feedback) = match &self.prepared.sources_check {
            Some(check) => check.ask(self.lease, args).await?,
            None => {
                let reason = "there is no static validator".to_owned();
                (Decision::JudgeError(reason), Feedback::default())
            }
        };
        Ok(Pass::new(
            nothing_run(0),
            PassEnding::Judged(decision, feedback),
        ))
    }

    /// Runs the submission while nothing else runs on this slot, in a directory with the testcase's
    /// files, if it has any (2025-09, "Input").
    async fn run_alone(
        &self,
        sandbox: &mut SandboxHandle,
        turn: &Turn<'_>,
        repeats: Repeats,
    ) -> Result<Outcome, RunError> {
        let no_program = || RunError::Backend(BackendError::Lost("there is no program".to_owned()));
        let run = repeats.apply(self.prepared.run_of(turn).ok_or_else(no_program)?);
        let _core = match repeats.noise {
            true => Some(self.lease.whole_core().await),
            false => None,
        };
        self.prepared.populate_dir(sandbox, turn).await?;
        Ok(sandbox.run(run).await?)
    }

    /// Judges a submitted answer as if a program had printed it in zero time.
    async fn answered(
        &mut self,
        turn: &Turn<'_>,
        answer: Option<CapturedOutput>,
    ) -> Result<Pass, RunError> {
        let evidence = nothing_run(answer.as_ref().map_or(0, |answer| answer.len));
        let traces = Vec::from_iter(answer.clone().map(Trace::answer));
        let ending = match (run_verdict(&evidence, &self.prepared.limits), answer) {
            (Some(failed), _) => PassEnding::Failed(failed),
            (None, Some(answer)) => self.validated(turn, &answer).await?,
            (None, None) => {
                let feedback = Feedback {
                    team_message: Some("there is no answer to this testcase".to_owned()),
                    ..Feedback::default()
                };
                PassEnding::Judged(Decision::Reject, feedback)
            }
        };
        Ok(Pass {
            traces,
            ..Pass::new(evidence, ending)
        })
    }

    /// Judges a finished run by its evidence and, if the run succeeded, by its output.
    async fn plain_pass(
        &mut self,
        sandbox: &mut SandboxHandle,
        turn: &Turn<'_>,
        mut outcome: Outcome,
    ) -> Result<Pass, RunError> {
        count_start(&outcome);
        // A named output file takes the place of standard output, but both were charged.
        let mut printed = outcome.stdout.len;
        let mut no_output = self.prepared.collect_output(sandbox, &mut outcome).await?;
        let mut written = self.prepared.collect_written_files(sandbox, turn).await?;
        let (mut outcome, mut evidence, mut verdict) =
            self.verdict(turn, outcome, written.bytes)?;
        let limits = self.prepared.limits_for(turn.testcase);
        let first = evidence;
        let mut repeats = Repeats::default();
        loop {
            let mut next = repeats.after(&outcome, &limits, printed.max(outcome.stdout.len));
            next.noise |= self.may_be_noise(turn.testcase, &evidence, verdict.as_ref());
            if std::mem::replace(&mut repeats, next) == next {
                break;
            }
            // Cancel the queued runs, which would share the processor.
            self.clear(sandbox).await?;
            let mut again = self.run_alone(sandbox, turn, repeats).await?;
            printed = again.stdout.len;
            no_output = self.prepared.collect_output(sandbox, &mut again).await?;
            written = self.prepared.collect_written_files(sandbox, turn).await?;
            (outcome, evidence, verdict) = self.verdict(turn, again, written.bytes)?;
        }
        let mut traces = Vec::new();
        let (ending, returned) = match (self.prepared.call(), verdict) {
            (Some(call), failed) => {
                self.judge_call(call, turn, &mut outcome, failed, &mut traces)
                    .await?
            }
            (None, Some(failed)) => (PassEnding::Failed(failed), None),
            (None, None) => {
                let turn = Turn {
                    written: written.files,
                    ..turn.clone()
                };
                let ending = match no_output.or(written.rejection) {
                    Some(rejected) => rejected,
                    None => self.validated(&turn, &outcome.stdout).await?,
                };
                (self.prepared.explain_rejection(ending, &outcome), None)
            }
        };
        let samples = || self.prepared.package.sample_indexes().count() as u64;
        let max = || (SAMPLES_BYTES / samples().max(1)).min(SAMPLE_BYTES);
        let outputs = turn
            .testcase
            .is_sample
            .then(|| crate::judge::output::kept(&outcome, max()));
        let outputs = outputs
            .transpose()
            .map_err(|error| RunError::Attempt(AttemptError::Output(error)))?;
        if !turn.testcase.is_sample {
            traces.extend([Trace::stdout(&outcome), Trace::stderr(&outcome)]);
        }
        Ok(Pass {
            evidence,
            ending,
            traces,
            withheld: outcome.withheld,
            first_measurement: repeats.doubts_time().then_some(first),
            attachments: outputs.into_iter().flatten().chain(returned).collect(),
        })
    }

    /// Validates the output with the package's output validators or the default one.
    async fn validated(
        &mut self,
        turn: &Turn<'_>,
        output: &CapturedOutput,
    ) -> Result<PassEnding, RunError> {
        let unreadable = |error| RunError::Attempt(AttemptError::Output(error));
        if let Some(validators) = &mut self.validators {
            let (decision, mut feedback) = validators.judge(turn, output).await?;
            if decision == Decision::Reject {
                feedback.invisible = invisible_in(output, turn.files).map_err(unreadable)?;
            }
            return Ok(PassEnding::Judged(decision, feedback));
        }
        let flags = &turn.testcase.flags;
        if let Some(preset) = &flags.preset {
            let checked = judge_with(preset, output, turn.files)
                .await
                .map_err(unreadable)?;
            let mut feedback = Feedback {
                judge_message: Some(checked.message).filter(|it| !it.is_empty()),
                is_of_checker: true,
                points: checked.points,
                ..Feedback::default()
            };
            if checked.decision == Decision::Reject {
                feedback.invisible = invisible_in(output, turn.files).map_err(unreadable)?;
            }
            return Ok(PassEnding::Judged(checked.decision, feedback));
        }
        let compared = compare_output(output, turn.files, flags).await;
        Ok(match compared.map_err(unreadable)? {
            Comparison::Accepted => PassEnding::Judged(Decision::Accept, Feedback::default()),
            Comparison::Rejected(difference) => {
                let feedback = Feedback {
                    judge_message: Some(difference.to_string()),
                    invisible: difference.invisible_in_output,
                    ..Feedback::default()
                };
                PassEnding::Judged(Decision::Reject, feedback)
            }
        })
    }

    /// Returns the evidence of a run, and its verdict if it failed.
    fn verdict(
        &self,
        turn: &Turn<'_>,
        outcome: Outcome,
        written_bytes: u64,
    ) -> Result<(Outcome, Evidence, Option<RunVerdict>), RunError> {
        let Some(mut evidence) = evidence(&outcome) else {
            let reason = "a run was cancelled unexpectedly".to_owned();
            return Err(RunError::Backend(BackendError::Lost(reason)));
        };
        evidence.output_bytes += written_bytes;
        if self.prepared.package.limits.output_includes_stderr {
            // In 2025-09 ("Limits"), everything that a submission writes counts as output.
            evidence.output_bytes += outcome.stderr_len;
        }
        let verdict = self
            .prepared
            .run_verdict(turn.testcase, &evidence, &outcome);
        Ok((outcome, evidence, verdict))
    }

    /// Whether noise may have caused a TLE: the CPU time is close to the limit, or the core was
    /// shared, which can make a program take twice as long.
    pub(in crate::judge) fn may_be_noise(
        &self,
        testcase: &Testcase,
        evidence: &Evidence,
        verdict: Option<&RunVerdict>,
    ) -> bool {
        let limit = self.prepared.limits_for(testcase).cpu;
        let is_close = is_borderline(evidence.cpu, limit, self.prepared.repeat_margin);
        verdict.is_some_and(|it| it.cause == Cause::CpuTime)
            && (is_close || self.lease.has_shared_core())
    }
}

/// The evidence where no program of the contestant was run.
fn nothing_run(output_bytes: u64) -> Evidence {
    Evidence {
        exit: Exit::Code(0),
        stop: None,
        cpu: Duration::ZERO,
        wall: Duration::ZERO,
        memory_bytes: 0,
        oom_kills: 0,
        output_bytes,
    }
}
