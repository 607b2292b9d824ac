//! The state of each job for `GET /api/v1/system` and for the metrics. Tests use it to ask for a
//! pass, and to make passes fail.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use judging::ids::Timestamp;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::{Notify, oneshot};

use super::{PassError, Runner};
use crate::clock::wall_now;

/// The status of a background task that works in passes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct TaskStatus {
    /// Its name, as in the list of actors.
    pub name: String,
    /// Whether it keeps failing. A failure that ends within a few seconds does not count.
    pub failing: bool,
    /// The number of passes that have failed since the last successful one.
    pub failures: u64,
    /// When the first of those ended.
    pub failing_since: Option<Timestamp>,
    /// Why the last of those failed.
    pub error: Option<String>,
}

/// The jobs of one process.
#[derive(Default)]
pub struct JobRegistry {
    jobs: Mutex<BTreeMap<&'static str, Arc<JobState>>>,
}

impl JobRegistry {
    /// Registers a job, and returns its runner.
    #[must_use]
    pub fn runner(&self, name: &'static str) -> Runner {
        let state = Arc::new(JobState::new(name));
        self.jobs.lock().insert(name, Arc::clone(&state));
        Runner(state)
    }

    /// Returns the status of all jobs, ordered by name.
    #[must_use]
    pub fn snapshot(&self) -> Vec<TaskStatus> {
        let jobs = self.jobs.lock();
        jobs.values().map(|job| job.status.lock().clone()).collect()
    }

    /// Waits for the end of a pass that begins after this call. If `fails` is set, that pass and
    /// all others until the next call fail. Returns whether the job exists.
    pub async fn run_pass(&self, name: &str, fails: bool) -> bool {
        let Some(job) = self.jobs.lock().get(name).cloned() else {
            return false;
        };
        let (request, ended) = oneshot::channel();
        job.is_failure_injected.store(fails, Ordering::SeqCst);
        job.requests.lock().push(request);
        job.requested.notify_one();
        // The runner drops the sender.
        let _ = ended.await;
        true
    }
}

/// What the runner of a job shares with the registry. It outlives a restart after a panic.
pub(super) struct JobState {
    pub(super) name: &'static str,
    status: Mutex<TaskStatus>,
    failing: metrics::Gauge,
    failures: metrics::Counter,
    requests: Mutex<Vec<oneshot::Sender<()>>>,
    requested: Notify,
    is_failure_injected: AtomicBool,
}

impl JobState {
    fn new(name: &'static str) -> Self {
        Self {
            name,
            status: Mutex::new(working(name)),
            failing: metrics::gauge!("gavel_task_failing", "task" => name),
            failures: metrics::counter!("gavel_task_failures_total", "task" => name),
            requests: Mutex::default(),
            requested: Notify::new(),
            is_failure_injected: AtomicBool::new(false),
        }
    }

    pub(super) async fn pass_is_requested(&self) {
        // A pass that began on its timer may have taken the request of a notification.
        while self.requests.lock().is_empty() {
            self.requested.notified().await;
        }
    }

    pub(super) fn take_requests(&self) -> Vec<oneshot::Sender<()>> {
        std::mem::take(&mut self.requests.lock())
    }

    pub(super) fn injected_failure(&self) -> Option<PassError> {
        let is_injected = self.is_failure_injected.load(Ordering::SeqCst);
        is_injected.then(|| PassError("injected failure".to_owned()))
    }

    pub(super) fn record_failure(&self, error: String, is_lasting: bool) {
        let mut status = self.status.lock();
        status.failing |= is_lasting;
        status.failures += 1;
        status.failing_since.get_or_insert_with(wall_now);
        status.error = Some(error);
        self.failing.set(u8::from(status.failing));
        self.failures.increment(1);
    }

    pub(super) fn record_success(&self) {
        let mut status = self.status.lock();
        if status.failures == 0 {
            return;
        }
        if status.failing {
            let failures = status.failures;
            tracing::info!(task = self.name, failures, "a background task works again");
        }
        *status = working(self.name);
        self.failing.set(0);
    }
}

fn working(name: &str) -> TaskStatus {
    TaskStatus {
        name: name.to_owned(),
        ..TaskStatus::default()
    }
}
