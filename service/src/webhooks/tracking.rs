//! Tracks the health of each receiver at the server that delivers, logs its failures and its
//! recovery, and stores it for `health.rs`.
//!
//! **Invariants**: no delivery waits for a write here. The log gets no URL, and at most one failure
//! a minute for each receiver.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::cursor::HEALTH_KEY_PREFIX;
use judging::ids::{SubmissionId, Timestamp};
use judging::tenants::OPERATOR_TENANT;
use parking_lot::Mutex;
use store::records::Records;
use tokio::sync::Notify;

use super::Webhooks;
use super::health::{FailedAttempt, ReceiverHealth, TenantHealth};
use super::records::RECEIVER_HEALTH;
use super::sending::Letter;
use crate::{Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The least interval between two writes of a tenant's record.
const WRITE_INTERVAL: Duration = Duration::from_secs(2);
/// The least interval between two failures of one receiver in the log.
const LOG_INTERVAL: Duration = Duration::from_mins(1);
/// The most receivers of per-request webhooks that are stored for a tenant. With the next two
/// limits, it keeps the record within the size of one.
const MAX_CALLBACKS: usize = 32;
/// Enough for the longest host name that DNS allows.
const MAX_ORIGIN_CHARS: usize = 270;
const MAX_MESSAGE_CHARS: usize = 200;

/// The health of all receivers, while this server delivers.
#[derive(Default)]
pub(super) struct HealthTracker {
    tenants: Mutex<Tenants>,
    changed: Arc<Notify>,
}

/// Connects the deliveries of this server with the job that stores their health.
#[derive(Default)]
pub(super) struct CurrentTracker {
    tracker: Mutex<Weak<HealthTracker>>,
    changed: Arc<Notify>,
}

#[derive(Default)]
struct Tenants {
    receivers: HashMap<String, HashMap<ReceiverName, ReceiverState>>,
    /// The tenants whose records are out of date.
    unsaved: HashSet<String>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum ReceiverName {
    /// The id of a tenant's webhook.
    Webhook(String),
    /// The origin of per-request webhooks. The rest of a URL may be secret, or differ each time.
    Callback(String),
}

#[derive(Default)]
struct ReceiverState {
    health: ReceiverHealth,
    /// The number of pending events that have failed.
    retrying: usize,
    /// When a failure was last logged.
    logged_at: Option<Timestamp>,
    /// The message of that failure, until the recovery.
    logged_message: Option<String>,
}

/// An event that counts as pending until this value is dropped.
pub(super) struct TrackedEvent {
    tracker: Arc<HealthTracker>,
    tenant: String,
    receiver: ReceiverName,
    /// `None` for the notice of an erasure.
    submission: Option<SubmissionId>,
    /// Whether its last attempt has failed.
    has_failed: bool,
}

impl HealthTracker {
    /// Continues from the stored health. Pending events are counted again as the log is read.
    pub(super) fn resume(records: &Records, current: &CurrentTracker) -> Arc<Self> {
        // An unreadable record must not stop the deliveries. The next write replaces it.
        let stored = records.all_with_prefix(&RECEIVER_HEALTH.all());
        let tracker = Arc::new(Self {
            tenants: Mutex::default(),
            changed: Arc::clone(&current.changed),
        });
        for (key, all) in stored.unwrap_or_default() {
            let tenant = key.trim_start_matches(HEALTH_KEY_PREFIX);
            let webhooks = all.webhooks.into_iter();
            let webhooks = webhooks.map(|(id, it)| (ReceiverName::Webhook(id), it));
            let callbacks = all.callbacks.into_iter();
            let callbacks = callbacks.map(|(origin, it)| (ReceiverName::Callback(origin), it));
            for (name, mut health) in webhooks.chain(callbacks) {
                if std::mem::take(&mut health.pending) > 0 {
                    tracker.mark_unsaved(tenant);
                }
                tracker.with_state(tenant, &name, |it| it.health = health);
            }
        }
        *current.tracker.lock() = Arc::downgrade(&tracker);
        current.changed.notify_one();
        tracker
    }

    /// Begins to count an event for the receiver at `url`.
    pub(super) fn track(
        self: &Arc<Self>,
        tenant: &str,
        letter: &Letter,
        url: &str,
    ) -> TrackedEvent {
        let receiver = match &letter.webhook {
            Some(id) => ReceiverName::Webhook(id.clone()),
            None => ReceiverName::Callback(origin_of(url)),
        };
        self.track_event(tenant, receiver, Some(letter.submission))
    }

    /// Begins to count the notice of an erasure for a tenant's webhook.
    pub(super) fn track_notice(self: &Arc<Self>, tenant: &str, webhook: &str) -> TrackedEvent {
        self.track_event(tenant, ReceiverName::Webhook(webhook.to_owned()), None)
    }

    fn track_event(
        self: &Arc<Self>,
        tenant: &str,
        receiver: ReceiverName,
        submission: Option<SubmissionId>,
    ) -> TrackedEvent {
        let event = TrackedEvent {
            tracker: Arc::clone(self),
            tenant: tenant.to_owned(),
            receiver,
            submission,
            has_failed: false,
        };
        event.change(|it| it.health.pending += 1);
        event
    }

    fn with_state<T>(
        &self,
        tenant: &str,
        name: &ReceiverName,
        work: impl FnOnce(&mut ReceiverState) -> T,
    ) -> T {
        let mut tenants = self.tenants.lock();
        let receivers = tenants.receivers.entry(tenant.to_owned()).or_default();
        work(receivers.entry(name.clone()).or_default())
    }

    fn mark_unsaved(&self, tenant: &str) {
        if self.tenants.lock().unsaved.insert(tenant.to_owned()) {
            self.changed.notify_one();
        }
    }

    /// Returns the record of a tenant. Forgets the idle receivers that it leaves out.
    fn snapshot(&self, tenant: &str, registered: &[String], now: Timestamp) -> TenantHealth {
        let mut tenants = self.tenants.lock();
        let receivers = tenants.receivers.entry(tenant.to_owned()).or_default();
        let mut record = TenantHealth::default();
        let mut callbacks = Vec::new();
        for (name, ReceiverState { health, .. }) in &*receivers {
            match name {
                ReceiverName::Webhook(id) if registered.contains(id) => {
                    record.webhooks.insert(id.clone(), health.clone());
                }
                ReceiverName::Callback(origin) if health.is_recent(now) => {
                    callbacks.push((origin, health));
                }
                _ => {}
            }
        }
        callbacks.sort_unstable_by_key(|(_, it)| Reverse((it.pending, it.last_attempt_at())));
        for (origin, health) in callbacks.into_iter().take(MAX_CALLBACKS) {
            record.callbacks.insert(origin.clone(), health.clone());
        }
        receivers.retain(|name, state| {
            let is_stored = match name {
                ReceiverName::Webhook(id) => record.webhooks.contains_key(id),
                ReceiverName::Callback(origin) => record.callbacks.contains_key(origin),
            };
            is_stored || state.health.pending > 0
        });
        record
    }
}

impl ReceiverState {
    /// Notes a failure, and returns whether it should be logged.
    fn fail(&mut self, attempt: FailedAttempt) -> bool {
        let is_news = self.logged_message.as_ref() != Some(&attempt.message);
        let is_due = self
            .logged_at
            .is_none_or(|at| attempt.at.since(at) >= LOG_INTERVAL);
        if is_news && is_due {
            self.logged_at = Some(attempt.at);
            self.logged_message = Some(attempt.message.clone());
        }
        self.health.failing_since.get_or_insert(attempt.at);
        self.health.last_error = Some(attempt);
        is_news && is_due
    }

    /// Notes a success, and returns whether it is a recovery that should be logged.
    fn succeed(&mut self, now: Timestamp) -> bool {
        self.health.last_success_at = Some(now);
        if self.retrying > 0 || self.health.failing_since.take().is_none() {
            return false;
        }
        // Without a time, the failure was logged before a restart or by another gateway.
        self.logged_message.take().is_some() || self.logged_at.is_none()
    }
}

impl TrackedEvent {
    /// Whether its last attempt has failed.
    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    pub(super) fn failed(&mut self, reason: &str, at: Timestamp) {
        let is_first = !std::mem::replace(&mut self.has_failed, true);
        // A receiver can influence the text of a protocol error.
        let printable = reason.chars().filter(|it| matches!(it, ' '..='~'));
        let reason = String::from_iter(printable.take(MAX_MESSAGE_CHARS));
        let attempt = FailedAttempt {
            at,
            submission: self.submission,
            message: reason.clone(),
        };
        let is_logged = self.change(|it| {
            it.retrying += usize::from(is_first);
            it.fail(attempt)
        });
        if is_logged {
            tracing::warn!(
                tenant = self.tenant,
                webhook = self.webhook(),
                submission = self.submission.map(tracing::field::display),
                reason,
                "a webhook is failing"
            );
        }
    }

    pub(super) fn delivered(&mut self, at: Timestamp) {
        let had_failed = std::mem::take(&mut self.has_failed);
        let has_recovered = self.change(|it| {
            it.retrying -= usize::from(had_failed);
            it.succeed(at)
        });
        if has_recovered {
            tracing::info!(
                tenant = self.tenant,
                webhook = self.webhook(),
                submission = self.submission.map(tracing::field::display),
                "a webhook has recovered"
            );
        }
    }

    fn webhook(&self) -> Option<&str> {
        match &self.receiver {
            ReceiverName::Webhook(id) => Some(id),
            ReceiverName::Callback(_) => None,
        }
    }

    fn change<T>(&self, work: impl FnOnce(&mut ReceiverState) -> T) -> T {
        let result = self.tracker.with_state(&self.tenant, &self.receiver, work);
        self.tracker.mark_unsaved(&self.tenant);
        result
    }
}

impl Drop for TrackedEvent {
    fn drop(&mut self) {
        self.change(|it| {
            it.health.pending -= 1;
            it.retrying -= usize::from(self.has_failed);
        });
    }
}

/// Stores the health of each tenant soon after it changes.
#[derive(Clone)]
pub struct WebhookHealthJob(pub Arc<Service>);

impl Job for WebhookHealthJob {
    fn schedule(&self) -> Schedule {
        Schedule::on_demand().with_min_pause(WRITE_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let webhooks = self.0.webhooks();
        let Some(tracker) = webhooks.health.tracker.lock().upgrade() else {
            return Ok(Next::WhenWorkArrives);
        };
        let unsaved = std::mem::take(&mut tracker.tenants.lock().unsaved);
        if unsaved.is_empty() {
            return Ok(Next::WhenWorkArrives);
        }
        if let Err(error) = webhooks.store_health(&tracker, &unsaved).await {
            unsaved
                .iter()
                .for_each(|tenant| tracker.mark_unsaved(tenant));
            return Err(error.into());
        }
        Ok(Next::WhenWorkArrives)
    }

    async fn work_arrives(&mut self) {
        self.0.webhooks().health.changed.notified().await;
    }
}

impl Webhooks {
    async fn store_health(
        &self,
        tracker: &HealthTracker,
        tenants: &HashSet<String>,
    ) -> Result<(), Refusal> {
        let mut writes = Vec::new();
        for tenant in tenants {
            let registered = Vec::from_iter(self.registered(tenant)?.into_iter().map(|it| it.id));
            let record = tracker.snapshot(tenant, &registered, self.access.now());
            // The record of a removed tenant must stay deleted.
            if tenant == OPERATOR_TENANT || self.access.has_tenant(tenant)? {
                writes.push(RECEIVER_HEALTH.key([tenant]).to_write(&record));
            }
        }
        Ok(self.records.write_all(writes).await?)
    }
}

fn origin_of(url: &str) -> String {
    let origin = url::Url::parse(url).map(|it| it.origin().ascii_serialization());
    format!("{:.MAX_ORIGIN_CHARS$}", origin.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use judging::records::MAX_RECORD_TOTAL_BYTES;
    use judging::webhooks::Stage;

    use super::*;
    use crate::webhooks::MAX_WEBHOOKS;

    fn letter(webhook: Option<String>) -> Letter {
        Letter {
            submission: "01a2e211-ae8e-7769-bfa3-42bdeaf5355e".parse().unwrap(),
            event: Stage::Finished,
            generation: None,
            webhook,
        }
    }

    #[test]
    fn the_log_gets_a_failure_a_new_reason_and_the_recovery_at_a_bounded_rate() {
        let mut state = ReceiverState::default();
        for (second, failure, is_logged) in [
            (0, None, false),
            (1, Some("refused"), true),
            (2, Some("401"), false),
            (70, Some("refused"), false),
            (71, Some("401"), true),
            (72, None, true),
            (73, Some("401"), false),
            (74, None, false),
            (140, Some("401"), true),
        ] {
            let at = Timestamp(second * 1000);
            let logged = match failure {
                Some(message) => state.fail(FailedAttempt {
                    at,
                    submission: None,
                    message: message.to_owned(),
                }),
                None => state.succeed(at),
            };
            assert_eq!(logged, is_logged, "at {second} s");
        }
    }

    #[test]
    fn a_receiver_is_failing_while_it_refuses_one_event_and_accepts_others() {
        let tracker = Arc::new(HealthTracker::default());
        let track = |url| tracker.track("a", &letter(None), url);
        let health = || {
            let mut record = tracker.snapshot("a", &[], Timestamp(9));
            let health = record.callbacks.remove("https://example.org").unwrap();
            (health.pending, health.failing_since)
        };
        let mut refused = track("https://user:secret@example.org/1?token=secret");
        refused.failed("500", Timestamp(1));
        refused.failed("500", Timestamp(2));
        track("https://example.org/2").delivered(Timestamp(3));
        assert_eq!(health(), (1, Some(Timestamp(1))));
        refused.delivered(Timestamp(4));
        drop(refused);
        assert_eq!(health(), (0, None));
    }

    #[test]
    fn many_receivers_fit_into_a_record_and_idle_ones_are_forgotten() {
        let tracker = Arc::new(HealthTracker::default());
        let now = Timestamp(1_800_000_000_000);
        let ids = Vec::from_iter((0..MAX_WEBHOOKS).map(|_| uuid::Uuid::now_v7().to_string()));
        let letters = ids
            .iter()
            .cloned()
            .map(Some)
            .chain(vec![None; 500])
            .map(letter);
        for (number, letter) in letters.enumerate() {
            let url = format!("https://h{number}{}.org/", "a".repeat(1900));
            let mut event = tracker.track("a", &letter, &url);
            event.delivered(now);
            event.failed(&"\"\u{1}é".repeat(999), now);
        }
        let _pending = tracker.track("a", &letter(None), "https://example.org/");
        let record = tracker.snapshot("a", &ids, now);
        assert!(record.callbacks.contains_key("https://example.org"));
        let stored = serde_json::to_string(&record).unwrap().len();
        assert!(stored < MAX_RECORD_TOTAL_BYTES, "{stored}");
        let kept = || tracker.tenants.lock().receivers["a"].len();
        assert_eq!(kept(), MAX_WEBHOOKS + MAX_CALLBACKS);
        tracker.snapshot("a", &[], Timestamp(now.0 + 31 * 86_400_000));
        assert_eq!(kept(), 1);
    }
}
