//! A list of uploaded versions, each with the mark of its last upload or deletion.
//!
//! **Invariants**: the later of two marks for a version wins, regardless of its origin. Inventories
//! can therefore be merged in any order and any number of times, and gateways with equal
//! inventories use the same version. No clock is read here. Which deletions are forgotten depends
//! only on their marks, so all gateways forget the same ones.

use std::cmp::{Ordering, Reverse};
use std::collections::BTreeMap;

use judging::ids::{ContentHash, ProblemId, Timestamp};
use serde::{Deserialize, Serialize};

/// How many of the latest deletions are remembered, which takes 2 MB on disk. A gateway that misses
/// more than this reintroduces versions that were deleted earlier.
pub(crate) const MAX_DELETIONS: usize = 10_000;

/// The last operation on a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum VersionState {
    /// It was deleted.
    Deleted,
    /// It was uploaded. This wins over a simultaneous deletion at another gateway, so nothing is
    /// lost.
    Uploaded,
}

/// An operation on a version and its time. Later marks compare as greater, and those of a
/// cluster's commits are above all others. A mark from a disk therefore cannot displace them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionMark {
    /// The time. It is later than every mark that the gateway knew for the problem, regardless of
    /// its clock.
    pub at: Timestamp,
    /// Orders operations within one millisecond in some stored marks. A new mark has
    /// 0 or [`VersionMark::COMMITTED_MARK_NUMBER`].
    #[serde(default)]
    pub number: u64,
    /// The operation.
    pub fate: VersionState,
}

impl VersionMark {
    /// The number of the marks that a cluster writes once its commits have started.
    pub const COMMITTED_MARK_NUMBER: u64 = 1 << 32;
}

