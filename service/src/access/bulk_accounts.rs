//! Validates and creates many accounts with one request, for `gavel admin user import`.

use std::collections::{BTreeSet, HashSet};

use judging::records::Aggregate;

use super::Access;
use super::accounts::{NewUser, UserView, generated_password};
use super::aggregates::credentials;
use super::records::ACCOUNTS;
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::{Caller, Refusal};

/// The most accounts in one request. Other changes of accounts and keys wait for its commit.
pub const MAX_NEW_USERS: usize = 200;

impl Access {
    /// Validates new accounts. Returns for each its key, or why it cannot be created.
    pub(super) fn check_users(
        &self,
        caller: &Caller,
        users: Vec<NewUser>,
    ) -> Result<Vec<Result<String, String>>, Refusal> {
        check_count(&users)?;
        let check = |user| match self.check_user(caller, user) {
            Ok(account) => Ok(account.key()),
            Err(refusal) => Err(refusal.to_one_line()),
        };
        Ok(users.into_iter().map(check).collect())
    }

    /// Creates all of these accounts, or none. Their names must differ, also between tenants,
    /// because the login of an account depends on the stored ones with its name.
    pub(super) async fn add_users(
        &self,
        caller: &Caller,
        users: Vec<NewUser>,
    ) -> Result<Vec<UserView>, Refusal> {
        check_count(&users)?;
        let mut tenants = BTreeSet::new();
        let mut names = HashSet::new();
        let mut passwords = Vec::new();
        for user in &users {
            let account = self.check_user(caller, user.clone())?;
            if !names.insert(account.name.clone()) {
                return Err(Refusal::invalid(format!(
                    "{} is listed twice",
                    account.name
                )));
            }
            tenants.insert(account.tenant);
            passwords.push(match &user.password {
                Some(given) => (self.logins.hash(given).await?, None),
                None => {
                    let generated = generated_password();
                    (
                        self.logins.hash_generated(&generated).await?,
                        Some(generated),
                    )
                }
            });
        }
        retrying(|| async {
            let aggregates = tenants.iter().map(Aggregate::accounts_of);
            let aggregates = Vec::from_iter(aggregates.chain([credentials()]));
            let mut tx = self.records.begin(aggregates).await?;
            let mut views = Vec::new();
            for (user, (hash, generated)) in users.iter().zip(&passwords) {
                let mut account = self.after_namesakes(self.check_user(caller, user.clone())?)?;
                account.password.clone_from(hash);
                self.claim_user_name(&mut tx, &account)?;
                tx.set(&ACCOUNTS.key_from_stored(account.key()), &account);
                let subject = Subject::Tenant(&account.tenant);
                audit::add(&mut tx, caller, subject, "user.add", &account.describe());
                views.push(self.view(account, generated.clone())?);
            }
            tx.commit().await?;
            Ok(views)
        })
        .await
    }
}

fn check_count(users: &[NewUser]) -> Result<(), Refusal> {
    match users.len() <= MAX_NEW_USERS {
        true => Ok(()),
        false => Err(Refusal::invalid(format!(
            "one request can have at most {MAX_NEW_USERS} accounts"
        ))),
    }
}
