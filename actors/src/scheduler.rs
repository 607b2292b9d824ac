//! Assigns waiting jobs to free slots. Every job that it takes is settled by its judge, requeued
//! for another attempt, or ended as JE after too many attempts.
//!
//! The scheduler uses the job source and the pools, and is the parent of the [`Judge`] actors.
//!
//! **Invariants**: a job is taken only while a slot is held. Every taken job is in `running` until
//! its judge has ended.

mod report;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use judging::ids::{JudgementId, Timestamp};
use supervision::{ChildDown, ExitReason, Supervision};
use tokio::sync::{Notify, oneshot};

pub use self::report::{GetSchedulerReport, RunningJudgement, SchedulerReport};
use crate::job_source::Job;
use crate::judge::{
    AbandonJudgement, CancelJudgement, Ended, Judge, JudgeEnvironment, Seat, append_verdict,
    attempts_exhausted_report,
};
use crate::pool::{PoolHandle, PoolKind, SlotLease, Urgency};

/// Attempts before a job ends in JE.
pub const MAX_ATTEMPTS: u32 = 3;
/// How many judgements may give up their seats to wait for a failed sandbox backend. Beyond this,
/// no new jobs start.
const MAX_WAITING: usize = 256;
/// The mailbox capacity, for one judge exit per slot and for external queries.
const MAILBOX: usize = 256;
/// How many cancelled judgements are remembered, which is about the queue length at which load is
/// shed. An older one is started and cancelled again.
const MAX_CANCELLED: usize = 1024;

/// The scheduler actor.
pub struct Scheduler {
    env: Arc<JudgeEnvironment>,
    supervision: Supervision,
    running: HashMap<u64, Running>,
    /// The most recently cancelled judgements, because a job cannot be removed from the broker's
    /// queue.
    cancelled: VecDeque<JudgementId>,
    next_child: u64,
    /// The number of JE verdicts that the scheduler itself is still appending.
    giving_up: usize,
    draining: Option<Draining>,
    counts: JobCounts,
}

/// A judgement under way.
struct Running {
    job: Job,
    judge: Addr<Judge>,
    ended: oneshot::Receiver<Ended>,
    pool: PoolKind,
    seat: Seat,
    since: Timestamp,
    abandoned: bool,
}

impl Running {
    fn abandon(&mut self) {
        self.abandoned = true;
        // A judge whose mailbox is full or gone is ending anyway.
        let _ = self.judge.try_send(AbandonJudgement);
    }
}

/// Counts of job outcomes since startup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JobCounts {
    /// Settled by a verdict.
    pub settled: u64,
    /// Requeued for another attempt.
    pub retried: u64,
    /// Ended in JE because every attempt failed.
    pub given_up: u64,
}

/// A shutdown in progress.
struct Draining {
    report: DrainReport,
    done: Vec<oneshot::Sender<DrainReport>>,
}

/// What happened to the running judgements during a shutdown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DrainReport {
    /// Judgements that finished.
    pub finished: usize,
    /// Judgements that were requeued unfinished.
    pub given_back: usize,
}

/// A slot is free and jobs may wait. Sent by the scheduler to itself.
#[derive(Message)]
#[rtype(result = "bool")]
struct UseSlot(SlotLease);

/// Stops taking jobs, waits for running ones until the deadline, and requeues the rest.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "DrainReport")]
pub struct Drain {
    /// How long running judgements may take to end.
    pub deadline: Duration,
}

/// Stops these judgements without a verdict, because the job source has given them to others.
#[derive(Clone, Debug, Message)]
#[rtype(result = "()")]
pub struct AbandonJudgements(pub Vec<JudgementId>);

/// Reports a cancellation from the event log. Stops the judgement if it is running, and drops its
/// job if that arrives later. Returns whether it was running.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "bool")]
pub struct CancelSubmission(pub JudgementId);

impl Scheduler {
    /// Starts it under supervision on the current arbiter, which must be the one its pools were
    /// started on.
    pub fn start(env: Arc<JudgeEnvironment>, supervision: &Supervision) -> Addr<Self> {
        let scheduler = Self {
            env,
            supervision: supervision.clone(),
            running: HashMap::new(),
            cancelled: VecDeque::new(),
            next_child: 0,
            giving_up: 0,
            draining: None,
            counts: JobCounts::default(),
        };
        supervision.supervise("scheduler", MAILBOX, |_| scheduler)
    }

