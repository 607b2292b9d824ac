//! Runs a standalone run on its inputs, and keeps what it wrote.

use std::io;
use std::sync::Arc;

use judging::evidence::Evidence;
use judging::ids::ContentHash;
use judging::invisible::InvisibleChar;
use judging::judgements::{RunDetails, RunReport};
use judging::outputs::matches_expected_output;
use judging::rules::{RunLimits, RunVerdict};
use judging::run_spec::{File, Input, RunSpec};
use judging::verdicts::Verdict;
use sandboxes::languages::{ExhaustedResource, ReportRule, RunPlan};
use sandboxes::outcome::{Outcome, sealed_file};
use sandboxes::sandbox::{
    BOX_DIR, BackendError, Content, DIR_WITH_GIVEN_FILES, Limits, PlacedFile, Policy, Run, Sandbox,
};
use tokio::time::{Instant, sleep};

use super::reports::Reports;
use super::{returned, unit_tests};
use crate::job_source::Job;
use crate::judge::JudgeEnvironment;
use crate::judge::errors::AttemptError;
use crate::judge::evidence::{enforced_limits, evidence};
use crate::judge::forking::count_start;
use crate::judge::output::kept;
use crate::judge::program::Program;
use crate::judge::repeats::Repeats;
use crate::judge::slot_runs::never_executed;
use crate::judge::spreading::{Spreading, Taken};
use crate::pool::SlotLease;
use crate::sandbox::SandboxHandle;

/// The maximum number of files in one request to a sandbox.
const MAX_FILES_PER_REQUEST: usize = 64;

pub(super) struct Running<'a> {
    pub(super) spec: &'a RunSpec,
    pub(super) program: Program,
    /// Runs with the same identity may reuse one sandbox.
    pub(super) identity: ContentHash,
    /// Names the tenant and the state of the toolchain. Others get no spare interpreter of this
    /// run.
    pub(super) scope: String,
    pub(super) limits: RunLimits,
    pub(super) lease: &'a SlotLease,
    /// Whether it is a script, which is run [`in_working_directory`].
    pub(super) is_script: bool,
    /// Set if the program is a test framework whose report decides the verdict.
    pub(super) test_report: Option<&'a ReportRule>,
}

/// Rewrites a plan so that the script is in its working directory. Scripts expect that, because
/// they write files next to themselves and import them.
pub(super) fn in_working_directory(mut plan: RunPlan) -> RunPlan {
    for text in plan.args.iter_mut().chain(&mut plan.env) {
        // In a path, replace only the prefix. Other arguments, such as inline scripts, may name the
        // directory several times.
        *text = text.replacen(
            BOX_DIR,
            DIR_WITH_GIVEN_FILES,
            if text.starts_with(BOX_DIR) {
                1
            } else {
                usize::MAX
            },
        );
    }
    plan
}

