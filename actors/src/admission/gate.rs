//! Decides whether a submission is admitted: all checks under one short lock.
//!
//! **Invariants**: nothing is taken from a bucket or quota unless all checks agree, so a refused request costs its sender nothing. A
//! refusal names the longest of all waits, so that the same request passes after it. Nothing blocks under the lock.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use judging::events::{Event, Sequenced};
use judging::ids::{SubmissionId, TenantId, Timestamp, UserId};
use judging::submissions::{Priority, Submission};
use parking_lot::Mutex;
use serde::Serialize;

use super::checks::{Admitted, Asking, Checks};
use super::client::Client;
use super::clients::{Limits, Moment};
use super::config::AdmissionConfig;
use super::line::{self, Place};
use super::marks::Mark;
use super::quota::DAY_MS;
use super::refusal::Refusal;
use super::standing::Standing;
use crate::breaker::{Breaker, BreakerState};
use crate::clock::Clock;
use crate::store::{PendingJudgement, Store};

/// Positions are used for so long for each submission that waits: some hundred times what working them out takes.
const LINE_LASTS: Duration = Duration::from_micros(50);
/// Up to this length they are worked out anew for a submission that has just come.
const SHORT_LINE: usize = 4096;

/// What the gate needs to know to give back what it took.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ticket {
    pub(super) submission: SubmissionId,
    tenant: TenantId,
    user: UserId,
}

impl Ticket {
    /// The ticket of a submission.
    #[must_use]
    pub fn of(submission: &Submission) -> Self {
        Self {
            submission: submission.id,
            tenant: submission.tenant.clone(),
            user: submission.user.clone(),
        }
    }
}

/// How something behind a breaker went.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It worked.
    Succeeded,
    /// It failed by itself, not because of what it was asked.
    Failed,
}

/// The state of admission, for `GET /api/v1/system`.
#[derive(Clone, Debug, PartialEq, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct GateStatus {
    /// Accepted and without a verdict.
    pub outstanding: usize,
    /// Tenants that have something outstanding.
    pub tenants: usize,
    /// Whether load is shed.
    pub shedding: bool,
    /// Verdicts per busy second.
    pub drain_per_second: Option<f64>,
    /// Breakers by name.
    pub breakers: Vec<(String, BreakerState)>,
}

/// Admits submissions or refuses them.
pub struct AdmissionGate {
    config: AdmissionConfig,
    clock: Arc<dyn Clock>,
    store: Store,
    checks: Mutex<Checks>,
    /// The positions of those that wait, and until when they are used.
    line: Mutex<(Duration, HashMap<u128, usize>)>,
    /// By priority, and by whether it was deferred: finding a counter by its name costs as much as deciding.
    admitted: [[OnceLock<metrics::Counter>; 2]; 3],
}

impl AdmissionGate {
    /// A gate whose outstanding work is what the store says is pending.
    pub fn new(config: AdmissionConfig, store: &Store, clock: Arc<dyn Clock>) -> Self {
        let gate = Self {
            config,
            clock,
            store: store.clone(),
            checks: Mutex::default(),
            line: Mutex::default(),
            admitted: Default::default(),
        };
        gate.reconcile();
        gate
    }

    /// Its configuration.
    #[must_use]
    pub fn config(&self) -> &AdmissionConfig {
        &self.config
    }

    /// Runs all checks and, if they agree, takes tokens and quota and counts the submission as outstanding. The caller then stores the
    /// submission, and calls [`AdmissionGate::cancel`] if that certainly failed.
    ///
    /// # Errors
    /// The [`Refusal`] for the client.
    pub fn check(&self, submission: &Submission, client: &Client) -> Result<Admitted, Refusal> {
        let limits = Limits::of(&self.config, &submission.tenant, &submission.user, client);
        let at = self.moment(&limits);
        if let Some((user, quota)) = limits.quota {
            self.recall(submission, user, quota.depth(), at);
        }
        let asking = Asking {
            submission,
            client,
            limits,
            at,
        };
        let decision = self.checks.lock().decide(&self.config, &asking);
        let priority = submission.priority;
        let admitted = decision.inspect_err(|refusal| refusal.count(priority.name()))?;
        let counter = self.admitted[priority as usize][usize::from(admitted.deferred)].get_or_init(|| {
let deferred = if admitted.deferred { "yes" } else { "no" };
metrics::counter!("gavel_admitted_total", "priority" => priority.name(), "deferred" => deferred) });
        counter.increment(1);
        Ok(admitted)
    }

