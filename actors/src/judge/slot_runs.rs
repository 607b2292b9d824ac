//! Runs a judgement's testcases on one slot. It queues runs ahead so that the sandbox is never
//! idle, validates their output, and continues in a fresh sandbox if one fails.
//!
//! **Invariant**: every testcase that a slot takes is either recorded or requeued.

mod calls;
mod graders;
mod judged;
mod passes;

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use judging::verdicts::Verdict;
use sandboxes::outcome::Outcome;
use sandboxes::sandbox::{BackendError, Sandbox};

pub(super) use self::judged::{never_executed, unexecutable};
use super::errors::{AttemptError, RunError};
use super::judgement_runs::JudgementRuns;
use super::pass::Turn;
use super::prepared::{Prepared, Submitted};
use super::validator::Validators;
use crate::pool::SlotLease;
use crate::problems::OpenTestcase;
use crate::sandbox::SandboxHandle;

/// How many times a failed sandbox is replaced before the attempt fails.
const BACKEND_RETRIES: u32 = 2;

/// The state of one slot that runs testcases for a judgement.
pub(super) struct SlotRuns<'a> {
    pub(super) prepared: &'a Prepared<'a>,
    pub(super) shared: &'a JudgementRuns<'a>,
    pub(super) lease: &'a SlotLease,
    /// Whether this is an additional slot. It is released as soon as another judgement needs one,
    /// and never waits for this judgement's other slots.
    helper: bool,
    /// The testcases that were taken but not yet judged. The first ones may be running.
    queue: VecDeque<usize>,
    /// The package's output validators; `None` for the default one.
    pub(super) validators: Option<Validators<'a>>,
    /// In a communication problem, the sandboxes of all processes but the first.
    pub(super) further_sandboxes: Vec<SandboxHandle>,
}

/// The result of waiting for a run that may have been queued ahead.
enum Ahead {
    /// The run was not queued, because this testcase's steps must happen in sequence.
    NotStarted,
    /// It ended.
    Ended(Outcome),
    /// The kernel would not execute the program.
    NotExecutable(io::Error),
    /// Other slots have new results that may make queued runs unnecessary. Check the queue again.
    LookAgain,
}

impl<'a> SlotRuns<'a> {
    pub(super) fn new(
        prepared: &'a Prepared<'a>,
        shared: &'a JudgementRuns<'a>,
        lease: &'a SlotLease,
        helper: bool,
    ) -> Self {
        let validators = prepared.validators.as_ref();
        Self {
            prepared,
            shared,
            lease,
            helper,
            queue: VecDeque::new(),
            further_sandboxes: Vec::new(),
            validators: validators
                .map(|programs| Validators::new(lease, programs, prepared.trace_budget.is_rerun)),
        }
    }

    /// Runs testcases until there is nothing more to do.
    pub(super) async fn work(mut self) -> Result<(), AttemptError> {
        let mut failures = 0;
        loop {
            let ended = self.serve().await;
            for testcase in self.queue.drain(..) {
                self.shared.requeue(testcase);
            }
            match ended {
                Ok(()) => return Ok(()),
                Err(RunError::Backend(error)) if failures < BACKEND_RETRIES => {
                    failures += 1;
                    tracing::warn!(%error, failures, "the sandbox failed; rerunning in a fresh one");
                    if let Some(validators) = &mut self.validators {
                        validators.reset();
                    }
                }
                Err(RunError::Backend(error)) => return Err(AttemptError::Backend(error)),
                Err(RunError::Attempt(error)) => return Err(error),
            }
        }
    }

