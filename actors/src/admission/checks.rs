//! Combines rate limits, quotas, circuit breakers and load into one admission decision. Pure: times
//! are arguments.

use std::time::Duration;

use judging::codes::Code;
use judging::submissions::{Priority, Submission};

use super::client::AdmissionClient;
use super::clients::{Clients, Limits, Moment};
use super::config::AdmissionConfig;
use super::load::{Load, SubmissionOwner};
use super::marks::Mark;
use super::refusal::AdmissionError;
use super::shedding::{LoadShedder, WaitingCounts};
use crate::breaker::{Breaker, BreakerConfig};

/// How long the broker's circuit breaker stays open. A failover ends within seconds, and only a
/// submission shows that the stream and the job queue both confirm again.
const BROKER_OPEN_SECONDS: u64 = 1;

/// A broker's queues keep their order, so they get only this many jobs for each slot, counting the
/// running ones. Jobs that are judged at once need more; see [`Load::recent_verdicts`].
const DIRECT_JOBS_PER_SLOT: usize = 2;

/// The retry delay while the drain rate of the queue is unknown.
const UNMEASURED: Duration = Duration::from_secs(30);

/// The result of admitting a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdmissionDecision {
    /// Whether it waits for its turn before it gets a job in the broker's queues.
    pub deferred: bool,
    /// For a run, the value of [`judging::run_spec::RunSummary::may_stop`].
    pub may_stop: bool,
}

/// The state that all checks need.
#[derive(Default)]
pub(super) struct Checks {
    pub(super) clients: Clients,
    pub(super) shedding: LoadShedder,
    /// The event log's circuit breaker, created on the first failure.
    pub(super) breaker: Option<Breaker>,
    /// Whether the event log is a RabbitMQ stream.
    pub(super) has_broker: bool,
    /// The slots of a cluster's judgehosts.
    pub(super) cluster_slots: usize,
    pub(super) load: Load,
    /// In a cluster, the sequence number of the last event that `clients` has counted.
    pub(super) counted_through: u64,
    /// While this is set, all submissions are refused for this reason.
    pub(super) held: Option<String>,
}

/// A submission to check, with everything that can be computed before taking the lock.
pub(super) struct AdmissionRequest<'a> {
    pub(super) submission: &'a Submission,
    pub(super) client: &'a AdmissionClient,
    pub(super) limits: Limits,
    pub(super) whose: SubmissionOwner,
    pub(super) at: Moment,
}

impl Checks {
    pub(super) fn decide(
        &mut self,
        config: &AdmissionConfig,
        asking: &AdmissionRequest<'_>,
    ) -> Result<AdmissionDecision, AdmissionError> {
        let AdmissionRequest {
            submission,
            client,
            limits,
            whose,
            at,
        } = asking;
        let waiting = self.load.waiting(limits.tenant);
        let mut first: Option<AdmissionError> = None;
        let mut note = |refusal: Option<AdmissionError>| {
            if let Some(refusal) = refusal {
                let wait = refusal.retry_after;
                let first = first.get_or_insert(refusal);
                first.retry_after = first.retry_after.max(wait);
            }
        };
        note(self.clients.check_bucket(limits, at.now));
        note(self.clients.check_quota(limits, at.wall));
        note(self.check_log(at.now));
        note(client.pools_back_in.map(without_pools));
        note(self.check_load(config, submission.priority, waiting));
        note(
            client
                .is_run
                .then(|| self.check_wait(config, limits.tenant))
                .flatten(),
        );
        note(
            self.clients
                .check_capacity(limits, config.remembered_clients),
        );
        if let Some(refusal) = first {
            return Err(refusal);
        }
        // Use the timestamp that the event log will have, so that the submission is counted only
        // once.
        self.clients.take(
            limits,
            submission.id,
            Moment {
                wall: submission.received_at,
                ..*at
            },
        );
        if let Some(breaker) = &mut self.breaker {
            breaker.record_start(at.now);
        }
        let deferred = self.has_broker && self.must_wait_for_turn(asking, waiting.total);
        // A stopped trial run would still count towards its party's share, so none would gain.
        let may_stop = self.has_broker
            && !submission.extras.leaves_slot
            && self.load.of_party(whose.party) > 0;
        self.load
            .add(submission.id, *whose, submission.priority, at.now);
        if client.is_run {
            self.load.awaits(submission.id, limits.tenant);
        }
        Ok(AdmissionDecision { deferred, may_stop })
    }

