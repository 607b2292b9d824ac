//! Decides whether a submission is admitted. All checks run under one briefly held lock.
//!
//! **Invariants**: tokens and quota are taken only if all checks pass, so a refused request costs
//! the client nothing. A refusal has the longest retry delay of all failed checks, so that the same
//! request passes after it. Nothing blocks under the lock.

mod sharing;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use judging::events::{Event, Sequenced};
use judging::ids::{SubmissionId, TenantId, Timestamp, UserId};
use judging::submissions::{Priority, Submission, Submitter};
use parking_lot::Mutex;
use serde::Serialize;
use store::{PendingJudgement, Store};
use supervision::clock::Clock;

use super::checks::{AdmissionDecision, AdmissionRequest, Checks};
use super::client::AdmissionClient;
use super::clients::{Limits, Moment};
use super::config::AdmissionConfig;
use super::limit_status::LimitStatus;
use super::line::{self, QueuePosition};
use super::load::SubmissionOwner;
use super::marks::Mark;
use super::quota::DAY_MS;
use super::refusal::AdmissionError;
use super::usage::UsageOutbox;
use crate::breaker::{Breaker, BreakerState};

/// How long queue positions are cached, per waiting submission. This is a few hundred times the
/// cost of computing them.
const POSITION_TTL_PER_SUBMISSION: Duration = Duration::from_micros(50);
/// Up to this queue length, positions are recomputed for a newly arrived submission.
const SHORT_QUEUE: usize = 4096;

/// Identifies an admitted submission, so that the gate can refund its token and quota.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionTicket {
    pub(super) submission: SubmissionId,
    tenant: TenantId,
    user: UserId,
}

impl AdmissionTicket {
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

/// The outcome of an operation that a circuit breaker guards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BreakerOutcome {
    /// The operation succeeded.
    Succeeded,
    /// The operation failed for a reason that is unrelated to the request.
    Failed,
}

/// The state of admission control, as reported by `GET /api/v1/system`.
#[derive(Clone, Debug, PartialEq, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct GateStatus {
    /// The number of accepted submissions without a verdict.
    pub outstanding: usize,
    /// The number of tenants with outstanding submissions.
    pub tenants: usize,
    /// Whether load shedding is active.
    pub shedding: bool,
    /// Verdicts per second of busy time.
    pub drain_per_second: Option<f64>,
    /// Counts verdicts. It begins again at 0 after a restart.
    pub verdicts: u64,
    /// The name and state of each circuit breaker.
    pub breakers: Vec<(String, BreakerState)>,
}

/// Admits submissions or refuses them.
pub struct AdmissionGate {
    config: AdmissionConfig,
    clock: Arc<dyn Clock>,
    store: Store,
    checks: Mutex<Checks>,
    /// Set in a cluster.
    outbox: OnceLock<Arc<UsageOutbox>>,
    /// The expiry time of the cached queue positions, and the positions.
    line: Mutex<(Duration, HashMap<u128, usize>)>,
    /// Cached counters, by priority and by whether the submission was deferred. Looking up a
    /// counter by name costs as much as the whole decision.
    admitted: [[OnceLock<metrics::Counter>; 2]; 3],
}

impl AdmissionGate {
    /// Creates a gate that counts the store's pending submissions as outstanding.
    pub fn new(config: AdmissionConfig, store: &Store, clock: Arc<dyn Clock>) -> Self {
        let gate = Self {
            config,
            clock,
            store: store.clone(),
            checks: Mutex::default(),
            outbox: OnceLock::new(),
            line: Mutex::default(),
            admitted: Default::default(),
        };
        gate.reconcile();
        gate
    }

    /// Returns the configuration.
    #[must_use]
    pub fn config(&self) -> &AdmissionConfig {
        &self.config
    }

