//! Deletes the data of a removed tenant. One commit records the decision, and a job then deletes
//! each object in the usual way.
//!
//! **Invariant**: every step can be repeated, and the decision is deleted last.

use std::sync::Arc;
use std::time::Duration;

use actors::usage::DeletableObject;
use judging::ids::{ProblemId, UserId};
use judging::records::Aggregate;
use judging::tenants::OPERATOR_TENANT;

use super::erasing::Extent;
use super::notices::ErasedData;
use super::{Owner, Person};
use crate::access::aggregates::{credentials, erasures};
use crate::access::records::TENANT_DELETIONS;
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::problems::Force;
use crate::{Caller, Refusal, Scope, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

const INTERVAL: Duration = Duration::from_secs(1);
/// Users per commit.
const BATCH: usize = 200;

/// Deletes the data of removed tenants. Only the leader needs to run it.
#[derive(Clone)]
pub struct TenantDataJob(pub Arc<Service>);

impl Job for TenantDataJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let service = &self.0;
        for (name, force) in service.records_below(TENANT_DELETIONS.all()).await? {
            service.access().wait_for_cluster_changes().await?;
            service.delete_data_of(&name, force).await?;
        }
        Ok(Next::Interval)
    }
}

impl Service {
    /// Removes a tenant unless that has happened, and has its data deleted in the background.
    pub async fn delete_tenant(
        &self,
        caller: &Caller,
        name: &str,
        force: bool,
    ) -> Result<(), Refusal> {
        caller.require_operator(Scope::Admin)?;
        let access = self.access();
        let records = &self.users.records;
        retrying(|| async {
            let mut tx = records
                .begin([Aggregate::shared_by_all_tenants(), credentials()])
                .await?;
            if access.has_tenant(name)? || !access.had_tenant(name)? {
                access.write_tenant_removal(&mut tx, caller, name)?;
            }
            let uses = self.uses(DeletableObject::Tenant(name.to_owned())).await?;
            if uses.is_deletion_blocked() && !force {
                return Err(Refusal::Conflict(format!(
                    "the problems of {name} are used by {}; wait, or force the deletion",
                    self.describe_uses(caller, &uses)
                )));
            }
            tx.set(&TENANT_DELETIONS.key([&name]), &force);
            audit::add(
                &mut tx,
                caller,
                Subject::Tenant(OPERATOR_TENANT),
                "tenant.delete",
                name,
            );
            Ok(tx.commit().await?)
        })
        .await
    }

    async fn delete_data_of(self: &Arc<Self>, name: &str, force: bool) -> Result<(), Refusal> {
        // Another tenant may have begun to use a problem while the deletion was decided.
        if !force
            && self
                .uses(DeletableObject::Tenant(name.to_owned()))
                .await?
                .is_deletion_blocked()
        {
            return Ok(());
        }
        let server = &Caller::local_operator("server");
        self.discard_rejudgings_of(server, name).await?;
        self.webhooks().delete_all_of(name).await?;
        self.requests().erase_responses(name).await?;
        self.delete_contests_of(server, name).await?;
        self.erase_users_of(&self.data_owner(server, Some(name))?)
            .await?;
        let mut problems: Vec<ProblemId> = self
            .users
            .library
            .with_inventory(|it| it.problems().cloned().collect());
        problems.retain(|id| self.owner_of(id) == name && self.users.library.is_uploaded(id));
        for id in &problems {
            self.delete_versions(server, id, None, Force::All).await?;
        }
        retrying(|| async {
            let mut tx = self
                .users
                .records
                .begin([Aggregate::shared_by_all_tenants()])
                .await?;
            tx.delete(&TENANT_DELETIONS.key([&name]));
            Ok(tx.commit().await?)
        })
        .await
    }

    async fn erase_users_of(&self, owner: &Owner) -> Result<(), Refusal> {
        let with_workspaces = self.workspaces().directory().filter_map_workspaces(|it| {
            let head = &it.head;
            owner
                .owns(&head.tenant, head.created_at)
                .then(|| head.user.clone())
        });
        for users in with_workspaces.chunks(BATCH) {
            self.erase_all(owner, users).await?;
        }
        let mut after = String::new();
        loop {
            let own = owner.clone();
            let page = self.blocking(move |store| store.users(&own.tenants(store)?, &after, BATCH));
            let users = Vec::from_iter(page.await?.into_keys());
            let Some(last) = users.last() else {
                return Ok(());
            };
            after = last.to_string();
            self.erase_all(owner, &users).await?;
        }
    }

    async fn erase_all(&self, owner: &Owner, users: &[UserId]) -> Result<(), Refusal> {
        retrying(|| async {
            let mut tx = self.users.records.begin([erasures()]).await?;
            let now = self.now();
            let mut notices = Vec::new();
            for user in users {
                let person = Person {
                    owner: owner.clone(),
                    user: user.clone(),
                };
                self.write_erasures(&mut tx, &person, now, Extent::UntilCommit)?;
                let data = ErasedData {
                    last_received_at: None,
                    is_partly_adopted: person.has_adopted_data(&self.users.store)?,
                };
                notices.extend(person.erasure_notices(now, data));
            }
            self.users.records.add_erasure_notices(&mut tx, notices)?;
            Ok(tx.commit().await?)
        })
        .await
    }
}
