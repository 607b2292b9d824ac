//! What happens to an account after its creation: it signs in, gets new rights or a new password,
//! and is disabled or enabled.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use judging::ids::Timestamp;
use judging::records::Aggregate;
use parking_lot::Mutex;
use store::records::Transaction;

use super::accounts::{Account, NewRights, UserView, check_password, generated_password};
use super::aggregates::{sessions_of, validity_of};
use super::authentication::IS_DISABLED;
use super::records::{CHANGED_RIGHTS, DISABLED_AT, PASSWORDS, SESSIONS, SIGNED_IN_AT};
use super::sessions::account_of;
use super::{Access, Secret, VerifiedCredentials};
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::{Caller, Refusal, Role};

/// Basic credentials come with every request, so most sign-ins are not recorded.
const RECORD_INTERVAL: Duration = Duration::from_mins(10);
/// The wait after a failure, such as a broker that is down.
const RETRY_INTERVAL: Duration = Duration::from_secs(20);

/// When the next sign-in of each account is recorded. It has at most one entry for each account.
pub(super) type SignInsDue = Mutex<HashMap<String, Instant>>;

impl Access {
    /// Returns an account that the caller manages.
    pub fn read_user(&self, caller: &Caller, login: &str) -> Result<UserView, Refusal> {
        self.view(self.managed_account(caller, login)?, None)
    }

    /// Returns what the entity tag of an account covers. A sign-in does not change it.
    pub(crate) fn editable_state(
        &self,
        caller: &Caller,
        login: &str,
    ) -> Result<serde_json::Value, Refusal> {
        let it = self.managed_account(caller, login)?;
        let teams = self.participations(&it.id)?;
        Ok(serde_json::json!([it.id, it.rights, it.disabled, teams]))
    }

    /// Changes an account's rights.
    pub async fn set_user_rights(
        &self,
        caller: &Caller,
        login: &str,
        new: NewRights,
    ) -> Result<UserView, Refusal> {
        retrying(|| async {
            let (mut tx, mut account) = self.begin_on(caller, login, None).await?;
            account.rights = new.clone().over(account.rights)?;
            self.check_runner(&account.rights, &self.participations(&account.id)?)?;
            self.managed(caller, Some(&account.tenant), account.rights.role)?;
            tx.set(&CHANGED_RIGHTS.key([&account.id]), &account.rights);
            let subject = Subject::Tenant(&account.tenant);
            audit::add(&mut tx, caller, subject, "user.set", &account.describe());
            tx.set_response(|| self.view(account.clone(), None).ok());
            tx.commit().await?;
            self.view(account, None)
        })
        .await
    }

    /// Changes the caller's password, and ends the account's other sessions.
    pub async fn change_password(
        &self,
        (caller, grant): (&Caller, &VerifiedCredentials),
        old: Secret,
        new: Secret,
    ) -> Result<(), Refusal> {
        let key = match grant {
            VerifiedCredentials::Password(key, _) => key.as_str(),
            VerifiedCredentials::Session(key, _) => account_of(key),
            _ => return Err(caller.may_not("change a password without signing in with it")),
        };
        check_password(Some(&new)).map_err(|it| it.with_field("/newPassword"))?;
        let account = self.account(key)?.ok_or(Refusal::NoSuch("account"))?;
        // No login has this name, so changes cannot lock the account out.
        let name = format!(":{key}");
        let stored = Some(account.password.clone());
        if !self
            .logins
            .check(&name, caller.address, old, stored)
            .await?
        {
            return Err(Refusal::Forbidden("the old password is wrong".to_owned()));
        }
        self.logins.charge(&name, caller.address);
        let changed = Account {
            password: self.logins.hash(&new).await?,
            ..account.clone()
        };
        retrying(|| async {
            let mut tx = self
                .records
                .begin([Aggregate::accounts_of(&account.tenant)])
                .await?;
            if self
                .of_account(key, |it| it.stamp() == account.stamp())?
                .is_none()
            {
                return Err(Refusal::Conflict(
                    "the account or its password has just been changed".to_owned(),
                ));
            }
            write_password(&mut tx, caller, &changed)?;
            if let VerifiedCredentials::Session(session, hash) = grant {
                self.keep_session(&mut tx, session, *hash, &changed)?;
            }
            Ok(tx.commit().await?)
        })
        .await
    }

