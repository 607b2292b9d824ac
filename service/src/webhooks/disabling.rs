//! Disables a tenant's webhook when its receiver responds with 410, and enables it again.
//!
//! **Invariant**: the state is a separate record, so writing it cannot restore a deleted webhook.

use judging::ids::Timestamp;

use super::records::WEBHOOK_DISABLED_AT;
use super::{WebhookView, managed_tenant};
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

impl Service {
    /// Lets a webhook receive future events again.
    pub async fn enable_webhook(&self, caller: &Caller, id: &str) -> Result<WebhookView, Refusal> {
        let all = self.registered(managed_tenant(caller, Scope::Admin)?)?;
        let webhook = all.into_iter().find(|it| it.id == id);
        let webhook = webhook.ok_or(Refusal::NoSuch("webhook"))?;
        self.clear_disabled_webhook(id).await?;
        Ok(webhook.view(None))
    }

    pub(super) fn webhook_disabled_at(&self, id: &str) -> Result<Option<Timestamp>, Refusal> {
        Ok(self.webhooks.records.get(&WEBHOOK_DISABLED_AT.key([&id]))?)
    }

    pub(super) async fn disable_webhook(&self, id: &str) -> Result<(), Refusal> {
        // Concurrent deliveries get their 410 together.
        static ALONE: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
        let _alone = ALONE.lock().await;
        if self.webhook_disabled_at(id)?.is_none() {
            self.webhooks
                .records
                .set(&WEBHOOK_DISABLED_AT.key([&id]), &times::now())
                .await?;
            metrics::counter!("gavel_webhooks_disabled_total").increment(1);
            tracing::warn!(webhook = id, "disabled a webhook after status 410");
        }
        Ok(())
    }

    pub(super) async fn clear_disabled_webhook(&self, id: &str) -> Result<(), Refusal> {
        if self.webhook_disabled_at(id)?.is_some() {
            self.webhooks
                .records
                .delete(&WEBHOOK_DISABLED_AT.key([&id]))
                .await?;
        }
        Ok(())
    }
}
