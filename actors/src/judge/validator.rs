//! Runs a package's custom output validators. They use the submission's slot, in a separate sandbox
//! that no submission can see.
//!
//! **Invariant**: any behaviour of a validator (crashing, hanging, exiting with 0, leaving links)
//! results in a [`Decision`]. Only sandbox failures are errors.

use std::sync::Arc;

use judging::checkers::{CallingConvention, CheckerOutput, Protocol};
use judging::packages::Testcase;
use judging::validators::{self, Decision, FEEDBACK_FILES};
use sandboxes::excerpt::text_excerpt;
use sandboxes::outcome::{CapturedOutput, Outcome};
use sandboxes::sandbox::{
    BackendError, CollectLimits, Content, Limits, RequestedFile, Run, Sandbox, WORK_DIR,
    format_error_chain,
};

use super::calling::INTERACTOR_OUTPUT;
use super::evidence::evidence;
use super::feedback::{Feedback, MESSAGE_BYTES, wanted};
use super::forking::needs_plain_start;
use super::jury::JuryProgram;
use super::pass::Turn;
use super::repeats::run_jury_program;
use super::traces::Trace;
use super::written_files::give_to_validator;
use crate::pool::SlotLease;
use crate::sandbox::SandboxHandle;

/// The feedback directory, in the work directory.
pub(super) const FEEDBACK: &str = "feedback";

/// A feedback directory beyond these limits contributes only the files with known names.
const FEEDBACK_LIMITS: CollectLimits = CollectLimits {
    files: 48,
    total_bytes: 16 << 20,
};

/// A validator's name for messages, and its calling convention.
pub(super) struct ValidatorRole<'a> {
    /// The kind of validator, such as `output validator`.
    pub(super) title: &'a str,
    /// Its name in the package.
    pub(super) name: &'a str,
    /// How its result is read.
    pub(super) convention: CallingConvention,
}

/// Runs a package's validators for one judgement. Their sandbox is created for the first testcase
/// that needs it.
pub(super) struct Validators<'a> {
    lease: &'a SlotLease,
    programs: &'a [JuryProgram],
    current: Option<(Occupant, SandboxHandle)>,
    /// Whether files with unknown names are collected for accepted outputs too.
    collects_always: bool,
}

/// Which validators may use the sandbox: one that has files of its own in it, or all those that
/// have none. There is one sandbox at a time, because few packages have several validators.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Occupant {
    Only(usize),
    AllWithoutFiles,
}

impl<'a> Validators<'a> {
    pub(super) fn new(
        lease: &'a SlotLease,
        programs: &'a [JuryProgram],
        collects_always: bool,
    ) -> Self {
        Self {
            lease,
            programs,
            current: None,
            collects_always,
        }
    }

    /// Drops the sandbox, which may be the cause of a failure.
    pub(super) fn reset(&mut self) {
        self.current = None;
    }

    /// The validators that judge a testcase, by index: all, or the one its group names.
    pub(super) fn asked(&self, testcase: &Testcase) -> Vec<usize> {
        let wanted = testcase.validator.as_ref();
        let named =
            |program: &JuryProgram| wanted.is_none_or(|wanted| is_named(&program.name, wanted));
        let programs = self.programs.iter().enumerate();
        programs
            .filter_map(|(index, program)| named(program).then_some(index))
            .collect()
    }

    /// The names of the validators that judge a testcase.
    pub(super) fn names(&self, testcase: &Testcase) -> String {
        let asked = self.asked(testcase);
        let names = asked
            .iter()
            .map(|index| self.programs[*index].name.as_str());
        names.collect::<Vec<_>>().join(", ")
    }

    /// Judges an output. Every applicable validator must accept it.
    pub(super) async fn judge(
        &mut self,
        turn: &Turn<'_>,
        output: &CapturedOutput,
    ) -> Result<(Decision, Feedback), BackendError> {
        let output = output.file().map_err(|source| BackendError::Step {
            step: "make a file of an output",
            source,
        })?;
        let mut decisions = Vec::new();
        let mut feedback = Feedback::default();
        for index in self.asked(turn.testcase) {
            let (decision, reported) = if self.convention(index).is_checker() {
                let output = Content::File(Arc::clone(&output));
                self.check(index, turn, output).await?
            } else {
                let (sandbox, mut run) = self.prepare(index, turn).await?;
                run.stdin = Some(Arc::clone(&output));
                let outcome = run_validator(sandbox, run).await;
                self.conclude(index, outcome).await?
            };
            let done = decision != Decision::Accept;
            decisions.push(decision);
            feedback.merge(reported);
            if done {
                break;
            }
        }
        if decisions.is_empty() {
            let reason = "no output validator judges this testcase".to_owned();
            return Ok((Decision::JudgeError(reason), feedback));
        }
        Ok((validators::combine_decisions(decisions), feedback))
    }

    /// Returns a validator's calling convention.
    pub(super) fn convention(&self, index: usize) -> CallingConvention {
        self.programs[index].convention
    }

