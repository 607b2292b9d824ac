//! Makes answers by running the main solution, alone or against the interactor.

use std::fs::File;
use std::path::Path;
use std::slice;
use std::sync::Arc;

use sandboxes::outcome::{CapturedOutput, Exit};
use sandboxes::sandbox::{Content, Limits};

use super::running::{Runnable, memory, not_written};
use super::{BuildFailure, Builder, blocking, open};
use crate::judge::calling::placed;
use crate::judge::interaction::exchange::{InteractionLimits, InteractionSide, talk};
use crate::judge::jury;
use crate::judge::repeats::run_jury_program;
use crate::pool::SlotLease;

/// The arguments of an interactor. It gets no answer, because there is none yet.
const INTERACTOR_FILES: [&str; 2] = ["testcase.in", "interactor.out"];
/// The exit code with which an interactor accepts and gives points.
const POINTS_CODE: i32 = 7;

impl Builder<'_> {
    /// Makes the answer of the test `index`, and stores it at `answer`.
    pub(super) async fn solve(
        &self,
        index: usize,
        input: &Path,
        answer: &Path,
    ) -> Result<(), BuildFailure> {
        let name = &self.request.plan.tests[index].name;
        let solution = self.solution().await?;
        let staged = self.slots.run(async |lease| {
            self.report(format!("solving test {name}"));
            let input = Arc::new(open(input).await?);
            let output = if let Some(settings) = self.files.package.communication {
                self.run_with_manager(lease, solution, input, settings)
                    .await?
            } else if self.files.package.kind.interactive {
                self.interact(lease, solution, input).await?
            } else {
                let output = self.run_alone(lease, solution, input).await;
                output.map_err(|it| it.about(&self.solution_title()))?
            };
            let answer = answer.to_owned();
            self.with_files(move |files| files.stage(index, &[output], answer))
                .await
        });
        let staged = staged
            .await
            .map_err(|it| it.about(&format!("test {name}")))?;
        blocking(move || staged.commit()).await
    }

    async fn run_alone(
        &self,
        lease: &SlotLease,
        solution: &Runnable,
        input: Arc<File>,
    ) -> Result<CapturedOutput, BuildFailure> {
        let package = &self.files.package;
        let named = package.input_file.as_ref();
        let named = named.map(|name| placed(name, Content::File(Arc::clone(&input))));
        let _memory = memory(lease, &[solution]).await;
        let mut sandbox = solution.sandbox(lease, Vec::from_iter(named)).await?;
        // Some tools make answers through the standard streams even if the problem names files.
        let outcome = run_jury_program(&mut sandbox, solution.run(&[], Some(input))).await?;
        solution.succeeded(&outcome)?;
        let Some(names) = package.output_file.as_ref().map(slice::from_ref) else {
            return Ok(outcome.stdout);
        };
        let written = solution.written(&mut sandbox, names).await?;
        let printed = Some(outcome.stdout).filter(|it| it.len > 0);
        written.or(printed).ok_or_else(|| not_written(names))
    }

    /// Returns what the interactor writes for the checker.
    async fn interact(
        &self,
        lease: &SlotLease,
        solution: &Runnable,
        input: Arc<File>,
    ) -> Result<CapturedOutput, BuildFailure> {
        let interactor = self.interactor(lease, solution).await?;
        let _memory = memory(lease, &[solution, &interactor]).await;
        let args = INTERACTOR_FILES.map(str::to_owned);
        let files = vec![placed(&args[0], Content::File(input))];
        let mut theirs = interactor.sandbox(lease, files).await?;
        let mut ours = solution.sandbox(lease, Vec::new()).await?;
        let limits = InteractionLimits {
            accepts: &[0, POINTS_CODE],
            idle: solution.limits.cpu,
            wall: solution.limits.wall,
            answers: solution.limits.cpu,
            validator: solution.limits.wall,
        };
        let sandbox = &mut ours;
        let run = solution.run(&[], None);
        let first = InteractionSide { sandbox, run };
        let sandbox = &mut theirs;
        let run = interactor.run(&args, None);
        let outcome = talk(first, InteractionSide { sandbox, run }, limits, None).await?;
        let mut judged = outcome.validator?;
        if judged.exit == Exit::Code(POINTS_CODE) {
            judged.exit = Exit::Code(0);
        }
        let title = self.solution_title();
        let solved = solution.succeeded(&outcome.submission?);
        let solved = solved.map_err(|it| it.about(&title));
        let judged = interactor.succeeded(&judged);
        let judged = judged.map_err(|it| it.about(&format!("interactor with the {title}")));
        match outcome.validator_first {
            true => judged.and(solved)?,
            false => solved.and(judged)?,
        }
        let written = interactor.written(&mut theirs, &args[1..]).await?;
        Ok(written.unwrap_or_else(|| CapturedOutput::of_bytes(Vec::new())))
    }

    async fn interactor(
        &self,
        lease: &SlotLease,
        solution: &Runnable,
    ) -> Result<Runnable, BuildFailure> {
        let package = &self.files.package;
        let source = jury::sources(package).find(|it| it.convention.is_interactor());
        let source = source.ok_or_else(|| {
            let why = "has no answer, and only an interactor in testlib's convention can make one";
            BuildFailure::Problem(why.to_owned())
        })?;
        let compiled = jury::program(self.env, package, "the interactor", source, lease).await?;
        Ok(Runnable {
            limits: Limits {
                memory_bytes: compiled.limits.memory_bytes,
                processes: compiled.limits.processes,
                ..solution.limits.clone()
            },
            support: compiled.calling.data,
            program: compiled.program,
        })
    }
}
