//! The records of import jobs, and how clients list, read and cancel them at any gateway.

use std::cmp::Reverse;
use std::sync::Arc;

use cluster::transfer::builds::Progress;
use judging::ids::{ProblemId, Timestamp};
use judging::records::{Aggregate, IMPORT, RecordType, TypedKey};
use serde::{Deserialize, Serialize};
use store::records::Transaction;
use utoipa::ToSchema;

use crate::commands::retrying;
use crate::paging::PageQuery;
use crate::problems::{ProblemError, UploadedView, blocking};
use crate::views::times;
use crate::{Caller, Refusal, Service};

/// The state of each job.
const IMPORT_JOBS: RecordType<JobRecord, 2> = RecordType::new(IMPORT, "job/{tenant}/{id}");
/// Why a job was cancelled.
const CANCELLATIONS: RecordType<String, 1> = RecordType::new(IMPORT, "cancelled/{id}");

/// A job that has not ended after this time has failed, even if its gateway never returns.
const MAX_HOURS: i64 = 24;
/// The number of ended jobs that are kept for an owner, and that are listed.
pub(super) const HISTORY: usize = 200;
/// These limits keep a record below its maximum size, even if JSON escapes every character.
const MAX_MESSAGE_CHARS: usize = 8000;
const MAX_LINE_CHARS: usize = 300;
const MAX_WARNINGS: usize = 30;
const MAX_REPORT_BYTES: usize = 6 << 10;

/// The stage of an import job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = ProblemImportStatus)]
pub enum Status {
    Queued,
    Running,
    Succeeded,
    Failed,
    Cancelled,
}

/// Why a job stored no problem.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ProblemImportError)]
pub struct JobError {
    pub code: String,
    pub message: String,
}

/// The record of a job. Only its gateway writes it.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct JobRecord {
    pub(super) id: String,
    pub(super) problem: ProblemId,
    pub(super) owner: String,
    pub(super) gateway: String,
    pub(super) source_format: String,
    /// Whether the version is an edit of the one in use.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_edit: bool,
    /// The hash of the unfinished package, the plan and the settings that change files.
    pub(super) fingerprint: String,
    /// The hash of the whole request and of the problem's state, by which a repetition is known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) request: String,
    pub(super) created_at: Timestamp,
    pub(super) status: Status,
    pub(super) progress: Progress,
    pub(super) result: Option<UploadedView>,
    pub(super) error: Option<JobError>,
}

/// A job that builds the tests of a new version, or tries its programs.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = ProblemImport)]
pub struct ImportView {
    pub id: String,
    /// The id of the problem.
    pub problem: String,
    /// The tenant that owns the problem.
    owner: String,
    /// `polygon`, `cms`, `tps`, `dmoj`, `hydro`, `kattis` or `plain`. An edit has `json`.
    source_format: String,
    pub created_at: String,
    pub status: Status,
    /// The number of complete tests.
    pub done: usize,
    /// The number of tests to build. It is 0 if the job only tries programs.
    pub total: usize,
    /// Describes the latest step.
    pub step: String,
    /// The stored version, if the job succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<UploadedView>,
    /// The reason, if the job failed or was cancelled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<JobError>,
}

/// Import jobs.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = ProblemImports)]
pub struct ImportList {
    /// The open jobs and up to 200 ended ones, newest first.
    pub imports: Vec<ImportView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

impl JobRecord {
    pub(super) fn key(&self) -> TypedKey<Self> {
        IMPORT_JOBS.key([&self.owner, &self.id])
    }

    pub(super) fn is_open(&self) -> bool {
        matches!(self.status, Status::Queued | Status::Running)
    }

    pub(super) fn advance(&mut self, progress: Option<Progress>) {
        self.status = if progress.is_some() {
            Status::Running
        } else {
            Status::Queued
        };
        let Progress { done, step, .. } = progress.unwrap_or_default();
        (self.progress.done, self.progress.step) = (done, format!("{step:.MAX_LINE_CHARS$}"));
    }

