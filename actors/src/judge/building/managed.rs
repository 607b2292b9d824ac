//! Makes the answers of a communication problem: what the manager prints for the main solution.

use std::fs::File;
use std::sync::Arc;

use judging::packages::Communication;
use sandboxes::outcome::{CapturedOutput, RunStopReason};
use sandboxes::sandbox::Sandbox;

use super::running::{Runnable, memory};
use super::{BuildFailure, Builder};
use crate::judge::communication::exchange::{Rules, exchange};
use crate::judge::communication::member::Party;
use crate::judge::communication::{further_sandboxes, input_file, obstacle};
use crate::judge::jury;
use crate::pool::SlotLease;

impl Builder<'_> {
    pub(super) async fn run_with_manager(
        &self,
        lease: &SlotLease,
        solution: &Runnable,
        input: Arc<File>,
        settings: Communication,
    ) -> Result<CapturedOutput, BuildFailure> {
        let manager = self.manager(lease).await?;
        let mut programs = vec![solution; settings.processes as usize];
        programs.push(&manager);
        let _memory = memory(lease, &programs).await;
        let mut sandboxes = further_sandboxes(lease, &solution.program, settings).await?;
        for sandbox in &mut sandboxes {
            sandbox.populate_dir(solution.support.clone(), true).await?;
        }
        sandboxes.insert(0, solution.sandbox(lease, Vec::new()).await?);
        let sandbox = &mut manager.sandbox(lease, vec![input_file(&input)]).await?;
        let processes = sandboxes.iter_mut().map(|sandbox| Party {
            sandbox,
            run: solution.run(&[], None),
        });
        let run = manager.run(&[], Some(input));
        let rules = Rules::new(settings, &solution.limits);
        let exchanged = exchange(Party { sandbox, run }, processes.collect(), rules).await?;
        let managed = exchanged.manager?;
        let title = self.solution_title();
        let managers_title = format!("manager with the {title}");
        let mut ended = Vec::from_iter(exchanged.processes.iter().map(|it| (it, solution, &title)));
        ended.push((&managed, &manager, &managers_title));
        // The first failure is the likely cause of the others.
        ended.sort_by_key(|(it, ..)| (it.stop == Some(RunStopReason::Cancelled), it.ended_at));
        for (outcome, program, title) in ended {
            program.succeeded(outcome).map_err(|it| it.about(title))?;
        }
        Ok(managed.stdout)
    }

    async fn manager(&self, lease: &SlotLease) -> Result<Runnable, BuildFailure> {
        let package = &self.files.package;
        if let Some(reason) = obstacle(package, lease.pool()) {
            return Err(BuildFailure::Unavailable(reason));
        }
        let source = jury::sources(package).next();
        let source = source.ok_or_else(|| BuildFailure::Problem("has no manager".to_owned()))?;
        let compiled = jury::program(self.env, package, "the manager", source, lease).await?;
        Ok(Runnable {
            limits: compiled.limits,
            support: compiled.calling.data,
            program: compiled.program,
        })
    }
}
