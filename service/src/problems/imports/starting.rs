//! Admits a converted problem or an untried version as a job.

use std::sync::Arc;

use actors::judge::building::BuildLimits;
use cluster::transfer::builds::{BuildQueue, BuildSpec, Progress};
use judging::definitions::ProblemBody;
use judging::ids::ContentHash;
use judging::packages;
use judging::tenants::OPERATOR_TENANT;
use serde_json::{Value, json};
use store::records::without_hook;

use super::StartedImport;
use super::files::Description;
use super::status::{HISTORY, JobRecord, Status};
use super::untried::Untried;
use crate::commands::retrying;
use crate::operations::audit;
use crate::problems::quota::disk_bytes;
use crate::problems::sources::broken;
use crate::problems::{
    ConvertedProblem, ProblemError, Replacement, Turn, VersionPrecondition, blocking,
};
use crate::requests::RequestStep;
use crate::{Caller, Refusal, Service};

/// The open jobs of one owner at a gateway. This is enough for the problems of a contest.
const MAX_JOBS_OF_OWNER: usize = 32;
/// The open jobs at a gateway. Each has its plan in memory.
const MAX_JOBS: usize = 256;
/// No job starts unless the disk has this much room for its tests.
const MIN_FREE_BYTES: u64 = 16 << 20;

enum Recorded {
    /// The job may build this many bytes of tests.
    New {
        max_bytes: u64,
    },
    Repeated(StartedImport),
}

impl Service {
    /// Returns the builds that this gateway offers to judgehosts.
    pub fn build_queue(&self) -> Arc<BuildQueue> {
        Arc::clone(&self.problems.imports.queue)
    }

    /// Starts a job, and cancels earlier ones for the same problem. A repeated upload gets the job
    /// that is still open, or that its idempotency key has started.
    pub async fn start_import(
        self: &Arc<Self>,
        caller: &Caller,
        problem: ConvertedProblem,
        expected: VersionPrecondition,
    ) -> Result<StartedImport, Refusal> {
        let turn = self.problems_turn(self.owner_of(&problem.id)).await?;
        self.start_import_in_turn(caller, problem, expected, turn)
            .await
    }

    pub(crate) async fn start_import_in_turn(
        self: &Arc<Self>,
        caller: &Caller,
        problem: ConvertedProblem,
        expected: VersionPrecondition,
        turn: Turn,
    ) -> Result<StartedImport, Refusal> {
        self.start_job(caller, (problem, None), expected, turn)
            .await
    }

    pub(super) async fn start_job(
        self: &Arc<Self>,
        caller: &Caller,
        (problem, untried): (ConvertedProblem, Option<Untried>),
        expected: VersionPrecondition,
        turn: Turn,
    ) -> Result<StartedImport, Refusal> {
        if problem.mode.replace == Some(Replacement::Checked) {
            self.check_no_edit_is_being_tried(&problem.id).await?;
        }
        let service = Arc::clone(self);
        let by = caller.clone();
        let (mut new, problem) =
            blocking(move || Ok((service.describe(&by, &problem, untried)?, problem))).await?;
        // Any change after `describe` cancels the job.
        self.check_expected(&problem.id, expected)?;
        match retrying(|| self.record_job(&new)).await? {
            Recorded::Repeated(job) => return Ok(job),
            Recorded::New { max_bytes } => new.spec.max_bytes = max_bytes,
        }
        let service = Arc::clone(self);
        let record = Box::new(new.record.clone());
        blocking(move || {
            let _turn = turn;
            let added = service.problems.imports.add(new, &problem.dir);
            let local =
                Some(added.map_err(|error| Refusal::internal("store an import job", &error))?);
            Ok(StartedImport {
                service,
                record,
                local,
            })
        })
        .await
    }

