//! Commits a staged version together with its visibility and its audit entry.
//!
//! **Invariant**: the files are durable before the commit, and on a second machine if one is
//! reachable. Whatever depends on other changes is checked inside the transaction. A request that
//! changes nothing writes nothing but a new source hash.

use std::sync::Arc;

use actors::problems::{
    Entry, ScoringRuleWrites, StagedPackage, VersionMark, VersionRecord, VersionState,
    VersionSummary,
};
use cluster::gateway::roster::known_gateways;
use judging::definitions::Visibility;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::{Originals, PackageWarning, ProblemPackage};
use judging::records::Aggregate;
use judging::tenants::OPERATOR_TENANT;
use store::records::Transaction;

use super::quota::disk_bytes;
use super::uploading::UploadOutcome;

use super::{PendingVersion, ProblemError, UploadedView, blocking};
use crate::commands::retrying;
use crate::requests::RequestStep;
use crate::{Caller, Refusal, Service};

/// The parts of a package that JSON problems and plain folders may lack without a warning.
const OPTIONAL: [&str; 3] = ["submissions", "problem_statement", "data/secret"];
/// Keeps the record of a version small.
const MAX_NAME_CHARS: usize = 1000;
const ONLY_COPY: &str = "this version is on one gateway only, because no other gateway or bucket \
                         confirmed a copy; it will be copied when one is reachable";

/// A condition on the version in use, usually from `If-Match`.
#[derive(Clone, Copy, Debug)]
pub enum VersionPrecondition {
    Anything,
    /// The problem must exist.
    Existing,
    /// This version must be in use.
    Version(ContentHash),
    /// No other version may be in use. An import that creates a problem must not replace one.
    AbsentOr(ContentHash),
}

/// A version whose files are durable. They are removed later unless a commit names them.
pub(crate) struct HeldVersion {
    pub(super) pending: PendingVersion,
    pub(crate) package: Arc<ProblemPackage>,
    /// Its disk space, or `None` if only the visibility changes.
    bytes: Option<u64>,
}

impl Service {
    /// Stores a staged version and puts it in use. An edit that fails with
    /// [`ProblemError::Outdated`] must be staged again.
    pub async fn store_version(
        self: &Arc<Self>,
        caller: &Caller,
        pending: PendingVersion,
    ) -> Result<UploadedView, Refusal> {
        let held = self.hold_version(pending).await?;
        let id = &held.pending.id;
        let visibility = held.pending.visibility;
        let replaced = self.problems.library.active_version(id);
        let name = format!("version {id}");
        let hash = held.package.hash.to_string();
        let mut view = retrying(|| async {
            let mut tx = self
                .problems
                .records
                .begin([Aggregate::problem(id)])
                .await?;
            // Only the archives of other systems can have several problems.
            let step = match held.pending.source_format {
                Some(_) => RequestStep::begin(&self.problems.records, &mut tx, &name)?,
                None => RequestStep::default(),
            };
            step.check_input(&hash)?;
            if let Some(result) = step.earlier_result() {
                let shown = self.shown_visibility(id);
                return Ok(self.uploaded_view(caller, &held, shown, recorded_outcome(result)));
            }
            let outcome = self.outcome_of(&held, visibility)?;
            let view = self.write_held(&mut tx, caller, &held, visibility)?;
            if held.bytes.is_some() && !self.replaces_version(&held) {
                // No new mark tells a job that a later upload has overtaken it.
                self.cancel_jobs_of(&mut tx, id).await?;
            }
            step.finish(&mut tx, &hash, &serde_json::json!(outcome).to_string());
            self.claim_quota(&mut tx, std::slice::from_ref(&held))
                .await?;
            tx.set_response(|| {
                let mut view = view.clone();
                view.id = self.shortest_problem_id(caller, id);
                Some(view)
            });
            tx.commit().await?;
            Ok(view)
        })
        .await?;
        view.id = self.shortest_problem_id(caller, id);
        self.settle_files().await;
        view.warnings
            .extend(self.outdated_warnings(caller, id, replaced).await);
        drop(held.pending);
        view.warnings
            .extend(self.statement_warnings(&held.package).await);
        Ok(view)
    }

    /// Says what storing a staged upload would do, and discards it.
    pub async fn preview_version(
        &self,
        caller: &Caller,
        mut pending: PendingVersion,
    ) -> Result<UploadedView, Refusal> {
        self.check_unchanged(&pending)?;
        let (_incoming, staged) = pending.files.take().ok_or(Refusal::Failed)?;
        self.add_package_warnings(&mut pending, &staged);
        let held = HeldVersion {
            pending,
            package: staged.package,
            bytes: Some(0),
        };
        let id = &held.pending.id;
        let visibility = held.pending.visibility;
        let outcome = self.outcome_of(&held, visibility)?;
        let shown = self.visibility_change(id, visibility);
        let shown = shown.unwrap_or_else(|| self.shown_visibility(id));
        Ok(self.uploaded_view(caller, &held, shown, outcome))
    }

