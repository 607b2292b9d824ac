//! Finds the users that have submissions or tallies. The keys of both tables begin with
//! [`keys::of_user`], so a search takes one lookup for each user, whatever they have submitted.

use std::collections::BTreeMap;

use judging::ids::{TenantId, UserId};

use crate::database::Database;
use crate::database::tables::Table;
use crate::derived::users::{Tenants, possible_tenants};
use crate::queries::heads::SubmissionHead;
use crate::schema::keys::{self, text_at};
use crate::{Store, StoreError};

const TABLES: [Table; 2] = [Table::Arrivals, Table::Tallies];

fn of_tenant(tenant: &str) -> Vec<u8> {
    [keys::all_users().0, keys::text(tenant)].concat()
}

impl Store {
    /// Returns the values of the tenant field that refer to no tenant; see [`judging::tenants`].
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn unnamed_tenants(&self) -> Result<Vec<TenantId>, StoreError> {
        let mut all = Vec::new();
        self.shared.with(|db| {
            for table in TABLES {
                let (mut from, end) = keys::all_users();
                while let Some(row) = db.range(table, &from, &end).next() {
                    let key = row?.0;
                    let Some(tenant) = text_at(&key, 1) else {
                        break;
                    };
                    from = keys::behind_tenant(&of_tenant(tenant));
                    all.push(TenantId::from(tenant));
                }
            }
            Ok(())
        })?;
        all.retain(|tenant| tenant.name().is_none());
        all.sort();
        all.dedup();
        Ok(all)
    }

    /// Returns those of the [`Store::unnamed_tenants`] in which a user may have data.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn unnamed_tenants_of(&self, user: &UserId) -> Result<Vec<TenantId>, StoreError> {
        let possible = self
            .shared
            .with(|db| possible_tenants(db, user, Tenants::Unnamed))?;
        match possible {
            Some(tenants) => Ok(Vec::from_iter(tenants)),
            None => self.unnamed_tenants(),
        }
    }

    /// Returns those of `tenants` in which a user has data.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn tenants_with_user_data(
        &self,
        user: &UserId,
        tenants: Vec<TenantId>,
    ) -> Result<Vec<TenantId>, StoreError> {
        self.shared.with(|db| {
            let mut found = Vec::new();
            for tenant in tenants {
                let prefix = keys::of_user(tenant.as_str(), user.as_str());
                let row = TABLES
                    .iter()
                    .find_map(|table| db.prefix(*table, &prefix).next());
                found.extend(row.transpose()?.map(|_| tenant));
            }
            Ok(found)
        })
    }

    /// Returns the first `limit` users whose names sort after `after`, each with those of `tenants`
    /// in which they have data.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn users(
        &self,
        tenants: &[TenantId],
        after: &str,
        limit: usize,
    ) -> Result<BTreeMap<UserId, Vec<TenantId>>, StoreError> {
        let mut page = UserPage {
            after,
            limit,
            users: BTreeMap::new(),
        };
        for tenant in tenants {
            for table in TABLES {
                self.shared.with(|db| page.add(db, table, tenant))?;
            }
        }
        Ok(page.users)
    }

    /// Returns the next submissions of a user after a sequence number, oldest first. The result is
    /// empty only at the end.
    pub fn submission_heads(
        &self,
        tenant: &TenantId,
        user: &UserId,
        after: u64,
    ) -> Result<Vec<SubmissionHead>, StoreError> {
        self.heads_in(&keys::of_user(tenant.as_str(), user.as_str()), after)
    }
}

struct UserPage<'a> {
    after: &'a str,
    limit: usize,
    users: BTreeMap<UserId, Vec<TenantId>>,
}

impl UserPage<'_> {
    /// Keys sort by the length of the name first. So for each length, this jumps to `after` and
    /// reads until the names are beyond the page.
    fn add(&mut self, db: &Database, table: Table, tenant: &TenantId) -> Result<(), StoreError> {
        let prefix = of_tenant(tenant.as_str());
        let mut from = prefix.clone();
        let end = keys::behind_tenant(&prefix);
        while let Some(row) = db.range(table, &from, &end).next() {
            let key = row?.0;
            let Some(name) = text_at(&key, prefix.len()) else {
                break;
            };
            let same_length = &key[..prefix.len() + size_of::<u32>()];
            // No name contains this byte, and nothing that follows a name begins with it.
            let behind = |name: &[u8]| [same_length, name, &[u8::MAX]].concat();
            from = behind(name.as_bytes());
            if name <= self.after {
                let start = &self.after.as_bytes()[..name.len().min(self.after.len())];
                from = from.max([same_length, start].concat());
                continue;
            }
            let tenants = self.users.entry(name.into()).or_default();
            if tenants.last() != Some(tenant) {
                tenants.push(tenant.clone());
            }
            if self.users.len() > self.limit
                && self
                    .users
                    .pop_last()
                    .is_some_and(|user| user.0.as_str() == name)
            {
                from = behind(&[]);
            }
        }
        Ok(())
    }
}
