//! The list of accounts. A search reads accounts until its page is full.

use std::sync::Arc;

use contests::Search;
use serde::Deserialize;
use store::records::{RecordLookupField, ScanOrder};
use utoipa::IntoParams;

use super::Access;
use super::accounts::{Account, UserView};
use super::records::ACCOUNTS;
use crate::paging::{Page, PageQuery};
use crate::{Caller, Refusal, Scope};

/// Selects accounts.
#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AccountQuery {
    /// A part of `TENANT/NAME`, the role, a team's id or the word `disabled`. At most 200 bytes.
    search: Option<String>,
}

impl Access {
    /// Lists the accounts of the tenants that the caller manages.
    ///
    /// # Errors
    /// If the caller is not an admin, a parameter is invalid, or the store cannot be read.
    pub async fn users(
        self: Arc<Self>,
        caller: Caller,
        query: AccountQuery,
        page: PageQuery,
    ) -> Result<Page<UserView>, Refusal> {
        let found = supervision::blocking(move || self.read_users(&caller, &query, &page)).await;
        found.map_err(|error| Refusal::internal("list accounts", &error))?
    }

    pub(super) fn read_users(
        &self,
        caller: &Caller,
        query: &AccountQuery,
        page: &PageQuery,
    ) -> Result<Page<UserView>, Refusal> {
        caller.require_scope(Scope::Admin)?;
        let pager = page.to_pager::<String>("users")?;
        let search = Search::new(query.search.as_deref())?;
        let after = pager.after.as_deref();
        let all: Box<dyn Iterator<Item = _>> = match caller.tenant.name() {
            Some(tenant) if !caller.is_operator() => Box::new(self.records.scan_by_field(
                &ACCOUNTS.all(),
                RecordLookupField::Tenant,
                tenant,
                after,
            )),
            _ => Box::new(
                self.records
                    .scan(&ACCOUNTS.all(), after, ScanOrder::Ascending),
            ),
        };
        let found = all.map(|record| -> Result<Option<Account>, Refusal> {
            let (key, created) = record?;
            if !caller.is_of(&created.tenant) {
                return Ok(None);
            }
            match self.records.read_consistently(|| self.account(&key))? {
                Some(account)
                    if search.is_empty() || self.matches_account(&search, &account)? =>
                {
                    Ok(Some(account))
                }
                _ => Ok(None),
            }
        });
        let page = pager.try_page_of(found.filter_map(Result::transpose), Account::key)?;
        page.try_map(|it| self.view(it, None))
    }

    fn matches_account(&self, search: &Search, account: &Account) -> Result<bool, Refusal> {
        let participations = self.participations(&account.id)?;
        let rights = &account.rights;
        Ok(
            search.matches(&format!("{}/{}", account.tenant, account.name))
                || search.matches(&format!("{:?}", rights.role))
                || rights.team.as_ref().is_some_and(|it| search.matches(it))
                || participations.iter().any(|it| search.matches(&it.team))
                || (account.disabled && search.matches("disabled")),
        )
    }
}
