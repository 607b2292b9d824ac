//! Counts what other gateways have admitted against the limits at this one. A submission carries
//! the [`TokenCharge`] for its token in the event log.
//!
//! **Invariant**: a charge is counted once, even if that overdraws the bucket. What gateways admit
//! at the same moment therefore delays the client's next request.

use std::sync::Arc;
use std::time::Duration;

use judging::events::{Event, Sequenced};
use judging::ids::{TenantId, UserId};
use judging::submissions::TokenCharge;
use store::event_log::EventLog;

use super::AdmissionGate;
use crate::admission::checks::Checks;
use crate::admission::clients::Clients;
use crate::admission::marks::Mark;
use crate::admission::{AdmissionClient, LimitUsage, UsageOutbox};

/// The maximum number of events that a request reads. The actor is rarely further behind.
const MAX_UNCOUNTED: usize = 1024;

impl AdmissionGate {
    /// Makes this the gate of one gateway among several.
    pub fn share_usage_with_other_gateways(&self, outbox: Arc<UsageOutbox>) {
        self.checks.lock().counted_through = self.store.event_log().last_seq();
        self.outbox.get_or_init(|| outbox);
    }

    /// Counts the token of a [`LimitUsage::Token`].
    pub fn charge_token_used_on_other_gateway(
        &self,
        tenant: &TenantId,
        user: &UserId,
        charge: &TokenCharge,
    ) {
        self.charge(&mut self.checks.lock().clients, tenant, user, charge);
    }

    /// Describes the token that a client takes now, if other gateways have to count it.
    pub(in crate::admission) fn charge_of(&self, client: &AdmissionClient) -> Option<TokenCharge> {
        let origin = self.outbox.get()?.origin;
        let interval = client.bucket.or(self.config.user_bucket)?.interval();
        Some(TokenCharge {
            origin,
            key: client.key.clone(),
            refill_micros: u32::try_from(interval.as_micros()).unwrap_or(u32::MAX),
            at: self.clock.now(),
        })
    }

    pub(super) fn report_token(&self, tenant: &TenantId, user: &UserId, client: &AdmissionClient) {
        if let Some((outbox, charge)) = self.outbox.get().zip(self.charge_of(client)) {
            outbox.add(LimitUsage::Token(tenant.clone(), user.clone(), charge));
        }
    }

    /// Counts the submissions that are in the log, but that the actor has not seen yet.
    pub(super) fn count_log(&self) {
        if self.outbox.get().is_none() {
            return;
        }
        let since = self.checks.lock().counted_through;
        // The actor reports a log that cannot be read.
        if let Ok(events) = self.store.event_log().read(since, MAX_UNCOUNTED) {
            self.count_events(&events);
        }
    }

    pub(super) fn count_events(&self, events: &[Arc<Sequenced>]) {
        let Some(outbox) = self.outbox.get().filter(|_| !events.is_empty()) else {
            return;
        };
        let Checks {
            clients,
            counted_through,
            ..
        } = &mut *self.checks.lock();
        let since = *counted_through;
        for next in events.iter().filter(|it| it.seq > since) {
            *counted_through = next.seq;
            let Event::SubmissionAccepted(one) = &next.event else {
                continue;
            };
            let user = || Mark::of(&one.tenant).and(one.user.as_str());
            clients.note(user, one.received_at, one.id);
            let charge = one.extras.charge.as_deref();
            if let Some(charge) = charge.filter(|it| it.origin != outbox.origin) {
                self.charge(clients, &one.tenant, &one.user, charge);
            }
        }
    }

    fn charge(
        &self,
        clients: &mut Clients,
        tenant: &TenantId,
        user: &UserId,
        charge: &TokenCharge,
    ) {
        let holder = Mark::of(tenant).and(charge.key.as_ref().unwrap_or(user).as_str());
        let age = self.clock.now().since(charge.at);
        let now = self.clock.monotonic();
        // A replay has tokens from before this process started, which were refilled since.
        let refill = Duration::from_micros(charge.refill_micros.into())
            .saturating_sub(age.saturating_sub(now));
        if !refill.is_zero() {
            let max = self.config.remembered_clients;
            clients.charge(holder, refill, now.saturating_sub(age), max);
        }
    }
}
