//! Decides whether a submission is admitted: all checks under one short lock.
//!
//! **Invariants**: nothing is taken from a bucket or quota unless all checks agree, so a refused request costs its sender nothing. A
//! refusal names the longest of all waits, so that the same request passes after it. Nothing blocks under the lock.

use std::sync::Arc;
use std::time::Duration;

use judging::events::{Event, Sequenced};
use judging::ids::{SubmissionId, TenantId, Timestamp, UserId};
use judging::submissions::{Priority, Submission};
use parking_lot::Mutex;
use serde::Serialize;

use super::checks::{Admitted, Checks, Moment, of_user};
use super::client::{Client, Rule};
use super::config::AdmissionConfig;
use super::quota::QuotaLog;
use super::refusal::Refusal;
use crate::breaker::{Breaker, BreakerState};
use crate::clock::Clock;
use crate::store::{PendingJudgement, Store};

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
#[derive(Clone, Debug, PartialEq, Serialize)]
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
}

impl AdmissionGate {
    /// A gate whose outstanding work is what the store says is pending.
    pub fn new(config: AdmissionConfig, store: &Store, clock: Arc<dyn Clock>) -> Self {
        let gate = Self {
            config,
            clock,
            store: store.clone(),
            checks: Mutex::default(),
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
        let quota = client.quota.or(self.config.quota);
        if quota.is_some() {
            self.recall(submission);
        }
        let moment = Moment {
            now: self.clock.monotonic(),
            wall: self.clock.now(),
        };
        let mut checks = self.checks.lock();
        let verdict = checks.decide(&self.config, submission, client, quota.as_ref(), moment);
        drop(checks);
        match &verdict {
            Ok(admitted) => {
                let deferred = if admitted.deferred { "yes" } else { "no" };
                metrics::counter!("gavel_admitted_total", "priority" => label(submission.priority), "deferred" => deferred)
                    .increment(1);
            }
            Err(refusal) => {
                metrics::counter!("gavel_refused_total", "code" => refusal.code, "priority" => label(submission.priority))
                    .increment(1);
            }
        }
        verdict
    }

    /// Reads a user's last day from the store when it is not in memory: quotas outlive the process.
    fn recall(&self, submission: &Submission) {
        let known = |checks: &Checks| {
            checks
                .quotas
                .get(&submission.tenant)
                .is_some_and(|of| of.contains_key(&submission.user))
        };
        if known(&self.checks.lock()) {
            return;
        }
        let since = Timestamp(self.clock.now().0.saturating_sub(24 * 3600 * 1000));
        let limit = usize::try_from(self.config.quota.per_day)
            .unwrap_or(0)
            .max(64);
        // If the store cannot be read, nobody is refused by quota; the store's breaker takes care of it.
        let times = self
            .store
            .received_since(&submission.tenant, &submission.user, since, limit)
            .unwrap_or_default();
        let mut checks = self.checks.lock();
        if !known(&checks) {
            let of_tenant = checks.quotas.entry(submission.tenant.clone()).or_default();
            of_tenant.insert(submission.user.clone(), QuotaLog::from_times(times));
        }
    }

    /// Gives back what [`AdmissionGate::check`] took, for a submission that certainly was not stored.
    pub fn cancel(&self, ticket: &Ticket, client: &Client) {
        let now = self.clock.monotonic();
        let mut checks = self.checks.lock();
        checks.load.remove(ticket.submission, now);
        if let Some(limits) = client.bucket.or(self.config.user_bucket)
            && let Some(bucket) = of_user(
                &mut checks.buckets,
                &ticket.tenant,
                client.holder(&ticket.user),
            )
        {
            bucket.give_back(&limits);
        }
        if let Some(limits) = client.bucket.or(self.config.ip_bucket)
            && let Some(bucket) = client.ip.and_then(|ip| checks.ips.get_mut(&ip))
        {
            bucket.give_back(&limits);
        }
        if client.quota != Rule::Off
            && let Some(log) = of_user(&mut checks.quotas, &ticket.tenant, &ticket.user)
        {
            log.give_back();
        }
    }

    /// Feeds a breaker: [`super::STORE_BREAKER`], or one of your own name (bounded by what the configuration names: back ends, webhooks).
    pub fn report(&self, breaker: &str, outcome: Outcome) {
        let now = self.clock.monotonic();
        let mut checks = self.checks.lock();
        if outcome == Outcome::Succeeded && !checks.breakers.contains_key(breaker) {
            return;
        }
        let config = self.config.breaker;
        let core = checks
            .breakers
            .entry(breaker.to_owned())
            .or_insert_with(|| Breaker::new(config));
        let before = core.state(now);
        match outcome {
            Outcome::Succeeded => core.succeeded(),
            Outcome::Failed => core.failed(now),
        }
        let after = core.state(now);
        drop(checks);
        if before != after {
            tracing::warn!(breaker, ?before, ?after, "circuit breaker changed");
            metrics::counter!("gavel_breaker_changes_total", "breaker" => breaker.to_owned())
                .increment(1);
        }
    }

    /// Refuses everything while something that every submission needs is away: the broker of a cluster. `None` lets in again.
    pub fn hold(&self, reason: Option<String>) {
        self.checks.lock().held = reason;
    }

    /// Follows the log: what was accepted anywhere is outstanding until its verdict.
    pub fn observe(&self, events: &[Arc<Sequenced>]) {
        let now = self.clock.monotonic();
        let mut checks = self.checks.lock();
        for event in events {
            match &event.event {
                Event::SubmissionAccepted(one) => {
                    checks.load.add(one.id, &one.tenant, one.priority, now)
                }
                Event::Judged(report) => {
                    if checks.load.remove(report.judgement.submission, now) {
                        checks.load.drain.verdict(now);
                    }
                }
                Event::JudgingStarted { .. } | Event::Compiled { .. } | Event::RunJudged { .. } => {
                }
            }
        }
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
        let owed = pending.iter().map(|one| one.judgement.submission).collect();
        let mut checks = self.checks.lock();
        checks.load.reconcile(pending, &owed, ON_ITS_WAY, now);
    }

    /// Forgets full buckets and idle users, updates load shedding, and sets the gauges. Called regularly by the actor.
    pub fn tick(&self) {
        let (now, wall) = (self.clock.monotonic(), self.clock.now());
        let mut checks = self.checks.lock();
        checks.forget_idle(now, wall);
        let total = checks.load.total();
        let shedding = checks.shedding.follow(&self.config.shedding, total);
        for priority in [Priority::High, Priority::Normal, Priority::Low] {
            let count = checks.load.of_priority(priority) as f64;
            metrics::gauge!("gavel_outstanding", "priority" => label(priority)).set(count);
        }
        metrics::gauge!("gavel_shedding").set(f64::from(u8::from(shedding)));
        metrics::gauge!("gavel_admission_clients").set(checks.remembered as f64);
        metrics::gauge!("gavel_drain_per_second")
            .set(checks.load.drain.per_second().unwrap_or(0.0));
        for (name, breaker) in &checks.breakers {
            let open = breaker.state(now) != BreakerState::Closed;
            metrics::gauge!("gavel_breaker_open", "breaker" => name.clone())
                .set(f64::from(u8::from(open)));
        }
    }

    /// Its state.
    #[must_use]
    pub fn status(&self) -> GateStatus {
        let now = self.clock.monotonic();
        let checks = self.checks.lock();
        let mut breakers: Vec<_> = checks
            .breakers
            .iter()
            .map(|(name, core)| (name.clone(), core.state(now)))
            .collect();
        breakers.sort_by(|one, other| one.0.cmp(&other.0));
        GateStatus {
            outstanding: checks.load.total(),
            tenants: checks.load.tenants(),
            shedding: checks.shedding.is_active(),
            drain_per_second: checks.load.drain.per_second(),
            breakers,
        }
    }
}

fn label(priority: Priority) -> &'static str {
    match priority {
        Priority::Low => "low",
        Priority::Normal => "normal",
        Priority::High => "high",
    }
}
