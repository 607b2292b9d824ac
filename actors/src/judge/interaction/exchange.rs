//! Runs one interaction between a submission and its validator. It connects them with pipes,
//! enforces the time limits and finds out whether the validator's decision depended on the
//! submission's end.
//!
//! Each sandbox's worker keeps its program's pipe ends open while the program runs. This module
//! also holds the read ends of both pipes, which controls what happens when a program writes after
//! the other one has ended:
//!
//! - A validator never gets a broken pipe. Its output after the submission's end is discarded.
//! - A submission gets a broken pipe if the validator ended without accepting. If the validator
//!   accepted, further output is discarded and the submission can end normally.
//!
//! **Invariant**: a validator learns that a failed submission has ended only once it waits for
//! more. A rejection of what the submission wrote therefore comes first, in any schedule.

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use sandboxes::interaction::{
    Interaction, InteractionClock, LiveRunStatus, Pipe, Recorder, RecorderPipes, Recording,
};
use sandboxes::outcome::{Exit, Outcome, RunStopReason, max_time_lost_to_host};
use sandboxes::sandbox::{BackendError, Run, Sandbox};
use tokio::net::unix::pipe::Receiver;
use tokio::time::MissedTickBehavior;

use crate::sandbox::SandboxHandle;

/// How often both programs are polled.
const TICK: Duration = Duration::from_millis(20);
/// If both programs have slept this long, they are deadlocked.
const DEADLOCK: Duration = Duration::from_secs(1);
/// A validator that has been blocked this long waits for input. Relays have passed on all data.
const SETTLED: Duration = Duration::from_millis(20);
/// How long a submission may keep running after the validator has ended without accepting.
const GRACE: Duration = Duration::from_millis(100);
/// How long a validator may sleep after the submission has ended. If the submission was stopped,
/// its verdict is already known, and this limits the validator's total remaining time.
const HUNG: Duration = Duration::from_secs(3);

/// The time limits of both programs, and the exit codes that accept.
#[derive(Clone, Copy, Debug)]
pub(in crate::judge) struct InteractionLimits {
    /// Exit codes of the validator that accept.
    pub(in crate::judge) accepts: &'static [i32],
    /// How long the submission may sleep before it counts as idle. This equals its CPU time limit.
    pub(in crate::judge) idle: Duration,
    /// The submission's wall-time limit. It excludes the validator's CPU time, because both share
    /// one processor, and time spent waiting for an active validator.
    pub(in crate::judge) wall: Duration,
    /// The total time that the submission may wait for a validator that is active but not using the
    /// CPU. This stops a submission that endlessly queries a validator that sleeps before each
    /// response.
    pub(in crate::judge) answers: Duration,
    /// Wall time of the validator after the submission's end. Before that it has no limit of its
    /// own.
    pub(in crate::judge) validator: Duration,
}

/// A program of an interaction, and the sandbox it runs in.
pub(in crate::judge) struct InteractionSide<'a> {
    pub(in crate::judge) sandbox: &'a mut SandboxHandle,
    pub(in crate::judge) run: Run,
}

/// How an interaction ended.
pub(in crate::judge) struct InteractionOutcome {
    pub(in crate::judge) submission: Result<Outcome, BackendError>,
    pub(in crate::judge) validator: Result<Outcome, BackendError>,
    /// Whether the validator ended by itself before it could notice the submission's end.
    pub(in crate::judge) validator_first: bool,
    /// Whether the validator was stopped because its decision could not change the verdict.
    pub(in crate::judge) dismissed: bool,
    /// The record, if there was a recorder.
    pub(in crate::judge) record: Option<Recording>,
}

