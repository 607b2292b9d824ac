//! Starts one program of a build in a fresh sandbox, and explains how it failed.

use std::fs::File;
use std::sync::Arc;

use sandboxes::excerpt::excerpt;
use sandboxes::outcome::{CapturedOutput, Exit, Outcome, RunStopReason};
use sandboxes::sandbox::{DIR_WITH_GIVEN_FILES, Limits, PlacedFile, RequestedFile, Run, Sandbox};

use super::BuildFailure;
use crate::judge::program::Program;
use crate::pool::{MemoryLease, SlotLease};
use crate::sandbox::SandboxHandle;

/// How much of a program's output a message quotes.
const QUOTED_BYTES: usize = 1000;

/// A compiled program with its limits.
pub(super) struct Runnable {
    pub(super) program: Program,
    pub(super) limits: Limits,
    /// The files in its working directory.
    pub(super) support: Vec<PlacedFile>,
}

impl Runnable {
    /// Returns a sandbox whose working directory has the support files and `files`.
    pub(super) async fn sandbox(
        &self,
        lease: &SlotLease,
        mut files: Vec<PlacedFile>,
    ) -> Result<SandboxHandle, BuildFailure> {
        let mut sandbox = lease.sandbox().await?;
        let own = self.program.files();
        if !own.is_empty() {
            sandbox.place(own).await?;
        }
        let mut support = self.support.clone();
        support.retain(|it| files.iter().all(|file| file.path != it.path));
        files.append(&mut support);
        sandbox.populate_dir(files, true).await?;
        Ok(sandbox)
    }

    pub(super) fn run(&self, args: &[String], stdin: Option<Arc<File>>) -> Run {
        self.program.run(args, stdin, self.limits.clone(), true)
    }

    /// Fails unless the program exited with code 0 within its limits.
    pub(super) fn succeeded(&self, outcome: &Outcome) -> Result<(), BuildFailure> {
        let limits = &self.limits;
        let how = match (outcome.stop, outcome.exit) {
            (Some(RunStopReason::OutputLimit), _) => return Err(too_large(limits.output_bytes)),
            _ if outcome.oom_kills > 0 => {
                format!("exceeded the memory limit of {}", size(limits.memory_bytes))
            }
            (Some(RunStopReason::CpuLimit | RunStopReason::WallLimit | RunStopReason::Idle), _) => {
                format!("did not finish within the time limit of {:?}", limits.cpu)
            }
            (Some(RunStopReason::Cancelled), _) => "was stopped".to_owned(),
            (None, Exit::Code(0)) => return Ok(()),
            (None, Exit::Code(code)) => format!("exited with code {code}"),
            (None, Exit::Signal(signal)) => format!("was killed by signal {signal}"),
        };
        let quoted = excerpt(&outcome.stderr, QUOTED_BYTES);
        Err(BuildFailure::Problem(
            match String::from_utf8_lossy(&quoted).trim() {
                "" => how,
                printed => format!("{how}: {printed}"),
            },
        ))
    }

    /// Returns the first of the files `names` that the last run wrote.
    pub(super) async fn written(
        &self,
        sandbox: &mut SandboxHandle,
        names: &[String],
    ) -> Result<Option<CapturedOutput>, BuildFailure> {
        let max_bytes = self.limits.output_bytes;
        for name in names {
            let wanted = [RequestedFile {
                name: name.clone(),
                max_bytes,
                remove: false,
            }];
            match sandbox.take(DIR_WITH_GIVEN_FILES, &wanted).await?.pop() {
                Some(taken) if taken.len > max_bytes => return Err(too_large(max_bytes)),
                Some(taken) => return Ok(Some(CapturedOutput::of_file(taken.file, taken.len))),
                None => {}
            }
        }
        Ok(None)
    }
}

/// Waits for the memory of programs that run at the same time.
pub(super) async fn memory(lease: &SlotLease, programs: &[&Runnable]) -> MemoryLease {
    let each: Vec<u64> = programs.iter().map(|it| it.limits.memory_bytes).collect();
    lease
        .reserve_memory(lease.pool().memory_of(&each, true))
        .await
}

pub(super) fn too_large(limit_bytes: u64) -> BuildFailure {
    BuildFailure::Problem(format!(
        "exceeded the output limit of {}",
        size(limit_bytes)
    ))
}

pub(super) fn not_written(names: &[String]) -> BuildFailure {
    BuildFailure::Problem(format!("did not write the file {}", names.join(" or ")))
}

/// Formats a size.
pub(super) fn size(bytes: u64) -> String {
    match bytes >> 20 {
        0 => format!("{bytes} bytes"),
        mebibytes => format!("{mebibytes} MiB"),
    }
}