    /// Runs a checker, which reads the output from a file.
    pub(super) async fn check(
        &mut self,
        index: usize,
        turn: &Turn<'_>,
        output: Content,
    ) -> Result<(Decision, Feedback), BackendError> {
        let JuryProgram {
            calling,
            convention,
            ..
        } = &self.programs[index];
        let (sandbox, mut run) = self.prepare(index, turn).await?;
        if let (Protocol::HydroKattis, Content::File(file)) = (convention.protocol(), &output) {
            run.stdin = Some(Arc::clone(file));
        }
        sandbox.place(vec![calling.output_file(output)]).await?;
        let outcome = run_validator(sandbox, run).await;
        let (mut decision, mut feedback) = self.conclude(index, outcome).await?;
        if convention.has_score_file() {
            let written = feedback.score.take();
            feedback.score_multiplier = None;
            if decision == Decision::Reject {
                let full = calling.full_score(turn.testcase);
                let checked = convention.result_from_score_file(written.as_deref(), full);
                (decision, feedback.points) = (checked.decision, checked.points);
            }
        }
        Ok((decision, feedback))
    }

    /// Returns what the last interactor wrote for a checker, which is empty if it wrote nothing.
    pub(super) async fn left_for_checker(&mut self) -> Result<Content, BackendError> {
        let max_bytes = self
            .programs
            .iter()
            .map(|program| program.limits.file_bytes);
        let wanted = [RequestedFile {
            name: INTERACTOR_OUTPUT.to_owned(),
            max_bytes: max_bytes.max().unwrap_or(0),
            remove: true,
        }];
        let sandbox = Self::sandbox(&mut self.current)?;
        let left = sandbox
            .take(&format!("{WORK_DIR}/{FEEDBACK}"), &wanted)
            .await;
        match left {
            Ok(files) => Ok(files
                .into_iter()
                .next()
                .map_or(Content::Bytes(Vec::new()), |file| {
                    Content::File(Arc::new(file.file))
                })),
            // A link or other special file counts as empty.
            Err(BackendError::Refused(_)) => Ok(Content::Bytes(Vec::new())),
            Err(error) => Err(error),
        }
    }

    /// Puts the files that a validator reads into its sandbox, and returns its run, without
    /// standard streams. Its feedback directory is empty in the first pass; in later ones it is as
    /// the validator left it.
    pub(super) async fn prepare(
        &mut self,
        index: usize,
        turn: &Turn<'_>,
    ) -> Result<(&mut SandboxHandle, Run), BackendError> {
        let JuryProgram {
            program,
            limits,
            calling,
            ..
        } = &self.programs[index];
        let mut files = program.files();
        files.retain(|own| calling.data.iter().all(|it| it.path != own.path));
        let occupant = match files.is_empty() && calling.data.is_empty() {
            true => Occupant::AllWithoutFiles,
            false => Occupant::Only(index),
        };
        if !matches!(&self.current, Some((current, _)) if *current == occupant) {
            // The old sandbox is dropped first, because a slot may hold only a few.
            self.current = None;
            let mut sandbox = self.lease.sandbox().await?;
            files.extend(calling.data.iter().cloned());
            if !files.is_empty() {
                sandbox.place(files).await?;
            }
            self.current = Some((occupant, sandbox));
        }
        let sandbox = Self::sandbox(&mut self.current)?;
        sandbox.place(calling.testcase_files(turn)).await?;
        if turn.number == 1 {
            sandbox.reset_work(&[FEEDBACK]).await?;
        }
        if let Some(written) = &turn.written {
            give_to_validator(sandbox, written, &calling.data).await?;
        }
        let run = Run {
            starts_in_box: !calling.data.is_empty(),
            ..program.run(
                &calling.arguments(turn.testcase),
                None,
                limits.clone(),
                true,
            )
        };
        Ok((sandbox, run))
    }

    fn sandbox(
        current: &mut Option<(Occupant, SandboxHandle)>,
    ) -> Result<&mut SandboxHandle, BackendError> {
        let gone = || BackendError::Lost("a validator's sandbox is gone".to_owned());
        current
            .as_mut()
            .map(|(_, sandbox)| sandbox)
            .ok_or_else(gone)
    }

    /// The decision and the feedback of a validator whose run has ended. It was the last run in the
    /// sandbox.
    pub(super) async fn conclude(
        &mut self,
        index: usize,
        outcome: Result<Outcome, BackendError>,
    ) -> Result<(Decision, Feedback), BackendError> {
        let JuryProgram {
            name,
            limits,
            convention,
            ..
        } = &self.programs[index];
        let who = ValidatorRole {
            title: "output validator",
            name,
            convention: *convention,
        };
        let sandbox = Self::sandbox(&mut self.current)?;
        let (decision, mut feedback) = conclude(sandbox, &who, limits, outcome).await?;
        if decision != Decision::Accept || self.collects_always {
            feedback.traces.extend(other_files(sandbox).await?);
        }
        Ok((decision, feedback))
    }
}