    /// Commits a new job together with the cancellation of its rivals.
    async fn record_job(self: &Arc<Self>, new: &Description) -> Result<Recorded, Refusal> {
        let owner = new.record.owner.clone();
        let bytes = new.bytes;
        let mut tx = self.begin_jobs(&owner).await?;
        let earlier = self.job_records(Some(&owner)).await?.into_iter();
        let (mut competitors, ended): (Vec<_>, Vec<_>) = earlier.partition(JobRecord::is_open);
        let name = format!("job {}", new.record.problem);
        let input = &new.record.fingerprint;
        let step = RequestStep::begin(&self.problems.records, &mut tx, &name)?;
        let is_own = |it: &&JobRecord| step.earlier_result() == Some(it.id.as_str());
        let own = competitors.iter().chain(&ended).find(is_own);
        if let Some(job) = own.and_then(|it| self.job_for_retry(it, input)) {
            step.check_input(input)?;
            return Ok(Recorded::Repeated(job));
        }
        competitors.retain(|it| it.problem == new.record.problem);
        let same = competitors
            .iter()
            .find(|it| it.request == new.record.request);
        if let Some(job) = same.and_then(|it| self.running_job(it)) {
            step.finish(&mut tx, input, job.id());
            without_hook(tx.commit()).await?;
            return Ok(Recorded::Repeated(job));
        }
        let service = Arc::clone(self);
        let max_bytes = blocking(move || service.admit_jobs(&owner, 1, bytes)).await?;
        tx.write_all(Vec::from_iter(
            ended
                .iter()
                .skip(HISTORY - 1)
                .map(|it| it.key().to_deletion()),
        ));
        tx.set(&new.record.key(), &new.record);
        step.finish(&mut tx, input, &new.record.id);
        for competitor in competitors.iter().filter(|_| !new.mode.dry_run) {
            tx.set(
                &competitor.cancellation_key(),
                &"the problem was uploaded again".to_owned(),
            );
        }
        // A repeated upload finds its job, but a repeated edit could be applied twice. This commit
        // therefore claims the idempotency key of an edit, and checks its `If-Match`.
        match new.record.is_edit {
            true => tx.commit().await?,
            false => without_hook(tx.commit()).await?,
        };
        Ok(Recorded::New { max_bytes })
    }

    /// Returns the job that an idempotency key has started, unless the key may start another. A
    /// cancelled job is not repeated, because it would replace the change that cancelled it.
    fn job_for_retry(
        self: &Arc<Self>,
        record: &JobRecord,
        fingerprint: &str,
    ) -> Option<StartedImport> {
        let is_final = match record.status {
            Status::Queued | Status::Running => return self.running_job(record),
            Status::Succeeded => true,
            Status::Cancelled => record.fingerprint == fingerprint,
            Status::Failed => false,
        };
        is_final.then(|| StartedImport {
            service: Arc::clone(self),
            record: Box::new(record.clone()),
            local: None,
        })
    }

    /// Returns an open job, unless its files or its gateway are gone.
    pub(super) fn running_job(self: &Arc<Self>, record: &JobRecord) -> Option<StartedImport> {
        let imports = &self.problems.imports;
        let local = imports.jobs().into_iter().find(|it| it.id() == record.id);
        let mut runs = local.is_some();
        if let Some(members) = &self.problems.availability.members
            && record.gateway != imports.gateway
        {
            runs |= !members.is_discovery_complete();
            members.for_each_member(|it| runs |= it.state.name == record.gateway);
        }
        runs.then(|| StartedImport {
            service: Arc::clone(self),
            record: Box::new(record.clone()),
            local,
        })
    }

    /// Whether the version in use is the result of a job for these files. Blocks.
    pub(in crate::problems) fn is_imported(
        &self,
        problem: &ConvertedProblem,
    ) -> Result<bool, Refusal> {
        let Some(current) = self.problems.library.get(&problem.id) else {
            return Ok(false);
        };
        let fingerprint = fingerprint(problem)?;
        let hash = current.hash.to_string();
        let all = self.read_job_records(Some(self.owner_of(&problem.id)))?;
        let mut same = all.into_iter().filter(|it| it.fingerprint == fingerprint);
        Ok(same.any(|it| it.result.is_some_and(|version| version.hash == hash)))
    }

