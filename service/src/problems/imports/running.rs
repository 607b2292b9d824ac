//! Takes each job of this gateway to its end. Every step can be repeated after a crash.

use std::collections::HashSet;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use actors::judge::JudgeEnvironment;
use actors::judge::tools::JuryTools;
use actors::pool::Urgency;
use cluster::transfer::builds::{self, PACKAGE_DIR, Progress, ProgressSender};
use formats::plan::BuildPlan;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use judging::definitions::Editor;
use judging::packages::{self, AllowedDeviations};
use judging::records::Aggregate;

use super::ImportJob;
use super::status::JobRecord;
use crate::commands::retrying;
use crate::problems::sources::broken;
use crate::problems::{
    ConvertedProblem, HeldVersion, PendingVersion, ProblemError, Trial, UploadedView,
    VersionPrecondition, VersionSource, blocking,
};
use crate::{Caller, Refusal, Role, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// How often a job records its progress and looks for a cancellation.
const INTERVAL: Duration = Duration::from_millis(500);
/// The delay before a trial is repeated that no machine could complete.
const TRIAL_RETRY_DELAY: Duration = Duration::from_secs(2);
/// How often records are compared with the jobs on disk. It is longer than starting a job takes.
const SWEEP_INTERVAL: Duration = Duration::from_mins(5);

/// Runs the import jobs of a process.
#[derive(Clone)]
pub struct ImportRunner {
    pub service: Arc<Service>,
    /// The sandboxes, if this process has any.
    pub environment: Option<Arc<JudgeEnvironment>>,
    /// Called after a problem was stored.
    pub problems_changed: Arc<dyn Fn() + Send + Sync>,
}

/// Fails the imports whose files are gone.
#[derive(Clone)]
pub struct LostImportsJob(pub ImportRunner);

impl Job for LostImportsJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(SWEEP_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        self.0.fail_lost_jobs().await?;
        Ok(Next::Interval)
    }
}

impl ImportRunner {
    /// Runs forever.
    pub async fn run(self) {
        let imports = &self.service.problems.imports;
        let mut started = HashSet::new();
        let mut running = FuturesUnordered::new();
        loop {
            for job in imports.jobs() {
                let id = job.id().to_owned();
                if started.insert(id.clone()) {
                    running.push(self.run_job(job).map(move |()| id));
                }
            }
            tokio::select! {
                Some(id) = running.next() => drop(started.remove(&id)),
                () = imports.added.notified() => {}
            }
        }
    }

    async fn run_job(&self, job: Arc<ImportJob>) {
        let service = Arc::clone(&self.service);
        let first = &job.description.record;
        let mut record = self.latest_record(first).await;
        // If the job ended just before a crash, nobody is waiting for it.
        let mut outcome = Err(Refusal::NoSuch("import"));
        if record.is_open() {
            // A problem that causes a panic must not stop the server at every start.
            let ended = AssertUnwindSafe(self.complete(&job, &mut record))
                .catch_unwind()
                .await;
            outcome = ended.unwrap_or(Err(Refusal::Failed));
            match &outcome {
                Ok(version) => record.succeed(version.clone()),
                Err(refusal) => record.fail(refusal),
            }
            // A success was committed with its version.
            while outcome.is_err()
                && let Some(delay) = service
                    .write_job(&record)
                    .await
                    .err()
                    .and_then(|it| it.retry_after())
            {
                tokio::time::sleep(delay).await;
            }
            tracing::info!(job = job.id(), problem = %record.problem, status = ?record.status, "an import ended");
        }
        let close = move || {
            service
                .problems
                .imports
                .close(&job, outcome.map_err(Arc::new))
        };
        if let Err(error) = supervision::blocking(close).await {
            tracing::error!(%error, "failed to close an import job");
        }
    }

    /// Reads the record of a job. Waits while the store restarts, so that a job that has ended does
    /// not run again.
    async fn latest_record(&self, first: &JobRecord) -> JobRecord {
        let records = &self.service.problems.records;
        loop {
            let delay = match records.get(&first.key()) {
                Ok(Some(stored)) => return stored,
                Ok(None) => None,
                Err(error) => Refusal::from(error).retry_after(),
            };
            let Some(delay) = delay else {
                return first.clone();
            };
            tokio::time::sleep(delay).await;
        }
    }