    /// Starts a judge for `job` on the slot of `lease`.
    fn judge(&mut self, job: Job, lease: SlotLease, ctx: &mut Context<Self>) {
        if self.cancelled.contains(&job.judgement) {
            return self.env.jobs.settle(job.judgement);
        }
        if job.attempt > MAX_ATTEMPTS {
            let reason = format!("attempt {} of {MAX_ATTEMPTS} never ended", job.attempt - 1);
            return self.give_up(job, reason, ctx);
        }
        let pool = lease.pool().clone();
        let now = self.env.clock.now();
        if job.attempt == 1 {
            let waited = now.since(job.submission.received_at);
            metrics::histogram!("gavel_wait_seconds", "pool" => pool.kind().name())
                .record(waited.as_secs_f64());
            pool.load(|load| load.started(waited));
        }
        let (judge, seat, ended) = Judge::new(Arc::clone(&self.env), job.clone(), lease);
        self.next_child += 1;
        let parent = ctx.address().recipient();
        let judge = self
            .supervision
            .spawn_linked("judge", self.next_child, parent, |_| judge);
        let running = Running {
            job,
            judge,
            ended,
            pool: pool.kind(),
            seat,
            since: now,
            abandoned: false,
        };
        self.running.insert(self.next_child, running);
    }

    /// Requeues a job for another attempt, or ends it as JE.
    fn failed(&mut self, job: Job, reason: String, ctx: &mut Context<Self>) {
        tracing::warn!(judgement = %job.judgement, attempt = job.attempt, reason, "an attempt to judge failed");
        if let Some(draining) = &mut self.draining {
            // The pools are closed, so this does not count as an attempt.
            draining.report.given_back += 1;
            return self.env.jobs.requeue_job(job);
        }
        if job.attempt >= MAX_ATTEMPTS {
            return self.give_up(job, reason, ctx);
        }
        self.counts.retried += 1;
        let attempt = job.attempt + 1;
        self.env.jobs.requeue_job(Job { attempt, ..job });
    }

    /// Ends a job as JE. If that verdict cannot be made durable, the job returns after a restart.
    fn give_up(&mut self, job: Job, reason: String, ctx: &mut Context<Self>) {
        let env = Arc::clone(&self.env);
        self.giving_up += 1;
        let work = async move {
            let reason = format!("no verdict in {MAX_ATTEMPTS} attempts; the last one: {reason}");
            let report = attempts_exhausted_report(&env, &job, reason);
            append_verdict(&env, Vec::new(), report).await.map(|()| {
                env.jobs.settle(job.judgement);
                job.judgement
            })
        };
        ctx.spawn(work.into_actor(self).map(|result, scheduler, _| {
            scheduler.giving_up -= 1;
            match result {
                Ok(judgement) => {
                    scheduler.counts.given_up += 1;
                    tracing::error!(%judgement, "ended a judgement as a judge error after too many attempts");
                }
                Err(error) => tracing::error!(%error, "failed to store a judge error after too many attempts"),
            }
            scheduler.finish_draining();
        }));
    }

    fn finish_draining(&mut self) {
        if !self.running.is_empty() || self.giving_up > 0 {
            return;
        }
        if let Some(draining) = &mut self.draining {
            for done in draining.done.drain(..) {
                // The caller may have stopped waiting.
                let _ = done.send(draining.report);
            }
        }
    }

    /// Whether a pool has reached its limit of two judges per slot. The second judge may be waiting
    /// for its verdict to be stored, or for a slot in another pool.
    fn is_full(&self, pool: &PoolHandle) -> bool {
        let (seated, waiting): (Vec<_>, Vec<_>) =
            self.running.values().partition(|one| one.seat.is_taken());
        let here = seated.iter().filter(|one| one.pool == pool.kind());
        here.count() >= 2 * pool.max_leases() || waiting.len() >= MAX_WAITING
    }

    fn is_running(&self, judgement: JudgementId) -> bool {
        self.running
            .values()
            .any(|running| running.job.judgement == judgement)
    }
}

/// Wakes the pumps of all pools whenever jobs may have arrived, ended or been rerouted.
async fn spread(env: Arc<JudgeEnvironment>, pumps: Vec<Arc<Notify>>) {
    let jobs = env.jobs.wake();
    let backends = env.pools.host().health_changed();
    loop {
        let mut changed = std::pin::pin!(jobs.notified());
        // Register before the pumps check the queue, or a job that arrives just afterwards would
        // wake nothing.
        changed.as_mut().enable();
        // Catch up with the event log while its tail is in memory. If all slots are busy, no pump
        // reads it for a long time.
        env.jobs.depth();
        pumps.iter().for_each(|pump| pump.notify_one());
        tokio::select! {
            () = changed => {}
            () = backends.notified() => {}
        }
    }
}

/// Offers a slot of `pool` to the scheduler whenever one is free and jobs wait that it serves now.
async fn pump(
    env: Arc<JudgeEnvironment>,
    scheduler: Addr<Scheduler>,
    pool: PoolHandle,
    wake: Arc<Notify>,
) {
    loop {
        if env.jobs.waiting(&env.pools.kinds_served_by(pool.kind())) == 0 {
            wake.notified().await;
            continue;
        }
        let Ok(lease) = pool.lease(Urgency::Foreground).await else {
            return;
        };
        env.jobs
            .fetch(&env.pools.kinds_served_by(pool.kind()))
            .await;
        match scheduler.send(UseSlot(lease)).await {
            Ok(true) => {}
            // Another pump took the job, or the pool has enough judges. Wait for a change.
            Ok(false) => wake.notified().await,
            Err(_) => return,
        }
    }
}