impl Running<'_> {
    /// Returns a report for each input, unless the run is stopped after its first turn.
    pub(super) async fn all(
        &self,
        env: &JudgeEnvironment,
        job: &Job,
    ) -> Result<Vec<RunReport>, AttemptError> {
        let pool = self.lease.pool();
        let inputs = self.spec.inputs.len();
        let memory_bytes = pool.memory_of(&[self.limits.memory_bytes], false);
        let _memory = self.lease.reserve_memory(memory_bytes).await;
        let mut sandbox = self.sandbox(self.lease).await?;
        let reports = Reports::new(inputs);
        let own = async {
            loop {
                self.work(&mut sandbox, self.lease, &reports, None).await?;
                if reports.is_complete() {
                    return Ok::<_, AttemptError>(());
                }
                self.lease.while_idle(reports.changed.notified()).await;
            }
        };
        let spreading = Spreading {
            env,
            pool,
            runs: &reports,
            memory_bytes,
            may_fork: self.program.may_fork(),
        };
        let helpers = spreading.run(async |lease, first| {
            let mut sandbox = self.sandbox(lease).await?;
            self.work(&mut sandbox, lease, &reports, Some(first)).await
        });
        let began = Instant::now();
        let turn = pool.load(|load| load.turn_lengths.of(&job.submission));
        // The question is asked only once, so that a run loses no more work than one turn.
        let must_stop = async {
            sleep(turn).await;
            env.jobs.should_stop(job.judgement)
        };
        tokio::select! {
            biased;
            done = own => done?,
            true = must_stop => return Err(AttemptError::Stopped),
            never = helpers, if inputs > 1 => never,
        }
        let runs = reports.finish();
        let has_timed_out = runs.iter().any(|run| run.verdict == Verdict::Tle);
        let took = (!has_timed_out).then(|| began.elapsed());
        pool.load(|load| load.turn_lengths.record(&job.submission, took));
        let is_quiet = |run: &RunReport| matches!(run.verdict, Verdict::Ac | Verdict::Wa);
        let is_reusable = runs.iter().all(is_quiet) && !self.keeps_work();
        let used = is_reusable.then_some((self.identity, sandbox));
        self.lease.keep(used, self.announcement());
        Ok(runs)
    }

    /// Returns the run that starts a spare interpreter for programs like this one, and its key. It
    /// has nothing of the program but the name of its main file.
    pub(super) fn announcement(&self) -> Option<(ContentHash, Run)> {
        let mut run = self.program.may_fork().then(|| self.run(None))?;
        run.options.is_announcement = true;
        let settings = (&run.args, &run.env, &run.limits, run.options.joins_errors);
        let key = blake3::hash(format!("{:?} {settings:?}", self.scope).as_bytes());
        Some((ContentHash(key.into()), run))
    }

    async fn sandbox(&self, lease: &SlotLease) -> Result<SandboxHandle, AttemptError> {
        let mut keys = vec![self.identity];
        keys.extend(self.announcement().map(|(key, _)| key));
        let sandbox = lease.fresh_sandbox(keys).await;
        let mut sandbox = sandbox.map_err(AttemptError::Backend)?;
        if !self.is_script
            && let files = self.program.files()
            && !files.is_empty()
        {
            sandbox.place(files).await.map_err(AttemptError::Backend)?;
        }
        Ok(sandbox)
    }

    /// Runs `first`, and then further inputs until none can start.
    async fn work<'r>(
        &self,
        sandbox: &mut SandboxHandle,
        lease: &SlotLease,
        reports: &'r Reports,
        mut first: Option<Taken<'r>>,
    ) -> Result<(), AttemptError> {
        while let Some(taken) = first.take().or_else(|| reports.take()) {
            let input = &self.spec.inputs[taken.index];
            let remaining = reports.output_budget(taken.index);
            let run = self.repeated(sandbox, lease, input, remaining).await?;
            reports.record(taken.index, run, remaining);
        }
        Ok(())
    }

    /// Runs the program repeatedly. Returns the first failed run, or else the last one with the
    /// mean time and memory.
    async fn repeated(
        &self,
        sandbox: &mut SandboxHandle,
        lease: &SlotLease,
        input: &Input,
        remaining: u64,
    ) -> Result<RunReport, AttemptError> {
        let mut run = self.once(sandbox, lease, input, remaining).await?;
        let Evidence {
            mut cpu,
            mut wall,
            mut memory_bytes,
            ..
        } = run.evidence;
        let mut count = 1;
        while run.verdict == Verdict::Ac && count <= self.spec.repeats {
            run = self.once(sandbox, lease, input, remaining).await?;
            cpu += run.evidence.cpu;
            wall += run.evidence.wall;
            memory_bytes += run.evidence.memory_bytes;
            count += 1;
        }
        if run.verdict == Verdict::Ac {
            run.evidence = Evidence {
                cpu: cpu / count,
                wall: wall / count,
                memory_bytes: memory_bytes / u64::from(count),
                ..run.evidence
            };
        }
        Ok(run)
    }

    /// Runs the program on one input. The inner error is that of the run itself.
    async fn execute(
        &self,
        sandbox: &mut SandboxHandle,
        lease: &SlotLease,
        input: &Input,
    ) -> Result<Result<Outcome, BackendError>, AttemptError> {
        let stdin = (!input.stdin.is_empty()).then(|| sealed_file(&input.stdin));
        let run = self.run(stdin.transpose().map_err(AttemptError::Output)?);
        let mut repeats = Repeats::default();
        loop {
            let _core = match repeats.noise {
                true => Some(lease.whole_core().await),
                false => {
                    lease.yield_core().await;
                    None
                }
            };
            self.populate_dir(sandbox)
                .await
                .map_err(AttemptError::Backend)?;
            let ended = sandbox.run(repeats.apply(run.clone())).await;
            let Ok(outcome) = &ended else {
                return Ok(ended);
            };
            count_start(outcome);
            // Under the policy for runs, the worker writes the output file.
            let mut next = repeats.after(outcome, &self.limits, 0);
            // A caller whose timeout is in wall-clock time would not wait for a second run.
            let limits_cpu = self.spec.limits.cpu < self.spec.limits.wall;
            next.noise |= limits_cpu && outcome.cpu > self.limits.cpu && lease.has_shared_core();
            if std::mem::replace(&mut repeats, next) == next {
                return Ok(ended);
            }
        }
    }

    async fn once(
        &self,
        sandbox: &mut SandboxHandle,
        lease: &SlotLease,
        input: &Input,
        remaining: u64,
    ) -> Result<RunReport, AttemptError> {
        let mut outcome = match self.execute(sandbox, lease, input).await? {
            Err(BackendError::NotExecutable { cause }) => {
                let (evidence, failed) = never_executed(&cause.to_string());
                return Ok(report(failed.verdict, &failed.message, evidence));
            }
            outcome => outcome.map_err(AttemptError::Backend)?,
        };
        if self.spec.joins_errors {
            let searched = self.program.search_joined_errors(&mut outcome);
            searched.map_err(AttemptError::Output)?;
        }
        let mut run = self.judged(input, &outcome).map_err(AttemptError::Output)?;
        run.attachments = kept(&outcome, remaining).map_err(AttemptError::Output)?;
        super::launch::report_signal(&mut run, self.spec, remaining);
        if let Some(rule) = self.test_report {
            let remaining = remaining - run.kept_output_bytes();
            unit_tests::apply(rule, sandbox, &outcome, &mut run, remaining).await?;
        }
        if !self.spec.fetch.is_empty() {
            let remaining = remaining - run.kept_output_bytes();
            let files = returned::files(sandbox, self.spec, &self.supplied(), remaining).await?;
            run.attachments.extend(files);
        }
        run.details.record_withheld(outcome.withheld);
        Ok(run)
    }

    /// Places the program's files in its working directory.
    async fn populate_dir(&self, sandbox: &mut SandboxHandle) -> Result<(), BackendError> {
        if self.keeps_work() {
            sandbox.reset_work(&[]).await?;
        }
        let mut files = self.supplied();
        files.iter_mut().for_each(|it| it.executable = true);
        while !files.is_empty() {
            sandbox
                .populate_dir(
                    files.split_off(files.len().saturating_sub(MAX_FILES_PER_REQUEST)),
                    true,
                )
                .await?;
        }
        Ok(())
    }

    /// The files that the program finds in its working directory.
    fn supplied(&self) -> Vec<PlacedFile> {
        let placed = |file: &File| PlacedFile {
            path: file.path.clone(),
            content: Content::Bytes(file.content.clone()),
            executable: true,
        };
        match self.is_script {
            true => self.program.files(),
            false => self.spec.files.iter().map(placed).collect(),
        }
    }

    fn run(&self, stdin: Option<Arc<std::fs::File>>) -> Run {
        let RunSpec {
            limits: asked,
            args,
            ..
        } = self.spec;
        let limits = Limits {
            cpu: self.limits.cpu + asked.grace,
            wall: asked.wall.mul_f64(self.lease.pool().time_factor()),
            stderr_bytes: asked.output_bytes,
            processes: self.processes(),
            file_bytes: asked.file_bytes.max(self.program.file_bytes()),
            ..enforced_limits(&self.limits, 0)
        };
        let mut run = self.program.run(args, stdin, limits, self.keeps_work());
        run.options.policy = Policy::Runs;
        run.options.may_sleep = true;
        run.options.joins_errors = self.spec.joins_errors;
        run
    }

    /// Whether files are read from the work directory after a run.
    fn keeps_work(&self) -> bool {
        !self.spec.fetch.is_empty() || self.test_report.is_some()
    }

    fn processes(&self) -> u32 {
        self.spec.limits.processes.max(self.program.processes())
    }

    fn judged(&self, input: &Input, outcome: &Outcome) -> io::Result<RunReport> {
        let evidence = evidence(outcome)
            .ok_or_else(|| io::Error::other("a run was cancelled unexpectedly"))?;
        let program = &self.program;
        let processes = self.processes();
        let failure = |failed: RunVerdict| report(failed.verdict, &failed.message, evidence);
        if let Some(failed) = program.verdict(&evidence, &self.limits, outcome, processes) {
            return Ok(failure(failed));
        }
        let shortage = program.shortage_verdict(outcome, processes).map(failure);
        let Some(expected) = &input.expected else {
            // There is no expected output to check, so only an uncaught error counts as a failure.
            let lost_thread =
                program.shortage(outcome) == Some(ExhaustedResource::MemoryEndedThread);
            let mut unchecked = report(Verdict::Ac, "ended well", evidence);
            unchecked.details.is_unchecked = true;
            return Ok(shortage.filter(|_| lost_thread).unwrap_or(unchecked));
        };
        let output = outcome.stdout.bytes()?;
        if matches_expected_output(&output, expected) {
            return Ok(report(Verdict::Ac, "accepted", evidence));
        }
        let message = wrong_output(&output, expected);
        Ok(shortage.unwrap_or_else(|| report(Verdict::Wa, &message, evidence)))
    }
}

fn wrong_output(output: &[u8], expected: &[u8]) -> String {
    let wrong = "the output is wrong";
    match (
        InvisibleChar::find_first_not_in(output, expected),
        InvisibleChar::find_first_not_in(expected, output),
    ) {
        (Some(character), _) => format!("{wrong}; it contains {character}"),
        (None, Some(character)) => format!("{wrong}; the expected output contains {character}"),
        (None, None) => wrong.to_owned(),
    }
}

pub(super) fn report(verdict: Verdict, message: &str, evidence: Evidence) -> RunReport {
    RunReport {
        ordinal: 0,
        testcase: String::new(),
        verdict,
        message: message.to_owned(),
        judge_message: None,
        score: None,
        evidence,
        details: RunDetails::default(),
        attachments: Vec::new(),
    }
}
