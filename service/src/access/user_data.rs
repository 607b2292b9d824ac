//! The data of one user: their progress, its export and its erasure. A user is a name within a
//! tenant, and need not have an account.

mod erasing;
mod export_lines;
mod exporting;
mod exporting_tenants;
mod finishing;
mod notices;
mod of_teams;
mod of_tenants;
mod progress;
mod statistics;
mod usage;

use std::ops::Range;

use actors::ownership;
use judging::identities::NameHolder;
use judging::ids::{TenantId, Timestamp, UserId};
use judging::submissions::Submission;
use judging::tenants::OPERATOR_TENANT;
use serde::Deserialize;
use store::{Store, StoreError};
use utoipa::IntoParams;

pub use self::erasing::ErasureView;
pub(super) use self::erasing::schedule_follow_up;
pub use self::exporting::UserExportQuery;
pub use self::exporting_tenants::TenantExportQuery;
pub use self::finishing::ErasuresJob;
pub use self::of_tenants::TenantDataJob;
pub use self::progress::{ProgressPage, ProgressQuery, ProgressTotals, UserProgressView};
pub use self::statistics::{ProblemStatisticsView, StatisticsQuery};
pub use self::usage::{UsageFigures, UsagePage, UsageQuery};
use crate::{Caller, Refusal, Role, Scope, Service};

const MAX_NAME_BYTES: usize = 255;

/// Selects the tenant of a user.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct TenantQuery {
    /// Defaults to your own. Only operators may name another one.
    tenant: Option<String>,
}

/// A tenant, with the data without a tenant that counts as its own.
#[derive(Clone, Debug)]
struct Owner {
    name: String,
    /// The times of that data.
    unnamed: Range<Timestamp>,
}

impl Owner {
    /// Returns who has a name now. An erasure also covers those who had it before.
    fn holder(&self, store: &Store, user: &UserId) -> Result<NameHolder, StoreError> {
        store.user_name_holder(&TenantId::named(&self.name), user)
    }

    /// Returns the names under which its data is stored. Data without a tenant has the empty one.
    fn names(&self) -> Vec<&str> {
        let unnamed = (!self.unnamed.is_empty()).then_some("");
        unnamed.into_iter().chain([self.name.as_str()]).collect()
    }

    /// Returns the values that its submissions have in their tenant field. Blocks.
    fn tenants(&self, store: &Store) -> Result<Vec<TenantId>, StoreError> {
        let mut all = Vec::new();
        for name in self.names() {
            all.extend(ownership::tenants_of(store, name)?);
        }
        Ok(all)
    }

    /// Whether the data without a tenant that nobody has adopted counts as its own.
    fn has_unadopted_data(&self) -> bool {
        self.unnamed.end == Timestamp(i64::MAX)
    }

    /// Whether one of its users has sent a submission, and it is not erased. Blocks.
    fn has_submission(&self, store: &Store, submission: &Submission) -> Result<bool, StoreError> {
        let sender = ownership::sender_tenant(submission);
        let is_own = sender.is_some_and(|tenant| self.owns(&tenant, submission.received_at));
        Ok(is_own && !store.is_erased(submission)?)
    }

    fn owns(&self, tenant: &TenantId, created: Timestamp) -> bool {
        tenant
            .name()
            .map_or(self.unnamed.contains(&created), |it| it == self.name)
    }
}

/// A user whose data the caller has access to.
#[derive(Clone, Debug)]
struct Person {
    owner: Owner,
    user: UserId,
}

impl Person {
    /// Returns the values that the user's submissions have in their tenant field. Blocks.
    fn tenants(&self, store: &Store) -> Result<Vec<TenantId>, StoreError> {
        let mut all = Vec::new();
        for name in self.owner.names() {
            all.extend(ownership::tenants_of_user(store, name, &self.user)?);
        }
        Ok(all)
    }

    /// Returns when each stored submission and run that is not erased was received. Blocks.
    fn receipt_times(&self, store: &Store) -> Result<Vec<Timestamp>, StoreError> {
        let mut times = Vec::new();
        for tenant in self.tenants(store)? {
            let mut next = Some(0);
            while let Some(after) = next {
                let chunk = store.submission_heads(&tenant, &self.user, after)?;
                for head in &chunk {
                    if self.owner.has_submission(store, &head.submission)? {
                        times.push(head.submission.received_at);
                    }
                }
                next = chunk.last().map(|it| it.seq);
            }
        }
        Ok(times)
    }
}

impl Service {
    fn data_owner(&self, caller: &Caller, named: Option<&str>) -> Result<Owner, Refusal> {
        let name = named.unwrap_or(caller.tenant.name_or_operator());
        if !caller.is_of(name) || (name != OPERATOR_TENANT && !self.access().had_tenant(name)?) {
            return Err(Refusal::NoSuch("tenant"));
        }
        Ok(Owner {
            name: name.to_owned(),
            unnamed: self.access().unnamed_times(caller, name)?,
        })
    }

    /// Users have access to their own data. Services and admins have it to that of their tenant.
    fn person(
        &self,
        caller: &Caller,
        scope: Scope,
        user: &str,
        query: &TenantQuery,
    ) -> Result<Person, Refusal> {
        caller.require_scope(scope)?;
        let role = caller.rights.role;
        if role == Role::Public || (role < Role::Service && caller.user.as_str() != user) {
            return Err(caller.may_not("read the data of other users"));
        }
        if !(1..=MAX_NAME_BYTES).contains(&user.len())
            || user.contains(|it: char| it == '/' || it.is_control())
        {
            return Err(Refusal::invalid(format!(
                "a user's name is one line of at most {MAX_NAME_BYTES} bytes without '/'"
            )));
        }
        Ok(Person {
            owner: self.data_owner(caller, query.tenant.as_deref())?,
            user: user.into(),
        })
    }

    fn workspaces_of(&self, person: &Person) -> Vec<uuid::Uuid> {
        self.workspaces().directory().filter_map_workspaces(|it| {
            let head = &it.head;
            (head.user == person.user && person.owner.owns(&head.tenant, head.created_at))
                .then_some(head.id)
        })
    }
}