/// Runs a validator, and once more with a plain start if its fork may have cost it its memory.
async fn run_validator(sandbox: &mut SandboxHandle, mut run: Run) -> Result<Outcome, BackendError> {
    let outcome = run_jury_program(sandbox, run.clone()).await?;
    if !needs_plain_start(&outcome, run.limits.memory_bytes) {
        return Ok(outcome);
    }
    run.options.fork_server = None;
    sandbox.reset_work(&[FEEDBACK]).await?;
    run_jury_program(sandbox, run).await
}

/// Collects the feedback files that the package format does not name.
async fn other_files(sandbox: &mut SandboxHandle) -> Result<Vec<Trace>, BackendError> {
    let directory = format!("{WORK_DIR}/{FEEDBACK}");
    let files = match sandbox.collect(&directory, FEEDBACK_LIMITS).await {
        Err(BackendError::Refused(_)) => Vec::new(),
        files => files?,
    };
    let is_known = |path: &str| FEEDBACK_FILES.iter().any(|known| known.name == path);
    let others = files
        .into_iter()
        .filter(|it| it.len > 0 && !is_known(&it.path));
    let traces = others
        .map(|it| Trace::feedback(&it.path, CapturedOutput::of_file(it.file, it.len), it.len));
    Ok(traces.collect())
}

/// The decision of a validator whose run has ended, and the feedback in its directory.
pub(super) async fn conclude(
    sandbox: &mut SandboxHandle,
    who: &ValidatorRole<'_>,
    limits: &Limits,
    outcome: Result<Outcome, BackendError>,
) -> Result<(Decision, Feedback), BackendError> {
    let called = format!("{} {}", who.title, who.name);
    let failed = |what: String| {
        let reason = format!("the {called} {what}");
        Ok((Decision::JudgeError(reason), Feedback::default()))
    };
    let outcome = match outcome {
        Ok(outcome) => outcome,
        Err(error @ BackendError::NotExecutable { .. }) => {
            return failed(format!(
                "cannot be executed: {}",
                format_error_chain(&error)
            ));
        }
        Err(error) => return Err(error),
    };
    let Some(evidence) = evidence(&outcome) else {
        return Err(BackendError::Lost("a validator was cancelled".to_owned()));
    };
    let wanted = wanted(limits.file_bytes);
    let taken = sandbox
        .take(&format!("{WORK_DIR}/{FEEDBACK}"), &wanted)
        .await;
    let mut feedback = match taken {
        Ok(files) => Feedback::read(files),
        Err(BackendError::Refused(what)) => {
            return failed(format!("left {what} in its feedback directory"));
        }
        Err(error) => return Err(error),
    };
    feedback.traces.splice(..0, Trace::of_validator(&outcome));
    let stdout = outcome.stdout.read_prefix(MESSAGE_BYTES as u64);
    let stdout = stdout.map_err(|source| BackendError::Step {
        step: "read the output of a validator",
        source,
    })?;
    let printed = CheckerOutput {
        stdout: &String::from_utf8_lossy(&stdout),
        stderr: &String::from_utf8_lossy(&outcome.stderr),
    };
    let Some(checked) = who.convention.parse_result(who.name, &evidence, printed) else {
        let decision = validators::decision_from_exit_with_label(&called, &evidence);
        if decision == Decision::Reject && feedback.judge_message.is_none() {
            // Many validators give their reason only on standard error.
            let reason = text_excerpt(printed.stderr.trim(), MESSAGE_BYTES);
            feedback.judge_message = (!reason.is_empty()).then_some(reason);
        }
        return Ok((explained(decision, &outcome.stderr, &feedback), feedback));
    };
    (feedback.is_of_checker, feedback.points) = (true, checked.points);
    let message = text_excerpt(&checked.message, MESSAGE_BYTES);
    let written = feedback
        .judge_message
        .take()
        .filter(|_| who.convention.has_score_file());
    feedback.judge_message = written.or(Some(message).filter(|text| !text.is_empty()));
    Ok((explained(checked.decision, &[], &feedback), feedback))
}

/// Appends a failed validator's standard error and judge message to the reason.
fn explained(decision: Decision, stderr: &[u8], feedback: &Feedback) -> Decision {
    let Decision::JudgeError(mut reason) = decision else {
        return decision;
    };
    for text in [
        String::from_utf8_lossy(stderr).trim(),
        feedback.judge_message.as_deref().unwrap_or(""),
    ] {
        if !text.is_empty() {
            reason.push_str(": ");
            reason.push_str(&text_excerpt(text, MESSAGE_BYTES));
        }
    }
    Decision::JudgeError(reason)
}

/// Whether a group's validator name means this program: with or without its extension.
fn is_named(program: &str, wanted: &str) -> bool {
    program == wanted
        || program
            .rsplit_once('.')
            .is_some_and(|(stem, _)| stem == wanted)
}
