//! Turns a staged version whose trial has not ended into a job, and the job back into that version.
//! Its files stay as they are, because they have passed the gate.

use std::sync::Arc;

use actors::problems::StagedPackage;
use cluster::transfer::builds::PACKAGE_DIR;
use formats::plan::BuildPlan;
use judging::definitions::{Editor, ProblemBody};
use judging::ids::ProblemId;
use judging::packages::{self, AllowedDeviations, Originals};
use serde::{Deserialize, Serialize};

use super::{ImportJob, StartedImport};
use crate::problems::sources::broken;
use crate::problems::{
    ConvertedProblem, PendingVersion, ProblemError, VersionPrecondition, blocking,
};
use crate::{Caller, Refusal, Service};

/// What a job needs to know about a staged version, besides what every job knows.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Untried {
    pub(super) is_edit: bool,
    is_package: bool,
    #[serde(default)]
    is_partial: bool,
    source_format: Option<String>,
    show_failed_testcase: Option<bool>,
}

impl Service {
    /// Starts a job that tries a staged version and stores it. An edit that fails with
    /// [`ProblemError::Outdated`] must be staged again.
    pub async fn continue_trial_as_job(
        self: &Arc<Self>,
        caller: &Caller,
        pending: PendingVersion,
    ) -> Result<StartedImport, Refusal> {
        let (dir, staged) = pending.files.ok_or(Refusal::Failed)?;
        let turn = pending.turn.ok_or(Refusal::Failed)?;
        let dir = blocking(move || {
            let root = &staged.package.root;
            let target = dir.path().join(PACKAGE_DIR);
            let moved = std::fs::rename(root, &target)
                .and_then(|()| Originals::beside(root).move_to(&target));
            moved.map_err(|error| Refusal::internal("stage a package", &error))?;
            Ok(dir)
        });
        let dir = dir.await?;
        let original = pending.origin.as_ref().map(|it| it.format.clone());
        let problem = ConvertedProblem {
            id: pending.id,
            dir,
            source_format: original.unwrap_or_else(|| "json".to_owned()),
            plan: BuildPlan::default(),
            settings: Box::new(ProblemBody {
                visibility: pending.visibility,
                ..ProblemBody::default()
            }),
            warnings: pending.warnings,
            origin: pending.origin,
            source_hash: pending.source_hash,
            mode: pending.mode,
        };
        let base = pending.base.map(|it| it.hash);
        let untried = Untried {
            is_edit: base.is_some(),
            is_package: pending.is_package,
            is_partial: pending.is_partial,
            source_format: pending.source_format,
            show_failed_testcase: pending.show_failed_testcase,
        };
        let expected = base.map_or(pending.expected, VersionPrecondition::Version);
        let started = self.start_job(caller, (problem, Some(untried)), expected, turn);
        started.await.map_err(|refusal| match refusal {
            Refusal::Problem(ProblemError::Changed) if base.is_some() => {
                ProblemError::Outdated.into()
            }
            refusal => refusal,
        })
    }

    /// Fails while a job has an edit of the problem. Another edit would cancel it, and lose it.
    pub(in crate::problems) async fn check_no_edit_is_being_tried(
        self: &Arc<Self>,
        id: &ProblemId,
    ) -> Result<(), Refusal> {
        let jobs = self.job_records(Some(self.owner_of(id))).await?;
        let mut open = jobs.iter().filter(|it| it.is_open() && it.problem == *id);
        match open.find(|it| it.is_edit && self.running_job(it).is_some()) {
            Some(job) => Err(ProblemError::EditIsBeingTried(job.id.clone()).into()),
            None => Ok(()),
        }
    }

    /// Stages the version of a job again, with links to the job's files. Blocks.
    pub(super) fn stage_untried(
        &self,
        job: &ImportJob,
        untried: &Untried,
    ) -> Result<PendingVersion, Refusal> {
        let description = &job.description;
        let id = &description.record.problem;
        let incoming = self.problems.library.create_staging_dir()?;
        let leniency = AllowedDeviations::for_imported();
        let members = packages::list_package_entries(&job.package(), &leniency).map_err(broken)?;
        let root = incoming.path().join(id.as_str());
        Editor::copy(&members, &root, true)
            .and_then(|()| Originals::beside(&job.package()).link_to(&root))
            .map_err(|error| Refusal::internal("stage a package", &error))?;
        let mut package = packages::load_with(&root, &leniency).map_err(broken)?;
        let staged = StagedPackage {
            warnings: std::mem::take(&mut package.warnings),
            package: Arc::new(package),
            origin: description.origin.clone().unwrap_or_default(),
        };
        let settings: ProblemBody = serde_json::from_value(description.settings.clone())
            .map_err(|error| Refusal::internal("read an import job", &error))?;
        Ok(PendingVersion {
            id: id.clone(),
            files: Some((incoming, staged)),
            base: None,
            expected: VersionPrecondition::Anything,
            visibility: settings.visibility,
            show_failed_testcase: untried.show_failed_testcase,
            is_package: untried.is_package,
            source_format: untried.source_format.clone(),
            source_hash: None,
            mode: description.mode,
            is_partial: untried.is_partial,
            origin: description.origin.clone(),
            report: None,
            warnings: description.warnings.clone(),
            turn: None,
        })
    }
}
