//! Finds accounts, their changed rights, API keys, teams and their members by a field instead of
//! their key. Each value of a field has a row whose key ends with that of the record.

use std::collections::BTreeSet;

use contests::Team;
use contests::records::{account_id_of_member_key, parse_team_record, split_key};
use judging::ids::{ContestId, TeamId};
use judging::records::{CONTEST, TypedKeyPrefix};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::Section;
use super::sources::Source;
use super::state::State;
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::records::{RecordError, Records};
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::RecordRow;
use crate::writer::fold::Batch;
use crate::{Store, StoreError};

/// The records that a lazy search reads at once.
const CHUNK: usize = 32;

/// A field by which records can be found. The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordLookupField {
    /// The id of an account or a key.
    Id,
    /// The tenant of an account or a key.
    Tenant,
    /// The id of the account that a key acts as, or that is a member of a team.
    Account,
    /// The tenant-wide team in rights.
    Team,
    /// The tenant of rights that have such a team. Changed rights name none, so theirs is empty.
    TenantWithTeam,
    /// Each contest in which rights make a judge.
    JudgeOf,
    /// Each [search key](contests::Team::search_keys) of a team.
    TeamSearchKey,
    /// The contest and the team of a member.
    MemberOf,
}

/// What is needed of an account, of rights, or of a key.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Fields {
    id: Option<String>,
    tenant: Option<String>,
    account: Option<String>,
    team: Option<String>,
    judge_of: Vec<String>,
    rights: Option<Box<Fields>>,
}

fn fields_of(record: &RecordRow) -> Vec<(RecordLookupField, String)> {
    if record.kind == CONTEST {
        return fields_of_contest_part(record);
    }
    let Ok(fields) = serde_json::from_str::<Fields>(&record.value) else {
        return Vec::new();
    };
    let (team, judge_of) = match fields.rights {
        Some(rights) => (rights.team, rights.judge_of),
        None => (fields.team, fields.judge_of),
    };
    let tenant_with_team = team
        .as_ref()
        .map(|_| fields.tenant.clone().unwrap_or_default());
    let single = [
        (RecordLookupField::Id, fields.id),
        (RecordLookupField::Tenant, fields.tenant),
        (RecordLookupField::Account, fields.account),
        (RecordLookupField::Team, team),
        (RecordLookupField::TenantWithTeam, tenant_with_team),
    ];
    let present = single
        .into_iter()
        .filter_map(|(field, value)| Some((field, value?)));
    let contests = judge_of
        .into_iter()
        .map(|contest| (RecordLookupField::JudgeOf, contest));
    present.chain(contests).collect()
}

fn fields_of_contest_part(record: &RecordRow) -> Vec<(RecordLookupField, String)> {
    let (contest, part) = split_key(&record.key);
    if let Some(team) = parse_team_record(part, &record.value) {
        let keys = team.search_keys().into_iter();
        return Vec::from_iter(keys.map(|key| (RecordLookupField::TeamSearchKey, key)));
    }
    let Some(account) = account_id_of_member_key(part) else {
        return Vec::new();
    };
    let Ok(team) = serde_json::from_str::<TeamId>(&record.value) else {
        return Vec::new();
    };
    vec![
        (RecordLookupField::Account, account.to_owned()),
        (RecordLookupField::MemberOf, member_of(&contest, &team)),
    ]
}

fn member_of(contest: &ContestId, team: &TeamId) -> String {
    format!("{contest}/{team}")
}

fn row_key(source: Source, field: RecordLookupField, value: &str, record_key: &str) -> Vec<u8> {
    let lookup = [source as u8, field as u8];
    Section::Lookups.key(&[&lookup, &keys::text(value), record_key.as_bytes()])
}

impl Batch<'_> {
    pub(super) fn reflect_in_lookups(
        &mut self,
        source: Source,
        record: &RecordRow,
        is_added: bool,
    ) {
        for (field, value) in fields_of(record) {
            let key = row_key(source, field, &value, &record.key);
            match is_added {
                true => self.put_empty(Table::Derived, key),
                false => self.remove(Table::Derived, key),
            }
        }
    }
}

/// A search for the records of a kind in which a field has one of some values.
struct Lookup<'a> {
    kind: &'a str,
    field: RecordLookupField,
    values: BTreeSet<&'a str>,
    /// The lowest key to return.
    from: &'a str,
    /// The most records to return. It applies to each value, so use it only with one.
    limit: usize,
}

impl Lookup<'_> {
    fn run(&self, database: &Database) -> Result<Vec<RecordRow>, StoreError> {
        self.run_among(database, |_| true)
    }

    /// Reads only the records whose key `is_wanted` accepts.
    fn run_among(
        &self,
        database: &Database,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<RecordRow>, StoreError> {
        let state = State::read(database)?;
        let Some(source) = Source::of_kind(self.kind).filter(|source| state.has(*source)) else {
            let mut found = self.scan(database)?;
            found.retain(|record| is_wanted(&record.key));
            return Ok(found);
        };
        let mut found = Vec::new();
        for value in &self.values {
            let prefix = row_key(source, self.field, value, "");
            let from = row_key(source, self.field, value, self.from);
            let end = [&prefix[..], &[u8::MAX]].concat();
            let records = database.range(Table::Derived, &from, &end).map(|row| {
                let row_key = row?.0;
                let record_key = &row_key[prefix.len()..];
                if !is_wanted(&String::from_utf8_lossy(record_key)) {
                    return Ok(None);
                }
                let key = [&keys::record(self.kind, "")[..], record_key].concat();
                read::<RecordRow>(database, Table::Records, &key)
            });
            found.extend(self.first_matches(records)?);
        }
        Ok(found)
    }

    /// Reads all records of the kind, because the rows of the lookup are not built yet.
    fn scan(&self, database: &Database) -> Result<Vec<RecordRow>, StoreError> {
        let from = keys::record(self.kind, self.from);
        let end = [keys::record(self.kind, ""), vec![u8::MAX]].concat();
        let rows = database.range(Table::Records, &from, &end);
        self.first_matches(rows.map(|row| Ok(decode_among("records", &row?.1))))
    }

    fn first_matches(
        &self,
        records: impl Iterator<Item = Result<Option<RecordRow>, StoreError>>,
    ) -> Result<Vec<RecordRow>, StoreError> {
        let is_wanted = |(field, value): &(RecordLookupField, String)| {
            *field == self.field && self.values.contains(value.as_str())
        };
        let matches = |record: &RecordRow| fields_of(record).iter().any(is_wanted);
        records
            .filter_map(|record| record.map(|found| found.filter(matches)).transpose())
            .take(self.limit)
            .collect()
    }
}