    fn add_package_warnings(&self, pending: &mut PendingVersion, staged: &StagedPackage) {
        let applies = |warning: &&PackageWarning| {
            pending.is_package || !OPTIONAL.iter().any(|part| warning.path.ends_with(part))
        };
        let of_loader = staged.warnings.iter().filter(applies);
        let of_loader = Vec::from_iter(of_loader.map(ToString::to_string));
        pending.warnings.splice(..0, of_loader);
        let of_memory = self.memory_warning(&staged.package);
        pending.warnings.extend(of_memory);
    }

    /// Makes the files of a staged version durable, here and on other machines.
    pub(crate) async fn hold_version(
        &self,
        mut pending: PendingVersion,
    ) -> Result<HeldVersion, Refusal> {
        self.prepare_identities().await?;
        self.check_unchanged(&pending)?;
        let base = pending.base.as_ref().map(|it| it.hash);
        let files = pending.files.take();
        let Some((incoming, staged)) = files.filter(|it| Some(it.1.package.hash) != base) else {
            let package = pending.base.clone().ok_or(Refusal::NoProblem)?;
            let bytes = None;
            return Ok(HeldVersion {
                pending,
                package,
                bytes,
            });
        };
        self.add_package_warnings(&mut pending, &staged);
        self.preserve_scores(&pending.id).await?;
        let library = self.problems.library.clone();
        let staged_package = Arc::clone(&staged.package);
        let (bytes, package) = blocking(move || {
            let discarded = Originals::beside(&staged_package.root).discard();
            discarded.map_err(|error| Refusal::internal("stage a package", &error))?;
            let package = library.store_staged(&incoming, &staged_package)?;
            Ok((Some(disk_bytes(&package.root)), package))
        })
        .await?;
        let known = known_gateways(&self.problems.records)?;
        let (has_peers, is_copied) = match &self.problems.copies {
            Some(copies) => {
                let has_peers = copies.has_peers(known);
                (has_peers, copies.replicate(&package, has_peers).await)
            }
            None => (self.is_replica() && known.len() > 1, false),
        };
        pending
            .warnings
            .extend((has_peers && !is_copied).then(|| ONLY_COPY.to_owned()));
        Ok(HeldVersion {
            pending,
            package,
            bytes,
        })
    }

    /// Adds versions of one owner's problems to a transaction, and describes them.
    pub(crate) async fn add_versions(
        self: &Arc<Self>,
        tx: &mut Transaction,
        caller: &Caller,
        all: &[HeldVersion],
    ) -> Result<Vec<UploadedView>, Refusal> {
        let mut views = Vec::new();
        for held in all {
            tx.add_write_dependency(Aggregate::problem(&held.pending.id))?;
            views.push(self.write_held(tx, caller, held, held.pending.visibility)?);
        }
        self.claim_quota(tx, all).await?;
        Ok(views)
    }

    /// Adds a version to a transaction that has named its problem.
    pub(super) fn write_held(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        held: &HeldVersion,
        visibility: Option<Visibility>,
    ) -> Result<UploadedView, Refusal> {
        let id = &held.pending.id;
        let package = &held.package;
        self.check_unchanged(&held.pending)?;
        let outcome = self.outcome_of(held, visibility)?;
        let replaces_version = self.replaces_version(held);
        if !replaces_version {
            let key = (id.clone(), package.hash);
            self.problems.library.release_version_hold(&key);
        }
        self.write_source_hash(tx, held)?;
        if !outcome.changed {
            return Ok(self.uploaded_view(caller, held, self.shown_visibility(id), outcome));
        }
        if replaces_version {
            self.check_contests_keep_full_score(tx, caller, id, package)?;
        }
        let change = self.visibility_change(id, visibility);
        let mut warnings = match self.problems.library.active_version(id) {
            None => self.begin_identity(tx, id, visibility)?,
            Some(_) if change.is_some_and(|it| it != Visibility::Public) => {
                self.end_loans(tx, id)?
            }
            Some(_) if change.is_some() => self.resume_loans(tx, id).map(|()| Vec::new())?,
            Some(_) => Vec::new(),
        };
        self.write_visibility(tx, id, change);
        let entry = self.next_entry(id, package.hash, VersionState::Uploaded)?;
        if replaces_version {
            warnings.extend(self.record_directory(tx, id));
        }
        let bytes = held.bytes.filter(|_| replaces_version);
        let record = bytes.map(|bytes| VersionRecord {
            entry,
            summary: Some(VersionSummary {
                name: format!("{:.MAX_NAME_CHARS$}", package.name),
                testcases: package.testcases.len(),
                bytes: Some(bytes),
            }),
        });
        let mut rules = ScoringRuleWrites::default();
        rules.add(id, package);
        for step in rules.steps.into_iter().filter(|_| record.is_some()) {
            tx.write_all(step);
        }
        tx.write_all(record.map(|it| it.to_write()));
        let shown = change.unwrap_or_else(|| self.shown_visibility(id));
        let mut detail = format!("{:.12}, {shown:?}", package.hash.to_string());
        let is_new = self.problems.library.active_version(id).is_none();
        if let Some(is_on) = held
            .pending
            .show_failed_testcase
            .or(is_new.then_some(false))
            && self.write_failed_testcase_setting(tx, id, is_on)?
        {
            detail += &format!(", showFailedTestcase: {is_on}");
        }
        self.audit_problem(tx, caller, id, "problem.change", &detail);
        let mut view = self.uploaded_view(caller, held, shown, outcome);
        view.warnings.extend(warnings);
        Ok(view)
    }

