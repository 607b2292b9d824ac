//! The part of a user's export and erasure that concerns their account and tenant.

use std::ops::Range;

use judging::ids::Timestamp;
use judging::tenants::OPERATOR_TENANT;
use store::records::Transaction;

use super::Access;
use super::accounts::{Account, UserView};
use super::aggregates::sessions_of;
use super::records::{SESSIONS, SIGNED_IN_AT, TENANTS};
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
        let has_rest = caller.is_operator() && tenant == OPERATOR_TENANT;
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

    /// Removes the user's account with its keys and sessions. Returns its id if it existed.
    pub(super) fn erase_account(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        tenant: &str,
        name: &str,
    ) -> Result<Option<String>, Refusal> {
        let Some(account) = self.account(&Account::key_of(tenant, name))? else {
            return Ok(None);
        };
        if account.is(caller) {
            return Err(Refusal::Conflict(
                "you cannot erase your own account".to_owned(),
            ));
        }
        self.managed(caller, Some(tenant), account.rights.role)?;
        tx.add_write_dependency(sessions_of(&account.key()))?;
        tx.write_all(
            self.records
                .deletion_writes(&SESSIONS.with_prefix([&account.key()]))?,
        );
        tx.delete(&SIGNED_IN_AT.key([&account.id]));
        self.write_removal(tx, caller, &account)?;
        Ok(Some(account.id))
    }

    /// Returns the id of a user's account.
    pub(super) fn account_id(&self, tenant: &str, name: &str) -> Result<Option<String>, Refusal> {
        Ok(self
            .account(&Account::key_of(tenant, name))?
            .map(|it| it.id))
    }
}