    async fn complete(
        &self,
        job: &Arc<ImportJob>,
        record: &mut JobRecord,
    ) -> Result<UploadedView, Refusal> {
        if !job.is_built() {
            let progress = ProgressSender::default();
            let built = tokio::select! {
                built = self.service.build_job(job, self.environment.as_deref(), &progress) => built,
                reason = self.follow(job, record, &progress) => Err(reason.into()),
            };
            record.advance(progress.borrow().clone());
            built?;
        }
        loop {
            let stored = self.store(job, record).await;
            let Some(delay) = stored.as_ref().err().and_then(Refusal::retry_after) else {
                return stored;
            };
            tokio::time::sleep(delay).await;
        }
    }

    /// Records the progress of a build or a trial until there is a reason to stop it.
    async fn follow(
        &self,
        job: &ImportJob,
        record: &mut JobRecord,
        progress: &ProgressSender,
    ) -> ProblemError {
        let mut written = (record.status, record.progress.clone());
        loop {
            let stopped = self.service.stop_reason(record).ok().flatten();
            if let Some(reason) = stopped.or_else(|| self.superseded(job)) {
                return reason;
            }
            tokio::time::sleep(INTERVAL).await;
            record.advance(progress.borrow().clone());
            let current = (record.status, record.progress.clone());
            if current != written && self.service.write_job(record).await.is_ok() {
                written = current;
            }
        }
    }

    /// Tries a version until a machine has a result.
    async fn complete_trial(
        &self,
        pending: &mut PendingVersion,
        done: usize,
        progress: &ProgressSender,
    ) -> Result<(), Refusal> {
        let service = &self.service;
        let is_in_cluster = service.problems.availability.members.is_some();
        let mut step = "trying the programs".to_owned();
        loop {
            let total = done;
            progress.send_replace(Some(Progress { done, total, step }));
            let environment = self.environment.as_deref();
            let tried = service.try_once(environment, pending, is_in_cluster, Urgency::Background);
            match tried.await? {
                Trial::Passed => return Ok(()),
                Trial::Unfinished(why) => step = format!("waiting to try the programs: {why}"),
            }
            tokio::time::sleep(TRIAL_RETRY_DELAY).await;
        }
    }

    async fn stage(
        &self,
        job: &Arc<ImportJob>,
        caller: &Caller,
    ) -> Result<PendingVersion, Refusal> {
        let service = Arc::clone(&self.service);
        let job = Arc::clone(job);
        if let Some(untried) = job.description.untried.clone() {
            return blocking(move || service.stage_untried(&job, &untried)).await;
        }
        let source = VersionSource::Converted(blocking(move || copy(&service, &job)).await?);
        self.service
            .stage_version(caller, source, VersionPrecondition::Anything)
            .await
    }

    /// Checks and stores the built problem like an upload.
    async fn store(
        &self,
        job: &Arc<ImportJob>,
        record: &mut JobRecord,
    ) -> Result<UploadedView, Refusal> {
        let service = &self.service;
        let description = &job.description;
        // The request was authorised when the job started.
        let caller = Caller::new(
            description.tenant.clone(),
            description.user.clone(),
            Role::Operator.into(),
        );
        let mut pending = self.stage(job, &caller).await?;
        pending.source_hash = description.source_hash;
        pending.mode = description.mode;
        // A trial may take long, and must not delay the owner's other changes.
        pending.turn = None;
        let progress = ProgressSender::default();
        let tests = description.record.progress.total;
        tokio::select! {
            biased;
            tried = self.complete_trial(&mut pending, tests, &progress) => tried?,
            reason = self.follow(job, record, &progress) => return Err(reason.into()),
        }
        pending.turn = Some(service.problems_turn(&record.owner).await?);
        service.check_replacement(&caller, &mut pending).await?;
        let here = self.environment.as_deref();
        let built = Arc::clone(job);
        let tools = here.map(JuryTools::of);
        let work = job.package().join(formats::WORK_DIR);
        let missing = blocking(move || {
            Ok(tools.map(|it| it.missing_for_plan(&built.description.spec.plan, &work)))
        });
        service
            .attach_import_report(here, &mut pending, missing.await?.unwrap_or_default())
            .await?;
        if description.mode.dry_run {
            let preview = service.preview_version(&caller, pending).await?;
            let mut ended = record.clone();
            ended.succeed(preview.clone());
            service.write_job(&ended).await?;
            return Ok(preview);
        }
        let mut held = service.hold_version(pending).await?;
        held.pending
            .warnings
            .extend(service.statement_warnings(&held.package).await);
        let stored = retrying(|| self.commit(job, &caller, &held)).await?;
        service.settle_files().await;
        (self.problems_changed)();
        Ok(stored)
    }

