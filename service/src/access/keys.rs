//! Creates, lists and revokes API keys. A token is shown only once, and its SHA-256 hash is the key
//! of its record.

use actors::admission::{BucketLimits, LimitPolicy, QuotaLimits};
use gavel_config::units::parse_span;
use judging::ids::{Timestamp, UserId};
use judging::times::parse_time;
use serde::{Deserialize, Serialize};
use store::records::{RecordLookupField, Transaction};
use utoipa::ToSchema;

use super::Access;
use super::accounts::check_name;
use super::aggregates::credentials;
use super::records::API_KEYS;
use super::secrets::{Hash, Secret, random};
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::paging::{Page, PageQuery};
use crate::views::times;
use crate::{Caller, Refusal, Role, Scope};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Key {
    id: String,
    pub(super) tenant: String,
    /// The key's name, or its account's name.
    pub(super) name: String,
    /// The id of the account that the key acts as.
    pub(super) account: Option<String>,
    pub(super) role: Role,
    scopes: Vec<Scope>,
    limits: KeyLimits,
    created_at: Timestamp,
    expires_at: Option<Timestamp>,
}

/// Limits of an API key that override the defaults.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, ToSchema, clap::Args)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KeyLimits {
    /// Submissions allowed in a burst, shared by all users of the key
    #[arg(long, value_name = "N")]
    burst: Option<u32>,
    /// Submissions per second after the burst
    #[arg(long, value_name = "N")]
    per_second: Option<f64>,
    /// Submissions per user in any minute; 0 means no limit
    #[arg(long, value_name = "N")]
    per_minute: Option<u32>,
    /// Submissions per user in any 24 hours; 0 means no limit
    #[arg(long, value_name = "N")]
    per_day: Option<u32>,
}

/// A request to create an API key.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema, clap::Args)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewKey {
    /// Name of the key; without X-Gavel-User, it submits as key:NAME
    #[schema(example = "website")]
    #[arg(id = "label", value_name = "NAME")]
    name: Option<String>,
    /// Tenant that owns the key; defaults to your own
    #[arg(long)]
    tenant: Option<String>,
    /// Role of the key: service (the default), admin or operator
    #[arg(long)]
    role: Option<Role>,
    /// Account that the key acts as, instead of having its own name and role
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Scopes of the key; defaults to those of its role, which for a service exclude upload
    #[arg(long, value_delimiter = ',')]
    scopes: Option<Vec<Scope>>,
    /// Expiry as a duration or a time: 90d, or 2027-06-01T00:00:00Z
    #[arg(long, value_name = "WHEN")]
    expires: Option<String>,
    #[serde(default)]
    #[command(flatten)]
    limits: KeyLimits,
    /// An existing token to import, at least 20 characters long
    #[arg(skip)]
    pub token: Option<Secret>,
}

/// An API key.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyView {
    pub id: String,
    pub tenant: String,
    /// The key's name, or its account's name.
    name: String,
    pub role: Role,
    scopes: Vec<Scope>,
    limits: KeyLimits,
    created_at: String,
    expires_at: Option<String>,
    /// The newly generated token. It is shown only once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token: Option<Secret>,
}

impl Key {
    /// Restricts a caller to this key's scopes, limits and expiry.
    pub(super) fn narrow(&self, mut caller: Caller) -> Caller {
        let KeyLimits {
            burst,
            per_second,
            per_minute,
            per_day,
        } = self.limits;
        if burst.is_some() || per_second.is_some() {
            let default = BucketLimits::default();
            caller.limits.key = Some(UserId(format!("/{}", self.id)));
            caller.limits.bucket = LimitPolicy::Custom(BucketLimits {
                burst: burst.unwrap_or(default.burst),
                refill_per_second: per_second.unwrap_or(default.refill_per_second),
            });
        }
        if per_minute.is_some() || per_day.is_some() {
            caller.limits.quota = LimitPolicy::Custom(QuotaLimits {
                per_minute: per_minute.unwrap_or(0),
                per_day: per_day.unwrap_or(0),
            });
        }
        // Promoting an account must not raise the role of keys that an admin created for it.
        caller.rights.role = caller.rights.role.min(self.role);
        caller.scopes = caller.rights.role.grantable_scopes().to_vec();
        caller.scopes.retain(|scope| self.scopes.contains(scope));
        caller.expires_at = self.expires_at;
        caller
    }