    /// Checks the limits for `count` more jobs that have `bytes` in total. Returns how many bytes
    /// of tests each may build. Blocks.
    pub(in crate::problems) fn admit_jobs(
        &self,
        owner: &str,
        count: usize,
        bytes: u64,
    ) -> Result<u64, Refusal> {
        let all = self.problems.imports.jobs();
        let own = || {
            all.iter()
                .map(|it| &it.description)
                .filter(|it| it.record.owner == owner)
        };
        if own().count() + count > MAX_JOBS_OF_OWNER || all.len() + count > MAX_JOBS {
            return Err(ProblemError::TooManyImports.into());
        }
        self.space_for_tests(MIN_FREE_BYTES)?;
        let max = BuildLimits::default().total_bytes;
        if owner == OPERATOR_TENANT {
            return Ok(max);
        }
        let used = self.used_bytes(owner) + own().map(|it| it.bytes).sum::<u64>();
        let needed = bytes;
        let quota = self.problems.problem_quota;
        let left = quota.checked_sub(used + needed);
        Ok(left
            .ok_or(ProblemError::OverQuota {
                needed,
                used,
                quota,
            })?
            .min(max))
    }

    /// Reduces `bytes` until tests of that size leave the disk's reserve untouched.
    pub(super) fn space_for_tests(&self, mut bytes: u64) -> Result<u64, ProblemError> {
        let root = &self.problems.imports.root;
        // Tests from a judgehost are on the disk twice while they are unpacked.
        while !store::disk_space::has_space_after(root.parent().unwrap_or(root), 2 * bytes) {
            if bytes <= MIN_FREE_BYTES {
                return Err(ProblemError::NoSpace);
            }
            bytes /= 2;
        }
        Ok(bytes)
    }

    /// Blocks.
    fn describe(
        &self,
        caller: &Caller,
        problem: &ConvertedProblem,
        untried: Option<Untried>,
    ) -> Result<Description, Refusal> {
        let mut settings = stored_settings(&problem.settings);
        settings["visibility"] = json!(problem.settings.visibility);
        let fingerprint = fingerprint(problem)?;
        let last_change = self.problems.library.last_change(&problem.id);
        let visibility = self.decided_visibility(&problem.id);
        let request = json!([
            fingerprint,
            settings,
            caller.tenant,
            last_change,
            visibility,
            problem.origin.as_ref().map(|it| &it.waiver),
            untried,
            problem.source_hash,
            problem.mode
        ]);
        Ok(Description {
            record: JobRecord {
                id: audit::ordered_id(),
                problem: problem.id.clone(),
                owner: self.owner_of(&problem.id).to_owned(),
                gateway: self.problems.imports.gateway.clone(),
                source_format: problem.source_format.clone(),
                is_edit: untried.as_ref().is_some_and(|it| it.is_edit),
                fingerprint,
                request: ContentHash::of(request.to_string().as_bytes()).to_string(),
                created_at: self.now(),
                status: Status::Queued,
                progress: Progress {
                    total: problem.plan.tests.len(),
                    ..Progress::default()
                },
                result: None,
                error: None,
            },
            tenant: caller.tenant.clone(),
            user: caller.user.clone(),
            spec: BuildSpec {
                plan: problem.plan.clone(),
                max_bytes: 0,
            },
            settings,
            warnings: problem.warnings.clone(),
            origin: problem.origin.clone(),
            untried,
            source_hash: problem.source_hash,
            mode: problem.mode,
            bytes: disk_bytes(problem.dir.path()),
            last_change,
            visibility,
        })
    }
}

/// Blocks.
fn fingerprint(problem: &ConvertedProblem) -> Result<String, Refusal> {
    let files = packages::content_hash(&problem.package()).map_err(broken)?;
    let all = json!([files, problem.plan, stored_settings(&problem.settings)]);
    Ok(ContentHash::of(all.to_string().as_bytes()).to_string())
}

/// Returns the settings of an archive that are stored in its package.
fn stored_settings(body: &ProblemBody) -> Value {
    let all = [
        ("name", json!(body.name)),
        ("timeLimitMs", json!(body.time_limit_ms)),
        ("memoryLimitBytes", json!(body.memory_limit_bytes)),
        ("comparison", json!(body.comparison)),
        ("tolerance", json!(body.tolerance)),
        ("inputFile", json!(body.input_file)),
        ("outputFile", json!(body.output_file)),
        ("forkServer", json!(body.fork_server)),
    ];
    all.into_iter()
        .filter(|(_, value)| !value.is_null())
        .collect()
}
