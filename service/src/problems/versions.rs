//! Lists, downloads and deletes the versions of a problem.

use std::fs::File;
use std::io::{BufWriter, Seek};
use std::sync::Arc;

use judging::ids::{ContentHash, ProblemId};
use judging::packages;
use serde::Serialize;
use utoipa::ToSchema;

use super::ProblemError;
use super::sources::broken;
use super::uploading::blocking;
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// The versions of a problem.
#[derive(Serialize, ToSchema)]
#[schema(as = Versions)]
pub struct VersionList {
    /// Newest first.
    versions: Vec<VersionView>,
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

impl Service {
    /// Lists the versions of a problem, newest first.
    pub async fn versions(
        &self,
        caller: &Caller,
        name: &ProblemId,
    ) -> Result<VersionList, Refusal> {
        let active = self.managed_problem(caller, name, Scope::Read)?;
        let (library, id) = (self.problems.library.clone(), active.id.clone());
        let uploaded = blocking(move || Ok(library.versions(&id)?)).await?;
        let uploaded = uploaded.into_iter().map(|version| VersionView {
            hash: version.hash.to_string(),
            active: version.hash == active.hash,
            source: "upload",
            uploaded_at: Some(times::iso(version.uploaded_at)),
            name: version.name,
            testcases: version.testcases,
        });
        let configured = (!self.problems.library.is_uploaded(&active.id)).then(|| VersionView {
            hash: active.hash.to_string(),
            active: true,
            source: "directory",
            uploaded_at: None,
            name: active.name.clone(),
            testcases: active.testcases.len(),
        });
        let versions = uploaded.chain(configured).collect();
        Ok(VersionList { versions })
    }

    /// Packs a version, or the one in use, as a zip archive. Returns the problem's name without its
    /// tenant, and the archive as an open file that has no name.
    pub async fn download(
        &self,
        caller: &Caller,
        name: &ProblemId,
        version: Option<ContentHash>,
    ) -> Result<(String, File), Refusal> {
        let active = self.managed_problem(caller, name, Scope::Upload)?;
        let name = active.id.name_for(self.owner_of(&active.id)).to_owned();
        let permit = self
            .problems
            .uploading
            .archive_permit(caller.tenant.owner())?;
        let library = self.problems.library.clone();
        blocking(move || {
            let _permit = permit;
            let package = match version.filter(|hash| *hash != active.hash) {
                Some(hash) => library
                    .version(&active.id, hash)?
                    .ok_or(ProblemError::NoVersion)?,
                None => active,
            };
            let members = packages::members(&package.root, &package.leniency).map_err(broken)?;
            let dir = library.incoming()?;
            let pack = || {
                let mut file = File::create_new(dir.path().join("download.zip"))?;
                packages::pack(&members, &name, BufWriter::new(&file))?;
                file.rewind().map(|()| file)
            };
            let file = pack().map_err(|error| Refusal::failed("pack a package", &error))?;
            Ok((name, file))
        })
        .await
    }

    /// Deletes one version of a problem, or all. Judgements in progress finish normally.
    pub async fn delete_problem(
        self: &Arc<Self>,
        caller: &Caller,
        name: &ProblemId,
        only: Option<ContentHash>,
        force: bool,
    ) -> Result<(), Refusal> {
        let id = self
            .managed_problem(caller, name, Scope::Upload)?
            .id
            .clone();
        let turn = self.problems.uploading.turn(self.owner_of(&id)).await?;
        let (service, by, problem) = (Arc::clone(self), caller.clone(), id.clone());
        let deleted = blocking(move || {
            let (library, _turn) = (&service.problems.library, turn);
            let versions = library.versions(&id)?;
            if versions.is_empty() {
                return Err(ProblemError::NotUploaded.into());
            }
            let is_last = only.is_none_or(|only| versions.iter().all(|it| it.hash == only));
            if is_last && !force {
                service.check_unused(&by, &id)?;
            }
            Ok(library.delete(&id, only, times::now()).map(drop)?)
        });
        deleted.await?;
        let which = only.map_or_else(|| "all versions".to_owned(), |hash| hash.to_string());
        self.audit_problem(caller, &problem, "problem.delete", &which)
            .await;
        Ok(())
    }

    /// Fails if the problem is in use, because submissions to a deleted problem end as JE. Blocks.
    fn check_unused(&self, caller: &Caller, id: &ProblemId) -> Result<(), Refusal> {
        if let Some(contest) = self.contests_with(id).first() {
            let shown = if caller.watches(contest) {
                contest.id.as_str()
            } else {
                "of another tenant"
            };
            return Err(ProblemError::InContest(shown.to_owned()).into());
        }
        let mut waiting = 0;
        for pending in self.problems.store.pending()? {
            let found = self.problems.store.view(pending.judgement.submission)?;
            waiting += usize::from(found.is_some_and(|view| view.submission.problem == *id));
        }
        match waiting {
            0 => Ok(()),
            _ => Err(ProblemError::Awaited(waiting).into()),
        }
    }
}