/// Runs both programs until both have ended.
pub(in crate::judge) async fn talk(
    mut submission: InteractionSide<'_>,
    mut validator: InteractionSide<'_>,
    limits: InteractionLimits,
    record_bytes: Option<usize>,
) -> Result<InteractionOutcome, BackendError> {
    // A worker does not know when its program waits for a starved partner.
    submission.run.limits.wall += max_time_lost_to_host(limits.wall);
    validator.run.limits.wall += max_time_lost_to_host(limits.wall);
    let wiring = Wiring::lay(&validator, record_bytes).map_err(|source| BackendError::Step {
        step: "join two programs",
        source,
    })?;
    let Wiring {
        ends,
        recorder,
        to_validator,
        to_submission,
    } = wiring;
    let submissions_output = Some(Arc::clone(&ends.first.1));
    // Start the validator first, so that it is ready for the submission's first query.
    let validator = Side::start(validator, ends.second).await?;
    let submission = Side::start(submission, ends.first).await?;
    let interaction = Talking {
        submission,
        validator,
        limits,
        to_validator,
        to_submission,
        submissions_output,
        validator_first: false,
        emptied: None,
        clock: InteractionClock::new(limits.wall),
        computed: Duration::ZERO,
        waited: Duration::ZERO,
        held_up: Duration::ZERO,
        dismissed: false,
    };
    let mut outcome = interaction.run().await?;
    if let Some(recorder) = recorder {
        outcome.record = Some(recorder.finish().await);
    }
    Ok(outcome)
}

/// The pipes between the two programs.
struct Wiring {
    ends: RecorderPipes,
    recorder: Option<Recorder>,
    /// The read ends that this module keeps open.
    to_validator: Option<Arc<File>>,
    to_submission: Option<Arc<File>>,
}

impl Wiring {
    /// Connects the programs directly, or through a recorder, which then owns the read ends.
    fn lay(validator: &InteractionSide<'_>, record_bytes: Option<usize>) -> std::io::Result<Self> {
        if let Some(bytes) = record_bytes {
            let (ends, recorder) = Recorder::start(validator.sandbox.slot(), bytes)?;
            return Ok(Self {
                ends,
                recorder: Some(recorder),
                to_validator: None,
                to_submission: None,
            });
        }
        let to_validator = Pipe::new()?;
        let to_submission = Pipe::new()?;
        Ok(Self {
            to_validator: Some(Arc::clone(&to_validator.reader)),
            to_submission: Some(Arc::clone(&to_submission.reader)),
            ends: RecorderPipes {
                first: (to_submission.reader, to_validator.writer),
                second: (to_validator.reader, to_submission.writer),
            },
            recorder: None,
        })
    }
}

/// One running program.
struct Side<'a> {
    sandbox: &'a mut SandboxHandle,
    meter: Arc<LiveRunStatus>,
    /// Set when it was stopped; the inner value is `None` when that was not for a limit.
    stopped: Option<Option<RunStopReason>>,
    ended: Option<Result<Outcome, BackendError>>,
}

impl<'a> Side<'a> {
    async fn start(
        half: InteractionSide<'a>,
        ends: (Arc<File>, Arc<File>),
    ) -> Result<Self, BackendError> {
        let InteractionSide { sandbox, mut run } = half;
        let meter = Arc::new(LiveRunStatus::default());
        let (stdin, stdout) = ends;
        run.stdin = Some(stdin);
        run.interaction = Some(Interaction {
            fifos: Vec::new(),
            stdout,
            meter: Arc::clone(&meter),
        });
        sandbox.start(run).await?;
        Ok(Self {
            sandbox,
            meter,
            stopped: None,
            ended: None,
        })
    }

    async fn stop(&mut self, why: Option<RunStopReason>) -> Result<(), BackendError> {
        if self.stopped.is_none() && self.ended.is_none() {
            self.stopped = Some(why);
            self.sandbox.cancel().await?;
        }
        Ok(())
    }

    /// Records the program's end. A file that could not be executed counts as ended. Any other
    /// error is a sandbox failure and is returned.
    fn end(&mut self, outcome: Result<Outcome, BackendError>) -> Result<(), BackendError> {
        let outcome = match outcome {
            Ok(mut outcome) if outcome.stop == Some(RunStopReason::Cancelled) => {
                outcome.stop = self.stopped.unwrap_or(Some(RunStopReason::Cancelled));
                Ok(outcome)
            }
            Err(error) if !matches!(error, BackendError::NotExecutable { .. }) => {
                return Err(error);
            }
            outcome => outcome,
        };
        self.ended = Some(outcome);
        self.meter.mark_ended();
        Ok(())
    }