    pub(super) fn succeed(&mut self, mut version: UploadedView) {
        if version.warnings.len() > MAX_WARNINGS {
            let more = version.warnings.split_off(MAX_WARNINGS).len();
            version
                .warnings
                .push(format!("there are {more} more warnings"));
        }
        if let Some(report) = &mut version.report {
            report.shorten_to(MAX_REPORT_BYTES);
        }
        for line in version.warnings.iter_mut().chain([&mut version.name]) {
            *line = format!("{line:.MAX_LINE_CHARS$}");
        }
        (self.progress.done, self.progress.step) = (self.progress.total, String::new());
        (self.status, self.result) = (Status::Succeeded, Some(version));
    }

    pub(super) fn fail(&mut self, refusal: &Refusal) {
        self.status = match refusal {
            Refusal::Problem(ProblemError::ImportCancelled(_)) => Status::Cancelled,
            _ => Status::Failed,
        };
        self.error = Some(JobError {
            code: refusal.code().to_owned(),
            message: format!("{:.MAX_MESSAGE_CHARS$}", refusal.to_string()),
        });
    }

    pub(super) fn cancellation_key(&self) -> TypedKey<String> {
        CANCELLATIONS.key([&self.id])
    }
}

impl Service {
    /// Lists the jobs of the caller's tenant. Operators get those of all tenants.
    pub async fn problem_imports(
        self: &Arc<Self>,
        caller: &Caller,
        page: &PageQuery,
    ) -> Result<ImportList, Refusal> {
        self.require_uploader(caller)?;
        let owner = (!caller.is_operator()).then(|| caller.tenant.name_or_operator());
        let all = self.job_records(owner).await?.into_iter().enumerate();
        let listed = all.filter(|(index, record)| *index < HISTORY || record.is_open());
        let page = page
            .to_pager("imports")?
            .page_of_unsorted(listed, |(_, it)| Reverse(it.id.clone()));
        let page = page.map(|(_, record)| self.import_view(caller, record));
        Ok(ImportList {
            imports: page.items,
            next_cursor: page.next_cursor,
        })
    }

    /// Returns a job.
    pub async fn problem_import(
        self: &Arc<Self>,
        caller: &Caller,
        id: &str,
    ) -> Result<ImportView, Refusal> {
        Ok(self.import_view(caller, self.job_record(caller, id).await?))
    }

    /// Cancels a job. Repeating this is harmless.
    pub async fn cancel_problem_import(
        self: &Arc<Self>,
        caller: &Caller,
        id: &str,
    ) -> Result<ImportView, Refusal> {
        let owner = self.job_record(caller, id).await?.owner;
        retrying(|| async {
            let mut tx = self.begin_jobs(&owner).await?;
            let record = self.job_record(caller, id).await?;
            if record.is_open() {
                tx.set(
                    &record.cancellation_key(),
                    &"the import was cancelled".to_owned(),
                );
                self.audit_problem(
                    &mut tx,
                    caller,
                    &record.problem,
                    "problem.import.cancel",
                    id,
                );
            } else if record.status != Status::Cancelled {
                return Err(Refusal::Conflict(
                    "this import has already ended".to_owned(),
                ));
            }
            Ok(tx.commit().await?)
        })
        .await?;
        self.problem_import(caller, id).await
    }

    /// Adds the cancellation of a problem's open jobs to a transaction.
    pub(in crate::problems) async fn cancel_jobs_of(
        self: &Arc<Self>,
        tx: &mut Transaction,
        problem: &ProblemId,
    ) -> Result<(), Refusal> {
        let owner = self.owner_of(problem);
        let mut open = self.job_records(Some(owner)).await?;
        open.retain(|job| job.is_open() && job.problem == *problem);
        for job in open {
            tx.add_write_dependency(Aggregate::new("imports", owner))?;
            let reason = "the problem was uploaded again while its tests were being built";
            tx.set(&job.cancellation_key(), &reason.to_owned());
        }
        Ok(())
    }

