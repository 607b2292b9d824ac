//! A submission that is ready to be run on testcases, with its limits and with the package's
//! programs that judge it.

use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use judging::evidence::Evidence;
use judging::packages::{ProblemPackage, Testcase};
use judging::rules::{RunLimits, RunVerdict, run_verdict};
use judging::validators::Decision;
use sandboxes::outcome::Outcome;
use sandboxes::sandbox::{Content, Limits, PlacedFile, Run, Sandbox};

use super::answers::Answers;
use super::errors::{AttemptError, RunError};
use super::function::Call;
use super::jury::JuryProgram;
use super::options::{JudgingOptions, TranscriptMode};
use super::pass::{PassEnding, Turn};
use super::program::Program;
use super::sources_check::SourcesCheck;
use super::testcase_limits::{LimitsTable, Shortfalls};
use super::traces::TraceBudget;
use crate::pool::{PoolHandle, processes_of};
use crate::problems::{OpenTestcase, ProblemLibrary};
use crate::sandbox::SandboxHandle;

/// The content of a submission.
pub(super) enum Submitted {
    /// A program, compiled.
    Program(Box<Program>),
    /// The answers of an output-only submission.
    Answers(Answers),
}

/// A submission and everything that it is judged with.
pub(super) struct Prepared<'a> {
    pub(super) package: &'a ProblemPackage,
    pub(super) library: &'a ProblemLibrary,
    pub(super) submitted: Submitted,
    /// The highest limits of any testcase.
    pub(super) limits: RunLimits,
    /// The limits that the sandbox enforces, which are slightly higher.
    pub(super) enforced: Limits,
    pub(super) testcase_limits: LimitsTable,
    /// Exceeding the memory of these testcases is `JE`, because the program might fit the limit.
    pub(super) shortfalls: Shortfalls,
    /// The package's output validators; `None` for the default one.
    pub(super) validators: Option<Vec<JuryProgram>>,
    pub(super) grader: Option<JuryProgram>,
    pub(super) sources_check: Option<SourcesCheck>,
    /// Which interactions are recorded.
    pub(super) transcripts: TranscriptMode,
    /// Keeps evidence for the jury.
    pub(super) trace_budget: TraceBudget,
    /// See [`super::JudgeEnvironment::repeat_margin`].
    pub(super) repeat_margin: f64,
}