    /// Runs all checks. If they pass, takes a token and quota and counts the submission as
    /// outstanding. The caller then stores the submission, and calls [`AdmissionGate::refund`] if
    /// that definitely failed.
    ///
    /// # Errors
    /// The [`AdmissionError`] for the client.
    pub fn check(
        &self,
        submission: &Submission,
        client: &AdmissionClient,
    ) -> Result<AdmissionDecision, AdmissionError> {
        self.count_log();
        let limits = Limits::of(&self.config, &submission.tenant, &submission.user, client);
        let at = self.moment(&limits);
        if let Some((user, quota)) = limits.quota {
            self.recall(submission, user, quota.depth(), at);
        }
        let asking = AdmissionRequest {
            submission,
            client,
            whose: SubmissionOwner::new(limits.tenant, &submission.submitter()),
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

    /// Admits work other than a submission. It shares the token bucket with submissions and has a
    /// separate quota of the same size. `earlier` has the times at which that quota was used.
    pub fn check_non_submission(
        &self,
        tenant: &TenantId,
        user: &UserId,
        client: &AdmissionClient,
        earlier: &[Timestamp],
    ) -> Result<(), AdmissionError> {
        self.count_log();
        let mut limits = Limits::of(&self.config, tenant, user, client);
        let at = self.moment(&limits);
        let quota = limits.quota.take();
        let id = |number: usize| SubmissionId(uuid::Uuid::from_u128(number as u128));
        let beyond = quota.and_then(|(_, quota)| {
            let mut log = super::quota::QuotaLog::default();
            earlier
                .iter()
                .enumerate()
                .for_each(|(number, at)| log.record(*at, id(number), quota.depth()));
            super::clients::beyond(&log, &quota, at.wall, "workspaces and follow-up prompts")
        });
        let mut checks = self.checks.lock();
        let refusal = beyond
            .or_else(|| checks.clients.check_bucket(&limits, at.now))
            .or_else(|| checks.check_log(at.now))
            .or_else(|| {
                checks
                    .clients
                    .check_capacity(&limits, self.config.remembered_clients)
            });
        refusal
            .inspect(|it| it.count("workspace"))
            .map_or(Ok(()), Err)?;
        checks.clients.take(&limits, id(0), at);
        drop(checks);
        self.report_token(tenant, user, client);
        Ok(())
    }

    /// Reads the clocks. Only quotas need the wall clock.
    fn moment(&self, limits: &Limits) -> Moment {
        Moment {
            now: self.clock.monotonic(),
            wall: limits.quota.map_or(Timestamp(0), |_| self.clock.now()),
        }
    }

    /// Loads a user's submissions of the last day from the store unless they are in memory, so that
    /// quotas survive a restart.
    fn recall(&self, submission: &Submission, user: Mark, depth: usize, at: Moment) {
        let max = self.config.remembered_clients;
        if !self
            .checks
            .lock()
            .clients
            .count_for(user, depth, max, at.now)
        {
            return;
        }
        let since = at.wall.plus_millis(-DAY_MS);
        let stored =
            self.store
                .user_submission_times(&submission.tenant, &submission.user, since, depth);
        // If the store cannot be read, the quota is not enforced. The store's circuit breaker
        // handles that case.
        if let Ok(times) = stored {
            self.checks.lock().clients.recall(user, depth, &times);
        }
    }

    /// Returns how much of each of a user's limits remains.
    #[must_use]
    pub fn limit_statuses(
        &self,
        tenant: &TenantId,
        user: &UserId,
        client: &AdmissionClient,
    ) -> Vec<LimitStatus> {
        let limits = Limits::of(&self.config, tenant, user, client);
        let at = self.moment(&limits);
        self.checks.lock().clients.limit_statuses(&limits, at)
    }

    /// Returns the queue position of a submission, or `None` if it is not waiting.
    #[must_use]
    pub fn queue_position(&self, id: SubmissionId) -> Option<QueuePosition> {
        let now = self.clock.monotonic();
        let (until, positions) = &mut *self.line.lock();
        let checks = Some(self.checks.lock()).filter(|checks| checks.load.waits(id))?;
        let drain = *checks.load.drain();
        if now >= *until
            || checks.load.total() <= SHORT_QUEUE && !positions.contains_key(&id.as_u128())
        {
            let waiting = checks.load.line();
            drop(checks);
            let ttl = POSITION_TTL_PER_SUBMISSION.mul_f64(waiting.len() as f64);
            *positions = line::positions(waiting);
            // On a busy host, a period that began at `now` could be over already.
            *until = self.clock.monotonic() + ttl;
        }
        let position = *positions.get(&id.as_u128())?;
        Some(QueuePosition {
            position,
            wait: drain.estimated_time_for(position),
        })
    }

    /// How many submissions of a tenant have no verdict yet.
    pub fn outstanding_count_for_tenant(&self, tenant: &TenantId) -> usize {
        self.checks.lock().load.waiting(Mark::of(tenant)).of_tenant
    }

    /// Refunds what [`AdmissionGate::check`] took, for a submission that definitely was not stored.
    pub fn refund(&self, ticket: &AdmissionTicket, client: &AdmissionClient) {
        let limits = Limits::of(&self.config, &ticket.tenant, &ticket.user, client);
        let now = self.clock.monotonic();
        let mut checks = self.checks.lock();
        checks.load.remove(ticket.submission, now);
        checks.clients.refund(&limits, ticket.submission);
    }

    /// Reports an outcome to the event log's circuit breaker, which guards the store or, in a
    /// cluster, the broker.
    pub fn record_outcome(&self, outcome: BreakerOutcome) {
        let mut checks = self.checks.lock();
        if outcome == BreakerOutcome::Succeeded && checks.breaker.is_none() {
            return;
        }
        let breaker = checks.log_name();
        let now = self.clock.monotonic();
        let core = checks.log_breaker(self.config.breaker);
        let before = core.state(now);
        match outcome {
            BreakerOutcome::Succeeded => core.record_success(),
            BreakerOutcome::Failed => core.record_failure(now),
        }
        let after = core.state(now);
        drop(checks);
        if before != after {
            tracing::warn!(breaker, ?before, ?after, "circuit breaker changed");
            metrics::counter!("gavel_breaker_changes_total", "breaker" => breaker).increment(1);
        }
    }

    /// Applies events from the log. A submission accepted by any gateway counts against its user's
    /// quota and is outstanding until its verdict.
    pub fn apply_events(&self, events: &[Arc<Sequenced>]) {
        self.count_events(events);
        let now = self.clock.monotonic();
        let Checks { load, clients, .. } = &mut *self.checks.lock();
        for Sequenced { event, .. } in events.iter().map(AsRef::as_ref) {
            let id = event.submission();
            match event {
                Event::SubmissionAccepted(one) => {
                    let tenant = Mark::of(&one.tenant);
                    load.add(
                        id,
                        SubmissionOwner::new(tenant, &one.submitter()),
                        one.priority,
                        now,
                    );
                    clients.note(|| tenant.and(one.user.as_str()), one.received_at, one.id);
                }
                Event::JudgingStarted { .. } => load.begin(id, now),
                // A cancellation must not count towards the drain rate.
                Event::Judged(report) if report.cancellation().is_some() => {
                    load.remove(id, now);
                }
                Event::Judged(_) => load.judged(id, now),
                Event::Compiled { .. } | Event::RunJudged { .. } | Event::Amended(_) => {}
            }
        }
    }

    /// Records that a judgehost has started a submission. A cluster's event log has no event for
    /// this.
    pub fn record_started(&self, id: SubmissionId) {
        let now = self.clock.monotonic();
        self.checks.lock().load.begin(id, now);
    }

    /// Refuses all submissions with `reason` while a cluster's broker is unavailable. `None`
    /// resumes admission.
    pub fn set_broker_outage(&self, reason: Option<String>) {
        let mut checks = self.checks.lock();
        (checks.has_broker, checks.held) = (true, reason);
    }

    /// Sets the number of slots that a cluster's judgehosts have together.
    pub fn set_cluster_slots(&self, slots: usize) {
        self.checks.lock().cluster_slots = slots;
    }

    /// Names what stores submissions: `store`, or `broker` in a cluster.
    pub(super) fn log_name(&self) -> &'static str {
        self.checks.lock().log_name()
    }

    /// Reconciles the counts with the store's pending submissions. This fixes counts that a lost
    /// response or a panic left wrong.
    pub fn reconcile(&self) {
        match self.store.pending_judgements() {
            Ok(pending) => self.take_over(&pending),
            Err(error) => tracing::warn!(%error, "failed to read the pending submissions"),
        }
    }

    fn take_over(&self, pending: &[PendingJudgement]) {
        const ON_ITS_WAY: Duration = Duration::from_secs(10);
        let now = self.clock.monotonic();
        // Hash before taking the lock that every request needs, because there may be hundreds of
        // thousands. The pending set has no teams, so until these are judged they count for users.
        let marked = |one: &PendingJudgement| {
            (
                one.judgement.submission,
                SubmissionOwner::new(Mark::of(&one.tenant), &Submitter::User(one.user.clone())),
                one.priority,
            )
        };
        let pending: Vec<_> = pending.iter().map(marked).collect();
        let queued = pending.iter().map(|(id, ..)| id.as_u128()).collect();
        let load = &mut self.checks.lock().load;
        load.keep_only(&queued, ON_ITS_WAY, now);
        for (id, whose, priority) in pending {
            load.add(id, whose, priority, now);
        }
    }

    /// Evicts idle clients with full buckets, updates load shedding and sets the gauges. The actor
    /// calls this periodically.
    pub fn tick(&self) {
        let now = self.clock.monotonic();
        let mut checks = self.checks.lock();
        checks
            .clients
            .forget_idle(self.config.remembered_clients, now);
        let total = checks.load.total();
        let shedding = checks.shedding.update(&self.config.shedding, total);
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

    /// Returns the number of outstanding submissions whose priority is not low.
    #[must_use]
    pub fn outstanding_above_low_priority(&self) -> usize {
        let load = &self.checks.lock().load;
        load.total() - load.of_priority(Priority::Low)
    }

    /// Returns the current state.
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
            verdicts: checks.load.verdicts,
            breakers,
        }
    }
}
