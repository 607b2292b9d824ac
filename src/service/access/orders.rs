//! What `gavel admin` asks for, of a running server or of a store that it opened itself. Who can do either is an operator.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::accounts::{NewRights, NewUser};
use super::keys::NewKey;
use super::tenants::TenantView;
use super::{Access, Secret};
use crate::service::{Caller, Refusal};

/// One thing to do. Accounts are named as they sign in.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Order {
    Init(String, Option<Secret>),
    Tenants,
    AddTenant(TenantView),
    SetTenant(TenantView),
    RemoveTenant(String),
    Adopt(String),
    Users,
    /// Refuses what `AddUser` would, and makes nothing.
    CheckUser(NewUser),
    AddUser(NewUser),
    SetUser(String, NewRights),
    SetPassword(String, Option<Secret>),
    RemoveUser(String),
    Keys,
    AddKey(NewKey),
    RevokeKey(String),
}

impl Access {
    /// Does it; the answer is that of the same request over HTTP.
    pub(crate) async fn obey(&self, order: Order) -> Result<Value, Refusal> {
        self.informed(false).await?;
        let by = &Caller::command("admin");
        Ok(match order {
            Order::Init(name, password) => json!(self.init(name, password).await?),
            Order::Tenants => json!(self.tenants(by)?),
            Order::AddTenant(new) => json!(self.add_tenant(by, new).await?),
            Order::SetTenant(new) => json!(self.set_tenant(by, new).await?),
            Order::RemoveTenant(name) => json!(self.remove_tenant(by, &name).await?),
            Order::Adopt(name) => json!(self.adopt(by, &name).await?),
            Order::Users => json!(self.users(by)?),
            Order::CheckUser(new) => json!(self.check_user(by, new)?.key()),
            Order::AddUser(new) => json!(self.add_user(by, new).await?),
            Order::SetUser(login, new) => json!(self.set_user(by, &login, new).await?),
            Order::SetPassword(login, new) => json!(self.set_password(by, &login, new).await?),
            Order::RemoveUser(login) => json!(self.remove_user(by, &login).await?),
            Order::Keys => json!(self.keys(by)?),
            Order::AddKey(new) => json!(self.add_key(by, new).await?),
            Order::RevokeKey(id) => json!(self.revoke_key(by, &id).await?),
        })
    }
}
