//! Webhook events that could not be delivered. Each tenant has a ring buffer of records, because
//! record keys are never removed.

use std::sync::Arc;

use judging::records::TypedKey;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::records::{
    DEAD_LETTERS, DEFAULT_SECRETS, RECEIVER_HEALTH, TENANT_WEBHOOKS, default_secret_of, webhooks_of,
};
use super::sending::Letter;
use super::{Webhooks, managed_tenant};
use crate::commands::retrying;
use crate::paging::{Page, PageQuery};
use crate::requests::claim_key;
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// The maximum number of dead letters per tenant. A further one replaces the oldest.
const KEPT: u64 = 10_000;

/// The id of a tenant's latest dead letter, loaded on first use.
pub(super) type Numbers = Mutex<Option<u64>>;

/// A webhook event that could not be delivered.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct DeadLetter {
    id: u64,
    #[serde(flatten)]
    letter: Letter,
    /// Why the last attempt failed.
    reason: String,
    /// When delivery was abandoned.
    at: String,
}

/// The result of resending a dead letter.
#[derive(Serialize, ToSchema)]
pub struct Resent {
    /// Whether the event was delivered. If so, the dead letter is removed.
    delivered: bool,
    /// Why the delivery failed.
    reason: Option<String>,
}

fn key(tenant: &str, id: u64) -> TypedKey<DeadLetter> {
    DEAD_LETTERS.key([&tenant, &(id % KEPT)])
}

impl Webhooks {
    /// Deletes the dead letters of a removed tenant, together with its webhooks and its secret.
    pub(crate) async fn delete_all_of(&self, tenant: &str) -> Result<(), Refusal> {
        let records = &self.records;
        retrying(|| async {
            let mut tx = records.begin([webhooks_of(tenant)]).await?;
            tx.write_all(records.deletion_writes(&TENANT_WEBHOOKS.with_prefix([&tenant]))?);
            tx.write_all(records.deletion_writes(&DEAD_LETTERS.with_prefix([&tenant]))?);
            let secret = DEFAULT_SECRETS.key([&tenant]);
            if records.get(&secret)?.is_some() {
                tx.add_write_dependency(default_secret_of(tenant))?;
                tx.delete(&secret);
            }
            let health = RECEIVER_HEALTH.key([&tenant]);
            if records.get(&health)?.is_some() {
                tx.delete(&health);
            }
            Ok(tx.commit().await?)
        })
        .await
    }

    /// Lists the dead letters of the caller's tenant, oldest first.
    pub fn dead_letters(
        &self,
        caller: &Caller,
        page: &PageQuery,
    ) -> Result<Page<DeadLetter>, Refusal> {
        let tenant = managed_tenant(caller, Scope::Read)?;
        let pager = page.to_pager::<u64>("dead-letters")?;
        let ids = self.dead_ids(tenant)?;
        let later = ids[ids.partition_point(|it| Some(it.0) <= pager.after)..].iter();
        let letters = later.filter_map(|it| self.dead_letter(tenant, it.0).transpose());
        pager.try_page_of(letters, |it: &DeadLetter| it.id)
    }

    /// Makes one more attempt to deliver a dead letter.
    pub async fn resend(
        &self,
        service: &Service,
        caller: &Caller,
        id: u64,
    ) -> Result<Resent, Refusal> {
        let tenant = managed_tenant(caller, Scope::Submit)?;
        let key = key(tenant, id);
        let find = || self.dead_letter(tenant, id);
        let dead = find()?.ok_or(Refusal::NoSuch("dead letter"))?;
        claim_key(&self.records).await?;
        let sent = self.send(service, &dead.letter).await;
        if matches!(sent, Ok(()) | Err(super::sending::SendError::Gone)) && find()?.is_some() {
            self.records.delete(&key).await?;
        }
        Ok(Resent {
            delivered: sent.is_ok(),
            reason: sent.err().map(|it| it.to_string()),
        })
    }

    pub(super) async fn keep_dead(
        &self,
        tenant: &str,
        numbers: &Numbers,
        message: &Letter,
        reason: &str,
    ) -> Result<(), Refusal> {
        let known = *numbers.lock();
        let last = match known {
            Some(last) => last,
            None => self.dead_ids(tenant)?.last().map_or(0, |it| it.0),
        };
        let id = *numbers.lock().insert(last + 1);
        let dead = DeadLetter {
            id,
            letter: message.clone(),
            reason: format!("{reason:.200}"),
            at: times::iso(self.access.now()),
        };
        Ok(self.records.set(&key(tenant, id), &dead).await?)
    }

    fn dead_letter(&self, tenant: &str, id: u64) -> Result<Option<DeadLetter>, Refusal> {
        let found = self.records.get(&key(tenant, id))?;
        Ok(found.filter(|it| it.id == id))
    }

    fn dead_ids(&self, tenant: &str) -> Result<Arc<Vec<(u64, String)>>, Refusal> {
        let prefix = DEAD_LETTERS.with_prefix([&tenant]);
        Ok(self
            .dead_letter_ids
            .keys_with_prefix(&self.records, &prefix, |dead| dead.id)?)
    }
}
