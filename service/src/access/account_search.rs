//! Finds the accounts that a tenant, a contest or a team has, without reading any other.

use std::collections::BTreeSet;

use contests::Contest;
use judging::ids::{TeamId, Timestamp};
use store::records::RecordLookupField;

use super::Access;
use super::accounts::Account;
use super::records::{ACCOUNTS, CHANGED_RIGHTS};
use crate::{Caller, Refusal, Rights};

/// An account that is not disabled.
pub(crate) struct EnabledAccount {
    pub(crate) id: String,
    pub(crate) tenant: String,
    pub(crate) name: String,
    pub(crate) rights: Rights,
    pub(crate) signed_in_at: Option<Timestamp>,
}

/// The keys of accounts. They include those that had the wanted rights when they were created.
type Candidates = BTreeSet<String>;

impl Access {
    /// Reads one account of a tenant. Blocks.
    pub(super) fn account_of(&self, tenant: &str, name: &str) -> Result<Option<Account>, Refusal> {
        let key = Account::key_of(tenant, name);
        self.records.read_consistently(|| self.account(&key))
    }

    pub(super) fn has_accounts(&self, tenant: &str) -> Result<bool, Refusal> {
        let mut own =
            self.records
                .scan_by_field(&ACCOUNTS.all(), RecordLookupField::Tenant, tenant, None);
        Ok(own.next().transpose()?.is_some())
    }

    /// Lists the accounts that play for one team of a contest, or for any. Blocks.
    pub(super) fn players_in(
        &self,
        contest: &Contest,
        team: Option<&TeamId>,
    ) -> Result<Vec<Account>, Refusal> {
        let mut found = self.read_accounts(self.possible_players(contest, team)?)?;
        found.retain(|account| {
            let own = account.team_in(contest);
            account.tenant == contest.tenant
                && own.is_some_and(|own| team.is_none_or(|wanted| *wanted == own))
        });
        Ok(found)
    }

    /// Like [`Access::players_in`] for one team, if the ids of its members are known. Blocks.
    pub(super) fn players_among<'a>(
        &self,
        contest: &Contest,
        team: &TeamId,
        members: impl Iterator<Item = &'a str>,
    ) -> Result<Vec<Account>, Refusal> {
        let mut candidates = self.created_with(RecordLookupField::Id, members)?;
        candidates.extend(self.with_rights(RecordLookupField::Team, &[team.as_str()])?);
        let mut found = self.read_accounts(candidates)?;
        found.retain(|account| {
            account.tenant == contest.tenant && account.team_in(contest).as_ref() == Some(team)
        });
        Ok(found)
    }

    /// Lists the accounts of its tenant that name a contest as one that they judge. Blocks.
    pub(super) fn judges_of(&self, contest: &Contest) -> Result<Vec<Account>, Refusal> {
        let candidates = self.with_rights(RecordLookupField::JudgeOf, &[contest.id.as_str()])?;
        let mut found = self.read_accounts(candidates)?;
        found.retain(|account| {
            account.tenant == contest.tenant && account.rights.judge_of.contains(&contest.id.0)
        });
        Ok(found)
    }

    /// Lists the enabled accounts that the caller manages and that may play in a contest or judge
    /// it. For an operator, these include accounts of other tenants that name it or a team of it.
    /// Blocks.
    pub(crate) fn accounts_around(
        &self,
        caller: &Caller,
        contest: &Contest,
    ) -> Result<Vec<EnabledAccount>, Refusal> {
        let mut candidates = self.possible_players(contest, None)?;
        candidates.extend(self.with_rights(RecordLookupField::JudgeOf, &[contest.id.as_str()])?);
        if caller.is_operator() {
            let teams = Vec::from_iter(contest.teams.ids().map(TeamId::as_str));
            candidates.extend(self.with_rights(RecordLookupField::Team, &teams)?);
        }
        let mut found = self.read_accounts(candidates)?;
        found.retain(|account| caller.is_of(&account.tenant));
        self.enabled(found)
    }

    fn possible_players(
        &self,
        contest: &Contest,
        team: Option<&TeamId>,
    ) -> Result<Candidates, Refusal> {
        let members = contest.teams.members.iter();
        let members = members.filter(|(_, own)| team.is_none_or(|wanted| wanted == *own));
        let mut candidates =
            self.created_with(RecordLookupField::Id, members.map(|(id, _)| id.as_str()))?;
        candidates.extend(match team {
            Some(team) => self.with_rights(RecordLookupField::Team, &[team.as_str()])?,
            None => self.with_rights(RecordLookupField::TenantWithTeam, &[&contest.tenant, ""])?,
        });
        Ok(candidates)
    }

    /// Looks at the rights that accounts were created with, and at those that replace them.
    fn with_rights(
        &self,
        field: RecordLookupField,
        values: &[&str],
    ) -> Result<Candidates, Refusal> {
        let values = values.iter().copied();
        let changed = self
            .records
            .find_by_field(&CHANGED_RIGHTS.all(), field, values.clone())?;
        let mut candidates = self.created_with(field, values)?;
        candidates.extend(self.created_with(
            RecordLookupField::Id,
            changed.iter().map(|(id, _)| id.as_str()),
        )?);
        Ok(candidates)
    }

    fn created_with<'a>(
        &self,
        field: RecordLookupField,
        values: impl IntoIterator<Item = &'a str>,
    ) -> Result<Candidates, Refusal> {
        let found = self.records.find_by_field(&ACCOUNTS.all(), field, values)?;
        Ok(found.into_iter().map(|(key, _)| key).collect())
    }

    fn read_accounts(&self, keys: Candidates) -> Result<Vec<Account>, Refusal> {
        // One consistent read of all would start again with every sign-in.
        keys.iter()
            .filter_map(|key| {
                self.records
                    .read_consistently(|| self.account(key))
                    .transpose()
            })
            .collect()
    }

    fn enabled(&self, accounts: Vec<Account>) -> Result<Vec<EnabledAccount>, Refusal> {
        let describe = |account: Account| {
            Ok(EnabledAccount {
                signed_in_at: self.signed_in_at(&account)?,
                id: account.id,
                tenant: account.tenant,
                name: account.name,
                rights: account.rights,
            })
        };
        let enabled = accounts.into_iter().filter(|account| !account.disabled);
        enabled.map(describe).collect()
    }
}
