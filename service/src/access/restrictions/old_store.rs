//! What the commands know about a replaced store: its records that differ from the current ones.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use judging::ids::Timestamp;
use judging::records::{ERASURE, PACKAGE, RecordSet, SITE};
use store::{Store, StoreError};

use super::KINDS;
use crate::access::Site;
use crate::access::records::SITE_STATE;

/// Records per read.
const CHUNK: usize = 256;
/// How long a gateway may go on reading the stream before it notices that it differs.
const UNNOTICED_FOR: Duration = Duration::from_mins(1);

/// The comparison of a replaced store with the current one.
pub(crate) struct OldStore {
    /// Whether the operator has gone back to a backup since its history.
    pub(super) is_restore: bool,
    /// When it last read the stream.
    pub(super) read_at: Option<Timestamp>,
    /// When it got its first account.
    site_since: Option<Timestamp>,
    /// The same for the current store.
    current_site_since: Option<Timestamp>,
    /// Whether both stores have one of the same writes, which only a common past explains.
    has_common_write: bool,
    /// The problems that were uploaded to it.
    uploads: HashSet<String>,
    /// The records that may restrict something, by the position of their kind and by their key.
    differing: BTreeMap<(usize, String), RecordSet>,
}

impl OldStore {
    /// Begins the comparison with a store that was restored from a backup.
    pub(crate) fn before_restore(current: &Store) -> Result<Self, StoreError> {
        let site = current.record(SITE, &SITE_STATE.key([]).text)?;
        Ok(Self {
            is_restore: true,
            read_at: None,
            site_since: None,
            current_site_since: site.as_ref().and_then(site_since),
            has_common_write: false,
            uploads: HashSet::new(),
            differing: BTreeMap::new(),
        })
    }

    /// Compares the store that a snapshot has replaced. Blocks.
    pub(super) fn of_gateway(
        old: &Store,
        current: &Store,
        is_restore: bool,
    ) -> Result<Self, StoreError> {
        let mut compared = Self {
            is_restore,
            read_at: old.replica_state()?.read_at,
            ..Self::before_restore(current)?
        };
        for kind in KINDS.into_iter().chain([SITE, PACKAGE]) {
            let mut chunk = old.records_after(Some(kind), None, CHUNK)?;
            while let Some(last) = chunk.last().cloned() {
                for own in chunk {
                    compared.add(own, current)?;
                }
                chunk = old.records_after(Some(kind), Some(&last), CHUNK)?;
            }
        }
        Ok(compared)
    }

    /// Compares one of its records, of any kind. Blocks.
    pub(crate) fn add(&mut self, own: RecordSet, current: &Store) -> Result<(), StoreError> {
        if own.kind == SITE && own.key == SITE_STATE.key([]).text {
            self.site_since = site_since(&own);
        }
        if let Some((problem, _)) = own.key.rsplit_once('/').filter(|_| own.kind == PACKAGE) {
            self.uploads.insert(problem.to_owned());
        }
        let position = position_of(&own.kind);
        if position.is_none() && self.has_common_write {
            return Ok(());
        }
        let is_same = current.record(&own.kind, &own.key)?.as_ref() == Some(&own);
        self.has_common_write |= is_same;
        if let Some(position) = position
            && (!is_same || self.is_erasure_after_fork(&own))
        {
            self.differing.insert((position, own.key.clone()), own);
        }
        Ok(())
    }

    /// Whether it is an earlier or a later state of the same server as `current`. If one of them
    /// has no accounts, or the record about them is unreadable, that needs a common write.
    pub(crate) fn is_of_same_server(&self, current: &Store) -> Result<bool, StoreError> {
        Ok(match self.site_since.zip(self.current_site_since) {
            Some((own, other)) => own == other,
            None => self.has_common_write || current.records_after(None, None, 1)?.is_empty(),
        })
    }

    /// Whether it has accounts.
    pub(crate) fn has_accounts(&self) -> bool {
        self.site_since.is_some()
    }

    /// Whether it has other accounts altogether, so that its names mean other people and things.
    pub(super) fn is_other_site(&self) -> bool {
        let sites = self.site_since.zip(self.current_site_since);
        sites.is_some_and(|(own, other)| own != other)
    }

    /// Whether an erasure was decided after the fork. It has then missed the history's questions,
    /// even if the history has its commit. A backup that has the commit has missed nothing.
    pub(super) fn is_erasure_after_fork(&self, record: &RecordSet) -> bool {
        let latest_fork = record.written_at() + UNNOTICED_FOR;
        record.kind == ERASURE && !self.is_restore && Some(latest_fork) > self.read_at
    }

    /// Whether a version of a problem was ever uploaded to it.
    pub(super) fn has_upload(&self, problem: &str) -> bool {
        self.uploads.contains(problem)
    }

    /// Returns the records that differ, in the order in which they are repeated.
    pub(super) fn differing(&self) -> impl Iterator<Item = &RecordSet> {
        self.differing.values()
    }

    /// Returns one of those records.
    pub(super) fn differing_record(&self, kind: &str, key: &str) -> Option<&RecordSet> {
        self.differing.get(&(position_of(kind)?, key.to_owned()))
    }
}

fn position_of(kind: &str) -> Option<usize> {
    KINDS.iter().position(|listed| *listed == kind)
}

fn site_since(record: &RecordSet) -> Option<Timestamp> {
    let site: Site = serde_json::from_str(&record.value).ok()?;
    Some(site.since)
}
