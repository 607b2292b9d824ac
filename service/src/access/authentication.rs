//! Authenticates the credentials of a request and detects when they stop being valid.

use core::fmt::NumBuffer;
use std::net::IpAddr;
use std::time::Duration;

use actors::admission::LimitPolicy;
use judging::codes::Code;
use judging::drafts::DraftError;
use judging::ids::{TenantId, UserId};
use judging::submissions::{USER_NAME_RULE, is_user_name};

use super::Access;
use super::accounts::Account;
use super::participation::HeldTeams;
use super::records::{API_KEYS, PRODUCERS};
use super::secrets::{Hash, Secret};
use super::tokens::TokenIdentity;
use super::watch_tokens::{WatchGrant, is_watch_token};
use crate::{Caller, Refusal, Rights, Role};

const NO_KEY: Refusal = Refusal::Unauthorized("this key or token is unknown, revoked or expired");
pub(super) const NO_LOGIN: Refusal = Refusal::Unauthorized("the name or the password is wrong");
pub(super) const IS_DISABLED: Refusal = Refusal::Unauthorized("this account is disabled");
/// The minimum interval between rechecks of credentials. When a whole contest hall signs in, every
/// new session changes the records and wakes every open WebSocket.
const RECHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The credentials that a request presents.
pub enum Credentials<'a> {
    Nothing,
    /// An API key, a JWT or a watch token.
    Bearer(&'a str),
    /// A name and a password.
    Basic(String, Secret),
    /// The value of a session's cookie.
    Cookie(&'a str),
    Unreadable,
}

/// The result of authentication, without the secret. It is enough to check later whether the
/// credentials are still valid.
#[derive(Clone, Debug)]
pub enum VerifiedCredentials {
    /// There are no accounts.
    Open,
    Public,
    Key(Hash),
    Token(Box<TokenIdentity>),
    /// The key of an account's record, and its `Account::stamp`.
    Password(String, String),
    /// The key of a session's record, and the hash of its secret.
    Session(String, Hash),
    Watch(WatchGrant),
}

impl Access {
    /// Authenticates a request. If there are no accounts, all credentials but watch tokens are
    /// ignored, because they may be meant for a proxy.
    pub async fn authenticate(
        &self,
        credentials: Credentials<'_>,
        address: Option<IpAddr>,
    ) -> Result<(Caller, VerifiedCredentials), Refusal> {
        let grant = match credentials {
            Credentials::Bearer(token) if is_watch_token(token) => {
                VerifiedCredentials::Watch(self.verify_watch_token(token)?)
            }
            _ if self.is_authentication_disabled()? => VerifiedCredentials::Open,
            Credentials::Nothing => VerifiedCredentials::Public,
            Credentials::Unreadable => {
                return Err(Refusal::Unauthorized(
                    "invalid Authorization header: use Bearer or Basic",
                ));
            }
            Credentials::Bearer(token) => self.bearer(token).await?,
            Credentials::Basic(name, password) => {
                let account = Box::pin(self.login(&name, password, address)).await?;
                VerifiedCredentials::Password(account.key(), account.stamp())
            }
            Credentials::Cookie(cookie) => Self::session_of(cookie),
        };
        match self.granted(&grant, address)? {
            Some(caller) => Ok((caller, grant)),
            // Browsers keep sending stale cookies, so an ended session is treated as anonymous.
            None if matches!(grant, VerifiedCredentials::Session(..)) => {
                Ok((public(address), VerifiedCredentials::Public))
            }
            None => Err(NO_KEY),
        }
    }

    /// Returns the caller for requests without a key, when the configuration names an account for
    /// them. Anyone can act as this account, so it gets only user rights regardless of its role.
    pub fn caller_without_key(&self, name: &str) -> Result<Caller, Refusal> {
        let account = self
            .records
            .read_consistently(|| self.account_named(name))?
            .filter(|it| !it.disabled);
        let caller = account.map(|it| self.inside(&it.tenant, &it.name, Role::User.into()));
        caller.transpose()?.flatten().ok_or(Refusal::Unauthorized(
            "the account configured for requests without a key does not exist",
        ))
    }

    /// Lets a service, admin or operator act on behalf of `user`. It has no effect for other
    /// callers.
    pub fn act_on_behalf_of(&self, caller: &mut Caller, user: &str) -> Result<(), Refusal> {
        if caller.rights.role < Role::Service {
            return Ok(());
        }
        if !is_user_name(user) {
            return Err(Refusal::invalid(format!(
                "X-Gavel-User must be {USER_NAME_RULE}"
            )));
        }
        if caller.tenant.name().is_none() {
            caller.tenant = user.into();
        }
        if self.quotas && caller.limits.quota == LimitPolicy::Off {
            caller.limits.quota = LimitPolicy::Default;
        }
        caller.user = user.into();
        caller.acts_for_user = true;
        Ok(())
    }

    /// Like [`Access::act_on_behalf_of`], for the field `user` of a body. It refuses a user who
    /// would not get the submission.
    pub fn submit_on_behalf_of(&self, caller: &mut Caller, user: &UserId) -> Result<(), Refusal> {
        if caller.user != *user && caller.rights.role < Role::Service {
            return Err(caller.may_not("submit for another user"));
        }
        if caller.user != *user && caller.acts_for_user {
            let message = "user and X-Gavel-User name different users";
            return Err(Refusal::invalid(message).with_field("/user"));
        }
        self.act_on_behalf_of(caller, user.as_str())
    }

    /// Returns the caller for a user that the broker has authenticated.
    pub async fn producer_caller(
        &self,
        producer: &TenantId,
        user: UserId,
    ) -> Result<Caller, Refusal> {
        self.wait_for_cluster_changes().await?;
        // A producer's name must not be confused with a tenant's.
        let own = TenantId::from(producer.as_str().trim_end_matches('/'));
        let (tenant, role) = match self.is_authentication_disabled()? {
            true => (own, Role::Operator),
            false => {
                let tenant = self.records.get(&PRODUCERS.key([&producer.as_str()]))?;
                (
                    tenant.as_deref().map_or(own, TenantId::named),
                    Role::Service,
                )
            }
        };
        Ok(Caller {
            acts_for_user: user.as_str() != producer.as_str(),
            ..Caller::new(tenant, user, role.into())
        })
    }

    /// Refuses a message without `user_id` if there are accounts, because it would belong to no
    /// tenant. Call it after [`Access::producer_caller`], which waits for new accounts.
    pub fn admit_unnamed_producer(&self) -> Result<(), Refusal> {
        if self.is_authentication_disabled()? {
            return Ok(());
        }
        let message = "the message names no producer: set its property user_id to the user name \
                       of your broker connection, and publish it again";
        Err(Refusal::Never(DraftError::new(
            Code::MissingUserId,
            message,
        )))
    }

    /// Waits until a caller's rights change or end through revocation, expiry, sign-out, the loss
    /// of a team or the creation of the first account.
    pub async fn wait_until_revoked(&self, caller: &Caller, grant: &VerifiedCredentials) {
        if matches!(grant, VerifiedCredentials::Public) {
            return std::future::pending().await;
        }
        let mut changes = self.records.watch();
        let rights = |of: &Caller| {
            (
                of.rights.clone(),
                of.scopes.clone(),
                of.inherits,
                of.account.clone(),
            )
        };
        let mut teams = HeldTeams::default();
        while !teams.update(caller, &self.registry) {
            // If the store cannot be read, its recovery counts as a change and triggers another
            // check.
            if let Ok(now) = self.granted(grant, caller.address)
                && now.as_ref().map(rights) != Some(rights(caller))
            {
                return;
            }
            let left = caller
                .expires_at
                .map_or(Duration::MAX, |at| at.since(self.now()));
            let _ = tokio::time::timeout(left, changes.changed()).await;
            tokio::time::sleep(RECHECK_INTERVAL).await;
        }
    }

    /// Returns the account for a name and password.
    pub(super) async fn login(
        &self,
        name: &str,
        password: Secret,
        from: Option<IpAddr>,
    ) -> Result<Account, Refusal> {
        let find = |name: &str| self.records.read_consistently(|| self.account_named(name));
        // Keyboards and people capitalise names. All such spellings share one limit of guesses.
        let lowercase = name.to_ascii_lowercase();
        let (name, account) = match find(name)? {
            Some(account) => (name, Some(account)),
            None => (lowercase.as_str(), find(&lowercase)?),
        };
        let stored = account.as_ref().map(|account| account.password.clone());
        let checked = self.logins.check(name, from, password, stored).await;
        let account = checked.and_then(|is_right| account.filter(|_| is_right).ok_or(NO_LOGIN));
        let account = account.and_then(|it| {
            if it.disabled {
                Err(IS_DISABLED)
            } else {
                Ok(it)
            }
        });
        let account = account.inspect(|it| self.record_sign_in(it));
        account.inspect_err(|refusal| {
            metrics::counter!("gavel_logins_refused_total", "code" => refusal.code()).increment(1)
        })
    }

    async fn bearer(&self, token: &str) -> Result<VerifiedCredentials, Refusal> {
        let hash = Hash::of(token);
        // An imported API key can have any format, including that of a JWT.
        if token.matches('.').count() != 2 || self.of_key(hash)?.is_some() {
            return Ok(VerifiedCredentials::Key(hash));
        }
        let bearer = Box::pin(self.issuers.verify(token, self.now())).await?;
        if !self.has_tenant(&bearer.tenant)? {
            return Err(Refusal::InvalidToken(format!(
                "the issuer of this token is configured for the tenant {}, which does not exist",
                bearer.tenant
            )));
        }
        Ok(VerifiedCredentials::Token(Box::new(bearer)))
    }

    /// Returns the current caller for a grant, or `None` if the grant is no longer valid.
    pub(super) fn granted(
        &self,
        grant: &VerifiedCredentials,
        address: Option<IpAddr>,
    ) -> Result<Option<Caller>, Refusal> {
        let caller = match grant {
            VerifiedCredentials::Open => self.is_authentication_disabled()?.then(|| {
                let name = address.map(name_of).unwrap_or_default();
                self.limited(Caller::local_operator(&name))
            }),
            VerifiedCredentials::Public => Some(public(address)),
            VerifiedCredentials::Watch(token) => {
                self.watched_by(token)?.map(|(watched, expires_at)| Caller {
                    watched: Some(watched),
                    scopes: Vec::new(),
                    expires_at: Some(expires_at),
                    ..public(address)
                })
            }
            VerifiedCredentials::Key(hash) => self.of_key(*hash)?,
            VerifiedCredentials::Token(bearer) => {
                self.records.read_consistently(|| self.of_token(bearer))?
            }
            VerifiedCredentials::Password(key, stamp) => self
                .records
                .read_consistently(|| self.of_account(key, |it| it.stamp() == *stamp))?,
            VerifiedCredentials::Session(key, hash) => self
                .records
                .read_consistently(|| self.of_session(key, *hash))?,
        };
        let caller = caller.filter(|it| it.expires_at.is_none_or(|at| self.now() < at));
        Ok(caller.map(|caller| Caller { address, ..caller }))
    }

    /// Returns the caller for an account, if the account satisfies `is_meant`.
    pub(super) fn of_account(
        &self,
        key: &str,
        is_meant: impl FnOnce(&Account) -> bool,
    ) -> Result<Option<Caller>, Refusal> {
        let Some(account) = self.account(key)?.filter(|it| !it.disabled && is_meant(it)) else {
            return Ok(None);
        };
        let caller = self.inside(&account.tenant, &account.name, account.rights)?;
        Ok(caller.map(|caller| Caller {
            account: Some(account.id),
            ..self.limited(caller)
        }))
    }

    fn of_token(&self, bearer: &TokenIdentity) -> Result<Option<Caller>, Refusal> {
        let account = self.account(&Account::key_of(&bearer.tenant, &bearer.user))?;
        if account.as_ref().is_some_and(|it| it.disabled) {
            return Ok(None);
        }
        let (account, rights) = account.map(|it| (it.id, it.rights)).unzip();
        let rights = rights.unwrap_or_else(|| bearer.rights.clone());
        // Registering an admin's name with an issuer must not grant admin rights here.
        if !(Role::Balloon..=Role::Judge).contains(&rights.role) {
            return Ok(None);
        }
        let caller = self.inside(&bearer.tenant, &bearer.user, rights)?;
        Ok(caller.map(|mut caller| {
            caller.scopes.retain(|scope| bearer.scopes.contains(scope));
            Caller {
                account,
                expires_at: Some(bearer.expires_at),
                ..self.limited(caller)
            }
        }))
    }

    fn of_key(&self, hash: Hash) -> Result<Option<Caller>, Refusal> {
        let changes = *self.changes.borrow();
        if let (at, known) = &*self.keys.read()
            && *at == changes
            && let Some(caller) = known.get(&hash)
        {
            return Ok(Some(caller.clone()));
        }
        let Some(caller) = self
            .records
            .read_consistently(|| self.of_stored_key(hash))?
        else {
            return Ok(None);
        };
        let (at, known) = &mut *self.keys.write();
        if std::mem::replace(at, changes) != changes {
            known.clear();
        }
        known.insert(hash, caller.clone());
        Ok(Some(caller))
    }

    fn of_stored_key(&self, hash: Hash) -> Result<Option<Caller>, Refusal> {
        let Some(key) = self.records.get(&API_KEYS.key([&hash]))? else {
            return Ok(None);
        };
        let caller = match &key.account {
            Some(id) => {
                self.of_account(&Account::key_of(&key.tenant, &key.name), |it| it.id == *id)?
            }
            None => self.inside(&key.tenant, &format!("key:{}", key.name), key.role.into())?,
        };
        Ok(caller.map(|caller| key.narrow(caller)))
    }

    /// Returns a caller in `tenant`, if that tenant exists.
    fn inside(&self, tenant: &str, user: &str, rights: Rights) -> Result<Option<Caller>, Refusal> {
        let site = self
            .site()?
            .filter(|site| site.heir.as_deref() == Some(tenant));
        let holder = self
            .records
            .store()
            .user_name_holder(&TenantId::named(tenant), &user.into())?;
        Ok(self.has_tenant(tenant)?.then(|| Caller {
            holder,
            inherits: site.map(|site| site.since),
            ..Caller::new(TenantId::named(tenant), user.into(), rights)
        }))
    }

    /// Applies the per-user rate limit and quota.
    fn limited(&self, mut caller: Caller) -> Caller {
        caller.limits.bucket = LimitPolicy::Default;
        if self.quotas {
            caller.limits.quota = LimitPolicy::Default;
        }
        caller
    }
}

/// Formats an address like `Display`, but faster.
fn name_of(address: IpAddr) -> String {
    let IpAddr::V4(address) = address else {
        return address.to_string();
    };
    let mut name = String::with_capacity(16);
    for octet in address.octets() {
        name.extend([octet.format_into(&mut NumBuffer::new()), "."]);
    }
    name.pop();
    name
}

fn public(address: Option<IpAddr>) -> Caller {
    Caller {
        address,
        ..Caller::new("".into(), "".into(), Role::Public.into())
    }
}

#[cfg(test)]
mod tests {
    proptest::proptest! {
        #[test]
        fn name_of_an_ip_address_equals_its_display_output(address: std::net::IpAddr) {
            proptest::prop_assert_eq!(super::name_of(address), address.to_string());
        }
    }
}
