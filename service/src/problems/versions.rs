//! Lists, downloads and deletes the versions of a problem.

use std::fs::File;
use std::io::{BufWriter, Seek};
use std::sync::Arc;

use actors::problems::{VersionRecord, VersionState};
use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::packages;
use judging::records::Aggregate;
use serde::Serialize;
use store::records::Transaction;
use utoipa::ToSchema;

use super::ProblemError;
use super::deletion_marks::mark_of;
use super::sources::broken;
use super::uploading::blocking;
use crate::commands::retrying;
use crate::paging::PageQuery;
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// The versions of a problem.
#[derive(Serialize, ToSchema)]
#[schema(as = Versions)]
pub struct VersionList {
    /// Newest first.
    versions: Vec<VersionView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A version of a problem package.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct VersionView {
    /// Content hash.
    hash: String,
    /// Whether this version is used for judging.
    active: bool,
    /// `upload`, or `directory` for a package of the configured directories.
    source: &'static str,
    /// The upload time. Absent for a package from a configured directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    uploaded_at: Option<String>,
    name: String,
    testcases: usize,
}

/// Which uses of a problem do not prevent its deletion.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Force {
    None,
    /// All but the upcoming and running contests.
    ExceptUnfinishedContests,
    /// All, because its owner is deleted.
    All,
}

impl Force {
    fn of_request(force: bool) -> Self {
        match force {
            true => Self::ExceptUnfinishedContests,
            false => Self::None,
        }
    }
}

/// What a deletion does to the versions of a problem, each newest first.
struct Deletion {
    gone: Vec<ContentHash>,
    kept: Vec<ContentHash>,
}

impl Service {
    /// Returns the hash of the version in use, without checking who may know it.
    pub(crate) fn hash_in_use(&self, id: &ProblemId) -> Option<ContentHash> {
        self.problems.library.active_version(id)
    }

    /// Lists the versions of a problem, newest first.
    pub async fn versions(
        &self,
        caller: &Caller,
        name: &ProblemId,
        page: &PageQuery,
    ) -> Result<VersionList, Refusal> {
        let id = self.managed_id(caller, name, Scope::Read)?;
        let library = self.problems.library.clone();
        let configured = library
            .get(&id)
            .filter(|_| library.is_served_from_configured_directory(&id));
        let marks = library.with_inventory(|all| {
            Vec::from_iter(
                all.versions(&id)
                    .into_iter()
                    .map(|it| (it, all.last_operation(&id, it).map(|mark| mark.at))),
            )
        });
        let pager = page.to_pager::<(Option<ContentHash>, Option<Timestamp>)>("versions")?;
        // The time finds the place if the version of the cursor has been deleted.
        let start = pager.after.map_or(0, |(hash, at)| {
            match marks.iter().position(|it| Some(it.0) == hash && it.1 == at) {
                Some(index) => index + 1,
                None => marks.partition_point(|it| it.1 >= at),
            }
        });
        let uploaded = marks.into_iter().enumerate().skip(start).map(Some);
        let page = pager.page_of(uploaded.chain(configured.as_ref().map(|_| None)), |it| {
            it.map_or((None, None), |(_, (hash, at))| (Some(hash), at))
        });
        let next_cursor = page.next_cursor;
        let uploaded = page.items.into_iter().flatten();
        let configured = configured.filter(|_| next_cursor.is_none());
        let uploaded = uploaded.map(move |(index, (hash, at))| {
            let summary = library.summary(&id, hash).unwrap_or_default();
            VersionView {
                hash: hash.to_string(),
                active: index == 0,
                source: "upload",
                uploaded_at: at.map(times::iso),
                name: summary.name,
                testcases: summary.testcases,
            }
        });
        let configured = configured.map(|active| VersionView {
            hash: active.hash.to_string(),
            active: true,
            source: "directory",
            uploaded_at: None,
            name: active.name.clone(),
            testcases: active.testcases.len(),
        });
        let versions = blocking(move || Ok(uploaded.chain(configured).collect())).await?;
        Ok(VersionList {
            versions,
            next_cursor,
        })
    }

    /// Packs a version, or the one in use, as a zip archive. Returns the problem's name without its
    /// tenant, and the archive as an open file that has no name.
    pub async fn download_package(
        &self,
        caller: &Caller,
        name: &ProblemId,
        version: Option<ContentHash>,
    ) -> Result<(String, File), Refusal> {
        let id = self.managed_id(caller, name, Scope::Upload)?;
        let name = id.name_seen_by_tenant(self.owner_of(&id)).to_owned();
        let hash = version
            .or(self.problems.library.active_version(&id))
            .ok_or(Refusal::NoProblem)?;
        self.await_version(&id, hash).await?;
        let permit = self
            .problems
            .uploading
            .archive_permit(caller.tenant.name_or_operator())?;
        let library = self.problems.library.clone();
        blocking(move || {
            let _permit = permit;
            let package = library.version(&id, hash)?.ok_or(ProblemError::NoVersion)?;
            let members =
                packages::list_package_entries(&package.root, &package.leniency).map_err(broken)?;
            let dir = library.create_staging_dir()?;
            let pack = || {
                let mut file = File::create_new(dir.path().join("download.zip"))?;
                let out =
                    judging::reserve::DiskSpaceCheckedFile::new(file.try_clone()?, dir.path());
                packages::pack(&members, &name, BufWriter::new(out))?;
                file.rewind().map(|()| file)
            };
            let file = pack().map_err(|error| Refusal::internal("pack a package", &error))?;
            Ok((name, file))
        })
        .await
    }

