//! A compiled program that is ready to be run: how its language starts it, and the files it needs.

use std::fs::File;
use std::io;
use std::sync::Arc;

use judging::evidence::Evidence;
use judging::rules::{Cause, RunLimits, RunVerdict, run_verdict};
use judging::verdicts::Verdict;
use sandboxes::languages::{Artifact, ArtifactRule, RunPlan, Shortage, Toolchain};
use sandboxes::outcome::{Exit, Outcome};
use sandboxes::sandbox::{Limits, PlacedFile, Run};

/// A compiled program of a submission or of a package, under one memory limit.
#[derive(Clone, Debug)]
pub(super) struct Program {
    plan: RunPlan,
    toolchain: Toolchain,
    /// Files of the package that it may read by relative paths.
    data: Vec<PlacedFile>,
}

impl Program {
    pub(super) fn new(toolchain: &Toolchain, artifact: &Artifact, memory_bytes: u64) -> Self {
        Self::of(toolchain, toolchain.run_plan(artifact, memory_bytes))
    }

    /// The program that is started as planned.
    pub(super) fn of(toolchain: &Toolchain, plan: RunPlan) -> Self {
        Self {
            plan,
            toolchain: toolchain.clone(),
            data: Vec::new(),
        }
    }

    /// The program with other files in the directory it starts in.
    pub(super) fn among(self, data: Vec<PlacedFile>) -> Self {
        Self { data, ..self }
    }

    /// The verdict of a run that ended badly; `processes` is its limit on processes and threads.
    pub(super) fn verdict(
        &self,
        evidence: &Evidence,
        limits: &RunLimits,
        outcome: &Outcome,
        processes: u32,
    ) -> Option<RunVerdict> {
        let verdict = run_verdict(evidence, limits)?;
        match verdict.verdict {
            Verdict::Mle => Some(verdict),
            _ => self.shortage_verdict(outcome, processes).or(Some(verdict)),
        }
    }

    /// The verdict that replaces any other failure, including a wrong answer, if the runtime has
    /// reported that it ran out of memory or threads. Never ask this about a run that succeeded.
    pub(super) fn shortage_verdict(&self, outcome: &Outcome, processes: u32) -> Option<RunVerdict> {
        Some(match self.shortage(outcome)? {
            Shortage::Memory | Shortage::MemoryEndedThread => RunVerdict {
                verdict: Verdict::Mle,
                cause: Cause::Memory,
                message: "its run-time system ran out of memory".to_owned(),
            },
            Shortage::Threads => RunVerdict {
                verdict: Verdict::Rte,
                cause: match outcome.exit {
                    Exit::Code(code) => Cause::ExitCode(code),
                    Exit::Signal(signal) => Cause::Signal(signal),
                },
                message: format!(
                    "could not start another thread: the limit is {processes} processes and \
                     threads, including those of its runtime"
                ),
            },
        })
    }

    /// What its runtime has said it ran out of.
    pub(super) fn shortage(&self, outcome: &Outcome) -> Option<Shortage> {
        self.toolchain.language().run.shortage(outcome)
    }

    /// Searches standard output for the runtime's messages, for a run whose errors went there.
    pub(super) fn search_joined_errors(&self, outcome: &mut Outcome) -> io::Result<()> {
        let rule = &self.toolchain.language().run;
        outcome.markers_found |= rule.find_markers(&outcome.stdout.bytes()?);
        Ok(())
    }

    /// What it needs in its sandbox before the first run.
    pub(super) fn files(&self) -> Vec<PlacedFile> {
        self.plan.place.clone()
    }

    /// The files in the directory it starts in: its sources, if it is a script of several files, else those of the package.
    pub(super) fn beside(&self) -> &[PlacedFile] {
        let scripts = self.toolchain.language().artifact == ArtifactRule::Sources;
        match &self.plan.place[..] {
            several @ [_, _, ..] if scripts => several,
            _ => &self.data,
        }
    }

    /// Processes and threads it needs to start at all.
    pub(super) fn processes(&self) -> u32 {
        self.plan.processes
    }

    /// Size of files its run-time system makes for itself, bytes.
    pub(super) fn file_bytes(&self) -> u64 {
        self.plan.file_bytes
    }

    /// One run of it; `args` follow its own.
    pub(super) fn run(
        &self,
        args: &[String],
        stdin: Option<Arc<File>>,
        limits: Limits,
        keep_work: bool,
    ) -> Run {
        let own = self.plan.args.iter();
        Run {
            executable: self.plan.executable.clone(),
            args: own.chain(args).cloned().collect(),
            env: self.plan.env.clone(),
            stdin,
            dialogue: None,
            limits,
            keep_work,
            starts_in_box: false,
            manner: self.plan.manner.clone(),
        }
    }
}
