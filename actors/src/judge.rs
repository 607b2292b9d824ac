//! One actor for each judgement: it judges one job on a slot, makes the verdict durable, settles the job and stops. Its parent is the
//! scheduler, to which it reports how it ended.
//!
//! **Invariants**: a verdict is durable before anybody sees it and before the job is settled. The slot is free again while the verdict is
//! made durable.

mod ahead;
mod answers;
mod attempt;
mod build;
mod compile;
mod conduct;
mod environment;
mod errors;
mod evidence;
mod feedback;
pub mod inputs;
mod interaction;
mod judgement_runs;
mod jury;
pub mod measure;
mod options;
mod output;
mod pass;
mod placing;
pub mod preflight;
mod prepared;
mod program;
mod progress;
#[cfg(test)]
mod real_checkers;
#[cfg(test)]
mod real_kinds;
#[cfg(test)]
mod real_memory;
#[cfg(test)]
mod real_sources;
#[cfg(test)]
mod real_tests;
#[cfg(test)]
mod real_validators;
mod refused;
mod report;
mod slot_runs;
mod snippet;
mod sources_check;
#[cfg(test)]
mod tests;
mod validator;

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use judging::events::Event;
use judging::judgements::VerdictReport;
use tokio::sync::{Notify, oneshot};

use self::progress::Progress;
use crate::event_log::LogError;
use crate::job_source::Job;
use crate::pool::SlotLease;

pub use self::answers::ANSWERS;
pub use self::environment::{Environment, MadeAhead, Measuring};
pub use self::jury::{misses_language, misses_testlib, testlib_here};
pub use self::options::{HeldOptions, JudgingOptions, OptionsBySubmission, Transcripts};
pub(crate) use self::placing::Seat;
pub(crate) use self::report::gave_up_trying;

/// How long to wait before appending again to a log that was busy or failed; doubles each time.
const LOG_RETRY: Duration = Duration::from_millis(20);
/// How often the log is tried: about ten seconds in all.
const LOG_TRIES: u32 = 9;

/// How a judge ended.
#[derive(Debug)]
pub(crate) enum Ended {
    /// The verdict is durable and the job settled.
    Settled,
    /// This attempt came to no verdict.
    Failed(String),
}

/// The actor.
pub struct Judge {
    work: Option<Work>,
    cancel: Arc<Notify>,
}

struct Work {
    env: Arc<Environment>,
    job: Job,
    lease: Option<SlotLease>,
    seat: Seat,
    ended: oneshot::Sender<Ended>,
}

/// Ends a judgement whose verdict, that it was cancelled, is in the log already.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub(crate) struct CancelJudgement;

/// Stops without a verdict; the parent gives the job back.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub(crate) struct AbandonJudgement;

impl Judge {
    /// A judge for `job`, its seat, and a channel that says how it ended. If the channel closes without a message, the judge has panicked
    /// or was told to stop.
    pub(crate) fn new(
        env: Arc<Environment>,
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

/// Appends a verdict, again and again while the log is busy or fails. Should it be in the log twice, the first one counts.
pub(crate) async fn append_verdict(
    env: &Environment,
    mut before: Vec<Event>,
    report: VerdictReport,
) -> Result<(), LogError> {
    let mut delay = LOG_RETRY;
    let mut tries = 1;
    loop {
        let mut events = std::mem::take(&mut before);
        events.push(Event::Judged(Box::new(report.clone())));
        match env.events.append(events).await {
            Ok(_) => return Ok(()),
            Err(error) if tries == LOG_TRIES => return Err(error),
            Err(error) => tracing::warn!(%error, tries, "appending a verdict again"),
        }
        tokio::time::sleep(delay).await;
        delay *= 2;
        tries += 1;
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

crate::answers_supervision!(Judge);
