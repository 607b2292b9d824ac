//! Decides whether an upload may replace a whole problem, as those of `gavel problem sync` do.
//!
//! The last such upload is the base. Whatever else the version in use has was set on the server.
//!
//! **Invariant**: a decision holds for one version in use. The commit fails if another has come.

use std::collections::BTreeSet;
use std::sync::Arc;

use judging::definitions::{Part, PartHashes, UndoneChanges};
use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::sources::members;
use super::{PendingVersion, ProblemError, VersionPrecondition, blocking};
use crate::{Caller, Refusal, Service};

/// How an upload is applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UploadMode {
    /// Set if it keeps no part of the version in use.
    pub replace: Option<Replacement>,
    /// Whether it stops before the version is stored.
    pub dry_run: bool,
}

/// What a replacement does about changes that were made on the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Replacement {
    /// It is refused for those that matter.
    Checked,
    /// It undoes them.
    Forced,
}

/// Why a replacement is refused. The texts name parts.
#[derive(Debug, thiserror::Error)]
pub enum EditConflict {
    #[error("the problem was edited on the server, and its files are unchanged, so the edit stays")]
    UnchangedFiles,
    #[error("this would drop what was set on the server: {0}")]
    Dropped(String),
    #[error("a running contest uses the problem, and this would undo a correction of {0}")]
    Correction(String),
}

/// The version that the uploader's files gave last.
enum Base {
    /// None is known, or its files are gone.
    Unknown,
    /// It has only what the files had.
    Replaced(Arc<ProblemPackage>),
    /// Its upload may have kept parts of the version before.
    Completed(Arc<ProblemPackage>),
}

impl Service {
    /// Refuses a staged replacement for what it would undo, or adds a warning that names it.
    pub async fn check_replacement(
        self: &Arc<Self>,
        caller: &Caller,
        pending: &mut PendingVersion,
    ) -> Result<(), Refusal> {
        let (Some(replacement), Some(new)) = (pending.mode.replace, pending.package().cloned())
        else {
            return Ok(());
        };
        let id = pending.id.clone();
        let is_checked = replacement == Replacement::Checked;
        if is_checked {
            let in_use = self.problems.library.active_version(&id);
            if !matches!(pending.expected, VersionPrecondition::Version(_)) {
                pending.expected = VersionPrecondition::AbsentOr(in_use.unwrap_or(new.hash));
            }
            self.check_no_edit_is_being_tried(&id).await?;
        }
        let current = match self.await_package(caller, &id).await {
            Err(Refusal::Problem(ProblemError::Lost)) => None,
            found => found?,
        };
        let Some(current) = current.filter(|current| current.hash != new.hash) else {
            return Ok(());
        };
        if is_checked && self.is_edited_after(pending, new.hash, current.hash)? {
            return Err(ProblemError::Edited(EditConflict::UnchangedFiles).into());
        }
        let base = self.base_of(pending).await?;
        let is_partial = pending.is_partial;
        let undone = blocking(move || base.undone_changes(&current, &new, is_partial)).await?;
        if is_checked {
            self.check_undone(&id, &undone)?;
        }
        let parts = Part::list(&undone.all);
        let warning = format!("this version replaces what was set on the server: {parts}");
        // A job repeats the check of its request.
        if !undone.all.is_empty() && !pending.warnings.contains(&warning) {
            pending.warnings.insert(0, warning);
        }
        Ok(())
    }

    /// Whether the same files were uploaded before, and another version has come into use since.
    fn is_edited_after(
        &self,
        pending: &PendingVersion,
        new: ContentHash,
        current: ContentHash,
    ) -> Result<bool, Refusal> {
        let Some(last) = self.last_source(&pending.id)? else {
            let library = &self.problems.library;
            return Ok(library.with_inventory(|known| known.has_version(&pending.id, new)));
        };
        let has_same_files = pending.source_hash == Some(last.source) || new == last.version;
        Ok(has_same_files && current != last.version)
    }

    async fn base_of(&self, pending: &PendingVersion) -> Result<Base, Refusal> {
        let Some(last) = self.last_source(&pending.id)? else {
            return Ok(Base::Unknown);
        };
        // The new version shows exactly what these files have.
        if !last.is_replacement && pending.source_hash == Some(last.source) {
            return Ok(Base::Unknown);
        }
        match self.await_version(&pending.id, last.version).await {
            Err(Refusal::Problem(ProblemError::Lost)) => return Ok(Base::Unknown),
            arrived => arrived?,
        }
        let library = self.problems.library.clone();
        let id = pending.id.clone();
        let version = last.version;
        let package = blocking(move || Ok(library.version(&id, version)?)).await?;
        Ok(match package {
            Some(package) if last.is_replacement => Base::Replaced(package),
            Some(package) => Base::Completed(package),
            None => Base::Unknown,
        })
    }

    fn check_undone(&self, id: &ProblemId, undone: &UndoneChanges) -> Result<(), ProblemError> {
        let now = self.now();
        let contests = self.contests_listing(id);
        if !undone.all.is_empty() && contests.iter().any(|contest| contest.is_open(now)) {
            let parts = Part::list(&undone.all);
            return Err(ProblemError::Edited(EditConflict::Correction(parts)));
        }
        let dropped = undone.dropped.iter().copied();
        let protected = BTreeSet::from_iter(dropped.filter(|part| part.is_protected()));
        if protected.is_empty() {
            return Ok(());
        }
        let parts = Part::list(&protected);
        Err(ProblemError::Edited(EditConflict::Dropped(parts)))
    }
}

impl Base {
    /// Finds the changes on the server that `new` lacks. Wherever the base does not show what came
    /// from the files, each difference from `new` counts as such a change. Blocks.
    fn undone_changes(
        &self,
        current: &ProblemPackage,
        new: &ProblemPackage,
        is_partial: bool,
    ) -> Result<UndoneChanges, Refusal> {
        let new_hashes = part_hashes(new)?;
        let (base, base_hashes) = match self {
            Self::Unknown => (new, new_hashes.clone()),
            Self::Replaced(base) => (&**base, part_hashes(base)?),
            Self::Completed(base) => {
                // A part that the files have was not kept. But a conversion fills in most parts.
                let is_from_files = |part: Part| {
                    let has_no_default = matches!(part, Part::Checker | Part::Statement);
                    new_hashes.has(part) && (has_no_default || !is_partial)
                };
                let hashes = part_hashes(base)?.completed_from(&new_hashes, is_from_files);
                (&**base, hashes)
            }
        };
        let current_hashes = part_hashes(current)?;
        let mut undone = UndoneChanges::of(&base_hashes, &current_hashes, &new_hashes);
        // A change that no part shows, such as the order of testcases, can still decide verdicts.
        let changes = UndoneChanges::of(&base_hashes, &current_hashes, &base_hashes);
        let judging = current.tests_hash();
        if changes.all.is_empty() && judging != base.tests_hash() && judging != new.tests_hash() {
            undone.all.insert(Part::Settings);
        }
        Ok(undone)
    }
}

/// Blocks.
fn part_hashes(package: &ProblemPackage) -> Result<PartHashes, Refusal> {
    PartHashes::of(package, &members(package)?)
        .map_err(|error| Refusal::internal("compare two versions", &error))
}