    /// Admits work that is no submission. It shares the bucket with them, and has a quota of the same size, of which `earlier` is used.
    pub fn check_other(
        &self,
        tenant: &TenantId,
        user: &UserId,
        client: &Client,
        earlier: &[Timestamp],
    ) -> Result<(), Refusal> {
        let mut limits = Limits::of(&self.config, tenant, user, client);
        let (at, quota) = (self.moment(&limits), limits.quota.take());
        let id = |number: usize| SubmissionId(uuid::Uuid::from_u128(number as u128));
        let beyond = quota.and_then(|(_, quota)| {
            let mut log = super::quota::QuotaLog::default();
            earlier
                .iter()
                .enumerate()
                .for_each(|(number, at)| log.note(*at, id(number), quota.depth()));
            super::clients::beyond(&log, &quota, at.wall, "workspaces")
        });
        let mut checks = self.checks.lock();
        let refusal = beyond
            .or_else(|| checks.clients.check_bucket(&limits, at.now))
            .or_else(|| checks.check_log(at.now))
            .or_else(|| {
                checks
                    .clients
                    .check_room(&limits, self.config.remembered_clients)
            });
        refusal
            .inspect(|it| it.count("workspace"))
            .map_or(Ok(()), Err)?;
        checks.clients.take(&limits, id(0), at);
        Ok(())
    }

    /// Only quotas need the time of day.
    fn moment(&self, limits: &Limits) -> Moment {
        Moment {
            now: self.clock.monotonic(),
            wall: limits.quota.map_or(Timestamp(0), |_| self.clock.now()),
        }
    }

    /// Reads a user's last day from the store when it is not in memory: quotas outlive the process.
    fn recall(&self, submission: &Submission, user: Mark, depth: usize, at: Moment) {
        let most = self.config.remembered_clients;
        if !self
            .checks
            .lock()
            .clients
            .count_for(user, depth, most, at.now)
        {
            return;
        }
        let since = Timestamp(at.wall.0.saturating_sub(DAY_MS));
        let stored = self
            .store
            .received_since(&submission.tenant, &submission.user, since, depth);
        // If the store cannot be read, nobody is refused by quota; its breaker takes care of it.
        if let Ok(times) = stored {
            self.checks.lock().clients.recall(user, depth, &times);
        }
    }

    /// What is left of each limit of a user.
    #[must_use]
    pub fn standings(&self, tenant: &TenantId, user: &UserId, client: &Client) -> Vec<Standing> {
        let limits = Limits::of(&self.config, tenant, user, client);
        let at = self.moment(&limits);
        self.checks.lock().clients.standings(&limits, at)
    }

    /// Where a submission waits, if it does.
    #[must_use]
    pub fn place(&self, id: SubmissionId) -> Option<Place> {
        let now = self.clock.monotonic();
        let (until, positions) = &mut *self.line.lock();
        let checks = Some(self.checks.lock()).filter(|checks| checks.load.waits(id))?;
        let drain = *checks.load.drain();
        if now >= *until
            || checks.load.total() <= SHORT_LINE && !positions.contains_key(&id.number())
        {
            let (waiting, fairness) = (checks.load.line(), self.config.fairness);
            let direct = checks
                .has_broker
                .then_some(fairness.alpha * fairness.buffer as f64);
            drop(checks);
            *until = now + LINE_LASTS.mul_f64(waiting.len() as f64);
            *positions = line::positions(waiting, direct.unwrap_or(0.0) as usize);
        }
        let position = *positions.get(&id.number())?;
        Some(Place {
            position,
            wait: drain.time_for(position),
        })
    }

    /// How many submissions of a tenant have no verdict yet.
    pub fn outstanding_of(&self, tenant: &TenantId) -> usize {
        self.checks.lock().load.waiting(Mark::of(tenant)).of_tenant
    }

    /// Gives back what [`AdmissionGate::check`] took, for a submission that certainly was not stored.
    pub fn cancel(&self, ticket: &Ticket, client: &Client) {
        let limits = Limits::of(&self.config, &ticket.tenant, &ticket.user, client);
        let now = self.clock.monotonic();
        let mut checks = self.checks.lock();
        checks.load.remove(ticket.submission, now);
        checks.clients.give_back(&limits, ticket.submission);
    }

    /// Feeds the breaker of the log: the store's, or in a cluster the broker's.
    pub fn report(&self, outcome: Outcome) {
        let mut checks = self.checks.lock();
        if outcome == Outcome::Succeeded && checks.breaker.is_none() {
            return;
        }
        let (breaker, now) = (checks.log_name(), self.clock.monotonic());
        let core = checks
            .breaker
            .get_or_insert_with(|| Breaker::new(self.config.breaker));
        let before = core.state(now);
        match outcome {
            Outcome::Succeeded => core.succeeded(),
            Outcome::Failed => core.failed(now),
        }
        let after = core.state(now);
        drop(checks);
        if before != after {
            tracing::warn!(breaker, ?before, ?after, "circuit breaker changed");
            metrics::counter!("gavel_breaker_changes_total", "breaker" => breaker).increment(1);
        }
    }