    fn is_running(&self) -> bool {
        self.ended.is_none()
    }

    fn outcome(&self) -> Option<&Outcome> {
        self.ended.as_ref()?.as_ref().ok()
    }

    /// CPU time so far.
    fn cpu(&self) -> Duration {
        self.outcome()
            .map_or(self.meter.reading().cpu, |outcome| outcome.cpu)
    }

    /// How long it has been asleep; a program that has ended is asleep since then.
    fn asleep(&self) -> Duration {
        self.meter.inactive_time()
    }
}

/// A running interaction.
struct Talking<'a> {
    submission: Side<'a>,
    validator: Side<'a>,
    limits: InteractionLimits,
    to_validator: Option<Arc<File>>,
    to_submission: Option<Arc<File>>,
    /// The write end of the submission's output. It is kept open until the submission has
    /// succeeded, or has failed and the validator waits. Otherwise a submission could close its
    /// output and then fail, while the validator sees EOF, ends first and decides the verdict.
    submissions_output: Option<Arc<File>>,
    /// See [`InteractionOutcome::validator_first`].
    validator_first: bool,
    /// The pipe whose reader has ended. Its data is read and discarded.
    emptied: Option<Receiver>,
    clock: InteractionClock,
    /// The validator's CPU time at the last poll.
    computed: Duration,
    /// The wall time that counts for the submission.
    waited: Duration,
    /// The time during which the submission slept and the validator was active but not using the
    /// CPU.
    held_up: Duration,
    dismissed: bool,
}