    pub(super) fn describe(&self) -> String {
        let rights = format!("{:?}, scopes {:?}", self.role, self.scopes).to_lowercase();
        format!("{} ({}) with the role {rights}", self.id, self.name)
    }

    fn view(self, token: Option<Secret>) -> KeyView {
        KeyView {
            id: self.id,
            tenant: self.tenant,
            name: self.name,
            role: self.role,
            scopes: self.scopes,
            limits: self.limits,
            created_at: times::iso(self.created_at),
            expires_at: self.expires_at.map(times::iso),
            token,
        }
    }
}

impl NewKey {
    fn check(&self, role: Role) -> Result<(), Refusal> {
        let is_token = |Secret(token): &Secret| {
            (20..=1024).contains(&token.len()) && token.bytes().all(|it| it.is_ascii_graphic())
        };
        let are_its = |scopes: &Vec<Scope>| {
            !scopes.is_empty() && scopes.iter().all(|it| role.grantable_scopes().contains(it))
        };
        let is_rate = |rate: f64| rate.is_finite() && rate > 0.0;
        let rules = [
            (
                self.user.is_none() || self.name.is_none() && self.role.is_none(),
                "a user's key has that user's name and role: omit the name and the role",
                "/user",
            ),
            (
                self.user.is_some() || role >= Role::Service,
                "a key without a user must have the role service, admin or operator",
                "/role",
            ),
            (
                self.scopes.as_ref().is_none_or(are_its),
                "a key needs at least one scope, and can only have scopes of its role",
                "/scopes",
            ),
            (
                self.token.as_ref().is_none_or(is_token),
                "the token must be 20 to 1024 printable ASCII characters without spaces",
                "/token",
            ),
            (
                self.limits.burst != Some(0) && self.limits.per_second.is_none_or(is_rate),
                "the burst and the rate must be more than zero",
                "/limits",
            ),
        ];
        match rules.into_iter().find(|(holds, ..)| !holds) {
            Some((_, rule, field)) => Err(Refusal::invalid(rule).with_field(field)),
            None => self.name.as_deref().map_or(Ok(()), check_name),
        }
    }
}

impl Access {
    /// Lists the keys of the tenants that the caller manages, oldest first.
    pub fn keys(&self, caller: &Caller, page: &PageQuery) -> Result<Page<KeyView>, Refusal> {
        caller.require_scope(Scope::Admin)?;
        let pager = page.to_pager::<(Timestamp, String)>("keys")?;
        let sort_key = |key: Key| ((key.created_at, key.id), key.tenant);
        let all = self
            .key_order
            .keys_with_prefix(&self.records, &API_KEYS.all(), sort_key)?;
        let first = all.partition_point(|((at, _), _)| Some(at) <= pager.after.as_ref());
        let own = all[first..]
            .iter()
            .filter(|((_, tenant), _)| caller.is_of(tenant));
        let keys = own.filter_map(|((at, _), hash)| {
            let found = self.records.get(&API_KEYS.key_from_stored(hash));
            found.map(|it| it.filter(|key| key.id == at.1)).transpose()
        });
        let page = pager.try_page_of(keys, |key: &Key| (key.created_at, key.id.clone()))?;
        Ok(page.map(|key| key.view(None)))
    }

    /// Creates a key.
    pub async fn add_key(&self, caller: &Caller, new: NewKey) -> Result<KeyView, Refusal> {
        caller.require_scope(Scope::Admin)?;
        retrying(|| self.try_adding_key(caller, new.clone())).await
    }

