//! A compiled program that is ready to be run: how its language starts it, and the files it needs.

use std::fs::File;
use std::sync::Arc;

use judging::evidence::Evidence;
use judging::rules::{Cause, RunLimits, RunVerdict, run_verdict};
use judging::verdicts::Verdict;
use sandboxes::languages::{Artifact, ArtifactRule, RunPlan, Toolchain};
use sandboxes::outcome::Outcome;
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

    /// The verdict of a run that ended badly. Some run-time systems, such as Java's, find the memory limit before the kernel does.
    pub(super) fn verdict(
        &self,
        evidence: &Evidence,
        limits: &RunLimits,
        outcome: &Outcome,
    ) -> Option<RunVerdict> {
        let verdict = run_verdict(evidence, limits)?;
        if verdict.verdict != Verdict::Rte || !self.toolchain.ran_out_of_memory(outcome) {
            return Some(verdict);
        }
        Some(RunVerdict {
            verdict: Verdict::Mle,
            cause: Cause::Memory,
            message: "its run-time system ran out of memory".to_owned(),
        })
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
            manner: Default::default(),
        }
    }
}
