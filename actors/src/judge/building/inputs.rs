//! Generates inputs and runs their validators.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;

use formats::plan::{AnswerSource, Command, Generation, InputCheck, PlannedTest};
use sandboxes::outcome::{CapturedOutput, Outcome};
use sandboxes::sandbox::{Content, Run};

use super::files::{Files, Staged, printed_answer};
use super::running::{Runnable, memory, not_written, too_large};
use super::{BuildFailure, Builder, blocking, exists, open};
use crate::judge::calling::placed;
use crate::judge::inputs::{BadInput, SkippedInputValidator};
use crate::judge::repeats::run_jury_program;
use crate::pool::SlotLease;
use crate::sandbox::SandboxHandle;

/// The size of an answer on standard error. It leaves the sandbox in one message.
const PRINTED_ANSWER_BYTES: u64 = 32 << 20;
/// What Python prints if a module is not installed.
const MISSING_MODULE: &str = "Error: No module named ";
/// How many characters of a command a message shows.
const SHOWN_CHARACTERS: usize = 300;

impl Builder<'_> {
    /// Makes the missing inputs of tests that share one run.
    pub(super) async fn generate(&self, batch: &[usize]) -> Result<(), BuildFailure> {
        let mut missing = Vec::new();
        for &index in batch {
            let input = self.with_files(move |files| files.input(index)).await?;
            missing.extend((!exists(&input).await?).then_some(index));
        }
        let first = missing.first().map(|it| &self.request.plan.tests[*it]);
        let Some(generation) = first.and_then(|test| test.generation.as_ref()) else {
            return Ok(());
        };
        let mut programs = Vec::new();
        for command in &generation.pipeline {
            programs.push(self.program(command.program).await?);
        }
        let staged = self.slots.run(async |lease| {
            self.run_pipeline(lease, generation, &programs, &missing)
                .await
        });
        let staged = staged.await?;
        blocking(move || staged.into_iter().try_for_each(Staged::commit)).await
    }

    async fn run_pipeline(
        &self,
        lease: &SlotLease,
        generation: &Generation,
        programs: &[&Runnable],
        batch: &[usize],
    ) -> Result<Vec<Staged>, BuildFailure> {
        let tests = &self.request.plan.tests;
        let first = &tests[batch[0]];
        self.report(format!("generating test {}", first.name));
        let mut stdin = match &generation.stdin {
            Some(path) => Some(Arc::new(open(&self.request.work.join(path)).await?)),
            None => None,
        };
        let mut staged = Vec::new();
        for (position, command) in generation.pipeline.iter().enumerate() {
            let program = programs[position];
            let _memory = memory(lease, &[program]).await;
            let mut run = run_of(program, command, stdin.take());
            if first.answer == AnswerSource::GeneratorStderr {
                run.limits.stderr_bytes = PRINTED_ANSWER_BYTES.min(run.limits.output_bytes);
            }
            let ran = async {
                let mut sandbox = program.sandbox(lease, Vec::new()).await?;
                let outcome = run_jury_program(&mut sandbox, run).await?;
                program.succeeded(&outcome).map(|()| (sandbox, outcome))
            };
            let about = |test: &PlannedTest| self.subject(test, "generator", command);
            let (mut sandbox, outcome) = ran.await.map_err(|it| it.about(&about(first)))?;
            if position + 1 < programs.len() {
                stdin = Some(outcome.stdout.file()?);
                continue;
            }
            for &index in batch {
                let files = self.collect(index, program, &mut sandbox, &outcome).await;
                staged.extend(files.map_err(|it| it.about(&about(&tests[index])))?);
            }
        }
        Ok(staged)
    }

    /// Takes the files of one test from a generator that has ended.
    async fn collect(
        &self,
        index: usize,
        program: &Runnable,
        sandbox: &mut SandboxHandle,
        outcome: &Outcome,
    ) -> Result<Vec<Staged>, BuildFailure> {
        let test = &self.request.plan.tests[index];
        let Some(generation) = &test.generation else {
            return Ok(Vec::new());
        };
        let body = match &generation.stdin {
            _ if !generation.files.is_empty() => {
                let written = program.written(sandbox, &generation.files).await?;
                written.ok_or_else(|| not_written(&generation.files))?
            }
            Some(path) if generation.falls_back_to_stdin && outcome.stdout.len == 0 => {
                let file = open(&self.request.work.join(path)).await?;
                let len = file.metadata()?.len();
                CapturedOutput::of_file(file, len)
            }
            _ => outcome.stdout.clone(),
        };
        let of = |bytes: &[u8]| CapturedOutput::of_bytes(bytes.to_vec());
        let parts = [of(&generation.header), body, of(&generation.footer)];
        let answer = (test.answer == AnswerSource::GeneratorStderr).then(|| of(&outcome.stderr));
        if let Some(cut) = answer.as_ref().filter(|it| it.len < outcome.stderr_len) {
            return Err(too_large(cut.len));
        }
        let stage = move |files: &Files| {
            let input = files.input(index)?;
            // The answer comes first, so an input that exists has its answer.
            let answer = answer.map(|it| files.stage(index, &[it], printed_answer(&input)));
            let input = files.stage(index, &parts, input);
            answer.into_iter().chain([input]).collect()
        };
        self.with_files(stage).await
    }

    /// Runs the checks of an input, and returns whether it passed all of them. A validator
    /// changes no verdict, so the build continues without one that does not work here.
    pub(super) async fn validate(
        &self,
        test: &PlannedTest,
        input: &Path,
    ) -> Result<bool, BuildFailure> {
        let mut is_complete = true;
        for check in &test.checks {
            let index = check.command.program;
            if self.skipped.lock().contains_key(&index) {
                is_complete = false;
                continue;
            }
            let name = &self.request.plan.programs[index].name;
            let reason = match self.program(index).await {
                Err(failure @ BuildFailure::Internal(_)) => return Err(failure),
                Err(failure) => failure,
                Ok(program) => match self.check(test, check, program, input).await {
                    Ok(()) => continue,
                    Err(failure) if failure.to_string().contains(MISSING_MODULE) => {
                        failure.about(name)
                    }
                    Err(BuildFailure::Problem(reason)) if !self.request.plan.needs_generation() => {
                        self.rejected.lock().push(BadInput {
                            testcase: test.stem.trim_start_matches("data/").to_owned(),
                            validator: name.clone(),
                            reason,
                        });
                        return Ok(false);
                    }
                    Err(failure) => {
                        return Err(failure.about(&self.subject(
                            test,
                            "validator",
                            &check.command,
                        )));
                    }
                },
            };
            let skipped = SkippedInputValidator {
                validator: name.clone(),
                reason: reason.to_string(),
            };
            self.skipped.lock().insert(index, skipped);
            is_complete = false;
        }
        Ok(is_complete)
    }

    async fn check(
        &self,
        test: &PlannedTest,
        check: &InputCheck,
        program: &Runnable,
        input: &Path,
    ) -> Result<(), BuildFailure> {
        let checked = self.slots.run(async |lease| {
            self.report(format!("validating test {}", test.name));
            let input = Arc::new(open(input).await?);
            let named = check.file.as_ref();
            let named = named.map(|name| placed(name, Content::File(Arc::clone(&input))));
            let _memory = memory(lease, &[program]).await;
            let mut sandbox = program.sandbox(lease, Vec::from_iter(named)).await?;
            let run = run_of(program, &check.command, Some(input));
            let mut outcome = run_jury_program(&mut sandbox, run).await?;
            if outcome.stderr.is_empty() {
                outcome.stderr = outcome.stdout.read_prefix(program.limits.stderr_bytes)?;
            }
            program.succeeded(&outcome)
        });
        checked.await
    }

    /// Names a test and a command for a message.
    fn subject(&self, test: &PlannedTest, role: &str, command: &Command) -> String {
        let name = &self.request.plan.programs[command.program].name;
        let line = format!("{name} {}", command.args.join(" "));
        let line: String = line.trim_end().chars().take(SHOWN_CHARACTERS).collect();
        format!("test {}: {role} `{line}`", test.name)
    }
}

fn run_of(program: &Runnable, command: &Command, stdin: Option<Arc<File>>) -> Run {
    let mut run = program.run(&command.args, stdin);
    let variables = command.env.iter();
    run.env
        .extend(variables.map(|(name, value)| format!("{name}={value}")));
    run
}
