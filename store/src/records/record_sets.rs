//! The table of [records](judging::records). It holds the winning write for each kind and key.
//! Deletions are kept as tombstones, so that an older write cannot reappear. `purging.rs` removes
//! those that guard nothing.
//!
//! **Invariants**: records get no sequence number, so gateways number events identically whether or
//! not they read records. Records of unknown kinds are stored like any other.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use judging::ids::ContentHash;
use judging::records::{ERASURE, KINDS, KindProperty, RecordSet};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use crate::database::read;
use crate::database::tables::Table;
use crate::event_log::LogError;
use crate::records::recent_changes::RecordKey;
use crate::schema::codec::{CodecError, decode, decode_among};
use crate::schema::keys;
use crate::schema::layouts::{RecordRow, add_to_digest};
use crate::writer::fold::Batch;
use crate::writer::requests::Replication;
use crate::{Store, StoreError};

/// A record's key, and its value unless the row is damaged.
pub(crate) type KeyedValue = (String, Result<String, CodecError>);

/// Applies one write. Returns whether it wins over the stored one.
pub(crate) fn fold(batch: &mut Batch<'_>, set: RecordSet) -> Result<bool, StoreError> {
    let key = keys::record(&set.kind, &set.key);
    let known = current(batch, &set.kind, &set.key)?;
    if !set.replaces(known.as_ref()) {
        return Ok(false);
    }
    if !KINDS.contains(&set.kind.as_str()) {
        tracing::warn!(
            kind = set.kind,
            "a record of an unknown kind is kept for a newer version"
        );
        metrics::counter!("gavel_records_unknown_total").increment(1);
    }
    let mut all = digest(batch.value(Table::Meta, keys::RECORDS)?.as_deref());
    for record in known.iter().chain([&set]) {
        add_to_digest(&mut all, record);
    }
    batch
        .writes
        .insert(Table::Meta.key(keys::RECORDS), Some(all.to_vec()));
    if set.kind == ERASURE {
        batch.begin_erasure(&set.key)?;
    }
    let row = RecordRow::from(set);
    batch.put(Table::Records, key, &row)?;
    batch.changes_records |= !KindProperty::Quiet.applies_to(&row.kind);
    let kind = KindProperty::Journaled
        .kinds()
        .find(|kind| *kind == row.kind);
    batch.journaled.extend(kind.map(|kind| (kind, row.key)));
    Ok(true)
}

/// Removes a record without a tombstone if it satisfies `is_meant`. Returns whether it did.
pub(crate) fn remove_if(
    batch: &mut Batch<'_>,
    kind: &str,
    key: &str,
    is_meant: impl FnOnce(&RecordSet) -> bool,
) -> Result<bool, StoreError> {
    let Some(known) = current(batch, kind, key)?.filter(is_meant) else {
        return Ok(false);
    };
    let mut all = digest(batch.value(Table::Meta, keys::RECORDS)?.as_deref());
    add_to_digest(&mut all, &known);
    batch
        .writes
        .insert(Table::Meta.key(keys::RECORDS), Some(all.to_vec()));
    batch.remove(Table::Records, keys::record(kind, key));
    Ok(true)
}

/// Returns a record as the batch sees it.
pub(crate) fn current(
    batch: &Batch<'_>,
    kind: &str,
    key: &str,
) -> Result<Option<RecordSet>, StoreError> {
    let row = batch.value(Table::Records, &keys::record(kind, key))?;
    Ok(row.and_then(|row| among(&row)))
}

fn among(value: &[u8]) -> Option<RecordSet> {
    decode_among::<RecordRow>("records", value).map(Into::into)
}

fn digest(stored: Option<&[u8]>) -> [u8; 32] {
    stored
        .and_then(|bytes| bytes.try_into().ok())
        .unwrap_or_default()
}

