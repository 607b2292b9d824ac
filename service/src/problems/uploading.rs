//! Stages and reads a new version of a problem. Its programs are then tried, and `committing.rs`
//! puts it in use.

use std::sync::Arc;

use actors::problems::{StagedPackage, StagingDir};
use judging::definitions::{Edit, Visibility};
use judging::ids::{ContentHash, ProblemId};
use judging::packages::report::{ImportOrigin, ProblemReport};
use judging::packages::{Format, ProblemPackage};
use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit};
use utoipa::ToSchema;

use super::listing::title;
use super::sources::{changes_files, stem};
use super::{HeldVersion, ProblemError, UploadMode, VersionPrecondition, VersionSource};
use crate::{Caller, Refusal, Scope, Service};

/// The right to stage one owner's problems at this server, which bounds the work and the disk space
/// of uncommitted versions. Versions that are staged together share it.
pub(crate) type Turn = Arc<OwnedMutexGuard<()>>;

/// A version that has been read and is not in use yet. Dropping it discards it.
pub struct PendingVersion {
    pub(super) id: ProblemId,
    /// `None` if only settings outside the package change, such as the visibility.
    pub(super) files: Option<(StagingDir, StagedPackage)>,
    /// The version that an edit was applied to.
    pub(super) base: Option<Arc<ProblemPackage>>,
    pub(super) expected: VersionPrecondition,
    pub(super) visibility: Option<Visibility>,
    pub(super) show_failed_testcase: Option<bool>,
    /// Whether the uploader sent a package, and therefore knows its directories.
    pub(super) is_package: bool,
    pub(super) source_format: Option<String>,
    /// The client's hash of what it has sent. The caller may set it.
    pub source_hash: Option<ContentHash>,
    /// The caller may set it, to what the source was built with.
    pub mode: UploadMode,
    /// Whether the source may have only some parts of a problem, as a folder of tests does.
    pub(super) is_partial: bool,
    /// What the report is made from.
    pub(super) origin: Option<ImportOrigin>,
    pub(super) report: Option<Box<ProblemReport>>,
    /// What the uploader should know. The caller may add to it.
    pub warnings: Vec<String>,
    /// An import job gives it up during a trial.
    pub(super) turn: Option<Turn>,
}

impl PendingVersion {
    pub(crate) fn id(&self) -> &ProblemId {
        &self.id
    }

    /// The new package, unless only the visibility changes.
    pub fn package(&self) -> Option<&Arc<ProblemPackage>> {
        self.files.as_ref().map(|(_, staged)| &staged.package)
    }
}

/// The version of a problem that an upload or an edit has put in use.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UploadedView {
    /// The id by which your tenant knows the problem.
    pub id: String,
    pub(super) name: String,
    /// The tenant that owns the problem.
    owner: String,
    pub visibility: Visibility,
    /// The content hash, which identifies this version.
    pub hash: String,
    /// `legacy`, `legacy-icpc`, `2025-09`.
    format: Format,
    /// The format that it was converted from: `polygon`, `cms`, `tps`, `dmoj` or `hydro`.
    #[serde(skip_serializing_if = "Option::is_none")]
    source_format: Option<String>,
    pub testcases: usize,
    samples: usize,
    /// The number of jury submissions in the package.
    submissions: usize,
    /// Whether this version is new.
    pub created: bool,
    /// Whether the request changed anything. If not, nothing was stored or audited.
    #[serde(default = "is_assumed")]
    pub changed: bool,
    /// The version that was in use before, unless the problem is new. If it differs from `hash`
    /// and `created` is false, the problem has returned to an older version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous_hash: Option<String>,
    /// True for a dry run, which has stored nothing. The other fields say what would happen.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub dry_run: bool,
    /// What the import of an archive found.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub report: Option<ProblemReport>,
    pub warnings: Vec<String>,
}

/// What a request did to a problem.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct UploadOutcome {
    pub(super) created: bool,
    pub(super) changed: bool,
    pub(super) previous: Option<ContentHash>,
}

/// The stored result of a job may lack `changed`.
fn is_assumed() -> bool {
    true
}

impl Service {
    /// Takes one of the places that a tenant has for concurrent exports.
    pub(crate) fn export_permit(&self, tenant: &str) -> Result<OwnedSemaphorePermit, ProblemError> {
        self.problems.uploading.export_permit(tenant)
    }