impl Records {
    /// Returns the keys and values of the records of a kind in which a field has one of some
    /// values. They have no order.
    ///
    /// # Errors
    /// [`RecordError::Read`] or [`RecordError::Value`].
    pub fn find_by_field<'a, T: DeserializeOwned>(
        &self,
        all: &TypedKeyPrefix<T>,
        field: RecordLookupField,
        values: impl IntoIterator<Item = &'a str>,
    ) -> Result<Vec<(String, T)>, RecordError> {
        let values = BTreeSet::from_iter(values);
        if values.is_empty() {
            return Ok(Vec::new());
        }
        self.look_up(&Lookup {
            kind: all.kind,
            field,
            values,
            from: "",
            limit: usize::MAX,
        })
    }

    /// Like [`Records::find_by_field`] for one value. It reads lazily in key order, behind the key
    /// `after`.
    pub fn scan_by_field<'a, T: DeserializeOwned>(
        &'a self,
        all: &TypedKeyPrefix<T>,
        field: RecordLookupField,
        value: &'a str,
        after: Option<&str>,
    ) -> impl Iterator<Item = Result<(String, T), RecordError>> + use<'a, T> {
        let kind = all.kind;
        let behind = |key: &str| format!("{key}\0");
        let mut next = Some(after.map(behind).unwrap_or_default());
        let chunks = std::iter::from_fn(move || {
            let found = self.look_up(&Lookup {
                kind,
                field,
                values: BTreeSet::from([value]),
                from: &next.take()?,
                limit: CHUNK,
            });
            Some(match found {
                Ok(chunk) => {
                    next = chunk.get(CHUNK - 1).map(|(key, _)| behind(key));
                    Vec::from_iter(chunk.into_iter().map(Ok))
                }
                Err(error) => vec![Err(error)],
            })
        });
        chunks.flatten()
    }

    fn look_up<T: DeserializeOwned>(
        &self,
        lookup: &Lookup<'_>,
    ) -> Result<Vec<(String, T)>, RecordError> {
        let found = self.store().shared.with(|db| lookup.run(db));
        let parse = |record: RecordRow| {
            let value = serde_json::from_str(&record.value).map_err(RecordError::Value)?;
            Ok((record.key, value))
        };
        found
            .map_err(RecordError::Read)?
            .into_iter()
            .map(parse)
            .collect()
    }
}

impl Store {
    /// Returns the teams that have one of some [search keys](Team::search_keys), in the contests
    /// that `is_wanted` accepts.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn teams_with_search_keys(
        &self,
        keys: &BTreeSet<&str>,
        is_wanted: impl Fn(&ContestId) -> bool,
    ) -> Result<Vec<(ContestId, Team)>, StoreError> {
        let lookup = Lookup {
            kind: CONTEST,
            field: RecordLookupField::TeamSearchKey,
            values: keys.clone(),
            from: "",
            limit: usize::MAX,
        };
        let is_wanted = |key: &str| is_wanted(&split_key(key).0);
        let found = self.shared.with(|db| lookup.run_among(db, is_wanted))?;
        let parse = |record: RecordRow| {
            let (contest, part) = split_key(&record.key);
            Some((contest, parse_team_record(part, &record.value)?))
        };
        Ok(found.into_iter().filter_map(parse).collect())
    }

    /// Returns the ids of the accounts that are members of a team.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn members_of_team(
        &self,
        contest: &ContestId,
        team: &TeamId,
    ) -> Result<Vec<String>, StoreError> {
        let value = member_of(contest, team);
        let lookup = Lookup {
            kind: CONTEST,
            field: RecordLookupField::MemberOf,
            values: BTreeSet::from([value.as_str()]),
            from: "",
            limit: usize::MAX,
        };
        let found = self.shared.with(|db| lookup.run(db))?;
        let parts = found.iter().map(|record| split_key(&record.key).1);
        let ids = parts.filter_map(account_id_of_member_key);
        Ok(ids.map(str::to_owned).collect())
    }

    /// Returns the contests in which an account is a member of a team, or `None` if any may be.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn contests_with_member(
        &self,
        account: &str,
    ) -> Result<Option<Vec<ContestId>>, StoreError> {
        let prefix = row_key(Source::Contests, RecordLookupField::Account, account, "");
        self.shared.with(|db| {
            if !State::read(db)?.has(Source::Contests) {
                return Ok(None);
            }
            let mut contests = Vec::new();
            for row in db.prefix(Table::Derived, &prefix) {
                let key = row?.0;
                contests.push(split_key(&String::from_utf8_lossy(&key[prefix.len()..])).0);
            }
            Ok(Some(contests))
        })
    }
}