    /// Sets or generates a password, which ends the account's sessions.
    pub async fn set_password(
        &self,
        caller: &Caller,
        login: &str,
        password: Option<Secret>,
    ) -> Result<UserView, Refusal> {
        self.managed_account(caller, login)?;
        check_password(password.as_ref())?;
        let (hash, generated) = self.hash_or_generate(password).await?;
        retrying(|| async {
            let (mut tx, mut account) = self.begin_on(caller, login, None).await?;
            account.password.clone_from(&hash);
            write_password(&mut tx, caller, &account)?;
            tx.set_response(|| self.view(account.clone(), generated.clone()).ok());
            tx.commit().await?;
            self.view(account, generated.clone())
        })
        .await
    }

    /// Returns the hash of a password, and the password itself if it had to be generated.
    pub(super) async fn hash_or_generate(
        &self,
        given: Option<Secret>,
    ) -> Result<(String, Option<Secret>), Refusal> {
        let is_generated = given.is_none();
        let password = given.unwrap_or_else(generated_password);
        let hash = self.logins.hash(&password).await?;
        Ok((hash, is_generated.then_some(password)))
    }

    /// Disables or enables an account. Its sessions do not come back when it is enabled.
    pub async fn set_disabled(
        &self,
        caller: &Caller,
        login: &str,
        disabled: bool,
    ) -> Result<UserView, Refusal> {
        retrying(|| async {
            let (mut tx, account) = self.begin_on(caller, login, None).await?;
            let key = DISABLED_AT.key([&account.id]);
            let subject = Subject::Tenant(&account.tenant);
            if disabled && !account.disabled {
                self.check_may_disable(caller, &account)?;
                tx.add_write_dependency(validity_of(&account))?;
                tx.set(&key, &self.now());
                audit::add(&mut tx, caller, subject, "user.disable", &account.name);
            } else if !disabled && account.disabled {
                tx.add_write_dependency(sessions_of(&account.key()))?;
                tx.write_all(
                    self.records
                        .deletion_writes(&SESSIONS.with_prefix([&account.key()]))?,
                );
                tx.delete(&key);
                audit::add(&mut tx, caller, subject, "user.enable", &account.name);
            }
            let view = self.view(
                Account {
                    disabled,
                    ..account
                },
                None,
            )?;
            tx.set_response(|| Some(&view));
            tx.commit().await?;
            Ok(view)
        })
        .await
    }

    /// Admins can disable neither themselves nor each other at the same moment, so one remains.
    fn check_may_disable(&self, caller: &Caller, account: &Account) -> Result<(), Refusal> {
        if account.is(caller) {
            return Err(Refusal::Conflict(
                "you cannot disable your own account".to_owned(),
            ));
        }
        match self.account(&Account::key_of(&account.tenant, caller.user.as_str()))? {
            Some(own) if own.is(caller) && own.disabled && own.rights.role >= Role::Admin => {
                Err(IS_DISABLED)
            }
            _ => Ok(()),
        }
    }

    pub(super) fn signed_in_at(&self, account: &Account) -> Result<Option<Timestamp>, Refusal> {
        Ok(self.records.get(&SIGNED_IN_AT.key([&account.id]))?)
    }

    /// Records a sign-in in the background. The request works even if that fails.
    pub(super) fn record_sign_in(&self, account: &Account) {
        let now = Instant::now();
        let id = account.id.clone();
        let mut due = self.sign_ins_due.lock();
        if due.get(&id).is_some_and(|at| now < *at) {
            return;
        }
        due.insert(id.clone(), now + RETRY_INTERVAL);
        let records = self.records.clone();
        let due = self.sign_ins_due.clone();
        tokio::spawn(async move {
            match records
                .set(&SIGNED_IN_AT.key([&id]), &records.store().clock().now())
                .await
            {
                Ok(()) => drop(due.lock().insert(id, now + RECORD_INTERVAL)),
                Err(error) => tracing::debug!(%error, "a sign-in was not recorded"),
            }
        });
    }
}

fn write_password(tx: &mut Transaction, caller: &Caller, account: &Account) -> Result<(), Refusal> {
    tx.add_write_dependency(validity_of(account))?;
    tx.set(&PASSWORDS.key([&account.id]), &account.password);
    audit::add(
        tx,
        caller,
        Subject::Tenant(&account.tenant),
        "user.password",
        &account.name,
    );
    Ok(())
}
