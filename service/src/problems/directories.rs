//! Puts a changed directory of `paths.problems` in use although uploads or edits override it, by
//! storing it as the newest version.
//!
//! A record says what each gateway has last found in such a directory.
//!
//! **Invariants**: a directory without a record is only recorded, so an upgrade changes no problem.
//! A gateway that still has an older directory does not undo a change.

use std::sync::Arc;

use actors::problems::StagedPackage;
use judging::definitions::Editor;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use judging::records::{Aggregate, PROBLEM, RecordType};
use judging::tenants::OPERATOR_TENANT;
use serde::{Deserialize, Serialize};
use store::records::Transaction;

use super::sources::members;
use super::{HeldVersion, PendingVersion, ProblemError, UploadMode, VersionPrecondition, blocking};
use crate::commands::retrying;
use crate::{Caller, Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// No problem's id has a slash.
pub(super) const DIRECTORIES: RecordType<DirectoryHistory, 1> =
    RecordType::new(PROBLEM, "~directory/{id}");
/// The sightings that a record keeps, which are enough for several changes at every gateway.
const MAX_SIGHTINGS: usize = 128;
const OVERRIDE_WARNING: &str = "this problem is in a configured directory, which stays as it is; \
    when the directory changes, it replaces this version";

/// What gateways have found in the directory of a problem that has uploaded versions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct DirectoryHistory {
    /// The newest content. `None` while the directory is missing or broken.
    latest: Option<ContentHash>,
    /// Oldest first.
    sightings: Vec<Sighting>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Sighting {
    /// Empty on a single server.
    gateway: String,
    hash: ContentHash,
}

impl DirectoryHistory {
    fn starting_with(gateway: &str, hash: Option<ContentHash>) -> Self {
        let mut history = Self::default();
        if let Some(hash) = hash {
            history.note(gateway, hash);
        }
        history
    }

    /// Returns the one of a directory's `hashes` by which this history knows it, or else the first.
    /// An earlier release has recorded the hash of what it made of the directory.
    fn known_hash(&self, hashes: &[ContentHash]) -> Option<ContentHash> {
        let seen = self.sightings.iter().map(|sighting| sighting.hash);
        let known = seen.rev().find(|hash| hashes.contains(hash));
        known.or(hashes.first().copied())
    }

    /// Notes what a gateway has found. Returns whether that is a change that no gateway has stored.
    fn note(&mut self, gateway: &str, hash: ContentHash) -> bool {
        let own = self.sightings.iter().rfind(|it| it.gateway == gateway);
        if own.is_some_and(|it| it.hash == hash) {
            return false;
        }
        // Only a gateway that had other content can tell a reverted directory from an outdated one.
        let is_outdated = own.is_none() && self.sightings.iter().any(|it| it.hash == hash);
        let is_change = !is_outdated && self.latest != Some(hash);
        if is_change {
            self.latest = Some(hash);
        }
        let gateway = gateway.to_owned();
        self.sightings.push(Sighting { gateway, hash });
        let excess = self.sightings.len().saturating_sub(MAX_SIGHTINGS);
        self.sightings.drain(..excess);
        is_change
    }
}

/// Stores the changed directories at the start, and after each trial of one.
#[derive(Clone)]
pub struct ChangedDirectoriesJob(pub Arc<Service>);

impl Job for ChangedDirectoriesJob {
    fn schedule(&self) -> Schedule {
        Schedule::on_demand()
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        self.0.adopt_changed_directories().await?;
        Ok(Next::WhenWorkArrives)
    }

    async fn work_arrives(&mut self) {
        self.0.problems.directory_tried.notified().await;
    }
}

impl Service {
    /// Stores the directories that have changed since an upload or an edit overrode them. One whose
    /// programs need a trial is stored when it has passed that.
    pub async fn adopt_changed_directories(&self) -> Result<(), Refusal> {
        self.access().wait_for_cluster_changes().await?;
        for id in self.problems.library.problems_with_overridden_directories() {
            match retrying(|| self.adopt_directory(&id)).await {
                // The directory has changed again since it was read, or a contest's rules refuse
                // it. The next start reads it anew.
                Err(
                    error @ (Refusal::Problem(ProblemError::Package { .. }) | Refusal::Conflict(_)),
                ) => {
                    tracing::error!(problem = %id, %error, "a changed directory cannot be stored");
                }
                result => result?,
            }
        }
        Ok(())
    }

    /// Records the directory that the first uploaded version of a problem overrides, or that there
    /// is none. Returns a warning for the author.
    pub(super) fn record_directory(&self, tx: &mut Transaction, id: &ProblemId) -> Option<String> {
        let library = &self.problems.library;
        if library.is_uploaded(id) || self.owner_of(id) != OPERATOR_TENANT {
            return None;
        }
        let hash = library.directory_hash(id);
        let history = DirectoryHistory::starting_with(self.problems.imports.gateway(), hash);
        tx.set(&DIRECTORIES.key([id]), &history);
        hash.map(|_| OVERRIDE_WARNING.to_owned())
    }

    async fn adopt_directory(&self, id: &ProblemId) -> Result<(), Refusal> {
        let library = &self.problems.library;
        let records = &self.problems.records;
        let key = DIRECTORIES.key([id]);
        let gateway = self.problems.imports.gateway();
        let is_pending = library.is_trial_pending(id);
        let directory = library.overridden_directory(id);
        let before = records.get(&key)?;
        let mut history = match &before {
            Some(history) => history.clone(),
            None => DirectoryHistory::starting_with(gateway, directory.hashes.first().copied()),
        };
        let hash = history.known_hash(&directory.hashes);
        let usable = directory.package.as_ref().zip(hash);
        let changed = usable.filter(|(_, hash)| history.note(gateway, *hash));
        let changed = changed.map(|(package, _)| package);
        if before.as_ref() == Some(&history) {
            return Ok(());
        }
        if changed.is_some() && is_pending {
            library.request_trial(id);
            return Ok(());
        }
        let held = match changed {
            Some(directory) => Some(self.hold_directory(id, directory).await?),
            None => None,
        };
        let mut tx = records.begin([Aggregate::problem(id)]).await?;
        if records.get(&key)? != before {
            return Err(Refusal::Contended);
        }
        tx.set(&key, &history);
        let mut is_replaced = false;
        if let Some(held) = held.as_ref() {
            let server = Caller::local_operator("server");
            is_replaced = self.write_held(&mut tx, &server, held, None)?.changed;
        }
        tx.commit().await?;
        if is_replaced {
            tracing::warn!(
                problem = %id,
                "the directory of a problem has changed, and replaces its uploaded or edited version"
            );
            self.settle_files().await;
        }
        Ok(())
    }

    async fn hold_directory(
        &self,
        id: &ProblemId,
        directory: &Arc<ProblemPackage>,
    ) -> Result<HeldVersion, Refusal> {
        let turn = self.problems_turn(OPERATOR_TENANT).await?;
        let library = self.problems.library.clone();
        let directory = Arc::clone(directory);
        let files = blocking(move || {
            let incoming = library.create_staging_dir()?;
            let root = incoming.path().join(directory.id.as_str());
            let copied = Editor::copy(&members(&directory)?, &root, false);
            copied.map_err(|error| Refusal::internal("copy a package", &error))?;
            let staged = StagedPackage::read(&incoming, &directory.id)?;
            Ok((incoming, staged))
        });
        let pending = PendingVersion {
            id: id.clone(),
            files: Some(files.await?),
            base: None,
            expected: VersionPrecondition::Anything,
            visibility: None,
            show_failed_testcase: None,
            is_package: true,
            source_format: None,
            source_hash: None,
            mode: UploadMode::default(),
            is_partial: false,
            origin: None,
            report: None,
            warnings: Vec::new(),
            turn: Some(turn),
        };
        self.hold_version(pending).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each step is a gateway and the content that it starts with. `*` marks those that are stored.
    fn check(steps: &str) {
        let hash = |content: &str| ContentHash::of(content.as_bytes());
        let mut history = DirectoryHistory::starting_with("a", Some(hash("1")));
        for step in steps.split(' ') {
            let is_stored = history.note(&step[..1], hash(&step[1..2]));
            assert_eq!(is_stored, step.ends_with('*'), "{step} of {steps}");
        }
    }

    #[test]
    fn each_change_is_stored_once() {
        check("a1 a2* a2 a1* a1");
        check("b1 b2* a2 a1* b1");
        check("b2* a2");
    }

    #[test]
    fn another_conversion_of_the_same_files_is_no_change() {
        let [files, old, new] = ["files", "old", "new"].map(|it| ContentHash::of(it.as_bytes()));
        let mut history = DirectoryHistory::starting_with("a", Some(old));
        let known = history.known_hash(&[files, new, old]).unwrap();
        assert!(!history.note("a", known));
        assert_eq!(history.known_hash(&[files, new]), Some(files));
    }

    #[test]
    fn gateway_with_an_older_directory_undoes_nothing() {
        check("a2* b1 a2 b1 b2");
        check("b2* a1 c1 a3* b2");
    }
}
