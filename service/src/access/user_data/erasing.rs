//! Erases a user's data. This gateway commits the decision, and then the janitor of every gateway
//! deletes the submissions.

use std::time::Duration;

use judging::erasures::{ERASURES, Erasure};
use judging::ids::{TenantId, Timestamp};
use judging::records::Aggregate;
use serde::{Deserialize, Serialize};
use store::records::Transaction;
use tokio::time::Instant;
use utoipa::ToSchema;

use super::{Person, TenantQuery};
use crate::access::aggregates::{credentials, erasures};
use crate::commands::retrying;
use crate::operations::audit;
use crate::operations::audit::Subject;
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// How long a request waits for the deletions.
const WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What an erasure covers.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct ErasureView {
    pub tenant: String,
    pub user: String,
    /// Whether the user had an account.
    pub account: bool,
    /// The number of submissions and runs.
    pub submissions: usize,
    /// The number of questions to a jury.
    pub questions: usize,
    pub workspaces: usize,
    /// Whether this server has deleted everything. If not, it continues by itself.
    pub finished: bool,
}

impl Service {
    /// Erases what a user has created until now. Scoreboards keep the results of their team.
    pub async fn erase_user(
        &self,
        caller: &Caller,
        user: &str,
        query: &TenantQuery,
    ) -> Result<ErasureView, Refusal> {
        let person = self.person(caller, Scope::Admin, user, query)?;
        let (tenant, counted) = (&person.owner.name, person.clone());
        let submissions = self
            .blocking(move |store| counted.submissions(store))
            .await?
            .len();
        let workspaces = self.workspaces_of(&person).len();
        let records = &self.users.records;
        let (keys, account, questions) = retrying(|| async {
            let all = [Aggregate::accounts_of(tenant), credentials(), erasures()];
            let mut tx = records.begin(all).await?;
            audit::add(&mut tx, caller, Subject::Tenant(tenant), "user.erase", user);
            // This comes first, because a cluster with an older gateway refuses it.
            let keys = self.write_erasures(&mut tx, &person)?;
            let account = self.access().erase_account(&mut tx, caller, tenant, user)?;
            let questions = self.erase_questions(&mut tx, tenant, user).await?;
            tx.commit().await?;
            Ok((keys, account, questions))
        })
        .await?;
        if let Some(id) = &account {
            // The account could submit until that commit, so the erasure is extended.
            retrying(|| async {
                let mut tx = records.begin([erasures()]).await?;
                self.write_erasures(&mut tx, &person)?;
                Ok(tx.commit().await?)
            })
            .await?;
            self.access().forget_sign_in(id).await?;
        }
        let deadline = Instant::now() + WAIT;
        let forgotten = tokio::time::timeout_at(deadline, self.directory().forget_erased()).await;
        forgotten.unwrap_or(Ok(()))?;
        let is_deleted = self.await_erasures(&keys, deadline).await?;
        Ok(ErasureView {
            tenant: tenant.clone(),
            user: user.to_owned(),
            account: account.is_some(),
            submissions,
            questions,
            workspaces,
            finished: is_deleted && self.workspaces_of(&person).is_empty(),
        })
    }

    /// Writes one record for the tenant's data, and one for tenantless data. Returns the keys.
    fn write_erasures(
        &self,
        tx: &mut Transaction,
        Person { owner, user }: &Person,
    ) -> Result<Vec<String>, Refusal> {
        let always = Timestamp(i64::MIN)..Timestamp(i64::MAX);
        let parts = [
            (TenantId::named(&owner.name), &always),
            (TenantId::from(""), &owner.unnamed),
        ];
        let mut keys = Vec::new();
        for (tenant, within) in parts {
            if !within.is_empty() {
                let key = Erasure::key(&tenant, user);
                let erasure = Erasure::new(within, times::now(), self.users.store.erasure(&key)?);
                tx.set(&ERASURES.stored_key(&key), &erasure);
                keys.push(key);
            }
        }
        Ok(keys)
    }

    /// Returns whether the janitor has finished these erasures in time.
    async fn await_erasures(&self, keys: &[String], deadline: Instant) -> Result<bool, Refusal> {
        while self
            .users
            .store
            .unfinished_erasures()?
            .iter()
            .any(|it| keys.contains(it))
        {
            if Instant::now() >= deadline {
                return Ok(false);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(true)
    }
}
