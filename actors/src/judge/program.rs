//! A compiled program that is ready to be run: how its language starts it, and the files it needs.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::sync::Arc;

use judging::evidence::Evidence;
use judging::rules::{Cause, RunLimits, RunVerdict, run_verdict};
use judging::verdicts::Verdict;
use sandboxes::languages::{
    Artifact, ArtifactRule, ExhaustedResource, RESULT_MARKER_ENV_VAR, RunPlan, Toolchain,
};
use sandboxes::outcome::{Exit, Outcome};
use sandboxes::sandbox::{Limits, PlacedFile, Run};

use super::forking::MANY_RUNS;
use super::function::Call;

/// A compiled program of a submission or of a package.
#[derive(Clone, Debug)]
pub(super) struct Program {
    plan: RunPlan,
    /// The plans for other memory limits, which some runtimes take as an argument.
    other_plans: BTreeMap<u64, RunPlan>,
    toolchain: Toolchain,
    /// Files of the package that it may read by relative paths.
    data: Vec<PlacedFile>,
    /// Set if the program is the driver of a submitted function.
    call: Option<Call>,
}

impl Program {
    pub(super) fn new(toolchain: &Toolchain, artifact: &Artifact, memory_bytes: u64) -> Self {
        Self::of(toolchain, toolchain.run_plan(artifact, memory_bytes))
    }

    /// Creates a program from an existing run plan.
    pub(super) fn of(toolchain: &Toolchain, plan: RunPlan) -> Self {
        Self {
            plan,
            other_plans: BTreeMap::new(),
            toolchain: toolchain.clone(),
            data: Vec::new(),
            call: None,
        }
    }

    /// Lets the program run under further memory limits.
    pub(super) fn also_under(
        mut self,
        artifact: &Artifact,
        limits: impl Iterator<Item = u64>,
    ) -> Self {
        let plans = limits.map(|bytes| (bytes, self.toolchain.run_plan(artifact, bytes)));
        self.other_plans = plans.collect();
        self
    }

    /// Adds data files for the program's working directory.
    pub(super) fn among(self, data: Vec<PlacedFile>) -> Self {
        Self { data, ..self }
    }

    /// Lets the language's fork server start the program if `is_allowed`. `runs` is how often the
    /// program is expected to run.
    pub(super) fn forking(mut self, is_allowed: bool, runs: usize) -> Self {
        let rule = self.toolchain.language().run.fork_server.as_ref();
        self.plan.options.fork_server = rule.filter(|_| is_allowed).map(|it| Arc::clone(&it.0));
        self.plan.options.is_one_of_many = runs >= MANY_RUNS;
        self
    }

    pub(super) fn may_fork(&self) -> bool {
        self.plan.options.fork_server.is_some()
    }

    /// Tells a driver how to report the returned value.
    pub(super) fn calling(mut self, call: Option<Call>) -> Self {
        let marker = call
            .iter()
            .map(|it| format!("{RESULT_MARKER_ENV_VAR}={}", it.marker));
        for plan in self.other_plans.values_mut().chain([&mut self.plan]) {
            plan.env.extend(marker.clone());
        }
        Self { call, ..self }
    }

    /// How it reports the returned value, if it is a driver.
    pub(super) fn call(&self) -> Option<&Call> {
        self.call.as_ref()
    }

    /// Returns the verdict of a failed run. `processes` is its limit on processes and threads.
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

    /// Returns the verdict that replaces any other failure, including a wrong answer, if the
    /// runtime reported that it ran out of memory or threads. Never call this for a run that
    /// succeeded.
    pub(super) fn shortage_verdict(&self, outcome: &Outcome, processes: u32) -> Option<RunVerdict> {
        Some(match self.shortage(outcome)? {
            ExhaustedResource::Memory | ExhaustedResource::MemoryEndedThread => RunVerdict {
                verdict: Verdict::Mle,
                cause: Cause::Memory,
                message: "its runtime ran out of memory".to_owned(),
            },
            ExhaustedResource::Threads => RunVerdict {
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

    /// Returns the resource that the runtime reported as exhausted.
    pub(super) fn shortage(&self, outcome: &Outcome) -> Option<ExhaustedResource> {
        self.toolchain.language().run.exhausted_resource(outcome)
    }

    /// Searches standard output for the runtime's error messages, for a run whose standard error
    /// was redirected there.
    pub(super) fn search_joined_errors(&self, outcome: &mut Outcome) -> io::Result<()> {
        let rule = &self.toolchain.language().run;
        outcome.markers_found |= rule.find_markers(&outcome.stdout.bytes()?);
        Ok(())
    }

    /// The files to place in its sandbox before the first run.
    pub(super) fn files(&self) -> Vec<PlacedFile> {
        self.plan.place.clone()
    }

    /// The files in its working directory: its sources if it is a script with several files, and
    /// otherwise the package's data files.
    pub(super) fn beside(&self) -> &[PlacedFile] {
        let scripts = self.toolchain.language().artifact == ArtifactRule::Sources;
        match &self.plan.place[..] {
            several @ [_, _, ..] if scripts => several,
            _ => &self.data,
        }
    }

    /// The number of processes and threads that it needs to start.
    pub(super) fn processes(&self) -> u32 {
        self.plan.processes
    }

    /// The size of the files that its runtime creates, in bytes.
    pub(super) fn file_bytes(&self) -> u64 {
        self.plan.file_bytes
    }

    /// Creates one run of the program. `args` are appended to its own arguments.
    pub(super) fn run(
        &self,
        args: &[String],
        stdin: Option<Arc<File>>,
        limits: Limits,
        keep_work: bool,
    ) -> Run {
        let plan = self
            .other_plans
            .get(&limits.memory_bytes)
            .unwrap_or(&self.plan);
        let own = plan.args.iter();
        Run {
            executable: self.plan.executable.clone(),
            args: own.chain(args).cloned().collect(),
            env: plan.env.clone(),
            stdin,
            interaction: None,
            limits,
            keep_work,
            starts_in_box: false,
            options: self.plan.options.clone(),
        }
    }
}