impl Ord for VersionMark {
    fn cmp(&self, other: &Self) -> Ordering {
        let key = |it: &Self| {
            (
                it.number == Self::COMMITTED_MARK_NUMBER,
                it.at,
                it.number,
                it.fate,
            )
        };
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for VersionMark {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// One version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The problem.
    pub problem: ProblemId,
    /// Content hash of the package.
    pub hash: ContentHash,
    /// The last operation on it.
    #[serde(flatten)]
    pub mark: VersionMark,
}

/// Versions that were uploaded or deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<Entry>", into = "Vec<Entry>")]
pub struct Inventory {
    marks: BTreeMap<ProblemId, BTreeMap<ContentHash, VersionMark>>,
}

impl Inventory {
    /// Every version, by problem and hash.
    pub fn entries(&self) -> impl Iterator<Item = Entry> {
        let entry = |problem: &ProblemId, (hash, mark): (&ContentHash, &VersionMark)| Entry {
            problem: problem.clone(),
            hash: *hash,
            mark: *mark,
        };
        let problems = self.marks.iter();
        problems.flat_map(move |(problem, versions)| {
            versions.iter().map(move |version| entry(problem, version))
        })
    }

    /// The problems of which any version is known.
    pub fn problems(&self) -> impl Iterator<Item = &ProblemId> {
        self.marks.keys()
    }

    /// Like [`Inventory::problems`], for a tenant other than the operator.
    pub fn problems_of<'a>(&'a self, tenant: &'a str) -> impl Iterator<Item = &'a ProblemId> {
        let later = self.marks.range(ProblemId::of_tenant(tenant, "")..);
        let ids = later.map(|(id, _)| id);
        ids.take_while(move |id| {
            id.split_tenant_and_name()
                .is_some_and(|(owner, _)| owner == tenant)
        })
    }

    /// Returns the last operation on a version.
    #[must_use]
    pub fn last_operation(&self, problem: &ProblemId, hash: ContentHash) -> Option<VersionMark> {
        self.marks.get(problem)?.get(&hash).copied()
    }

    /// Whether a version was uploaded and not deleted since.
    #[must_use]
    pub fn has_version(&self, problem: &ProblemId, hash: ContentHash) -> bool {
        let mark = self.last_operation(problem, hash);
        mark.is_some_and(|mark| mark.fate == VersionState::Uploaded)
    }

    /// Returns the undeleted versions of a problem, newest first. The newest is the active one.
    #[must_use]
    pub fn versions(&self, problem: &ProblemId) -> Vec<ContentHash> {
        let all = self.marks.get(problem).into_iter().flatten();
        let mut uploaded: Vec<_> = all
            .filter(|(_, mark)| mark.fate == VersionState::Uploaded)
            .map(|(hash, mark)| (*mark, *hash))
            .collect();
        uploaded.sort_unstable_by_key(|version| Reverse(*version));
        uploaded.into_iter().map(|(_, hash)| hash).collect()
    }

    /// Returns the time of the last operation on any version of a problem.
    #[must_use]
    pub fn last_change_time(&self, problem: &ProblemId) -> Option<Timestamp> {
        let versions = self.marks.get(problem)?;
        versions.values().map(|mark| mark.at).max()
    }

    /// Whether a cluster has committed an operation on any version of a problem.
    pub(super) fn is_committed(&self, problem: &ProblemId) -> bool {
        let mut marks = self.marks.get(problem).into_iter().flatten();
        marks.any(|(_, mark)| mark.number == VersionMark::COMMITTED_MARK_NUMBER)
    }

    /// Returns the entries that `other` lacks or has with an earlier mark.
    pub fn entries_newer_than(&self, other: &Self) -> impl Iterator<Item = Entry> {
        self.entries().filter(|entry| {
            let known = other.last_operation(&entry.problem, entry.hash);
            known.is_none_or(|known| known < entry.mark)
        })
    }

    /// Records an operation on a version, unless a later one is known.
    pub fn record(&mut self, entry: &Entry) {
        let versions = self.marks.entry(entry.problem.clone()).or_default();
        let mark = versions.entry(entry.hash).or_insert(entry.mark);
        *mark = entry.mark.max(*mark);
    }

    /// Replaces or removes the mark of a version.
    pub(super) fn set(&mut self, (problem, hash): &super::VersionKey, mark: Option<VersionMark>) {
        let versions = self.marks.entry(problem.clone()).or_default();
        versions.remove(hash);
        versions.extend(mark.map(|mark| (*hash, mark)));
        if versions.is_empty() {
            self.marks.remove(problem);
        }
    }

    /// The deletions.
    pub(super) fn deletions(&self) -> impl Iterator<Item = Entry> {
        self.entries()
            .filter(|entry| entry.mark.fate == VersionState::Deleted)
    }

    /// Forgets all deletions but the latest `max`.
    pub(super) fn forget_deletions(&mut self, max: usize) {
        let mut deletions: Vec<Entry> = self.deletions().collect();
        if deletions.len() <= max {
            return;
        }
        let order = |entry: &Entry| (entry.mark, entry.hash, entry.problem.clone());
        deletions.sort_by_cached_key(|entry| Reverse(order(entry)));
        for entry in deletions.drain(max..) {
            if let Some(versions) = self.marks.get_mut(&entry.problem) {
                versions.remove(&entry.hash);
            }
        }
        self.marks.retain(|_, versions| !versions.is_empty());
    }

    /// Returns a hash of the whole inventory as 16 hexadecimal digits.
    #[must_use]
    pub fn digest(&self) -> String {
        let mut hasher = blake3::Hasher::new();
        for (problem, versions) in &self.marks {
            for (hash, mark) in versions {
                hasher.update(problem.as_str().as_bytes());
                // A separator that no problem id contains.
                hasher.update(b"\0");
                hasher.update(&hash.0);
                hasher.update(&mark.at.0.to_le_bytes());
                hasher.update(&mark.number.to_le_bytes());
                hasher.update(&[u8::from(mark.fate == VersionState::Uploaded)]);
            }
        }
        let mut digest = hasher.finalize().to_hex().to_string();
        digest.truncate(16);
        digest
    }
}

impl From<Vec<Entry>> for Inventory {
    fn from(entries: Vec<Entry>) -> Self {
        let mut inventory = Self::default();
        entries.iter().for_each(|entry| inventory.record(entry));
        inventory
    }
}

impl From<Inventory> for Vec<Entry> {
    fn from(inventory: Inventory) -> Self {
        inventory.entries().collect()
    }
}

#[cfg(test)]
#[path = "inventory_tests.rs"]
mod tests;
