//! The part of a user's export and erasure that concerns their account and tenant.

use std::ops::Range;

use judging::ids::Timestamp;
use judging::tenants::OPERATOR;

use super::Access;
use super::accounts::{Account, UserView};
use super::records::{DISABLED_AT, SIGNED_IN_AT, TENANTS};
use crate::{Caller, Refusal};

impl Access {
    /// Whether a tenant exists or was removed.
    pub(crate) fn had_tenant(&self, name: &str) -> Result<bool, Refusal> {
        Ok(self.records.get(&TENANTS.key([&name]))?.is_some())
    }

    /// Returns the times within which data without a tenant counts as that of `tenant`. A tenant
    /// has what it adopted, and operators find the rest in their own.
    pub(crate) fn unnamed_times(
        &self,
        caller: &Caller,
        tenant: &str,
    ) -> Result<Range<Timestamp>, Refusal> {
        let (first, last) = (Timestamp(i64::MIN), Timestamp(i64::MAX));
        let adoption = self.site()?.and_then(|it| Some((it.heir?, it.since)));
        let (is_heir, since) = adoption.map_or((false, first), |(heir, at)| (heir == tenant, at));
        let has_rest = caller.is_operator() && tenant == OPERATOR;
        let start = if is_heir { first } else { since };
        let end = if has_rest { last } else { since };
        Ok(start..end)
    }

    pub(crate) fn account_view(
        &self,
        tenant: &str,
        name: &str,
    ) -> Result<Option<UserView>, Refusal> {
        let account = self.account(&Account::key_of(tenant, name))?;
        account.map(|it| self.view(it, None)).transpose()
    }

    /// Fails if the user has an account that the caller may not erase.
    pub(crate) fn check_may_erase(
        &self,
        caller: &Caller,
        tenant: &str,
        name: &str,
    ) -> Result<(), Refusal> {
        match self.account(&Account::key_of(tenant, name))? {
            Some(account) if account.is(caller) => Err(Refusal::Conflict(
                "you cannot erase your own account".to_owned(),
            )),
            Some(account) => self
                .managed(caller, Some(tenant), account.rights.role)
                .map(drop),
            None => Ok(()),
        }
    }

    /// Removes an account with its keys, sessions and time of sign-in. Returns whether it existed.
    pub(crate) async fn erase_account(
        &self,
        caller: &Caller,
        tenant: &str,
        name: &str,
    ) -> Result<bool, Refusal> {
        let Some(account) = self.account(&Account::key_of(tenant, name))? else {
            return Ok(false);
        };
        self.end_sessions(&account).await?;
        self.records
            .delete(&SIGNED_IN_AT.key([&account.id]))
            .await?;
        self.remove_user(caller, &format!("{tenant}/{name}"))
            .await?;
        self.records.delete(&DISABLED_AT.key([&account.id])).await?;
        Ok(true)
    }
}
