//! Erases a user's data. This gateway writes the decision as a record, and then the janitor of
//! every gateway deletes the submissions. Each step can be repeated after a failure.

use std::time::Duration;

use judging::erasures::{ERASURES, Erasure};
use judging::ids::{TenantId, Timestamp};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use utoipa::ToSchema;

use super::{Person, TenantQuery};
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
        self.access().check_may_erase(caller, tenant, user)?;
        let submissions = self
            .blocking(move |store| counted.submissions(store))
            .await?
            .len();
        let workspaces = self.workspaces_of(&person).len();
        audit::write(
            &self.users.records,
            caller,
            Subject::Tenant(tenant),
            "user.erase",
            user,
        )
        .await?;
        // This comes first, because a cluster with an older gateway refuses it.
        let keys = self.write_erasures(&person).await?;
        let account = self.access().erase_account(caller, tenant, user).await?;
        if account {
            // The account could submit until now.
            self.write_erasures(&person).await?;
        }
        let questions = self.erase_questions(tenant, user).await?;
        let deadline = Instant::now() + WAIT;
        let forgotten = tokio::time::timeout_at(deadline, self.directory().forget_erased()).await;
        forgotten.unwrap_or(Ok(()))?;
        let is_deleted = self.await_erasures(&keys, deadline).await?;
        Ok(ErasureView {
            tenant: tenant.clone(),
            user: user.to_owned(),
            account,
            submissions,
            questions,
            workspaces,
            finished: is_deleted && self.workspaces_of(&person).is_empty(),
        })
    }

    /// Writes one record for the tenant's data, and one for tenantless data. Returns the keys.
    async fn write_erasures(
        &self,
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
                self.users
                    .records
                    .set(&ERASURES.stored_key(&key), &erasure)
                    .await?;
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
