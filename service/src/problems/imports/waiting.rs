//! Lets a request wait for its import job, which another gateway may be running.

use std::sync::Arc;
use std::time::Duration;

use super::files::{ImportJob, Outcome};
use super::status::{JobError, JobRecord, Status};
use crate::problems::{ProblemError, UploadedView};
use crate::{Refusal, Service};

/// How often the record of another gateway's job is read.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The errors of a build or a trial. Others reach a request at another gateway as `import_failed`.
const BUILD_CODES: [&str; 5] = [
    "package_build",
    "package_no_time_limit",
    "package_program",
    "package_rule",
    "package_unsupported",
];

/// A job that a request has started or repeated. It continues when this value is dropped.
pub struct StartedImport {
    pub(super) service: Arc<Service>,
    pub(super) record: Box<JobRecord>,
    /// The job, if this gateway runs it.
    pub(super) local: Option<Arc<ImportJob>>,
}

impl StartedImport {
    pub fn id(&self) -> &str {
        &self.record.id
    }

    /// Waits until the job has stored its problem or failed.
    pub async fn wait(&self) -> Outcome {
        if let Some(job) = &self.local {
            return job.ended().await;
        }
        loop {
            if let Some(version) = self.recorded_result()? {
                return Ok(version);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn recorded_result(&self) -> Result<Option<UploadedView>, Refusal> {
        let record = self.service.problems.records.get(&self.record.key())?;
        let record = self
            .service
            .with_stop_reason(record.ok_or(Refusal::NoSuch("import"))?)?;
        let Some(JobError { code, message }) = record.error else {
            return Ok(record.result);
        };
        Err(Refusal::from(
            match BUILD_CODES.into_iter().find(|it| *it == code) {
                Some(code) => ProblemError::Package { code, message },
                None if record.status == Status::Cancelled => {
                    ProblemError::ImportCancelled(message)
                }
                None => ProblemError::ImportLost(message),
            },
        ))
    }
}
