//! Converts each version of a package in a background task, and caches the result. The task renders
//! the statements, runs the converters that they need, and renders them again until nothing is
//! pending. Requests get the latest rendering.
//!
//! **Invariants**: A result that lacks a converter's output is never final, and the next request
//! after [`RETRY_INTERVAL`] starts another attempt. One owner's packages never make those of
//! another owner wait here.

use std::collections::{HashMap, VecDeque};
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use actors::admission;
use judging::codes::Code;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use parking_lot::Mutex;
use statements::{ConverterError, ConverterJob, ConverterOutput, Statements};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, timeout, timeout_at};

use super::converters::{Allowance, owner_of};
use crate::{Refusal, Service};

/// The number of cached packages. It is enough for several concurrent contests.
const MAX_PACKAGES: usize = 128;
/// The memory for cached statements. Real ones take a few hundred kilobytes.
const MAX_BYTES: usize = 256 << 20;
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// How long a request waits for the first rendering, which needs no converter.
const RENDER_TIMEOUT: Duration = Duration::from_secs(15);

/// The results of converters by the hash of their job.
type Results = HashMap<ContentHash, Result<ConverterOutput, ConverterError>>;

/// The cache of converted statements.
pub(crate) struct Conversions {
    service: Weak<Service>,
    /// The most recently used is at the front. Removing an entry stops its task.
    entries: Mutex<VecDeque<Entry>>,
    /// The permits of each owner that has a running task.
    owners: Mutex<HashMap<String, Weak<Permits>>>,
}

struct Entry {
    id: ProblemId,
    version: (ContentHash, PathBuf),
    started: Instant,
    progress: watch::Receiver<Progress>,
}

#[derive(Clone, Default)]
struct Progress {
    statements: Option<Arc<Statements>>,
    memory_bytes: usize,
    ended: Option<Instant>,
}

/// Limits the concurrent work for one owner's packages.
struct Permits {
    /// Held by a thread that works in this process.
    rendering: Arc<Semaphore>,
    /// Held by a task that has the inputs and outputs of converters in memory.
    converting: Semaphore,
}

/// The conversion of one package.
struct Task {
    service: Arc<Service>,
    package: Arc<ProblemPackage>,
    permits: Arc<Permits>,
    progress: watch::Sender<Progress>,
}

/// Returns the refusal for a request that cannot be answered before a conversion ends.
pub(super) fn busy() -> Refusal {
    Refusal::NotNow(admission::AdmissionError {
        code: Code::Busy,
        message: "this problem's statement is still being converted".to_owned(),
        retry_after: Some(RETRY_INTERVAL),
    })
}

impl Conversions {
    pub(crate) fn new(service: &Weak<Service>) -> Self {
        Self {
            service: Weak::clone(service),
            entries: Mutex::default(),
            owners: Mutex::default(),
        }
    }

    /// Returns the latest rendering when the conversion ends, or `wait` after it started.
    pub(super) async fn get(
        &self,
        package: &Arc<ProblemPackage>,
        wait: Duration,
    ) -> Result<Arc<Statements>, Refusal> {
        let (started, mut progress) = self.follow(package);
        let _ = timeout_at(started + wait, progress.wait_for(|it| it.ended.is_some())).await;
        let rendered = progress.wait_for(|it| it.statements.is_some());
        match timeout(RENDER_TIMEOUT, rendered).await {
            Ok(Ok(latest)) => latest.statements.clone().ok_or_else(busy),
            // The task has logged its failure.
            Ok(Err(_)) => Err(Refusal::Failed),
            Err(_) => Err(busy()),
        }
    }

    /// Returns the zip archive of a package's samples, if it is offered.
    pub(super) async fn archive(
        &self,
        package: &ProblemPackage,
        statements: Arc<Statements>,
    ) -> Result<Option<Arc<[u8]>>, Refusal> {
        let permits = self.permits_of(&package.id);
        let archive = permits.blocking(move || statements.downloads.archive());
        timeout(RENDER_TIMEOUT, archive).await.map_err(|_| busy())?
    }

    /// Returns the start and the progress of a package's conversion, and starts it if necessary.
    fn follow(&self, package: &Arc<ProblemPackage>) -> (Instant, watch::Receiver<Progress>) {
        let mut entries = self.entries.lock();
        let known = entries.iter().position(|it| it.id == package.id);
        let known = known.and_then(|at| entries.remove(at));
        let known = known.filter(|it| it.version.0 == package.hash && it.version.1 == package.root);
        let entry = match known {
            Some(entry) if !entry.needs_retry() => entry,
            earlier => self.start(package, earlier.map(|it| it.progress.borrow().clone())),
        };
        let followed = (entry.started, entry.progress.clone());
        let mut bytes = 0;
        let fitting = entries.iter().take(MAX_PACKAGES - 1).take_while(|it| {
            bytes += it.progress.borrow().memory_bytes;
            bytes <= MAX_BYTES
        });
        let fitting = fitting.count();
        entries.truncate(fitting);
        entries.push_front(entry);
        followed
    }