    /// Runs testcases in one sandbox.
    async fn serve(&mut self) -> Result<(), RunError> {
        let mut sandbox = self.lease.sandbox().await?;
        if let Submitted::Program(program) = &self.prepared.submitted {
            let files = program.files();
            if !files.is_empty() {
                sandbox.place(files).await?;
            }
        }
        loop {
            if self.lease.is_core_wanted() {
                self.clear(&mut sandbox, 0).await?;
                self.lease.yield_core().await;
            }
            self.fill(&mut sandbox).await?;
            if !self.helper {
                self.ask_graders().await?;
            }
            let Some(&testcase) = self.queue.front() else {
                if self.helper || self.shared.is_finished() {
                    return Ok(());
                }
                // Other slots have the remaining testcases. Wait in case they requeue some or their
                // results require more.
                self.lease.while_idle(self.shared.changed.notified()).await;
                continue;
            };
            let mut judged = match self.ended(&mut sandbox, testcase).await? {
                Ahead::LookAgain => continue,
                Ahead::NotExecutable(source) => self.not_executable(testcase, &source),
                Ahead::NotStarted if self.talks(testcase) => {
                    Box::pin(self.judge_interactive(&mut sandbox, testcase)).await?
                }
                Ahead::NotStarted => {
                    self.judge_passes(&mut sandbox, testcase, None, None)
                        .await?
                }
                Ahead::Ended(outcome) => {
                    if self.validators.is_none() {
                        self.fill(&mut sandbox).await?;
                    }
                    self.judge_passes(&mut sandbox, testcase, Some(outcome), None)
                        .await?
                }
            };
            self.queue.pop_front();
            if self.prepared.custom().is_some() {
                calls::mark_custom(&mut judged.report);
            }
            let accepted = judged.result.verdict == Verdict::Ac;
            self.shared.record(testcase, judged);
            if !accepted {
                self.drop_needless(&mut sandbox).await?;
            }
        }
    }

    /// Waits for the run of `testcase` if it was queued ahead.
    async fn ended(
        &mut self,
        sandbox: &mut SandboxHandle,
        testcase: usize,
    ) -> Result<Ahead, RunError> {
        if !self.starts_ahead(testcase) {
            return Ok(Ahead::NotStarted);
        }
        let outcome = tokio::select! {
            biased;
            outcome = sandbox.finish() => outcome,
            () = self.shared.changed.notified(), if self.shared.has_helpers() => {
                self.drop_needless(sandbox).await?;
                return Ok(Ahead::LookAgain);
            }
        };
        match outcome {
            Ok(outcome) => Ok(Ahead::Ended(outcome)),
            Err(BackendError::NotExecutable { cause }) => Ok(Ahead::NotExecutable(cause)),
            Err(error) => Err(error.into()),
        }
    }

    /// Whether a testcase is judged by a dialogue.
    fn talks(&self, testcase: usize) -> bool {
        let package = self.prepared.package;
        package.kind.interactive && package.testcases[testcase].static_validation.is_none()
    }

    fn starts_ahead(&self, testcase: usize) -> bool {
        self.prepared
            .starts_ahead(&self.prepared.package.testcases[testcase])
    }

    /// Starts runs ahead, as many as the sandbox queues; with custom validators only one, because
    /// they need the CPU after each run.
    async fn fill(&mut self, sandbox: &mut SandboxHandle) -> Result<(), RunError> {
        if self.queue.iter().any(|ahead| !self.starts_ahead(*ahead)) {
            return Ok(());
        }
        while sandbox.has_room() && (self.validators.is_none() || self.queue.is_empty()) {
            if self.helper && self.lease.pool().has_waiters() {
                return Ok(());
            }
            let Some(testcase) = self.shared.next() else {
                return Ok(());
            };
            self.queue.push_back(testcase);
            if !self.starts_ahead(testcase) {
                return Ok(());
            }
            let files = self.files(testcase).await?;
            let turn = Turn::first(&self.prepared.package.testcases[testcase], &files);
            if let Some(run) = self.prepared.run_of(&turn) {
                sandbox.start(run).await?;
            }
        }
        Ok(())
    }

    /// Cancels all queued runs if a rejection made any of them unnecessary. Those that are still
    /// needed are started again.
    async fn drop_needless(&mut self, sandbox: &mut SandboxHandle) -> Result<(), RunError> {
        if self
            .queue
            .iter()
            .all(|testcase| self.shared.still_needs(*testcase))
        {
            return Ok(());
        }
        self.clear(sandbox, 0).await
    }

    /// Cancels all started runs and requeues their testcases, except the first `keep`.
    async fn clear(&mut self, sandbox: &mut SandboxHandle, keep: usize) -> Result<(), RunError> {
        sandbox.clear().await?;
        for testcase in self.queue.drain(keep.min(self.queue.len())..) {
            self.shared.requeue(testcase);
        }
        Ok(())
    }

    async fn files(&self, testcase: usize) -> Result<Arc<OpenTestcase>, RunError> {
        if let Some(custom) = self.prepared.custom() {
            return Ok(Arc::clone(custom));
        }
        let opened = self
            .prepared
            .library
            .testcases()
            .get(self.prepared.package, testcase)
            .await;
        opened.map_err(|error| RunError::Attempt(AttemptError::Package(error)))
    }
}