    /// Begins to change the jobs of an owner, or their cancellations.
    pub(super) async fn begin_jobs(&self, owner: &str) -> Result<Transaction, Refusal> {
        Ok(self
            .problems
            .records
            .begin([Aggregate::new("imports", owner)])
            .await?)
    }

    /// Writes the record of a job, unless the job has ended.
    pub(super) async fn write_job(&self, record: &JobRecord) -> Result<(), Refusal> {
        retrying(|| async {
            let mut tx = self.begin_jobs(&record.owner).await?;
            if self
                .problems
                .records
                .get(&record.key())?
                .is_none_or(|it| it.is_open())
            {
                tx.set(&record.key(), record);
            }
            Ok(tx.commit().await?)
        })
        .await
    }

    /// Returns why a job must stop, if it was cancelled or has expired.
    pub(super) fn stop_reason(&self, record: &JobRecord) -> Result<Option<ProblemError>, Refusal> {
        let cancelled = self.problems.records.get(&record.cancellation_key())?;
        let has_expired = self.now().millis_since(record.created_at) > MAX_HOURS * 3_600_000;
        let expired =
            || ProblemError::ImportLost(format!("it did not end within {MAX_HOURS} hours"));
        Ok(cancelled
            .map(ProblemError::ImportCancelled)
            .or(has_expired.then(expired)))
    }

    /// Returns the jobs of an owner or of all, newest first.
    pub(super) async fn job_records(
        self: &Arc<Self>,
        owner: Option<&str>,
    ) -> Result<Vec<JobRecord>, Refusal> {
        let service = Arc::clone(self);
        let owner = owner.map(str::to_owned);
        blocking(move || service.read_job_records(owner.as_deref())).await
    }

    /// Like [`Service::job_records`]. Blocks.
    pub(super) fn read_job_records(&self, owner: Option<&str>) -> Result<Vec<JobRecord>, Refusal> {
        let prefix = owner.map_or_else(|| IMPORT_JOBS.all(), |it| IMPORT_JOBS.with_prefix([&it]));
        let mut all = self.problems.records.all_with_prefix(&prefix)?;
        all.sort_by_cached_key(|(_, record)| Reverse(record.id.clone()));
        all.into_iter()
            .map(|(_, record)| self.with_stop_reason(record))
            .collect()
    }

    async fn job_record(self: &Arc<Self>, caller: &Caller, id: &str) -> Result<JobRecord, Refusal> {
        self.require_uploader(caller)?;
        let key = IMPORT_JOBS.key([&caller.tenant.name_or_operator(), &format!("{id:.64}")]);
        let found = match self.problems.records.get(&key)? {
            Some(record) => Some(self.with_stop_reason(record)?),
            None if caller.is_operator() => self
                .job_records(None)
                .await?
                .into_iter()
                .find(|it| it.id == id),
            None => None,
        };
        found.ok_or(Refusal::NoSuch("import"))
    }

    /// Ends an open record that must stop, because its gateway may not be there to do so.
    pub(super) fn with_stop_reason(&self, mut record: JobRecord) -> Result<JobRecord, Refusal> {
        if record.is_open()
            && let Some(reason) = self.stop_reason(&record)?
        {
            record.fail(&reason.into());
        }
        Ok(record)
    }

    fn import_view(&self, caller: &Caller, mut record: JobRecord) -> ImportView {
        let problem = record
            .problem
            .name_seen_by_tenant(caller.tenant.name_or_operator())
            .to_owned();
        if let Some(version) = &mut record.result {
            version.id.clone_from(&problem);
        }
        ImportView {
            id: record.id,
            problem,
            owner: record.owner,
            source_format: record.source_format,
            created_at: times::iso(record.created_at),
            status: record.status,
            done: record.progress.done,
            total: record.progress.total,
            step: record.progress.step,
            result: record.result,
            error: record.error,
        }
    }
}
