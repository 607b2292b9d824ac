//! What happens to an account after its creation: it signs in, changes its own password, and is
//! disabled or enabled.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use judging::ids::Timestamp;
use parking_lot::Mutex;

use super::accounts::{Account, UserView, check_password};
use super::records::{ACCOUNTS, DISABLED_AT, SESSIONS, SIGNED_IN_AT};
use super::{Access, Grant, Secret};
use crate::operations::audit;
use crate::operations::audit::Subject;
use crate::views::times;
use crate::{Caller, Refusal, Rights};

/// Basic credentials come with every request, so most sign-ins are not recorded.
const RECORD_INTERVAL: Duration = Duration::from_secs(600);
/// The wait after a failure, such as an older gateway in the cluster.
const RETRY_INTERVAL: Duration = Duration::from_secs(20);

/// When the next sign-in of each account is recorded. It has at most one entry for each account.
pub(super) type SignInsDue = Mutex<HashMap<String, Instant>>;

/// An account that is not disabled.
pub(crate) struct EnabledAccount {
    pub(crate) tenant: String,
    pub(crate) name: String,
    pub(crate) rights: Rights,
    pub(crate) signed_in_at: Option<Timestamp>,
}

impl Access {
    /// Changes the caller's password, and ends the account's other sessions.
    pub async fn change_password(
        &self,
        (caller, grant): (&Caller, &Grant),
        old: Secret,
        new: Secret,
    ) -> Result<(), Refusal> {
        let key = match grant {
            Grant::Password(key, _) => key.as_str(),
            Grant::Session(key, _) => key.rsplit_once('/').unwrap_or_default().0,
            _ => return Err(caller.may_not("change a password without signing in with it")),
        };
        check_password(Some(&new))?;
        let account = self.account(key)?.ok_or(Refusal::NoSuch("account"))?;
        // No login has this name, so changes cannot lock the account out.
        let (name, stored) = (format!(":{key}"), Some(account.password.clone()));
        if !self
            .logins
            .check(&name, caller.address, old, stored)
            .await?
        {
            return Err(Refusal::Forbidden("the old password is wrong".to_owned()));
        }
        self.logins.charge(&name, caller.address);
        let _alone = self.changing.lock().await;
        let current = self
            .account(key)?
            .filter(|it| it.stamp() == account.stamp());
        let changed = || Refusal::Conflict("the password has just been changed".to_owned());
        self.write_with(current.ok_or_else(changed)?, Some(new))
            .await?;
        if let (Grant::Session(session, _), Some(account)) = (grant, self.account(key)?) {
            self.keep_session(session, &account).await?;
        }
        self.note(caller, &account.tenant, "user.password", &account.name)
            .await;
        Ok(())
    }

    /// Disables or enables an account. Its sessions do not come back when it is enabled.
    pub async fn set_disabled(
        &self,
        caller: &Caller,
        login: &str,
        disabled: bool,
    ) -> Result<UserView, Refusal> {
        let _alone = self.changing.lock().await;
        let mut account = self.managed_account(caller, login)?;
        if disabled && account.is(caller) {
            return Err(Refusal::Conflict(
                "you cannot disable your own account".to_owned(),
            ));
        }
        if account.disabled != disabled {
            if disabled {
                self.records
                    .set(&DISABLED_AT.key([&account.id]), &times::now())
                    .await?;
            } else {
                self.end_sessions(&account).await?;
                self.records.delete(&DISABLED_AT.key([&account.id])).await?;
            }
            let action = if disabled {
                "user.disable"
            } else {
                "user.enable"
            };
            self.note(caller, &account.tenant, action, &account.name)
                .await;
        }
        account.disabled = disabled;
        self.view(account, None)
    }

    /// Lists the enabled accounts of the tenants for which `wants` holds. Blocks.
    pub(crate) fn enabled_accounts(
        &self,
        wants: impl Fn(&str) -> bool,
    ) -> Result<Vec<EnabledAccount>, Refusal> {
        let mut all = Vec::new();
        for account in self
            .accounts_of(wants)?
            .into_iter()
            .filter(|it| !it.disabled)
        {
            all.push(EnabledAccount {
                signed_in_at: self.signed_in_at(&account)?,
                tenant: account.tenant,
                name: account.name,
                rights: account.rights,
            });
        }
        Ok(all)
    }

    pub(super) fn accounts_of(
        &self,
        wants: impl Fn(&str) -> bool,
    ) -> Result<Vec<Account>, Refusal> {
        let all = self.records.all(&ACCOUNTS.all())?.into_iter();
        all.filter(|(_, it)| wants(&it.tenant))
            .map(|(_, it)| self.current(it))
            .collect()
    }

    pub(super) fn signed_in_at(&self, account: &Account) -> Result<Option<Timestamp>, Refusal> {
        Ok(self.records.get(&SIGNED_IN_AT.key([&account.id]))?)
    }

    pub(super) async fn end_sessions(&self, account: &Account) -> Result<(), Refusal> {
        let deletions = self.records.deletions(&SESSIONS.below([&account.key()]))?;
        Ok(self.records.write_all(deletions).await?)
    }

    /// Records a sign-in in the background. The request works even if that fails.
    pub(super) fn record_sign_in(&self, account: &Account) {
        let (now, id) = (Instant::now(), account.id.clone());
        let mut due = self.sign_ins_due.lock();
        if due.get(&id).is_some_and(|at| now < *at) {
            return;
        }
        due.insert(id.clone(), now + RETRY_INTERVAL);
        let (records, due) = (self.records.clone(), self.sign_ins_due.clone());
        tokio::spawn(async move {
            match records.set(&SIGNED_IN_AT.key([&id]), &times::now()).await {
                Ok(()) => drop(due.lock().insert(id, now + RECORD_INTERVAL)),
                Err(error) => tracing::debug!(%error, "a sign-in was not recorded"),
            }
        });
    }

    /// Writes an entry into a tenant's audit log. `detail` must contain no secret.
    pub(super) async fn note(&self, caller: &Caller, tenant: &str, action: &str, detail: &str) {
        audit::note(
            &self.records,
            caller,
            Subject::Tenant(tenant),
            action,
            detail,
        )
        .await;
    }
}