    async fn try_adding_key(&self, caller: &Caller, new: NewKey) -> Result<KeyView, Refusal> {
        let mut tx = self.records.begin([credentials()]).await?;
        let tenant = new.tenant.as_deref().or(caller.tenant.name());
        let login = new.user.as_ref().map(|user| match tenant {
            Some(tenant) if !user.contains('/') => format!("{tenant}/{user}"),
            _ => user.clone(),
        });
        let account = login
            .map(|login| self.managed_account(caller, &login))
            .transpose()?;
        let id = random(8);
        let (tenant, name, role) = match &account {
            Some(it) => (Some(&*it.tenant), &it.name, it.rights.role),
            None => (
                tenant,
                new.name.as_ref().unwrap_or(&id),
                new.role.unwrap_or(Role::Service),
            ),
        };
        let tenant = self.managed(caller, tenant, role)?;
        new.check(role)?;
        if new.tenant.as_ref().is_some_and(|named| *named != tenant) {
            return Err(Refusal::invalid("this user belongs to another tenant").with_field("/user"));
        }
        let made = Secret(format!("gvl_{id}_{}", random(32)));
        let hash = Hash::of(&new.token.as_ref().unwrap_or(&made).0).to_string();
        if self.records.get(&API_KEYS.key([&hash]))?.is_some() {
            return Err(Refusal::Conflict(
                "a key with this token already exists".to_owned(),
            ));
        }
        let key = Key {
            name: name.clone(),
            id,
            tenant,
            account: account.map(|account| account.id),
            role,
            scopes: new.scopes.unwrap_or_else(|| role.default_scopes().to_vec()),
            limits: new.limits,
            created_at: self.now(),
            expires_at: new
                .expires
                .as_deref()
                .map(|text| parse_expiry(text, self.now()))
                .transpose()?,
        };
        tx.set(&API_KEYS.key([&hash]), &key);
        audit::add(
            &mut tx,
            caller,
            Subject::Tenant(&key.tenant),
            "key.add",
            &key.describe(),
        );
        let view = key.view(new.token.is_none().then_some(made));
        tx.set_response(|| Some(&view));
        tx.commit().await?;
        Ok(view)
    }

    /// Revokes a key and closes the WebSockets that were opened with it.
    pub async fn revoke_key(&self, caller: &Caller, id: &str) -> Result<(), Refusal> {
        caller.require_scope(Scope::Admin)?;
        retrying(|| async {
            let mut tx = self.records.begin([credentials()]).await?;
            let with_id =
                self.records
                    .find_by_field(&API_KEYS.all(), RecordLookupField::Id, [id])?;
            let found = with_id
                .into_iter()
                .find(|(_, key)| caller.is_of(&key.tenant));
            let (hash, key) = found.ok_or(Refusal::NoSuch("key"))?;
            self.managed(caller, Some(&key.tenant), key.role)?;
            tx.delete(&API_KEYS.key([&hash]));
            audit::add(
                &mut tx,
                caller,
                Subject::Tenant(&key.tenant),
                "key.revoke",
                &key.describe(),
            );
            Ok(tx.commit().await?)
        })
        .await
    }

    pub(super) fn revoke_keys_of(
        &self,
        tx: &mut Transaction,
        account: &str,
    ) -> Result<(), Refusal> {
        for (hash, _) in
            self.records
                .find_by_field(&API_KEYS.all(), RecordLookupField::Account, [account])?
        {
            tx.delete(&API_KEYS.key([&hash]));
        }
        Ok(())
    }

    pub(super) fn has_keys(&self, tenant: &str) -> Result<bool, Refusal> {
        let mut own =
            self.records
                .scan_by_field(&API_KEYS.all(), RecordLookupField::Tenant, tenant, None);
        Ok(own.next().transpose()?.is_some())
    }
}

/// Reads the field `expires` of a request, which is a time or a duration.
pub(crate) fn parse_expiry(text: &str, now: Timestamp) -> Result<Timestamp, Refusal> {
    let at = parse_time(text).or_else(|| Some(now + parse_span(text).ok()?.0));
    let message =
        "expires must be a future time or a duration, such as 2027-06-01T00:00:00Z or 90d";
    at.filter(|at| *at > now)
        .ok_or_else(|| Refusal::invalid(message).with_field("/expires"))
}
