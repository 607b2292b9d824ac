//! Keeps the library in step with the records, which say which versions exist.
//!
//! **Invariants**: every lookup first applies the records that the store has, and reads no package
//! for that. The uploaded version with the latest mark is in use. While its files are missing, no
//! other version takes its place.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::records::{PACKAGE, RecordType, Write};
use parking_lot::MutexGuard;
use serde::{Deserialize, Serialize};
use store::Store;
use store::records::{RecordError, Records};
use supervision::clock::wall_now;

use super::ProblemLibrary;
use super::inventory::{Entry, Inventory, VersionMark, VersionState};
use super::state::{State, VersionKey};

/// The last action on each version.
const PACKAGE_VERSIONS: RecordType<VersionRecord, 2> = RecordType::new(PACKAGE, "{problem}/{hash}");

/// The record of a version.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VersionRecord {
    /// The last action on it.
    #[serde(flatten)]
    pub entry: Entry,
    /// Absent for deletions, and for versions whose marks were adopted from the disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<VersionSummary>,
}

/// What a gateway knows about a version without its files.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct VersionSummary {
    /// The problem's name in it.
    pub name: String,
    /// The number of testcases.
    pub testcases: usize,
    /// Its disk space including the files that it shares, if it was measured.
    pub bytes: Option<u64>,
}

impl VersionRecord {
    /// Returns the write that stores the record.
    #[must_use]
    pub fn to_write(&self) -> Write {
        let Entry { problem, hash, .. } = &self.entry;
        PACKAGE_VERSIONS.key([problem, hash]).to_write(self)
    }
}

impl From<Entry> for VersionRecord {
    fn from(entry: Entry) -> Self {
        let summary = None;
        Self { entry, summary }
    }
}

impl Inventory {
    /// Reads the marks of all records.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn from_records(records: &Records) -> Result<Self, RecordError> {
        let all = records
            .all_with_prefix(&PACKAGE_VERSIONS.all())?
            .into_iter();
        Ok(Vec::from_iter(all.map(|(_, it)| it.entry)).into())
    }
}

impl ProblemLibrary {
    /// Follows the records of `store` from now on, and loads the versions that they put in use.
    /// `can_fetch` says whether missing files are requested from other machines. Blocks.
    pub fn follow_records(&self, store: &Store, can_fetch: bool) {
        let records = || Records::new(store, store.clone());
        let records = self.shared.records.get_or_init(records);
        self.state().can_fetch = can_fetch;
        for entry in self.entries_without_record(usize::MAX) {
            if let Err(error) = self.drop_if_undone(records, entry) {
                tracing::error!(%error, "failed to check whether a version was undone");
            }
        }
        self.load_awaited();
    }

    /// Drops a mark that a crash has left on disk after its commit was undone.
    fn drop_if_undone(&self, records: &Records, entry: Entry) -> Result<(), RecordError> {
        let key = PACKAGE_VERSIONS.key([&entry.problem, &entry.hash]);
        let undone = records.store().undone_package_record_values(&key.text);
        let is_same =
            |value: &String| serde_json::from_str::<Entry>(value).is_ok_and(|it| it == entry);
        if undone.map_err(RecordError::Read)?.iter().any(is_same) {
            let recorded = records.get(&key)?.map(|it| it.entry.mark);
            let mut state = self.state();
            let version = (entry.problem, entry.hash);
            state.unrecorded.set(&version, None);
            self.set_marks(&mut state, vec![(version, recorded)]);
        }
        Ok(())
    }

    /// Reads the marks of all versions. `read` must not use the library.
    pub fn with_inventory<T>(&self, read: impl FnOnce(&Inventory) -> T) -> T {
        read(&self.state().known)
    }

    /// Returns an entry that is later than all known ones of its problem, whatever `now` is.
    #[must_use]
    pub fn next_inventory_entry(
        &self,
        (problem, hash): VersionKey,
        fate: VersionState,
        now: Timestamp,
    ) -> Entry {
        let latest = self.with_inventory(|it| it.last_change_time(&problem));
        let at = latest.map_or(now, |it| it.plus_millis(1).max(now));
        let is_committed = self.with_inventory(|it| it.is_committed(&problem));
        let number = if is_committed {
            VersionMark::COMMITTED_MARK_NUMBER
        } else {
            0
        };
        let mark = VersionMark { at, number, fate };
        Entry {
            problem,
            hash,
            mark,
        }
    }

    /// Returns a time that changes whenever a problem is uploaded, edited or deleted. Deleting a
    /// version that is not in use does not change it.
    #[must_use]
    pub fn last_change(&self, id: &ProblemId) -> Option<Timestamp> {
        self.with_inventory(|known| {
            let active = known
                .versions(id)
                .first()
                .and_then(|it| known.last_operation(id, *it));
            active.map(|mark| mark.at).or(known.last_change_time(id))
        })
    }