    /// Returns the entry for an operation on a version, which is later than all known ones.
    pub(super) fn next_entry(
        &self,
        id: &ProblemId,
        hash: ContentHash,
        fate: VersionState,
    ) -> Result<Entry, Refusal> {
        let library = &self.problems.library;
        let mut entry = library.next_inventory_entry((id.clone(), hash), fate, self.now());
        if self.is_replica() {
            entry.mark.number = VersionMark::COMMITTED_MARK_NUMBER;
        }
        Ok(entry)
    }

    /// Checks that the new ones among these versions fit the quota of their owner.
    pub(super) async fn claim_quota(
        self: &Arc<Self>,
        tx: &mut Transaction,
        all: &[HeldVersion],
    ) -> Result<(), Refusal> {
        let new = all.iter().filter(|it| self.is_new_version(it));
        let new = Vec::from_iter(new.map(|it| Arc::clone(&it.package)));
        let owner = all
            .first()
            .map_or(OPERATOR_TENANT, |it| self.owner_of(&it.pending.id));
        if owner == OPERATOR_TENANT || new.is_empty() {
            return Ok(());
        }
        tx.add_write_dependency(Aggregate::problems_of(owner))?;
        let service = Arc::clone(self);
        let owner = owner.to_owned();
        blocking(move || {
            service
                .check_quota(&owner, new.iter().map(Arc::as_ref), 0)
                .map(drop)
        })
        .await
    }

    /// Returns what the uploader should know about the statements of a version.
    pub(crate) async fn statement_warnings(&self, package: &Arc<ProblemPackage>) -> Vec<String> {
        let statements = self.statements(package).await;
        statements
            .map(|it| Vec::from_iter(it.warnings()))
            .unwrap_or_default()
    }

    pub(super) fn check_expected(
        &self,
        id: &ProblemId,
        expected: VersionPrecondition,
    ) -> Result<(), ProblemError> {
        match (expected, self.problems.library.active_version(id)) {
            (VersionPrecondition::Anything, _)
            | (VersionPrecondition::Existing, Some(_))
            | (VersionPrecondition::AbsentOr(_), None) => Ok(()),
            (
                VersionPrecondition::Version(hash) | VersionPrecondition::AbsentOr(hash),
                Some(in_use),
            ) if hash == in_use => Ok(()),
            (VersionPrecondition::AbsentOr(_), _) => Err(ProblemError::Outdated),
            _ => Err(ProblemError::Changed),
        }
    }

    fn check_unchanged(&self, pending: &PendingVersion) -> Result<(), ProblemError> {
        let in_use = self.problems.library.active_version(&pending.id);
        if pending
            .base
            .as_ref()
            .is_some_and(|it| Some(it.hash) != in_use)
        {
            return Err(ProblemError::Outdated);
        }
        self.check_expected(&pending.id, pending.expected)
    }

    /// Whether a version needs a new mark. The upload of a configured directory's content does, so
    /// that the problem outlives the directory.
    fn replaces_version(&self, held: &HeldVersion) -> bool {
        let library = &self.problems.library;
        let id = &held.pending.id;
        let is_in_use = library.active_version(id) == Some(held.package.hash);
        held.bytes.is_some() && !(is_in_use && library.is_uploaded(id))
    }

    /// Says what committing a version with this visibility does.
    fn outcome_of(
        &self,
        held: &HeldVersion,
        visibility: Option<Visibility>,
    ) -> Result<UploadOutcome, Refusal> {
        let id = &held.pending.id;
        let shows_testcase = self.has_failed_testcase_setting(id)?;
        let changes_feedback = held.pending.show_failed_testcase == Some(!shows_testcase);
        let changes_visibility = self.visibility_change(id, visibility).is_some();
        Ok(UploadOutcome {
            created: self.is_new_version(held),
            changed: self.replaces_version(held) || changes_visibility || changes_feedback,
            previous: self.problems.library.active_version(id),
        })
    }

    fn is_new_version(&self, held: &HeldVersion) -> bool {
        let id = &held.pending.id;
        let hash = held.package.hash;
        held.bytes.is_some()
            && !self
                .problems
                .library
                .with_inventory(|it| it.has_version(id, hash))
    }

    /// Returns the visibility to write. A new problem is private by default.
    fn visibility_change(&self, id: &ProblemId, asked: Option<Visibility>) -> Option<Visibility> {
        let is_new = self.problems.library.active_version(id).is_none();
        let wanted = asked.or(is_new.then_some(Visibility::Private));
        wanted.filter(|it| self.decided_visibility(id) != Some(*it))
    }
}

/// Reads the result of a request's step. A stored one may say only whether the version was new.
fn recorded_outcome(result: &str) -> UploadOutcome {
    serde_json::from_str(result).unwrap_or(UploadOutcome {
        created: result == "true",
        changed: true,
        previous: None,
    })
}