impl Talking<'_> {
    async fn run(mut self) -> Result<InteractionOutcome, BackendError> {
        let mut ticks = tokio::time::interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while self.submission.is_running() || self.validator.is_running() {
            tokio::select! {
                biased;
                outcome = self.submission.sandbox.finish(), if self.submission.is_running() => {
                    self.submission.end(outcome)?;
                    self.submission_ended().await?;
                }
                outcome = self.validator.sandbox.finish(), if self.validator.is_running() => {
                    self.validator.end(outcome)?;
                    self.validator_ended();
                }
                () = empty(&mut self.emptied) => {}
                _ = ticks.tick() => self.look().await?,
            }
        }
        let gone =
            || BackendError::Lost("a program of the dialogue ended without an outcome".to_owned());
        let mut submission = self.submission.ended.ok_or_else(gone)?;
        let validator = self.validator.ended.ok_or_else(gone)?;
        if let Ok(outcome) = &mut submission {
            outcome.withheld = self.clock.time_lost_to_host().min(outcome.wall);
            crate::withheld::record(outcome.withheld, outcome.wall);
        }
        Ok(InteractionOutcome {
            submission,
            validator,
            validator_first: self.validator_first,
            dismissed: self.dismissed,
            record: None,
        })
    }

    async fn submission_ended(&mut self) -> Result<(), BackendError> {
        match self.submission.outcome() {
            // It could not be executed, so there is nothing to judge.
            None => self.validator.stop(None).await?,
            Some(outcome) if may_have_failed(outcome, self.limits.idle) => {}
            Some(_) => self.submissions_output = None,
        }
        if self.validator.is_running() {
            self.emptied = self.to_submission.take().and_then(receiver);
        } else {
            self.emptied = None;
        }
        Ok(())
    }

    fn validator_ended(&mut self) {
        self.validator_first = self.submissions_output.is_some() && !self.dismissed;
        let accepts = self.limits.accepts;
        let outcome = self.validator.outcome();
        let accepted = outcome.is_some_and(|outcome| accepted(outcome, accepts));
        let pipe = self.to_validator.take();
        if self.submission.is_running() {
            self.emptied = pipe.filter(|_| accepted).and_then(receiver);
        } else {
            self.emptied = None;
        }
    }

    /// Splits the time since the last poll into the part that counts for the submission and the
    /// rest.
    fn count(&mut self, passed: Duration) {
        let computed = self.validator.cpu().saturating_sub(self.computed);
        self.computed += computed;
        let asleep = |side: &Side<'_>| side.asleep() > Duration::ZERO;
        let own = passed.saturating_sub(computed);
        if !asleep(&self.submission) || asleep(&self.validator) {
            self.waited += own;
        } else {
            self.held_up += own;
        }
    }

    /// Whether the validator has dealt with all that the submission wrote before it ended, which
    /// was `alone` ago. Only sleep after that end shows it.
    fn is_validator_waiting(&self, alone: Duration) -> bool {
        let needed = match self.validator.meter.reading().on_timer {
            true => DEADLOCK,
            false => SETTLED,
        };
        alone.min(self.validator.asleep()) >= needed
    }

    /// Polls both programs and stops one that has exceeded a time limit.
    async fn look(&mut self) -> Result<(), BackendError> {
        let meters = [&*self.submission.meter, &*self.validator.meter];
        let Some(passed) = self.clock.poll_elapsed(meters)? else {
            return Ok(());
        };
        self.count(passed);
        if self.submission.is_running() {
            if let Some(outcome) = &self.validator.ended
                && !outcome
                    .as_ref()
                    .is_ok_and(|outcome| accepted(outcome, self.limits.accepts))
                && self.validator.asleep() >= GRACE
            {
                // If the validator had to be stopped, the submission was waiting for it and counts
                // as idle.
                let waited = outcome.as_ref().is_ok_and(|outcome| outcome.stop.is_some());
                return self
                    .submission
                    .stop(waited.then_some(RunStopReason::Idle))
                    .await;
            }
            let asleep = self.submission.asleep().min(self.validator.asleep());
            if self.waited >= self.limits.wall {
                return self.submission.stop(Some(RunStopReason::WallLimit)).await;
            }
            if self.waited >= self.limits.idle && asleep >= DEADLOCK
                || self.held_up >= self.limits.answers
            {
                return self.submission.stop(Some(RunStopReason::Idle)).await;
            }
        } else {
            let alone = self.submission.asleep();
            if self.is_validator_waiting(alone) {
                self.submissions_output = None;
            }
            let was_stopped = self
                .submission
                .outcome()
                .is_some_and(|one| one.stop.is_some());
            if was_stopped && alone >= HUNG.min(self.limits.validator) {
                self.dismissed = true;
                return self.validator.stop(None).await;
            }
            if alone >= self.limits.validator {
                return self.validator.stop(Some(RunStopReason::WallLimit)).await;
            }
            if alone.min(self.validator.asleep()) >= HUNG {
                return self.validator.stop(Some(RunStopReason::Idle)).await;
            }
        }
        Ok(())
    }
}

/// Whether a submission's run can give a verdict of its own. A runtime's message about memory or
/// threads can do that even after the exit code 0.
fn may_have_failed(outcome: &Outcome, cpu_limit: Duration) -> bool {
    !accepted(outcome, &[0])
        || outcome.oom_kills > 0
        || outcome.cpu > cpu_limit
        || outcome.markers_found != 0
}

fn accepted(outcome: &Outcome, codes: &[i32]) -> bool {
    matches!(outcome.exit, Exit::Code(code) if codes.contains(&code)) && outcome.stop.is_none()
}

/// Registers the read end of an ended program's pipe with the runtime.
fn receiver(pipe: Arc<File>) -> Option<Receiver> {
    let file = pipe.try_clone().ok()?;
    Receiver::from_file(file).ok()
}

/// Reads and discards the pipe's data. Never resolves, even at EOF.
async fn empty(pipe: &mut Option<Receiver>) {
    let mut buffer = [0; 16 << 10];
    while let Some(receiver) = pipe {
        match receiver.readable().await {
            Ok(()) => match receiver.try_read(&mut buffer) {
                Ok(count) if count > 0 => {}
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {}
                Ok(_) | Err(_) => *pipe = None,
            },
            Err(_) => *pipe = None,
        }
    }
    std::future::pending().await
}
