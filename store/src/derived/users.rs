//! Lists the values of the tenant field that several users can share. Without accounts, each user
//! of the HTTP API has their own name there, and nobody else's data has to be looked for under it.

use std::collections::BTreeSet;

use judging::ids::{TenantId, UserId};

use super::Section;
use super::sources::Source;
use super::state::State;
use crate::StoreError;
use crate::database::Database;
use crate::database::tables::Table;
use crate::schema::keys;
use crate::writer::fold::Batch;

/// Which values of the tenant field to list.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tenants {
    All,
    /// Those that refer to no tenant.
    Unnamed,
}

impl Batch<'_> {
    /// Notes the tenant of a key that begins with [`keys::of_user`].
    pub(super) fn reflect_user(&mut self, key: &[u8]) -> Result<(), StoreError> {
        let Some((tenant, user)) = keys::user_of_list(key) else {
            return Ok(());
        };
        if tenant == user {
            return Ok(());
        }
        let is_named = u8::from(TenantId::from(tenant).name().is_some());
        self.mark(Section::SharedTenants.key(&[&[is_named], tenant.as_bytes()]))
    }
}

/// Returns the values of the tenant field under which a user may have data, or `None` if any may.
pub(crate) fn possible_tenants(
    database: &Database,
    user: &UserId,
    wanted: Tenants,
) -> Result<Option<BTreeSet<TenantId>>, StoreError> {
    if !State::read(database)?.has(Source::UserLists) {
        return Ok(None);
    }
    let prefix = match wanted {
        Tenants::All => Section::SharedTenants.key(&[]),
        Tenants::Unnamed => Section::SharedTenants.key(&[&[0]]),
    };
    let mut tenants = BTreeSet::from([TenantId::from(user.as_str())]);
    for row in database.prefix(Table::Derived, &prefix) {
        let key = row?.0;
        tenants.insert(TenantId::from(&*String::from_utf8_lossy(&key[2..])));
    }
    tenants.retain(|tenant| wanted == Tenants::All || tenant.name().is_none());
    Ok(Some(tenants))
}