    fn must_wait_for_turn(&mut self, asking: &AdmissionRequest<'_>, outstanding: usize) -> bool {
        let is_further_trial =
            asking.submission.extras.leaves_slot && self.load.of_party(asking.whose.party) > 0;
        let for_slots = DIRECT_JOBS_PER_SLOT * self.cluster_slots.max(1);
        let room = for_slots + self.load.recent_verdicts(asking.at.now);
        is_further_trial || outstanding >= room
    }

    /// The name of the event log's circuit breaker.
    pub(super) fn log_name(&self) -> &'static str {
        if self.has_broker { "broker" } else { "store" }
    }

    /// Returns the event log's circuit breaker, and creates it if necessary.
    pub(super) fn log_breaker(&mut self, mut config: BreakerConfig) -> &mut Breaker {
        if self.has_broker {
            config.open_seconds = BROKER_OPEN_SECONDS;
        }
        self.breaker.get_or_insert_with(|| Breaker::new(config))
    }

    pub(super) fn check_log(&self, now: Duration) -> Option<AdmissionError> {
        let wait = self
            .breaker
            .as_ref()
            .and_then(|breaker| breaker.wait_time(now));
        let mut refusal = match (&self.held, wait) {
            (None, None) => return None,
            (Some(reason), _) => AdmissionError::broker_unavailable(reason),
            (None, Some(_)) if self.has_broker => AdmissionError::broker_unavailable(
                "recent submissions could not be stored in RabbitMQ; retry later",
            ),
            (None, Some(wait)) => AdmissionError::temporary(
                Code::StoreUnavailable,
                "Submissions cannot be accepted because the store is failing; retry later.",
                wait,
            ),
        };
        refusal.retry_after = wait.or(refusal.retry_after);
        Some(refusal)
    }

    fn check_load(
        &mut self,
        config: &AdmissionConfig,
        priority: Priority,
        waiting: WaitingCounts,
    ) -> Option<AdmissionError> {
        let marks = &config.shedding;
        self.shedding.update(marks, waiting.total);
        self.shedding.refuses(marks, priority, waiting).then(|| {
            // A tenant with few waiting submissions is refused only at twice the high-water mark.
            let wait = match waiting.is_longest() {
                true => self
                    .load
                    .time_to_shed(waiting.total.saturating_sub(marks.ends_below()) + 1),
                false => self
                    .load
                    .drain()
                    .estimated_time_for(waiting.total - marks.high_water * 2 + 1),
            };
            let wait = wait.unwrap_or(UNMEASURED).max(Duration::from_secs(1));
            AdmissionError::temporary(
                Code::Overloaded,
                "Too many submissions are queued; retry later.",
                wait,
            )
        })
    }

    fn check_wait(&self, config: &AdmissionConfig, tenant: Mark) -> Option<AdmissionError> {
        let bound = Duration::from_secs_f64(config.run_wait_seconds.clamp(0.0, 86_400.0));
        let expected = self
            .load
            .drain()
            .estimated_time_for(self.load.ahead_of_run(tenant))?;
        let excess = expected.checked_sub(bound).filter(|it| !it.is_zero())?;
        let seconds = expected.as_secs();
        let message = format!(
            "The expected wait is {seconds} s, which exceeds the limit for runs; retry later."
        );
        Some(AdmissionError::temporary(
            Code::WaitTooLong,
            message,
            excess,
        ))
    }
}

fn without_pools(wait: Duration) -> AdmissionError {
    let message = "The sandboxes for this submission are failing; retry later.";
    AdmissionError::temporary(Code::BackendUnavailable, message, wait)
}
