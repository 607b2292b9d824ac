//! Remembers a client's hash of the files that it has uploaded, by which `gavel problem sync` knows
//! what it need not send. The hash of a version cannot tell that, because an upload is converted,
//! normalised and completed.
//!
//! **Invariant**: an edit leaves the record alone, so it shows what was changed on the server.

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use judging::records::{PROBLEM, RecordType};
use serde::{Deserialize, Serialize};
use store::records::Transaction;

use super::HeldVersion;
use crate::{Refusal, Service};

/// The last upload of a problem that had a source hash. No problem's id has a slash.
const SOURCE_HASHES: RecordType<SourceHash, 1> = RecordType::new(PROBLEM, "~source/{id}");

#[derive(PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SourceHash {
    pub(super) source: ContentHash,
    /// The version that the upload gave.
    pub(super) version: ContentHash,
    /// Whether the upload kept nothing of the version before.
    #[serde(default)]
    pub(super) is_replacement: bool,
}

/// The source hashes that a problem shows.
#[derive(Default)]
pub(super) struct ShownSourceHashes {
    /// That of the version in use.
    pub(super) in_use: Option<ContentHash>,
    /// That of the last upload with one, if it replaced the whole problem.
    pub(super) replaced: Option<ContentHash>,
}

impl Service {
    /// Returns the source hashes of a problem whose version in use is `package`.
    pub(super) fn source_hashes(&self, package: &ProblemPackage) -> ShownSourceHashes {
        // Without an answer, the client only sends the problem again.
        let Ok(Some(last)) = self.last_source(&package.id) else {
            return ShownSourceHashes::default();
        };
        ShownSourceHashes {
            in_use: (last.version == package.hash).then_some(last.source),
            replaced: last.is_replacement.then_some(last.source),
        }
    }

    /// Returns the record of the last upload that had a source hash.
    pub(super) fn last_source(&self, id: &ProblemId) -> Result<Option<SourceHash>, Refusal> {
        Ok(self.problems.records.get(&SOURCE_HASHES.key([id]))?)
    }

    /// Adds the source hash of an upload to a transaction, if it has a new one.
    pub(super) fn write_source_hash(
        &self,
        tx: &mut Transaction,
        held: &HeldVersion,
    ) -> Result<(), Refusal> {
        let Some(source) = held.pending.source_hash else {
            return Ok(());
        };
        let key = SOURCE_HASHES.key([&held.pending.id]);
        let new = SourceHash {
            source,
            version: held.package.hash,
            is_replacement: held.pending.mode.replace.is_some(),
        };
        if self.problems.records.get(&key)?.as_ref() != Some(&new) {
            tx.set(&key, &new);
        }
        Ok(())
    }

    /// Adds the deletion of a problem's source hash to a transaction.
    pub(super) fn delete_source_hash(
        &self,
        tx: &mut Transaction,
        id: &ProblemId,
    ) -> Result<(), Refusal> {
        let key = SOURCE_HASHES.key([id]);
        if self.problems.records.get(&key)?.is_some() {
            tx.delete(&key);
        }
        Ok(())
    }
}
