//! Requests from `gavel admin`, executed by a running server or directly on the store. Access to
//! either implies operator rights.

use std::collections::{BTreeMap, BTreeSet};

use judging::ids::TeamId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::account_list::AccountQuery;
use super::accounts::{NewRights, NewUser};
use super::feeds::NewFeed;
use super::keys::NewKey;
use super::retention::RetentionRequest;
use super::tenants::TenantView;
use super::{Access, Secret};
use crate::paging::PageQuery;
use crate::{Caller, Refusal, Service};

/// An admin request. Accounts are identified by their login names.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum AdminRequest {
    Init(String, Option<Secret>),
    Tenants,
    AddTenant(TenantView),
    SetTenant(TenantView),
    RemoveTenant(String),
    /// Removes a tenant and deletes its data.
    DeleteTenant {
        name: String,
        force: bool,
    },
    Adopt(String),
    Retention(RetentionRequest),
    Disk,
    Users,
    /// Validates like `AddUser` but creates nothing.
    CheckUser(NewUser),
    AddUser(NewUser),
    /// Like `CheckUser` for several. The response has a key or an error for each.
    CheckUsers(Vec<NewUser>),
    /// Creates all of these accounts, or none.
    AddUsers(Vec<NewUser>),
    SetUser(String, NewRights),
    SetPassword(String, Option<Secret>),
    RemoveUser(String),
    SetDisabled(String, bool),
    /// Returns those of these pairs of tenant and team that no contest has.
    UnknownTeams(Vec<(String, String)>),
    Keys,
    AddKey(NewKey),
    RevokeKey(String),
    Feeds,
    AddFeed(NewFeed),
    RemoveFeed(String),
}

impl Service {
    /// Like [`Access::execute_admin_request`], with the knowledge of a running server.
    pub async fn execute_admin_request(&self, request: AdminRequest) -> Result<Value, Refusal> {
        if let AdminRequest::DeleteTenant { name, force } = &request {
            self.access().wait_for_cluster_changes().await?;
            self.delete_tenant(&Caller::local_operator("admin"), name, *force)
                .await?;
            return Ok(Value::Null);
        }
        let AdminRequest::UnknownTeams(teams) = request else {
            return self.access().execute_admin_request(request).await;
        };
        let mut by_tenant = BTreeMap::<String, BTreeSet<TeamId>>::new();
        for (tenant, team) in teams {
            by_tenant.entry(tenant).or_default().insert(TeamId(team));
        }
        let mut unknown = Vec::new();
        for (tenant, teams) in &by_tenant {
            let missing = self.unknown_teams(tenant, teams.clone())?;
            unknown.extend(missing.into_iter().map(|team| (tenant, team)));
        }
        Ok(json!(unknown))
    }
}

impl Access {
    /// Executes a request and returns the same response as the HTTP API.
    pub async fn execute_admin_request(&self, request: AdminRequest) -> Result<Value, Refusal> {
        self.wait_for_cluster_changes().await?;
        let by = &Caller::local_operator("admin");
        Ok(match request {
            AdminRequest::Init(name, password) => json!(self.init(name, password).await?),
            AdminRequest::Tenants => json!(self.tenants(by, &PageQuery::default())?.items),
            AdminRequest::AddTenant(new) => json!(self.add_tenant(by, new).await?),
            AdminRequest::SetTenant(new) => json!(self.set_tenant_broker_users(by, new).await?),
            AdminRequest::RemoveTenant(name) => json!(self.remove_tenant(by, &name).await?),
            AdminRequest::DeleteTenant { .. } => {
                let message = "only a running server deletes the data of a tenant; start it first";
                return Err(Refusal::Conflict(message.to_owned()));
            }
            AdminRequest::Adopt(name) => json!(self.adopt_unowned_data(by, &name).await?),
            AdminRequest::Retention(request) => self.administer_retention(by, request).await?,
            AdminRequest::Disk => json!(self.records.store().measured_disk_usage().await),
            AdminRequest::Users => {
                let all = self.read_users(by, &AccountQuery::default(), &PageQuery::default())?;
                json!(all.items)
            }
            AdminRequest::CheckUser(new) => json!(self.check_user(by, new)?.key()),
            AdminRequest::AddUser(new) => json!(self.add_user(by, new).await?),
            AdminRequest::CheckUsers(new) => json!(self.check_users(by, new)?),
            AdminRequest::AddUsers(new) => json!(self.add_users(by, new).await?),
            AdminRequest::SetUser(login, new) => {
                json!(self.set_user_rights(by, &login, new).await?)
            }
            AdminRequest::SetPassword(login, new) => {
                json!(self.set_password(by, &login, new).await?)
            }
            AdminRequest::RemoveUser(login) => json!(self.remove_user(by, &login).await?),
            AdminRequest::SetDisabled(login, disabled) => {
                json!(self.set_disabled(by, &login, disabled).await?)
            }
            // Only a running server knows its contest files.
            AdminRequest::UnknownTeams(_) => Value::Null,
            AdminRequest::Keys => json!(self.keys(by, &PageQuery::default())?.items),
            AdminRequest::AddKey(new) => json!(self.add_key(by, new).await?),
            AdminRequest::RevokeKey(id) => json!(self.revoke_key(by, &id).await?),
            AdminRequest::Feeds => json!(self.feeds(by, &PageQuery::default())?.items),
            AdminRequest::AddFeed(new) => json!(self.add_feed(by, new).await?),
            AdminRequest::RemoveFeed(user) => json!(self.remove_feed(by, &user).await?),
        })
    }
}
