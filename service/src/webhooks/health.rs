//! Shows how the deliveries to a tenant's receivers are going. It reads the record that
//! `tracking.rs` writes, so every gateway gives the same answer.

use std::collections::BTreeMap;
use std::time::Duration;

use judging::ids::{SubmissionId, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::records::RECEIVER_HEALTH;
use super::{Webhooks, managed_tenant};
use crate::paging::{Page, PageQuery};
use crate::views::times;
use crate::{Caller, Refusal, Scope};

/// How long a receiver of per-request webhooks is listed after its last attempt.
const CALLBACK_LIFETIME: Duration = Duration::from_hours(30 * 24);

/// The health of a tenant's receivers.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct TenantHealth {
    /// By the id of the webhook.
    pub(super) webhooks: BTreeMap<String, ReceiverHealth>,
    /// By the origin of the URLs of per-request webhooks.
    pub(super) callbacks: BTreeMap<String, ReceiverHealth>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ReceiverHealth {
    pub(super) pending: usize,
    pub(super) last_success_at: Option<Timestamp>,
    pub(super) last_error: Option<FailedAttempt>,
    pub(super) failing_since: Option<Timestamp>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct FailedAttempt {
    pub(super) at: Timestamp,
    pub(super) submission: Option<SubmissionId>,
    pub(super) message: String,
}

/// How the deliveries to a receiver are going. It can be a few seconds old.
#[derive(Default, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = WebhookHealth)]
pub(super) struct HealthView {
    /// The number of events that are neither delivered nor dead letters.
    pending: usize,
    /// When an event was last delivered.
    last_success_at: Option<String>,
    /// The last attempt that failed. It stays after a recovery.
    last_error: Option<FailedAttemptView>,
    /// When the failures began. It is null again after a success, once no failed event is pending.
    failing_since: Option<String>,
}

/// A delivery attempt that failed.
#[derive(Serialize, ToSchema)]
#[schema(as = WebhookFailure)]
struct FailedAttemptView {
    at: String,
    /// The id of the submission or run. It is null for the notice of an erasure.
    submission: Option<String>,
    /// The reason, such as the receiver's status.
    message: String,
}

/// A receiver that single requests have named in `webhook`, or in Judge0's `callback_url`.
#[derive(Serialize, ToSchema)]
pub struct CallbackView {
    /// The scheme, host and port of their URLs.
    origin: String,
    #[serde(flatten)]
    health: HealthView,
}

impl ReceiverHealth {
    pub(super) fn last_attempt_at(&self) -> Option<Timestamp> {
        let failed_at = self.last_error.as_ref().map(|it| it.at);
        self.last_success_at.max(failed_at)
    }

    /// Whether a receiver of per-request webhooks is still worth listing.
    pub(super) fn is_recent(&self, now: Timestamp) -> bool {
        let is_recent = |at: Timestamp| now.since(at) < CALLBACK_LIFETIME;
        self.pending > 0 || self.last_attempt_at().is_some_and(is_recent)
    }
}

impl From<ReceiverHealth> for HealthView {
    fn from(health: ReceiverHealth) -> Self {
        Self {
            pending: health.pending,
            last_success_at: health.last_success_at.map(times::iso),
            last_error: health.last_error.map(|it| FailedAttemptView {
                at: times::iso(it.at),
                submission: it.submission.map(|id| id.to_string()),
                message: it.message,
            }),
            failing_since: health.failing_since.map(times::iso),
        }
    }
}

impl Webhooks {
    /// Lists the receivers of the tenant's per-request webhooks.
    pub fn callbacks(
        &self,
        caller: &Caller,
        page: &PageQuery,
    ) -> Result<Page<CallbackView>, Refusal> {
        let mut all = self
            .health_of(managed_tenant(caller, Scope::Read)?)?
            .callbacks;
        let now = self.access.now();
        all.retain(|_, it| it.is_recent(now));
        let page = page
            .to_pager("callbacks")?
            .page_of_unsorted(all, |it| it.0.clone());
        Ok(page.map(|(origin, health)| CallbackView {
            origin,
            health: health.into(),
        }))
    }

    pub(super) fn health_of(&self, tenant: &str) -> Result<TenantHealth, Refusal> {
        let stored = self.records.get(&RECEIVER_HEALTH.key([&tenant]))?;
        Ok(stored.unwrap_or_default())
    }
}
