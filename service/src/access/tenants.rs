//! Manages tenants and their broker users.

use judging::ids::Timestamp;
use judging::tenants::OPERATOR;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::records::{PRODUCERS, SITE_STATE, TENANTS};
use super::{Access, Site};
use crate::views::times;
use crate::{Caller, Refusal, Role, Scope};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Tenant {
    created_at: Timestamp,
    /// A removed tenant's name stays reserved, because a new tenant with that name would see its
    /// submissions.
    removed: bool,
}

/// A tenant.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema, clap::Args)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TenantView {
    /// Tenant name: 1 to 36 lowercase letters, digits, '_' or '-'
    #[schema(example = "acme", pattern = "^[a-z0-9][a-z0-9_-]{0,35}$")]
    pub name: String,
    /// RabbitMQ users whose messages belong to this tenant
    #[serde(default)]
    #[arg(long = "broker-user", value_name = "USER", value_delimiter = ',')]
    pub broker_users: Vec<String>,
}

impl Access {
    /// Lists the tenants that the caller manages.
    pub fn tenants(&self, caller: &Caller) -> Result<Vec<TenantView>, Refusal> {
        caller.needs(Scope::Admin)?;
        let all = self.records.all(&TENANTS.all())?.into_iter();
        all.filter(|(name, it)| !it.removed && caller.is_of(name))
            .map(|(name, _)| {
                Ok(TenantView {
                    broker_users: self.producers_of(&name)?,
                    name,
                })
            })
            .collect()
    }

    /// Creates a tenant.
    pub async fn add_tenant(
        &self,
        caller: &Caller,
        new: TenantView,
    ) -> Result<TenantView, Refusal> {
        caller.operates(Scope::Admin)?;
        let _alone = self.changing.lock().await;
        self.begun()?;
        let name = &new.name;
        let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-');
        if !(1..=36).contains(&name.len())
            || !name.bytes().all(is_allowed)
            || name.starts_with(['_', '-'])
        {
            return Err(Refusal::invalid(
                "a tenant's name must be 1 to 36 lowercase letters, digits, '_' or '-'",
            ));
        }
        if self.records.get(&TENANTS.key([&name]))?.is_some() {
            return Err(Refusal::Conflict(format!(
                "tenant {name} exists or was removed; choose another name"
            )));
        }
        self.check_producers(&new)?;
        self.write_tenant(name, false).await?;
        self.name_producers(new).await
    }

    /// Replaces a tenant's broker users.
    pub async fn set_tenant(
        &self,
        caller: &Caller,
        new: TenantView,
    ) -> Result<TenantView, Refusal> {
        caller.operates(Scope::Admin)?;
        let _alone = self.changing.lock().await;
        self.managed(caller, Some(&new.name), Role::Admin)?;
        self.check_producers(&new)?;
        self.name_producers(new).await
    }

    /// Removes a tenant that has no accounts or keys. Its submissions remain visible to operators.
    pub async fn remove_tenant(&self, caller: &Caller, name: &str) -> Result<(), Refusal> {
        caller.operates(Scope::Admin)?;
        let _alone = self.changing.lock().await;
        let name = self.managed(caller, Some(name), Role::Admin)?;
        if name == OPERATOR
            || self.users(caller)?.iter().any(|user| user.tenant == name)
            || self.keys(caller)?.iter().any(|key| key.tenant == name)
        {
            return Err(Refusal::Conflict(format!(
                "tenant {name} has accounts or keys; remove them first"
            )));
        }
        let bare = TenantView {
            name,
            broker_users: Vec::new(),
        };
        self.write_tenant(&self.name_producers(bare).await?.name, true)
            .await
    }

    /// Assigns the data stored before the first account to a tenant, replacing any previous owner.
    pub async fn adopt(&self, caller: &Caller, name: &str) -> Result<(), Refusal> {
        caller.operates(Scope::Admin)?;
        let site = Site {
            heir: Some(self.managed(caller, Some(name), Role::Admin)?),
            ..self.begun()?
        };
        Ok(self.records.set(&SITE_STATE.key([]), &site).await?)
    }

    /// Returns the `named` tenant, or else the caller's own, if the caller may manage users with
    /// `role` in it.
    pub(super) fn managed(
        &self,
        caller: &Caller,
        named: Option<&str>,
        role: Role,
    ) -> Result<String, Refusal> {
        caller.needs(Scope::Admin)?;
        self.begun()?;
        let name = named.or(caller.tenant.name()).unwrap_or(OPERATOR);
        if !caller.is_of(name) || !self.has_tenant(name)? {
            return Err(Refusal::NoSuch("tenant"));
        }
        if role > caller.rights.role {
            return Err(caller.may_not("manage operators"));
        }
        if role == Role::Operator && name != OPERATOR {
            return Err(Refusal::invalid(format!(
                "operators belong to the tenant {OPERATOR}"
            )));
        }
        Ok(name.to_owned())
    }

    pub(crate) fn has_tenant(&self, name: &str) -> Result<bool, Refusal> {
        let tenant = self.records.get(&TENANTS.key([&name]))?;
        Ok(tenant.is_some_and(|tenant| !tenant.removed))
    }

    pub(super) async fn write_tenant(&self, name: &str, removed: bool) -> Result<(), Refusal> {
        let known = self.records.get(&TENANTS.key([&name]))?;
        let created_at = known.map_or_else(times::now, |known| known.created_at);
        Ok(self
            .records
            .set(
                &TENANTS.key([&name]),
                &Tenant {
                    created_at,
                    removed,
                },
            )
            .await?)
    }

    /// Fails until the first account exists. Before that every caller is an operator, so management
    /// must be disabled.
    fn begun(&self) -> Result<Site, Refusal> {
        let sentence = "there is no account yet: create the first one with gavel admin init";
        self.site()?
            .ok_or_else(|| Refusal::Conflict(sentence.to_owned()))
    }

    pub(super) fn producers_of(&self, name: &str) -> Result<Vec<String>, Refusal> {
        let all = self.records.all(&PRODUCERS.all())?.into_iter();
        Ok(all
            .filter_map(|(user, of)| (of == name).then_some(user))
            .collect())
    }

    fn check_producers(&self, new: &TenantView) -> Result<(), Refusal> {
        for user in &new.broker_users {
            if !(1..=255).contains(&user.len()) {
                return Err(Refusal::invalid(
                    "a broker user name must be 1 to 255 bytes",
                ));
            }
            let owner = self.records.get(&PRODUCERS.key([&user]))?;
            if let Some(other) = owner.filter(|owner| *owner != new.name) {
                return Err(Refusal::Conflict(format!("{user:?} belongs to {other}")));
            }
        }
        Ok(())
    }

    async fn name_producers(&self, new: TenantView) -> Result<TenantView, Refusal> {
        let mut leaving = self.producers_of(&new.name)?;
        leaving.retain(|user| !new.broker_users.contains(user));
        for user in &leaving {
            self.check_has_no_feed(user)?;
        }
        for user in &leaving {
            self.records.delete(&PRODUCERS.key([&user])).await?;
        }
        for user in &new.broker_users {
            self.records.set(&PRODUCERS.key([&user]), &new.name).await?;
        }
        Ok(new)
    }
}
