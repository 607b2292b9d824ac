//! One actor per judgement. It judges a job on a slot, makes the verdict durable, settles the job
//! and stops. It reports the outcome to its parent, the scheduler.
//!
//! **Invariants**: a verdict is durable before it is visible and before the job is settled. The
//! slot is released before the verdict is written.

mod ahead;
mod answers;
mod attempt;
mod build;
pub mod building;
mod calling;
mod checker_trial;
mod communication;
mod compile;
mod conduct;
pub mod conversion_trial;
mod dialogue_trial;
mod environment;
mod errors;
mod evidence;
mod feedback;
mod forking;
mod function;
mod included;
pub mod inputs;
mod interaction;
mod judgement_runs;
mod jury;
mod main_file;
mod max_min;
pub mod measure;
mod named_files;
mod options;
mod output;
pub mod package_trial;
mod pass;
mod placeholders;
mod placing;
pub mod preflight;
mod prepared;
mod program;
mod progress;
#[cfg(feature = "system-tests")]
#[cfg(test)]
mod real_checkers;
#[cfg(feature = "system-tests")]
#[cfg(test)]
mod real_kinds;
#[cfg(feature = "system-tests")]
#[cfg(test)]
mod real_memory;
#[cfg(feature = "system-tests")]
#[cfg(test)]
mod real_sources;
#[cfg(feature = "system-tests")]
#[cfg(test)]
mod real_tests;
#[cfg(feature = "system-tests")]
#[cfg(test)]
mod real_validators;
mod refused;
mod repeats;
mod report;
mod slot_runs;
pub mod solution_trial;
mod sources_check;
mod spreading;
mod standalone;
mod testcase_limits;
#[cfg(test)]
mod tests;
pub mod tools;
mod traces;
mod validator;
mod written_files;

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use backon::{BackoffBuilder, ExponentialBuilder};
use judging::events::Event;
use judging::judgements::VerdictReport;
use store::event_log::LogError;
use tokio::sync::{Notify, oneshot};

pub use self::ahead::precompile;
pub use self::answers::OUTPUT_ONLY_LANGUAGE;
pub use self::communication::missing_communication_pool_reason;
pub use self::environment::{JudgeEnvironment, MeasurementLocks, PrecompiledPackages};
use self::errors::AttemptError;
pub use self::forking::ForkPolicy;
pub use self::function::{missing_driver_reason, starter_code};
pub use self::jury::{
    has_built_in_testlib, has_jury_programs, locate_testlib, missing_jury_language_reason,
    missing_testlib_reason,
};
pub use self::options::{JudgingOptions, OptionsBySubmission, OptionsGuard, TranscriptMode};
pub(crate) use self::placing::Seat;
pub use self::placing::{missing_requirement, needed_languages};
use self::progress::Progress;
pub(crate) use self::report::attempts_exhausted_report;
use crate::job_source::Job;
use crate::pool::SlotLease;

/// The initial delay before retrying an append to a busy or failed event log. It doubles each time.
const LOG_RETRY: Duration = Duration::from_millis(20);
/// How often the append of a verdict is retried. The delays add up to about five seconds.
const LOG_RETRIES: usize = 8;

/// How a judge ended.
#[derive(Debug)]
pub(crate) enum Ended {
    /// The verdict is durable and the job settled.
    Settled,
    /// The run was stopped after its first turn, and must start again later.
    Stopped,
    /// This attempt failed without a verdict.
    Failed(String),
}

/// The actor that judges one job.
pub struct Judge {
    work: Option<Work>,
    cancel: Arc<Notify>,
}

struct Work {
    env: Arc<JudgeEnvironment>,
    job: Job,
    lease: Option<SlotLease>,
    seat: Seat,
    ended: oneshot::Sender<Ended>,
}

/// Stops a judgement whose cancellation is already in the event log.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub(crate) struct CancelJudgement;

/// Stops a judgement without a verdict. The scheduler requeues the job.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub(crate) struct AbandonJudgement;

impl Judge {
    /// Creates a judge for `job`, its seat, and a channel that receives the outcome. If the channel
    /// closes without a message, the judge has panicked or was stopped.
    pub(crate) fn new(
        env: Arc<JudgeEnvironment>,
        job: Job,
        lease: SlotLease,
    ) -> (Self, Seat, oneshot::Receiver<Ended>) {
        let (ended, receiver) = oneshot::channel();
        let seat = Seat::default();
        let work = Work {
            env,
            job,
            lease: Some(lease),
            seat: seat.clone(),
            ended,
        };
        let judge = Self {
            work: Some(work),
            cancel: Arc::default(),
        };
        (judge, seat, receiver)
    }
}

impl Actor for Judge {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let Some(work) = self.work.take() else {
            return ctx.stop();
        };
        let judging = work.judge(Arc::clone(&self.cancel));
        ctx.spawn(judging.into_actor(self).map(|(), _, ctx| ctx.stop()));
    }
}

impl Work {
    async fn judge(mut self, cancel: Arc<Notify>) {
        let progress = RefCell::new(Progress::new(Arc::clone(&self.env.events)));
        let lease = self.lease.take();
        let conducted = tokio::select! {
            biased;
            () = cancel.notified() => None,
            conducted = conduct::conduct(&self.env, &self.job, lease, &self.seat, &progress) => Some(conducted),
        };
        let ended = match conducted {
            None => {
                self.env.jobs.settle(self.job.judgement);
                Ended::Settled
            }
            Some(Ok(report)) => self.settle(progress.into_inner(), report).await,
            Some(Err(AttemptError::Stopped)) => Ended::Stopped,
            Some(Err(error)) => {
                progress.borrow_mut().flush();
                Ended::Failed(error.to_string())
            }
        };
        // If the scheduler is gone, the job is judged again after a restart.
        let _ = self.ended.send(ended);
    }

    /// Makes the verdict durable together with the events before it, then settles the job.
    async fn settle(&self, mut progress: Progress, report: VerdictReport) -> Ended {
        match append_verdict(&self.env, progress.take(), report).await {
            Ok(()) => {
                self.env.jobs.settle(self.job.judgement);
                Ended::Settled
            }
            Err(error) => Ended::Failed(error.to_string()),
        }
    }
}

/// Appends a verdict, retrying while the event log is busy or failing. If that appends it twice,
/// the first one counts.
pub(crate) async fn append_verdict(
    env: &JudgeEnvironment,
    mut before: Vec<Event>,
    report: VerdictReport,
) -> Result<(), LogError> {
    let backoff = ExponentialBuilder::new().with_min_delay(LOG_RETRY);
    let mut delays = backoff.with_max_times(LOG_RETRIES).build();
    loop {
        let mut events = std::mem::take(&mut before);
        events.push(Event::Judged(Box::new(report.clone())));
        let Err(error) = env.events.append(events).await else {
            return Ok(());
        };
        let Some(delay) = delays.next() else {
            return Err(error);
        };
        tracing::warn!(%error, ?delay, "failed to append a verdict; retrying");
        tokio::time::sleep(delay).await;
    }
}

impl Handler<CancelJudgement> for Judge {
    type Result = ();

    fn handle(&mut self, _: CancelJudgement, _: &mut Self::Context) {
        self.cancel.notify_one();
    }
}

impl Handler<AbandonJudgement> for Judge {
    type Result = ();

    fn handle(&mut self, _: AbandonJudgement, ctx: &mut Self::Context) {
        ctx.stop();
    }
}

supervision::impl_supervision_handlers!(Judge);