    /// Builds and reads a new version. Other changes to the owner's problems wait until the result
    /// is stored or dropped.
    pub async fn stage_version(
        self: &Arc<Self>,
        caller: &Caller,
        source: VersionSource,
        expected: VersionPrecondition,
    ) -> Result<PendingVersion, Refusal> {
        self.require_uploader(caller)?;
        let service = Arc::clone(self);
        let by = caller.clone();
        let (id, source) = blocking(move || Ok((service.target(&by, &source)?, source))).await?;
        let owner = self.owner_of(&id).to_owned();
        let mut pending = PendingVersion {
            turn: Some(self.problems_turn(&owner).await?),
            id: id.clone(),
            files: None,
            base: None,
            expected,
            visibility: source.visibility(),
            show_failed_testcase: source.settings().and_then(|it| it.show_failed_testcase),
            is_package: false,
            source_format: source.source_format(),
            source_hash: None,
            mode: UploadMode::default(),
            is_partial: false,
            origin: None,
            report: None,
            warnings: Vec::new(),
        };
        if let VersionSource::Edit { .. } = source {
            let base = self.await_package(caller, &id).await?;
            pending.base = Some(base.ok_or(Refusal::NoProblem)?);
        }
        self.check_expected(&id, expected)?;
        if matches!(&source, VersionSource::Edit { edit: Edit::Fields(body), .. } if !changes_files(body))
        {
            return Ok(pending);
        }
        if pending.base.is_some() {
            self.check_no_edit_is_being_tried(&id).await?;
        }
        let mut current = pending
            .base
            .clone()
            .or_else(|| self.problems.library.get(&id));
        pending.is_partial =
            source.has_only_tests() || matches!(source, VersionSource::Converted(_));
        if pending.is_partial {
            current = self.version_to_complete(caller, &mut pending).await?;
        }
        let service = Arc::clone(self);
        blocking(move || {
            let replacement = replacement_warning(&source, &id, current.as_deref());
            let requested = source.requested();
            let incoming = service.problems.library.create_staging_dir()?;
            let root = incoming.path().join(id.as_str());
            pending.is_package = source.is_package();
            let built = service.build_version(source, current.as_deref(), &root)?;
            let staged = built.staged;
            pending.warnings = built.warnings;
            pending.origin = built.origin;
            service.check_allowance(&owner, &staged.package, 0)?;
            if let Some(requested) = requested {
                let source_name = |language: &str| service.source_name(language);
                let found =
                    requested.warnings(pending.base.as_deref(), &staged.package, &source_name);
                pending.warnings.extend(found);
            }
            let replaces = current.is_some_and(|it| it.hash != staged.package.hash);
            pending.warnings.extend(replacement.filter(|_| replaces));
            pending.files = Some((incoming, staged));
            Ok(pending)
        })
        .await
    }

    /// Returns the version whose other parts an upload may keep, and requires that it is still in
    /// use at the commit. A version whose files are lost has nothing to keep.
    async fn version_to_complete(
        &self,
        caller: &Caller,
        pending: &mut PendingVersion,
    ) -> Result<Option<Arc<ProblemPackage>>, Refusal> {
        let current = match self.await_package(caller, &pending.id).await {
            Err(Refusal::Problem(ProblemError::Lost)) => None,
            found => found?,
        };
        // An import job has its own rule for changes in the meantime.
        if let Some(current) = &current
            && pending.source_format.is_none()
            && !matches!(pending.expected, VersionPrecondition::Version(_))
        {
            pending.expected = VersionPrecondition::AbsentOr(current.hash);
        }
        Ok(current)
    }

    /// Describes a version as it will be after its commit.
    pub(super) fn uploaded_view(
        &self,
        caller: &Caller,
        held: &HeldVersion,
        visibility: Visibility,
        outcome: UploadOutcome,
    ) -> UploadedView {
        let id = &held.pending.id;
        let package = &held.package;
        let mut warnings = held.pending.warnings.clone();
        let is_embargoed = package
            .about
            .embargo_end()
            .is_some_and(|end| self.now() < end);
        if is_embargoed && visibility != Visibility::Private {
            let until = package.about.embargo_until.as_deref().unwrap_or_default();
            warnings.push(format!(
                "its embargo keeps the problem private until {until:.40}"
            ));
        }
        UploadedView {
            id: id
                .name_seen_by_tenant(caller.tenant.name_or_operator())
                .to_owned(),
            name: title(package),
            owner: self.owner_of(id).to_owned(),
            visibility,
            hash: package.hash.to_string(),
            format: package.format,
            source_format: held.pending.source_format.clone(),
            testcases: package.testcases.len(),
            samples: package.testcases.iter().filter(|it| it.is_sample).count(),
            submissions: package.submissions.len(),
            created: outcome.created,
            changed: outcome.changed,
            previous_hash: outcome.previous.map(|hash| hash.to_string()),
            dry_run: held.pending.mode.dry_run,
            report: held.pending.report.as_deref().cloned(),
            warnings,
        }
    }

    /// Returns the problem that gets the new version. Blocks.
    fn target(&self, caller: &Caller, source: &VersionSource) -> Result<ProblemId, Refusal> {
        match source {
            VersionSource::Json(body) => {
                let name = body
                    .id
                    .as_ref()
                    .ok_or_else(|| Refusal::invalid("id: is missing"))?;
                self.qualify_new_problem_id(caller, name)
            }
            VersionSource::Archive { name, .. } => self.qualify_new_problem_id(caller, name),
            VersionSource::Converted(problem) => {
                self.qualify_new_problem_id(caller, &self.absolute_id(&problem.id))
            }
            VersionSource::Edit { problem, edit } => {
                let id = self.managed_id(caller, problem, Scope::Upload)?;
                if let Edit::Fields(body) = edit
                    && body
                        .id
                        .as_deref()
                        .is_some_and(|it| self.resolve(caller, &it.into()) != id)
                {
                    return Err(Refusal::invalid("id: cannot be changed"));
                }
                Ok(id)
            }
        }
    }
}

/// Archives of different problems often have folders with the same name.
fn replacement_warning(
    source: &VersionSource,
    id: &ProblemId,
    current: Option<&ProblemPackage>,
) -> Option<String> {
    let VersionSource::Archive {
        file_name,
        settings,
        ..
    } = source
    else {
        return None;
    };
    let name = id
        .split_tenant_and_name()
        .map_or(id.as_str(), |(_, name)| name);
    let called = stem(file_name.as_deref()?).filter(|it| settings.id.is_none() && *it != name)?;
    Some(format!(
        "the archive {called} has the folder {name:?}, so this package replaces {:?}; upload it with ?id={called} to create a separate problem",
        title(current?)
    ))
}

pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    let done = supervision::blocking(work).await;
    done.map_err(|error| Refusal::internal("work on a package", &error))?
}