    /// Describes a version from its record, or else from its files. Blocks.
    #[must_use]
    pub fn summary(&self, id: &ProblemId, hash: ContentHash) -> Option<VersionSummary> {
        let key = PACKAGE_VERSIONS.key([id, &hash]);
        let recorded = self
            .shared
            .records
            .get()
            .and_then(|it| it.get(&key).ok()??.summary);
        recorded.or_else(|| self.uploads().ok()?.versions.summary(&(id.clone(), hash)))
    }

    /// Puts marks into effect that have no record, unless later ones are known.
    pub fn merge_newer_entries(&self, theirs: &Inventory) {
        let mut state = self.state();
        let later = Vec::from_iter(theirs.entries_newer_than(&state.known));
        later.iter().for_each(|it| state.unrecorded.record(it));
        let marks = later
            .into_iter()
            .map(|it| ((it.problem, it.hash), Some(it.mark)));
        self.set_marks(&mut state, marks.collect());
    }

    /// Returns up to `limit` of the adopted marks that still need a record.
    #[must_use]
    pub fn entries_without_record(&self, limit: usize) -> Vec<Entry> {
        self.state().unrecorded.entries().take(limit).collect()
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.refresh();
        self.shared.state.lock()
    }

    /// Applies the records that have changed since the last call.
    pub(super) fn refresh(&self) {
        let Some(records) = self.shared.records.get() else {
            return;
        };
        let followed = &self.shared.followed;
        if followed.load(Ordering::Acquire) == records.store().record_change_count() {
            return;
        }
        let mut state = self.shared.state.lock();
        let since = followed.load(Ordering::Acquire);
        let read = || changes(records, since, &state.known);
        // Reading all records may never fit between two commits. The journal completes it.
        let read = match records.store().changed_record_keys_since(since) {
            (_, Some(_)) if since != NEVER => records.read_consistently(read),
            _ => read(),
        };
        match read {
            Ok((count, mut marks)) => {
                for (key, mark) in &mut marks {
                    *mark = state.recorded(key, *mark);
                }
                self.set_marks(&mut state, marks);
                followed.store(count, Ordering::Release);
            }
            Err(error) => tracing::debug!(%error, "failed to read the versions of problems"),
        }
    }

    fn set_marks(&self, state: &mut State, mut marks: Marks) {
        marks.retain(|(key, mark)| state.known.last_operation(&key.0, key.1) != *mark);
        // These keep their packages loaded until they are in use.
        let mut released = Vec::new();
        for (key, mark) in &marks {
            let is_undone = *mark < state.known.last_operation(&key.0, key.1);
            state.known.set(key, *mark);
            if state.exists(key) {
                released.extend(state.held.remove(key));
            } else if is_undone && state.files.contains_key(key) {
                // A repair may bring the record back.
                state.hold(key, wall_now());
            }
            state.missing.remove(key);
            state.review(key);
        }
        for id in BTreeSet::from_iter(marks.iter().map(|((id, _), _)| id)) {
            self.activate(state, id);
        }
    }

    /// Puts the latest version of a problem in use, or else its configured package.
    pub(super) fn activate(&self, state: &State, id: &ProblemId) {
        let mut contents = self.shared.packages.write();
        match state.known.versions(id).first() {
            Some(hash) => contents.set_uploaded(id, *hash, state.loaded(&(id.clone(), *hash))),
            None => contents.forget_uploaded(id),
        }
        self.shared.changed.send_replace(());
    }
}

/// The journal position before the records were first read.
pub(super) const NEVER: u64 = u64::MAX;

/// Versions with their marks. A record that is gone has none.
type Marks = Vec<(VersionKey, Option<VersionMark>)>;

/// Returns the journal's position, and the records that may have changed after `since`.
fn changes(records: &Records, since: u64, known: &Inventory) -> Result<(u64, Marks), RecordError> {
    let parse = |key: &str| -> Option<VersionKey> {
        let (problem, hash) = key.rsplit_once('/')?;
        Some((problem.into(), hash.parse().ok()?))
    };
    let (count, journal) = records.store().changed_record_keys_since(since);
    let keys: BTreeSet<_> = if let Some(journal) = journal.filter(|_| since != NEVER) {
        let own = journal.iter().filter(|(kind, _)| *kind == PACKAGE);
        own.filter_map(|(_, key)| parse(key)).collect()
    } else {
        let all = records
            .store()
            .records(Some((PACKAGE, "")))
            .map_err(RecordError::Read)?;
        let known = known.entries().map(|it| (it.problem, it.hash));
        all.iter()
            .filter_map(|it| parse(&it.key))
            .chain(known)
            .collect()
    };
    let mut marks = Vec::new();
    for key in keys {
        match records.get(&PACKAGE_VERSIONS.key([&key.0, &key.1])) {
            Ok(record) => marks.push((key, record.map(|it| it.entry.mark))),
            Err(RecordError::Read(error)) if !error.affects_only_one_record() => {
                return Err(RecordError::Read(error));
            }
            // Damage must not look like a deletion.
            Err(error) => tracing::error!(?key, %error, "the record of a version is damaged"),
        }
    }
    Ok((count, marks))
}