impl Prepared<'_> {
    /// Whether a testcase's first run can be queued while another is running. This requires that
    /// the testcase needs no files in the sandbox and that the problem is not interactive.
    pub(super) fn starts_ahead(&self, testcase: &Testcase) -> bool {
        matches!(self.submitted, Submitted::Program(_))
            && !self.package.kind.interactive
            && testcase.files.is_empty()
            && !self.has_named_files()
            && self.beside().is_empty()
            && testcase.static_validation.is_none()
    }

    /// The peak memory that the programs on one slot may use. The submission and a validator run in
    /// turn, except in an interaction.
    pub(super) fn memory_bytes(&self, pool: &PoolHandle) -> u64 {
        let programs = self.validators.iter().flatten().chain(&self.grader);
        let jury = programs.map(|program| program.limits.memory_bytes).max();
        let processes = processes_of(self.package);
        let sandboxes: Vec<u64> = std::iter::repeat_n(self.limits.memory_bytes, processes as usize)
            .chain(jury)
            .collect();
        pool.memory_of(&sandboxes, self.package.kind.interactive)
    }

    /// Applies a submission's judging options.
    pub(super) fn apply(&mut self, options: JudgingOptions) {
        // A run must be able to finish within the margin, or it could not be told from a slow one.
        let within_margin = self.limits.cpu.mul_f64(1.0 + self.repeat_margin);
        self.enforced.cpu = self.enforced.cpu.max(within_margin);
        if let Some(times) = options.stop_at {
            self.stop_at(times);
        }
        if let Some(transcripts) = options.transcripts {
            self.transcripts = transcripts;
        }
    }

    /// Stops runs at `times` their CPU limit instead of slightly above it. Verdicts still use the
    /// exact limit.
    fn stop_at(&mut self, times: f64) {
        let times = times.clamp(1.0, 10.0);
        let enforced = &mut self.enforced;
        enforced.cpu = enforced.cpu.max(self.limits.cpu.mul_f64(times));
        enforced.wall = enforced.wall.max(self.limits.cpu.mul_f64(2.0 * times));
    }

    /// One run of the submission for a pass; `None` when there is no program.
    pub(super) fn run_of(&self, turn: &Turn<'_>) -> Option<Run> {
        let Submitted::Program(program) = &self.submitted else {
            return None;
        };
        let reads_stdin = self.package.input_file.is_none();
        let stdin = reads_stdin.then(|| Arc::clone(&turn.input));
        let keep_work = self.has_output_files();
        let limits = self.enforced_for(turn.testcase);
        let mut run = program.run(&turn.testcase.args, stdin, limits, keep_work);
        run.starts_in_box = !self.package.allow_file_writing;
        run.options
            .output_file
            .clone_from(&self.package.output_file);
        Some(run)
    }

    /// How the submission reports its returned value, in a function problem.
    pub(super) fn call(&self) -> Option<&Call> {
        match &self.submitted {
            Submitted::Program(program) => program.call(),
            Submitted::Answers(_) => None,
        }
    }

    /// The user's own arguments, which take the place of the first sample.
    pub(super) fn custom(&self) -> Option<&Arc<OpenTestcase>> {
        self.call()?.custom.as_ref()
    }

    /// The files in the submission's working directory, in addition to those of a testcase.
    fn beside(&self) -> &[PlacedFile] {
        match &self.submitted {
            Submitted::Program(program) => program.beside(),
            Submitted::Answers(_) => &[],
        }
    }

    /// Places the input file, the testcase's files, and the submission's files that it opens by
    /// relative path, in the next run's working directory. Does nothing if the run needs none.
    pub(super) async fn populate_dir(
        &self,
        sandbox: &mut SandboxHandle,
        turn: &Turn<'_>,
    ) -> Result<(), RunError> {
        if turn.testcase.files.is_empty() && self.beside().is_empty() && !self.has_named_files() {
            return Ok(());
        }
        let files = self.given_files(turn).await?;
        let writable = self.package.allow_file_writing || self.has_output_files();
        Ok(sandbox.populate_dir(files, writable).await?)
    }

    /// Returns the files that a run finds in its working directory.
    pub(super) async fn given_files(&self, turn: &Turn<'_>) -> Result<Vec<PlacedFile>, RunError> {
        let testcase = turn.testcase;
        let beside = self.beside();
        let files = input_files(testcase).await;
        let mut files = files.map_err(|error| RunError::Attempt(AttemptError::Package(error)))?;
        let given = |own: &&PlacedFile| testcase.files.iter().any(|(path, _)| *path == own.path);
        files.extend(beside.iter().filter(|own| !given(own)).cloned());
        files.retain(|file| !self.package.is_io_file_path(&file.path));
        files.extend(self.input_file(turn));
        Ok(files)
    }

    /// Returns the verdict of a failed run, or `None` if the run succeeded.
    pub(super) fn run_verdict(
        &self,
        testcase: &Testcase,
        evidence: &Evidence,
        outcome: &Outcome,
    ) -> Option<RunVerdict> {
        let limits = self.limits_for(testcase);
        match &self.submitted {
            Submitted::Program(program) => {
                program.verdict(evidence, &limits, outcome, self.enforced.processes)
            }
            Submitted::Answers(_) => run_verdict(evidence, &limits),
        }
    }

    /// Replaces a wrong answer by MLE or RTE if the runtime ran out of memory or threads: a program
    /// exits with 0 when only one of its threads has died.
    pub(super) fn explain_rejection(&self, ending: PassEnding, outcome: &Outcome) -> PassEnding {
        if let (Submitted::Program(program), PassEnding::Judged(Decision::Reject, _)) =
            (&self.submitted, &ending)
            && let Some(failed) = program.shortage_verdict(outcome, self.enforced.processes)
        {
            return PassEnding::Failed(failed);
        }
        ending
    }
}

/// Opens a testcase's files for the submission's working directory.
pub(super) async fn input_files(testcase: &Testcase) -> io::Result<Vec<PlacedFile>> {
    let files = testcase.files.clone();
    if files.is_empty() {
        return Ok(Vec::new());
    }
    supervision::blocking(move || open_all(&files)).await?
}

fn open_all(files: &[(String, PathBuf)]) -> io::Result<Vec<PlacedFile>> {
    let files = files.iter().map(|(path, source)| {
        let file = File::open(source).map_err(|error| {
            io::Error::new(error.kind(), format!("{}: {error}", source.display()))
        })?;
        Ok(PlacedFile {
            path: path.clone(),
            content: Content::File(Arc::new(file)),
            executable: false,
        })
    });
    files.collect()
}