    /// Follows the log: what was accepted anywhere counts against its user's quota, and is outstanding until its verdict.
    pub fn observe(&self, events: &[Arc<Sequenced>]) {
        let now = self.clock.monotonic();
        let Checks { load, clients, .. } = &mut *self.checks.lock();
        for Sequenced { event, .. } in events.iter().map(AsRef::as_ref) {
            let id = event.submission();
            match event {
                Event::SubmissionAccepted(one) => {
                    let tenant = Mark::of(&one.tenant);
                    load.add(id, tenant, one.priority, now);
                    clients.note(|| tenant.and(one.user.as_str()), one.received_at, one.id);
                }
                Event::JudgingStarted { .. } => load.begin(id, now),
                // It says nothing of how fast judging is.
                Event::Judged(report) if report.cancellation().is_some() => {
                    load.remove(id, now);
                }
                Event::Judged(_) => load.judged(id, now),
                Event::Compiled { .. } | Event::RunJudged { .. } => {}
            }
        }
    }

    /// Takes note that a judgehost has begun a submission, which the log of a cluster does not say.
    pub fn begun(&self, id: SubmissionId) {
        let now = self.clock.monotonic();
        self.checks.lock().load.begin(id, now);
    }

    /// Refuses everything while something that every submission needs is away: the broker of a cluster. `None` lets in again.
    pub fn hold(&self, reason: Option<String>) {
        let mut checks = self.checks.lock();
        (checks.has_broker, checks.held) = (true, reason);
    }

    /// Takes over what the store says is pending; heals every count that a lost answer or a panic left wrong.
    pub fn reconcile(&self) {
        match self.store.pending() {
            Ok(pending) => self.take_over(&pending),
            Err(error) => tracing::warn!(%error, "failed to read what is pending"),
        }
    }

    fn take_over(&self, pending: &[PendingJudgement]) {
        const ON_ITS_WAY: Duration = Duration::from_secs(10);
        let now = self.clock.monotonic();
        // Before the lock is taken, which every request needs: there may be some hundred thousand.
        let marked = |one: &PendingJudgement| {
            (
                one.judgement.submission,
                Mark::of(&one.tenant),
                one.priority,
            )
        };
        let pending: Vec<_> = pending.iter().map(marked).collect();
        let owed = pending.iter().map(|(id, ..)| id.number()).collect();
        let load = &mut self.checks.lock().load;
        load.keep_only(&owed, ON_ITS_WAY, now);
        for (id, tenant, priority) in pending {
            load.add(id, tenant, priority, now);
        }
    }

    /// Forgets full buckets and idle users, updates load shedding, and sets the gauges. Called regularly by the actor.
    pub fn tick(&self) {
        let now = self.clock.monotonic();
        let mut checks = self.checks.lock();
        checks
            .clients
            .forget_idle(self.config.remembered_clients, now);
        let total = checks.load.total();
        let shedding = checks.shedding.follow(&self.config.shedding, total);
        for priority in [Priority::High, Priority::Normal, Priority::Low] {
            let count = checks.load.of_priority(priority) as f64;
            metrics::gauge!("gavel_outstanding", "priority" => priority.name()).set(count);
        }
        metrics::gauge!("gavel_shedding").set(f64::from(u8::from(shedding)));
        metrics::gauge!("gavel_admission_clients").set(checks.clients.len() as f64);
        metrics::gauge!("gavel_drain_per_second")
            .set(checks.load.drain().per_second().unwrap_or(0.0));
        if let Some(breaker) = &checks.breaker {
            let open = breaker.state(now) != BreakerState::Closed;
            metrics::gauge!("gavel_breaker_open", "breaker" => checks.log_name())
                .set(f64::from(u8::from(open)));
        }
    }

    /// Its state.
    #[must_use]
    pub fn status(&self) -> GateStatus {
        let now = self.clock.monotonic();
        let checks = self.checks.lock();
        let state = |core: &Breaker| (checks.log_name().to_owned(), core.state(now));
        let breakers = checks.breaker.iter().map(state).collect();
        GateStatus {
            outstanding: checks.load.total(),
            tenants: checks.load.tenants(),
            shedding: checks.shedding.is_active(),
            drain_per_second: checks.load.drain().per_second(),
            breakers,
        }
    }
}
