//! The open jobs of this gateway. `<root>/<id>/` holds `job.json` and the unfinished package.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use actors::checksummed;
use actors::problems::{StagingDir, fsync_tree};
use cluster::transfer::builds::{BuildQueue, BuildSpec, PACKAGE_DIR};
use judging::definitions::Visibility;
use judging::ids::{ContentHash, TenantId, Timestamp, UserId};
use judging::packages::report::ImportOrigin;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{Notify, Semaphore, watch};

use super::status::JobRecord;
use super::untried::Untried;
use crate::Refusal;
use crate::problems::{UploadMode, UploadedView};

const DESCRIPTION: &str = "job.json";
/// An empty file that says that all tests are durable.
const BUILT: &str = "built";
/// The number of builds that run here at a time. One can use all slots, and a second one keeps a
/// long build from delaying all others.
const LOCAL_BUILDS: usize = 2;

/// The import jobs that this process runs.
pub struct ImportJobs {
    pub(super) root: PathBuf,
    /// The name of this gateway. It is empty on a single server.
    pub(super) gateway: String,
    jobs: Mutex<BTreeMap<String, Arc<ImportJob>>>,
    pub(super) added: Notify,
    pub(super) local_builds: Semaphore,
    pub(super) queue: Arc<BuildQueue>,
}

/// The content of `job.json`.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Description {
    /// The job's first record.
    pub(super) record: JobRecord,
    pub(super) tenant: TenantId,
    pub(super) user: UserId,
    pub(super) spec: BuildSpec,
    /// The settings of the request, as a JSON problem.
    pub(super) settings: Value,
    pub(super) warnings: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) origin: Option<ImportOrigin>,
    /// Set if the package is a complete version that only lacks its trial.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) untried: Option<Untried>,
    /// The client's hash of what it has sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) source_hash: Option<ContentHash>,
    #[serde(default)]
    pub(super) mode: UploadMode,
    /// The disk space of the unfinished package.
    pub(super) bytes: u64,
    /// The state of the problem at the start, by which later changes are detected.
    pub(super) last_change: Option<Timestamp>,
    pub(super) visibility: Option<Visibility>,
}

/// The version that a job has stored, or why it stored none.
pub(super) type Outcome = Result<UploadedView, Arc<Refusal>>;

/// A job of this gateway. It continues when this value is dropped.
pub(super) struct ImportJob {
    pub(super) description: Description,
    dir: PathBuf,
    outcome: watch::Sender<Option<Outcome>>,
}

impl ImportJob {
    pub(super) fn id(&self) -> &str {
        &self.description.record.id
    }

    /// Waits until the job has stored its problem or failed.
    pub(super) async fn ended(&self) -> Outcome {
        let mut outcome = self.outcome.subscribe();
        let ended = outcome.wait_for(Option::is_some).await;
        ended
            .ok()
            .and_then(|it| it.clone())
            .expect("the sender is in self")
    }

    pub(super) fn package(&self) -> PathBuf {
        self.dir.join(PACKAGE_DIR)
    }

    pub(super) fn is_built(&self) -> bool {
        self.description.untried.is_some() || self.dir.join(BUILT).exists()
    }

    /// Makes the tests durable. Blocks.
    pub(super) fn mark_built(&self) -> io::Result<()> {
        fsync_tree(&self.dir)?;
        fs::write(self.dir.join(BUILT), "")?;
        fs::File::open(&self.dir)?.sync_all()
    }
}

impl ImportJobs {
    /// Returns the name of this gateway. It is empty on a single server.
    pub(in crate::problems) fn gateway(&self) -> &str {
        &self.gateway
    }

    /// Reads the jobs that an earlier process left in `root`, and removes everything else. Blocks.
    ///
    /// # Errors
    /// If the directory cannot be used.
    pub fn open(root: &Path, gateway: String) -> io::Result<Self> {
        let imports = Self {
            root: std::path::absolute(root)?,
            gateway,
            jobs: Mutex::default(),
            added: Notify::new(),
            local_builds: Semaphore::new(LOCAL_BUILDS),
            queue: Arc::default(),
        };
        let entries = match fs::read_dir(&imports.root) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(imports),
            entries => entries?,
        };
        for entry in entries {
            let dir = entry?.path();
            match read(&dir.join(DESCRIPTION)) {
                Ok(description) => drop(imports.register(description, dir)),
                Err(error) => {
                    tracing::warn!(dir = %dir.display(), %error, "removing an unreadable import job");
                    remove(&dir);
                }
            }
        }
        Ok(imports)
    }

    /// Returns the open jobs, oldest first.
    pub(super) fn jobs(&self) -> Vec<Arc<ImportJob>> {
        self.jobs.lock().values().cloned().collect()
    }

    /// Durably turns a staging directory into a job. Blocks.
    pub(super) fn add(
        &self,
        description: Description,
        staged: &StagingDir,
    ) -> io::Result<Arc<ImportJob>> {
        checksummed::write(
            &staged.path().join(DESCRIPTION),
            &serde_json::to_vec(&description)?,
        )?;
        fsync_tree(staged.path())?;
        fs::create_dir_all(&self.root)?;
        let dir = self.root.join(&description.record.id);
        fs::rename(staged.path(), &dir)?;
        for above in self.root.ancestors().take(2) {
            fs::File::open(above)?.sync_all()?;
        }
        Ok(self.register(description, dir))
    }

    /// Removes a job, and wakes those who wait for it. Blocks.
    pub(super) fn close(&self, job: &ImportJob, outcome: Outcome) {
        remove(&job.dir);
        self.jobs.lock().remove(job.id());
        job.outcome.send_replace(Some(outcome));
    }

    fn register(&self, description: Description, dir: PathBuf) -> Arc<ImportJob> {
        let outcome = watch::Sender::default();
        let job = Arc::new(ImportJob {
            description,
            dir,
            outcome,
        });
        self.jobs
            .lock()
            .insert(job.id().to_owned(), Arc::clone(&job));
        self.added.notify_one();
        job
    }
}

fn read(path: &Path) -> io::Result<Description> {
    match checksummed::describe_damage(path) {
        Some(damage) => Err(io::Error::other(damage)),
        None => Ok(serde_json::from_slice(&fs::read(path)?)?),
    }
}

fn remove(dir: &Path) {
    // A cancelled build may still be writing a file, which makes the first attempt fail.
    if let Err(error) = fs::remove_dir_all(dir).or_else(|_| fs::remove_dir_all(dir)) {
        tracing::warn!(dir = %dir.display(), %error, "failed to remove the files of an import job");
    }
}
