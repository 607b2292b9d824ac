//! Reads who holds a name; see [`judging::identities`].

use judging::identities::{NameHolder, PROBLEM_ID_HOLDER_RECORDS, USER_NAME_HOLDER_RECORDS};
use judging::ids::{ContestId, ProblemId, TenantId, UserId};
use judging::records::TypedKey;

use crate::database::tables::Table;
use crate::index::arrivals::newest_first;
use crate::schema::keys;
use crate::{Store, StoreError};

impl Store {
    /// Returns the holder of a problem's id.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn problem_id_holder(&self, id: &ProblemId) -> Result<NameHolder, StoreError> {
        self.holder(&PROBLEM_ID_HOLDER_RECORDS.key([id]))
    }

    /// Returns the holder of a user's name.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn user_name_holder(
        &self,
        tenant: &TenantId,
        user: &UserId,
    ) -> Result<NameHolder, StoreError> {
        match tenant.name() {
            Some(tenant) => self.holder(&USER_NAME_HOLDER_RECORDS.key([&tenant, user])),
            None => Ok(NameHolder::default()),
        }
    }

    /// Whether any submission or kept result has this contest's id, which is then never reused.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn contest_has_submissions(&self, contest: &ContestId) -> Result<bool, StoreError> {
        let list = keys::of_contest(contest.as_str());
        self.shared.with(|db| {
            Ok(newest_first(db, &list, None).next().transpose()?.is_some()
                || db
                    .prefix(Table::Results, &list)
                    .next()
                    .transpose()?
                    .is_some())
        })
    }

    fn holder(&self, key: &TypedKey<NameHolder>) -> Result<NameHolder, StoreError> {
        match self.record(key.kind, &key.text)? {
            Some(record) if !record.value.is_empty() => serde_json::from_str(&record.value)
                .map_err(|error| StoreError::Broken(format!("record {}: {error}", key.text))),
            _ => Ok(NameHolder::default()),
        }
    }
}