    /// Deletes one version of a problem, or all. Judgements in progress finish normally. Even
    /// `force` takes no problem from a contest that has not ended.
    pub async fn delete_problem(
        self: &Arc<Self>,
        caller: &Caller,
        name: &ProblemId,
        only: Option<ContentHash>,
        force: bool,
    ) -> Result<(), Refusal> {
        self.delete_versions(caller, name, only, Force::of_request(force))
            .await
    }

    /// Fails if [`Service::delete_problem`] would. It deletes nothing.
    pub async fn preview_problem_deletion(
        self: &Arc<Self>,
        caller: &Caller,
        name: &ProblemId,
        only: Option<ContentHash>,
        force: bool,
    ) -> Result<(), Refusal> {
        let id = self.managed_id(caller, name, Scope::Upload)?;
        let records = &self.problems.records;
        let mut tx = records.begin([Aggregate::problem(&id)]).await?;
        let checked = self.check_deletion(&mut tx, caller, &id, only, Force::of_request(force));
        checked.await.map(drop)
    }

    pub(crate) async fn delete_versions(
        self: &Arc<Self>,
        caller: &Caller,
        name: &ProblemId,
        only: Option<ContentHash>,
        force: Force,
    ) -> Result<(), Refusal> {
        let id = self.managed_id(caller, name, Scope::Upload)?;
        self.prepare_identities().await?;
        self.preserve_scores(&id).await?;
        retrying(|| async {
            let mut tx = self
                .problems
                .records
                .begin([Aggregate::problem(&id), mark_of(&id)])
                .await?;
            let library = &self.problems.library;
            let checked = self.check_deletion(&mut tx, caller, &id, only, force);
            let Deletion { gone, kept } = checked.await?;
            if force == Force::None && kept.is_empty() && !self.has_deletion_mark(&id)? {
                drop(tx);
                self.set_deletion_mark(&id).await?;
                return Err(Refusal::Contended);
            }
            let library = library.clone();
            let problem = id.clone();
            // The version that comes into use is loaded first, so that no request waits for it.
            let load = move || {
                Ok(kept
                    .first()
                    .and_then(|it| library.version(&problem, *it).ok()))
            };
            let _next = blocking(load).await?;
            self.write_deletions(&mut tx, &id, &gone)?;
            let which = only.map_or_else(|| "all versions".to_owned(), |hash| hash.to_string());
            self.audit_problem(&mut tx, caller, &id, "problem.delete", &which);
            tx.commit().await?;
            self.settle_files().await;
            Ok(())
        })
        .await
    }

    /// Fails if versions must not be deleted. The transaction conflicts with any new use.
    async fn check_deletion(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        id: &ProblemId,
        only: Option<ContentHash>,
        force: Force,
    ) -> Result<Deletion, Refusal> {
        let library = &self.problems.library;
        library.active_version(id).ok_or(Refusal::NoProblem)?;
        let versions = library.with_inventory(|it| it.versions(id)).into_iter();
        let (gone, kept): (Vec<_>, Vec<_>) =
            versions.partition(|it| only.is_none_or(|only| only == *it));
        if gone.is_empty() {
            return Err(Refusal::Problem(match kept.is_empty() {
                true => ProblemError::NotUploaded,
                false => ProblemError::NoVersion,
            }));
        }
        if force != Force::All && kept.is_empty() && !library.is_in_configured_directory(id) {
            self.check_in_no_unfinished_contest(tx, caller, id)?;
        }
        if force == Force::None {
            let version = only.filter(|_| !kept.is_empty());
            let uses = self.uses_before_deletion(tx, id, version).await?;
            if uses.is_deletion_blocked() {
                return Err(Refusal::Problem(ProblemError::InUse {
                    what: version.map_or("problem", |_| "version"),
                    users: self.describe_uses(caller, &uses),
                    is_temporary: uses.contests.is_empty() && uses.rejudgings.is_empty(),
                }));
            }
        }
        Ok(Deletion { gone, kept })
    }

    /// Adds the deletion of versions to a transaction that has named their problem.
    pub(crate) fn write_deletions(
        &self,
        tx: &mut Transaction,
        id: &ProblemId,
        newest_first: &[ContentHash],
    ) -> Result<(), Refusal> {
        let library = &self.problems.library;
        if library.with_inventory(|it| it.versions(id)) == newest_first
            && !library.is_in_configured_directory(id)
        {
            self.write_failed_testcase_setting(tx, id, false)?;
            self.delete_source_hash(tx, id)?;
            self.end_identity(tx, id)?;
        }
        for hash in newest_first.iter().rev() {
            let entry = self.next_entry(id, *hash, VersionState::Deleted)?;
            tx.write_all([VersionRecord::from(entry).to_write()]);
        }
        Ok(())
    }
}
