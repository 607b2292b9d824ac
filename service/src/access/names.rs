//! Keeps a new account or contest from inheriting anything through the name of a deleted one.

use contests::Contest;
use judging::identities::USER_NAME_HOLDER_RECORDS;
use judging::records::{ACCOUNT, Aggregate};
use store::records::Transaction;

use super::Access;
use super::accounts::Account;
use super::records::CHANGED_RIGHTS;
use crate::Refusal;

impl Access {
    /// Makes a new account a new user if a removed account had its name. Otherwise it is the user
    /// that tokens and services may have named so far.
    pub(super) fn claim_user_name(
        &self,
        tx: &mut Transaction,
        account: &Account,
    ) -> Result<(), Refusal> {
        let was_used = self
            .records
            .store()
            .record(ACCOUNT, &account.key())?
            .is_some();
        if was_used {
            let key = USER_NAME_HOLDER_RECORDS.key([&account.tenant, &account.name]);
            let previous = self.records.get(&key)?.unwrap_or_default();
            tx.set(&key, &previous.successor(self.now()));
        }
        Ok(())
    }

    /// Removes a contest that is being deleted from the rights of its judges.
    pub(crate) fn dismiss_judges(
        &self,
        tx: &mut Transaction,
        contest: &Contest,
    ) -> Result<(), Refusal> {
        tx.add_write_dependency(Aggregate::accounts_of(&contest.tenant))?;
        for mut account in self.judges_of(contest)? {
            account.rights.judge_of.retain(|id| *id != contest.id.0);
            tx.set(&CHANGED_RIGHTS.key([&account.id]), &account.rights);
        }
        Ok(())
    }
}
