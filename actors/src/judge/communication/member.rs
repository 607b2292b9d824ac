//! One program of an exchange, from its wiring to its outcome.

use std::fs::File;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use sandboxes::fifo::{Fifo, create_stdout_memfd, has_had_writer};
use sandboxes::interaction::{Interaction, LiveRunStatus};
use sandboxes::outcome::{CapturedOutput, Exit, Outcome, RunStopReason};
use sandboxes::sandbox::{BackendError, Run, Sandbox};

use crate::sandbox::SandboxHandle;

/// A program and the sandbox in which it runs.
pub(in crate::judge) struct Party<'a> {
    pub(in crate::judge) sandbox: &'a mut SandboxHandle,
    pub(in crate::judge) run: Run,
}

/// A program that waits for its start, runs or has ended.
pub(super) struct Member<'a> {
    pub(super) sandbox: &'a mut SandboxHandle,
    /// The run, until it is started.
    waiting: Option<Run>,
    pub(super) meter: Arc<LiveRunStatus>,
    /// Its standard output, unless that is a FIFO.
    output: Option<Arc<File>>,
    output_bytes: u64,
    has_timed_out: bool,
    ended: Option<Result<Outcome, BackendError>>,
}

impl<'a> Member<'a> {
    /// Gives a program the paths of `fifos` as arguments, and captures its standard output.
    pub(super) fn with_paths(mut party: Party<'a>, fifos: &[&Fifo]) -> io::Result<Self> {
        party.run.args.extend((0..fifos.len()).map(Fifo::path));
        let output = Arc::new(create_stdout_memfd()?);
        Ok(Self {
            output: Some(Arc::clone(&output)),
            ..Self::new(party, output, fifos)
        })
    }

    /// Gives a program open FIFOs as its standard input and output.
    pub(super) fn with_streams(mut party: Party<'a>, streams: (Arc<File>, Arc<File>)) -> Self {
        party.run.stdin = Some(streams.0);
        Self::new(party, streams.1, &[])
    }

    fn new(party: Party<'a>, stdout: Arc<File>, fifos: &[&Fifo]) -> Self {
        let Party { sandbox, mut run } = party;
        let meter = Arc::new(LiveRunStatus::default());
        run.interaction = Some(Interaction {
            stdout,
            meter: Arc::clone(&meter),
            fifos: fifos.iter().map(|fifo| fifo.handle()).collect(),
        });
        run.options.fork_server = None;
        // Only time limits what passes through FIFOs. The file size limits captured output.
        let output_bytes = std::mem::replace(&mut run.limits.output_bytes, u64::MAX);
        run.limits.file_bytes = run.limits.file_bytes.max(output_bytes.saturating_add(1));
        Self {
            sandbox,
            waiting: Some(run),
            meter,
            output: None,
            output_bytes,
            has_timed_out: false,
            ended: None,
        }
    }

    pub(super) fn add_argument(&mut self, argument: String) {
        if let Some(run) = &mut self.waiting {
            run.args.push(argument);
        }
    }

    /// Whether it may start. A FIFO on standard input must have been opened by the manager.
    pub(super) fn is_ready(&self) -> Result<bool, BackendError> {
        match self.waiting.as_ref().and_then(|run| run.stdin.as_ref()) {
            Some(input) if self.output.is_none() => {
                has_had_writer(input).map_err(failed_to("check a FIFO"))
            }
            _ => Ok(true),
        }
    }

    /// Starts it, unless that has happened.
    pub(super) async fn start(&mut self) -> Result<(), BackendError> {
        match self.waiting.take() {
            Some(run) => self.sandbox.start(run).await,
            None => Ok(()),
        }
    }

    /// Stops it. A program that still waits is started first, so that it has an outcome too.
    pub(super) async fn stop(&mut self) -> Result<(), BackendError> {
        self.start().await?;
        if self.is_running() {
            self.sandbox.cancel().await?;
        }
        Ok(())
    }

    /// Stops it at its own wall time limit.
    pub(super) async fn time_out(&mut self) -> Result<(), BackendError> {
        self.has_timed_out = true;
        self.stop().await
    }

    /// Records its end. A file that could not be executed counts as ended.
    pub(super) fn end(
        &mut self,
        outcome: Result<Outcome, BackendError>,
    ) -> Result<(), BackendError> {
        let outcome = match outcome {
            Ok(outcome) => Ok(self
                .with_output(outcome)
                .map_err(failed_to("read an output"))?),
            Err(error @ BackendError::NotExecutable { .. }) => Err(error),
            Err(error) => return Err(error),
        };
        self.ended = Some(outcome);
        self.meter.mark_ended();
        Ok(())
    }

    fn with_output(&self, mut outcome: Outcome) -> io::Result<Outcome> {
        outcome.piped_bytes = 0;
        if self.has_timed_out && outcome.stop == Some(RunStopReason::Cancelled) {
            outcome.stop = Some(RunStopReason::WallLimit);
        }
        if let Some(file) = &self.output {
            let bytes = file.metadata()?.len();
            outcome.stdout =
                CapturedOutput::of_file(file.try_clone()?, bytes.min(self.output_bytes));
            if bytes > self.output_bytes {
                outcome.stop = Some(RunStopReason::OutputLimit);
            }
        }
        Ok(outcome)
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.waiting.is_some()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.ended.is_some()
    }

    pub(super) fn is_running(&self) -> bool {
        !self.is_waiting() && !self.has_ended()
    }

    pub(super) fn outcome(&self) -> Option<&Outcome> {
        self.ended.as_ref()?.as_ref().ok()
    }

    /// CPU time so far.
    pub(super) fn cpu(&self) -> Duration {
        self.outcome().map_or(self.meter.reading().cpu, |it| it.cpu)
    }

    /// How long it has done nothing.
    pub(super) fn asleep(&self) -> Duration {
        match self.is_waiting() {
            true => Duration::MAX,
            false => self.meter.inactive_time(),
        }
    }

    pub(super) fn into_outcome(self) -> Result<Outcome, BackendError> {
        let lost = || BackendError::Lost("a program ended without an outcome".to_owned());
        self.ended.ok_or_else(lost)?
    }
}

/// Whether a program exited with 0 within the limits of its sandbox.
pub(super) fn succeeded(outcome: &Outcome) -> bool {
    outcome.exit == Exit::Code(0) && outcome.stop.is_none() && outcome.oom_kills == 0
}

pub(super) fn failed_to(step: &'static str) -> impl FnOnce(io::Error) -> BackendError {
    move |source| BackendError::Step { step, source }
}