    /// Starts a task. Requests get the `earlier` rendering until there is a better one.
    fn start(&self, package: &Arc<ProblemPackage>, earlier: Option<Progress>) -> Entry {
        let (sender, progress) = watch::channel(Progress {
            ended: None,
            ..earlier.unwrap_or_default()
        });
        if let Some(service) = self.service.upgrade() {
            let task = Task {
                service,
                package: Arc::clone(package),
                permits: self.permits_of(&package.id),
                progress: sender,
            };
            tokio::spawn(async move {
                tokio::select! {
                    _ = task.run() => {}
                    () = task.progress.closed() => {}
                }
            });
        }
        Entry {
            id: package.id.clone(),
            version: (package.hash, package.root.clone()),
            started: Instant::now(),
            progress,
        }
    }

    fn permits_of(&self, problem: &ProblemId) -> Arc<Permits> {
        let mut owners = self.owners.lock();
        let owner = owner_of(problem);
        owners.retain(|_, permits| permits.strong_count() > 0);
        owners
            .get(owner)
            .and_then(Weak::upgrade)
            .unwrap_or_else(|| {
                let permits = Arc::new(Permits {
                    rendering: Arc::new(Semaphore::new(1)),
                    converting: Semaphore::new(2),
                });
                owners.insert(owner.to_owned(), Arc::downgrade(&permits));
                permits
            })
    }
}

impl Entry {
    fn needs_retry(&self) -> bool {
        let has_stopped = self.progress.has_changed().is_err();
        let latest = self.progress.borrow();
        let is_final = latest.statements.as_ref().is_some_and(|it| it.is_final);
        match latest.ended {
            Some(ended) => !is_final && ended.elapsed() >= RETRY_INTERVAL,
            None => has_stopped,
        }
    }
}

impl Permits {
    /// Does `work` on a thread that may block, when no other thread works for this owner.
    async fn blocking<T: Send + 'static>(
        self: Arc<Self>,
        work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
    ) -> Result<T, Refusal> {
        let permit = Arc::clone(&self.rendering).acquire_owned().await;
        // The thread holds the permit, because it continues if this future is dropped.
        let done = supervision::blocking(move || {
            let _held = (self, permit);
            work()
        });
        let done = done.await.map_err(std::io::Error::other).flatten();
        done.map_err(|error| Refusal::internal("render a statement", &error))
    }
}

impl Task {
    async fn run(&self) -> Result<(), Refusal> {
        let mut permit = self.permits.converting.try_acquire().ok();
        let mut results = Results::new();
        let mut allowance = Allowance::default();
        loop {
            let (statements, jobs);
            (statements, jobs, results) = self.render(results).await?;
            self.progress.send_modify(|progress| {
                // A retry's first rendering may have less than the earlier attempt had.
                if jobs.is_empty() || !results.is_empty() || progress.statements.is_none() {
                    progress.memory_bytes = statements.memory_bytes();
                    progress.statements = Some(Arc::new(statements));
                }
                progress.ended = jobs.is_empty().then(Instant::now);
            });
            if jobs.is_empty() {
                return Ok(());
            }
            if permit.is_none() {
                // The inputs may be large, so they are collected again after the wait.
                drop(jobs);
                permit = self.permits.converting.acquire().await.ok();
                continue;
            }
            for job in jobs {
                let hash = job.hash;
                let result = self.service.convert(&self.package.id, job, &mut allowance);
                results.insert(hash, result.await);
            }
        }
    }

    /// Renders the statements with the results so far, and returns the jobs that have none.
    async fn render(
        &self,
        results: Results,
    ) -> Result<(Statements, Vec<ConverterJob>, Results), Refusal> {
        let package = Arc::clone(&self.package);
        let url = format!("{}/statement", super::url_of(package.id.as_str()));
        let waiting = match self.service.has_judgehost() {
            true => "it is waiting for a free sandbox",
            false => "it is waiting for a judgehost",
        };
        let work = move || {
            let mut jobs: Vec<ConverterJob> = Vec::new();
            let mut convert = |job: ConverterJob| {
                results.get(&job.hash).cloned().unwrap_or_else(|| {
                    if jobs.iter().all(|it| it.hash != job.hash) {
                        jobs.push(job);
                    }
                    Err(ConverterError::Pending(waiting.to_owned()))
                })
            };
            let statements = Statements::render(&package, &url, &mut convert)?;
            Ok((statements, jobs, results))
        };
        Arc::clone(&self.permits).blocking(work).await
    }
}