impl Actor for Scheduler {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        if self.draining.is_none() {
            let pools = self.env.pools.all().to_vec();
            // Each pump's `Notify` stores a permit, so no wake-up is lost between two checks.
            let each = self.env.jobs.max_concurrent_fetches();
            let pumps = pools
                .iter()
                .flat_map(|pool| std::iter::repeat_n(pool, each));
            let pumps: Vec<_> = pumps.map(|pool| (pool, Arc::<Notify>::default())).collect();
            let wakes = pumps.iter().map(|(_, wake)| Arc::clone(wake)).collect();
            for (pool, wake) in pumps {
                let env = Arc::clone(&self.env);
                let pump = pump(env, ctx.address(), pool.clone(), wake);
                ctx.spawn(pump.into_actor(self));
            }
            ctx.spawn(spread(Arc::clone(&self.env), wakes).into_actor(self));
        }
    }
}

impl Supervised for Scheduler {
    /// Running judges continue and report to the same mailbox. A job that was being ended as JE is
    /// not settled, so it returns after the process restarts.
    fn restarting(&mut self, _: &mut Self::Context) {
        self.giving_up = 0;
    }
}

impl Handler<UseSlot> for Scheduler {
    type Result = bool;

    fn handle(&mut self, message: UseSlot, ctx: &mut Self::Context) -> bool {
        let pool = message.0.pool();
        if self.draining.is_some() || self.is_full(pool) {
            return false;
        }
        let Some(job) = self
            .env
            .jobs
            .take(&self.env.pools.kinds_served_by(pool.kind()))
        else {
            return false;
        };
        if self.is_running(job.judgement) {
            tracing::warn!(judgement = %job.judgement, "received a job that is already being judged");
            return true;
        }
        self.judge(job, message.0, ctx);
        true
    }
}

impl Handler<ChildDown> for Scheduler {
    type Result = ();

    fn handle(&mut self, message: ChildDown, ctx: &mut Self::Context) {
        let Some(mut running) = self.running.remove(&message.id) else {
            return;
        };
        if let Some(pool) = self.env.pools.get(running.pool) {
            let took = self.env.clock.now().since(running.since);
            pool.load(|load| load.ended(took));
        }
        match (running.ended.try_recv(), message.reason) {
            (Ok(Ended::Settled), _) => {
                self.counts.settled += 1;
                if let Some(draining) = &mut self.draining {
                    draining.report.finished += 1;
                }
            }
            (Ok(Ended::Stopped), _) => {
                metrics::counter!("gavel_runs_stopped_total").increment(1);
                if let Some(draining) = &mut self.draining {
                    draining.report.given_back += 1;
                }
                self.env.jobs.postpone(running.job);
            }
            (Ok(Ended::Failed(reason)), _) => self.failed(running.job, reason, ctx),
            (Err(_), ExitReason::Panic(text)) => {
                self.failed(running.job, format!("the judge panicked: {text}"), ctx);
            }
            (Err(_), _) if running.abandoned => {
                if let Some(draining) = &mut self.draining {
                    draining.report.given_back += 1;
                }
                self.env.jobs.requeue_job(running.job);
            }
            (Err(_), reason) => {
                self.failed(running.job, format!("the judge ended: {reason:?}"), ctx)
            }
        }
        // A seat is free now, even if no slot is.
        self.env.jobs.wake().notify_one();
        self.finish_draining();
    }
}

impl Handler<Drain> for Scheduler {
    type Result = ResponseFuture<DrainReport>;

    fn handle(&mut self, message: Drain, ctx: &mut Self::Context) -> Self::Result {
        let (done, report) = oneshot::channel();
        let draining = self.draining.get_or_insert_with(|| Draining {
            report: DrainReport::default(),
            done: Vec::new(),
        });
        draining.done.push(done);
        self.env.pools.close();
        ctx.run_later(message.deadline, |scheduler, _| {
            scheduler.running.values_mut().for_each(Running::abandon);
        });
        self.finish_draining();
        Box::pin(async move { report.await.unwrap_or_default() })
    }
}

impl Handler<AbandonJudgements> for Scheduler {
    type Result = ();

    fn handle(&mut self, message: AbandonJudgements, _: &mut Self::Context) {
        let all = self.running.values_mut();
        all.filter(|running| message.0.contains(&running.job.judgement))
            .for_each(Running::abandon);
    }
}

impl Handler<CancelSubmission> for Scheduler {
    type Result = bool;

    fn handle(&mut self, message: CancelSubmission, _: &mut Self::Context) -> bool {
        if !self.cancelled.contains(&message.0) {
            self.cancelled.truncate(MAX_CANCELLED - 1);
            self.cancelled.push_front(message.0);
        }
        let mut all = self.running.values();
        let running = all.find(|running| running.job.judgement == message.0);
        running.is_some_and(|running| running.judge.try_send(CancelJudgement).is_ok())
    }
}

supervision::impl_supervision_handlers!(Scheduler);