    /// Commits the version and the end of its job together, unless the job must stop.
    async fn commit(
        &self,
        job: &ImportJob,
        caller: &Caller,
        held: &HeldVersion,
    ) -> Result<UploadedView, Refusal> {
        let service = &self.service;
        let mut record = job.description.record.clone();
        let id = &job.description.record.problem;
        let mut tx = service.begin_jobs(&record.owner).await?;
        tx.add_write_dependency(Aggregate::problem(id))?;
        // An earlier commit may have taken effect without a confirmation.
        if let Some(version) = service
            .problems
            .records
            .get(&record.key())?
            .and_then(|it| it.result)
        {
            return Ok(version);
        }
        // Another request may have uploaded the same version.
        let is_stored = service.problems.library.active_version(id) == Some(held.package.hash);
        let superseded = self.superseded(job).filter(|_| !is_stored);
        if let Some(reason) = service.stop_reason(&record)?.or(superseded) {
            return Err(reason.into());
        }
        let visibility = match service.decided_visibility(id) {
            later if later != job.description.visibility => later,
            _ => held.pending.visibility,
        };
        let version = service.write_held(&mut tx, caller, held, visibility)?;
        service
            .claim_quota(&mut tx, std::slice::from_ref(held))
            .await?;
        record.succeed(version.clone());
        tx.set(&record.key(), &record);
        tx.commit().await?;
        Ok(version)
    }

    fn superseded(&self, job: &ImportJob) -> Option<ProblemError> {
        let last_change = self
            .service
            .problems
            .library
            .last_change(&job.description.record.problem);
        let reason = "the problem was changed or deleted during the import";
        (last_change != job.description.last_change)
            .then(|| ProblemError::ImportCancelled(reason.to_owned()))
    }

    /// Ends the jobs of this gateway that have no files, for example after a restore.
    async fn fail_lost_jobs(&self) -> Result<(), Refusal> {
        let imports = &self.service.problems.imports;
        // Jobs are read first, because a job ends its record before it goes.
        let jobs = imports.jobs();
        for mut record in self.service.job_records(None).await? {
            let age = self.service.now().abs_diff(record.created_at);
            let is_own = record.is_open() && record.gateway == imports.gateway;
            if is_own && age > SWEEP_INTERVAL && jobs.iter().all(|it| it.id() != record.id) {
                record.fail(&ProblemError::ImportLost("its files are gone".to_owned()).into());
                self.service.write_job(&record).await?;
            }
        }
        Ok(())
    }
}

/// Links the built package into a staging directory, so that the job keeps its own. Blocks.
fn copy(service: &Service, job: &ImportJob) -> Result<ConvertedProblem, Refusal> {
    let dir = service.problems.library.create_staging_dir()?;
    let description = &job.description;
    let members =
        packages::list_package_entries(&job.package(), &AllowedDeviations::for_imported())
            .map_err(broken)?;
    Editor::copy(&members, &dir.path().join(PACKAGE_DIR), true)
        .map_err(|error| Refusal::internal("stage a package", &error))?;
    let of_build = builds::read_build_warnings(&job.package())
        .map_err(|error| Refusal::internal("read an import job", &error))?;
    Ok(ConvertedProblem {
        id: description.record.problem.clone(),
        dir,
        source_format: description.record.source_format.clone(),
        plan: BuildPlan::default(),
        origin: description.origin.clone(),
        source_hash: None,
        mode: description.mode,
        settings: serde_json::from_value(description.settings.clone())
            .map_err(|error| Refusal::internal("read an import job", &error))?,
        warnings: [of_build, description.warnings.clone()].concat(),
    })
}