impl Store {
    /// Applies record writes without changing the stream position: they are not from a stream, or
    /// from a part that was already read. Resolves when they are durable.
    pub fn write_local_records(
        &self,
        sets: Vec<RecordSet>,
    ) -> BoxFuture<'static, Result<(), LogError>> {
        let bytes = sets.iter().map(RecordSet::bytes).sum();
        let kept = self.replication(Replication::Records(sets), bytes, |_| {});
        kept.map(|kept| kept.map(drop)).boxed()
    }

    /// Returns the current write for a kind and key, which may be a deletion.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn record(&self, kind: &str, key: &str) -> Result<Option<RecordSet>, StoreError> {
        let key = keys::record(kind, key);
        let row = self
            .shared
            .with(|db| read::<RecordRow>(db, Table::Records, &key));
        Ok(row?.map(Into::into))
    }

    /// Returns the current writes in key order, including deletions. `only` restricts them to a
    /// kind and a key prefix. The result never has only a part of a commit.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn records(&self, only: Option<(&str, &str)>) -> Result<Vec<RecordSet>, StoreError> {
        let prefix = only.map_or_else(Vec::new, |(kind, key)| keys::record(kind, key));
        self.shared.with(|db| {
            let _between_commits = self.shared.commits.read();
            let rows = db.prefix(Table::Records, &prefix);
            rows.filter_map(|row| row.map(|(_, value)| among(&value)).transpose())
                .collect()
        })
    }

    /// Returns the undeleted records of a kind whose keys start with `prefix`. Unlike
    /// [`Store::records`], it does not skip damaged rows.
    pub(crate) fn record_values(
        &self,
        kind: &str,
        prefix: &str,
    ) -> Result<Vec<KeyedValue>, StoreError> {
        let kind_bytes = keys::record(kind, "").len();
        self.shared.with(|db| {
            let _between_commits = self.shared.commits.read();
            let mut values = Vec::new();
            for row in db.prefix(Table::Records, &keys::record(kind, prefix)) {
                let (key, row) = row?;
                let value = decode::<RecordRow>(&row).map(|row| row.value);
                if !value.as_ref().is_ok_and(String::is_empty) {
                    values.push((
                        String::from_utf8_lossy(&key[kind_bytes..]).into_owned(),
                        value,
                    ));
                }
            }
            Ok(values)
        })
    }

    /// Returns the keys and values of the records of a kind whose keys start with `prefix`.
    ///
    /// # Errors
    /// [`StoreError`] when the store or one of these records cannot be read.
    pub fn parsed_records<T: DeserializeOwned>(
        &self,
        kind: &str,
        prefix: &str,
    ) -> Result<Vec<(String, T)>, StoreError> {
        let mut all = Vec::new();
        for (key, value) in self.record_values(kind, prefix)? {
            match serde_json::from_str(&value?) {
                Ok(value) => all.push((key, value)),
                Err(cause) => return Err(CodecError::Value { key, cause }.into()),
            }
        }
        Ok(all)
    }

    /// Returns up to `limit` of the [records](Store::records) that follow `after`, of one kind or
    /// of all.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn records_after(
        &self,
        kind: Option<&str>,
        after: Option<&RecordSet>,
        limit: usize,
    ) -> Result<Vec<RecordSet>, StoreError> {
        let prefix = kind.map_or_else(Vec::new, |kind| keys::record(kind, ""));
        // No text contains this byte.
        let end = [&prefix[..], &[u8::MAX]].concat();
        let from = after.map_or(prefix, |after| {
            keys::record(&after.kind, &format!("{}\0", after.key))
        });
        self.shared.with(|db| {
            let rows = db.range(Table::Records, &from, &end);
            let sets = rows.filter_map(|row| row.map(|(_, value)| among(&value)).transpose());
            sets.take(limit).collect()
        })
    }

    /// Returns the last `limit` undeleted records of a kind with keys in a range, highest first.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn last_records(
        &self,
        kind: &str,
        range: std::ops::Range<&str>,
        limit: usize,
    ) -> Result<Vec<RecordSet>, StoreError> {
        let [from, end] = [range.start, range.end].map(|key| keys::record(kind, key));
        let undeleted = |value: &[u8]| among(value).filter(|set| !set.value.is_empty());
        self.shared.with(|db| {
            let rows = db.range(Table::Records, &from, &end).rev();
            let sets = rows.filter_map(|row| row.map(|(_, value)| undeleted(&value)).transpose());
            sets.take(limit).collect()
        })
    }

    /// Returns a 16-character digest that is equal for stores with the same records.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn records_digest(&self) -> Result<String, StoreError> {
        let stored = self.shared.with(|db| db.get(Table::Meta, keys::RECORDS))?;
        let mut text = ContentHash(digest(stored.as_deref())).to_string();
        text.truncate(16);
        Ok(text)
    }

    /// Returns a counter that increases whenever records may have changed, before the write is
    /// acknowledged.
    #[must_use]
    pub fn watch_records(&self) -> watch::Receiver<u64> {
        self.shared.records.subscribe()
    }

    /// Returns the number of changes to contests, clarifications, balloons and decisions. It grows
    /// before a write is acknowledged.
    #[must_use]
    pub fn record_change_count(&self) -> u64 {
        self.shared.journal.count()
    }

    /// Returns the current [`Store::record_change_count`], and the records that changed after the
    /// count was `since`. They are `None` if any record may have changed.
    #[must_use]
    pub fn changed_record_keys_since(&self, since: u64) -> (u64, Option<Vec<RecordKey>>) {
        self.shared.journal.since(since)
    }

    /// Like [`Store::changed_record_keys_since`], with the records of one kind. The result never
    /// has only a part of a commit.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn changed_records_since(
        &self,
        kind: &str,
        since: u64,
    ) -> Result<(u64, Option<Vec<RecordSet>>), StoreError> {
        self.shared.with(|db| {
            let _between_commits = self.shared.commits.read();
            let (count, changed) = self.changed_record_keys_since(since);
            let mut sets = Vec::new();
            for (_, key) in changed.iter().flatten().filter(|change| change.0 == kind) {
                let row = read::<RecordRow>(db, Table::Records, &keys::record(kind, key))?;
                sets.extend(row.map(RecordSet::from));
            }
            Ok((count, changed.map(|_| sets)))
        })
    }

    /// Like [`Store::changed_record_keys_since`], for the records of workspaces.
    pub(crate) fn workspaces_since(&self, since: u64) -> (u64, Option<Vec<RecordKey>>) {
        self.shared.workspace_journal.since(since)
    }
}
