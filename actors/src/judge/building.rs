//! Builds the missing tests of an imported problem by running its [`BuildPlan`] in sandboxes.
//!
//! Every compilation and run takes a slot for itself, so submissions come first. Dropping the
//! future cancels the build.
//!
//! **Invariant**: a finished file is durable before it gets its name, and that name is a hash of
//! everything the file was made from. A later build therefore reuses exactly what is still valid.

mod answers;
mod files;
mod inputs;
mod managed;
mod programs;
mod running;
mod slots;

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use formats::plan::{AnswerSource, BuildPlan};
use futures_util::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use sandboxes::sandbox::{BackendError, format_error_chain};

use self::files::Files;
use self::programs::Programs;
use self::slots::Slots;
use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::inputs::{BadInput, SkippedInputValidator};
use crate::toolchains::NoToolchain;

/// The directory of finished files, in the work directory.
const BUILT: &str = "built";
/// How many tests are under way at once. They keep the other slots busy during a long compilation.
const TESTS_AT_ONCE: usize = 64;

/// What to build.
#[derive(Clone, Copy)]
pub struct BuildRequest<'a> {
    /// The plan.
    pub plan: &'a BuildPlan,
    /// The package directory. Its missing tests are empty files until the build has succeeded.
    pub package: &'a Path,
    /// The work directory.
    pub work: &'a Path,
    /// The limits.
    pub limits: BuildLimits,
    /// Is called when a step begins and when a test is complete.
    pub progress: &'a (dyn Fn(BuildProgress) + Sync),
}

/// The limits of a build.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BuildLimits {
    /// The size of all built files together.
    pub total_bytes: u64,
    /// The size of one input or answer.
    pub file_bytes: u64,
    /// Overrides [`JudgeEnvironment::build_time_limit`].
    pub run_time: Option<Duration>,
    /// The time for which the build may hold slots, summed over the slots. Waiting does not count.
    pub total_time: Duration,
}

impl Default for BuildLimits {
    fn default() -> Self {
        Self {
            total_bytes: 4 << 30,
            file_bytes: 256 << 20,
            run_time: None,
            total_time: Duration::from_hours(1),
        }
    }
}

/// How far a build is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BuildProgress {
    /// The number of complete tests.
    pub done: usize,
    /// The number of tests in the plan.
    pub total: usize,
    /// The latest step, such as `generating test 7`.
    pub step: String,
}

/// What a complete build found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BuildReport {
    /// A warning for each validator that cannot run here.
    pub warnings: Vec<String>,
    /// The validators that cannot run here.
    pub skipped: Vec<SkippedInputValidator>,
    /// The invalid inputs, if the plan only validates. Otherwise the first one fails the build.
    pub rejected: Vec<BadInput>,
}

/// Why a build did not complete.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BuildFailure {
    /// The problem is at fault, and its author has to change it.
    #[error("{0}")]
    Problem(String),
    /// This machine lacks a language or a library.
    #[error("{0}")]
    Unavailable(String),
    /// A sandbox or the disk failed. Another attempt may succeed.
    #[error("{0}")]
    Internal(String),
}

/// Makes the missing inputs and answers of a package. A second call with the same work directory
/// continues where the first one stopped. Returns a warning for each validator that cannot run.
///
/// # Errors
/// The first failure, which ends all other steps.
pub async fn build_tests(
    env: &JudgeEnvironment,
    request: BuildRequest<'_>,
) -> Result<Vec<String>, BuildFailure> {
    let report = build_tests_with_cache(env, request, &request.work.join(BUILT)).await?;
    match report.rejected.first() {
        Some(bad) => Err(BuildFailure::Problem(bad.reason.clone()).about(&bad.testcase)),
        None => Ok(report.warnings),
    }
}

/// Like [`build_tests`], but keeps finished files in `cache`, which any problems may share. The
/// modification time of a file there is its last use, and any file may be removed between builds.
///
/// # Errors
/// The first failure, which ends all other steps.
pub async fn build_tests_with_cache(
    env: &JudgeEnvironment,
    request: BuildRequest<'_>,
    cache: &Path,
) -> Result<BuildReport, BuildFailure> {
    if request.plan.is_empty() {
        return Ok(BuildReport::default());
    }
    request.plan.check().map_err(BuildFailure::Problem)?;
    let builder = Builder {
        env,
        request,
        files: Arc::new(Files::open(request, cache).await?),
        slots: Slots::new(&env.pools, request.limits.total_time),
        programs: Programs::new(request.plan),
        done: AtomicUsize::new(0),
        skipped: Mutex::default(),
        rejected: Mutex::default(),
    };
    if let Err(failure) = Box::pin(builder.build()).await {
        return Err(builder.with_missing_tools(failure).await);
    }
    let mut rejected = builder.rejected.into_inner();
    rejected.sort_by(|a, b| a.testcase.cmp(&b.testcase));
    let skipped = Vec::from_iter(builder.skipped.into_inner().into_values());
    let warning =
        |it: &SkippedInputValidator| format!("an input validator was skipped: {}", it.reason);
    let warnings = skipped.iter().map(warning).collect();
    Ok(BuildReport {
        warnings,
        skipped,
        rejected,
    })
}

/// One running build.
struct Builder<'a> {
    env: &'a JudgeEnvironment,
    request: BuildRequest<'a>,
    files: Arc<Files>,
    slots: Slots<'a>,
    programs: Programs,
    done: AtomicUsize,
    /// The validators that cannot run here, by index.
    skipped: Mutex<BTreeMap<usize, SkippedInputValidator>>,
    rejected: Mutex<Vec<BadInput>>,
}

impl Builder<'_> {
    async fn build(&self) -> Result<(), BuildFailure> {
        let plan = self.request.plan;
        let pending = self.with_files(Files::pending).await?;
        let done = plan.tests.len() - pending.len();
        self.done.store(done, Ordering::Relaxed);
        if !pending.is_empty() {
            let batches = stream::iter(batches(plan, &pending)).map(Ok);
            let tests = batches.try_for_each_concurrent(TESTS_AT_ONCE, |it| self.build_batch(it));
            futures_util::future::try_join(self.compile_for(&pending), tests).await?;
        }
        self.with_files(Files::install).await
    }

    /// Adds all that this machine lacks to a failure, so that one attempt reveals every need.
    async fn with_missing_tools(&self, mut failure: BuildFailure) -> BuildFailure {
        let tools = super::tools::JuryTools::of(self.env);
        let missing = self.with_files(move |files| {
            let of_plan = tools.missing_for_plan(&files.plan, &files.work);
            Ok(Vec::from_iter(
                &of_plan | &tools.missing_for_package(&files.package),
            ))
        });
        let missing = missing.await.unwrap_or_default().join(", ");
        if let BuildFailure::Problem(why) | BuildFailure::Unavailable(why) = &mut failure
            && !missing.is_empty()
        {
            *why = format!("{why}; not installed: {missing:.2000}");
        }
        failure
    }

    async fn build_batch(&self, batch: Vec<usize>) -> Result<(), BuildFailure> {
        self.generate(&batch).await?;
        let tests = stream::iter(batch).map(Ok);
        let completed = tests.try_for_each_concurrent(TESTS_AT_ONCE, |it| self.complete(it));
        completed.await
    }

    /// Validates an input that exists, and makes its answer.
    async fn complete(&self, index: usize) -> Result<(), BuildFailure> {
        let test = &self.request.plan.tests[index];
        let paths = self.with_files(move |files| files.paths(index)).await?;
        if let Some(marker) = paths.validated
            && !exists(&marker).await?
            && self.validate(test, &paths.input).await?
        {
            blocking(move || Ok(std::fs::write(marker, "")?)).await?;
        }
        if test.answer == AnswerSource::Solution && !exists(&paths.answer).await? {
            self.solve(index, &paths.input, &paths.answer).await?;
        }
        self.done.fetch_add(1, Ordering::Relaxed);
        self.report(format!("built test {}", test.name));
        Ok(())
    }

    fn report(&self, step: String) {
        (self.request.progress)(BuildProgress {
            done: self.done.load(Ordering::Relaxed),
            total: self.request.plan.tests.len(),
            step,
        });
    }

    async fn with_files<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Files) -> Result<T, BuildFailure> + Send + 'static,
    ) -> Result<T, BuildFailure> {
        let files = Arc::clone(&self.files);
        blocking(move || work(&files)).await
    }
}

/// Groups the tests that one run of a generator writes.
fn batches(plan: &BuildPlan, tests: &[usize]) -> Vec<Vec<usize>> {
    let mut batches: Vec<Vec<usize>> = Vec::new();
    let mut shared = HashMap::new();
    for &index in tests {
        let position = match &plan.tests[index].generation {
            Some(it) if !it.files.is_empty() => {
                let run = (&it.pipeline, &it.stdin);
                *shared.entry(run).or_insert(batches.len())
            }
            _ => batches.len(),
        };
        match batches.get_mut(position) {
            Some(batch) => batch.push(index),
            None => batches.push(vec![index]),
        }
    }
    batches
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BuildFailure> + Send + 'static,
) -> Result<T, BuildFailure> {
    let joined = supervision::blocking(work).await;
    joined.map_err(|error| BuildFailure::Internal(error.to_string()))?
}

async fn exists(path: &Path) -> Result<bool, BuildFailure> {
    let path = path.to_owned();
    blocking(move || Ok(path.exists())).await
}

async fn open(path: &Path) -> Result<File, BuildFailure> {
    let path = path.to_owned();
    blocking(move || Ok(File::open(path)?)).await
}

impl BuildFailure {
    /// Puts `subject` before the message.
    fn about(mut self, subject: &str) -> Self {
        let (Self::Problem(text) | Self::Unavailable(text) | Self::Internal(text)) = &mut self;
        *text = format!("{subject}: {text}");
        self
    }
}

impl From<std::io::Error> for BuildFailure {
    fn from(error: std::io::Error) -> Self {
        Self::Internal(format!("failed to access the files of the tests: {error}"))
    }
}

impl From<BackendError> for BuildFailure {
    fn from(error: BackendError) -> Self {
        match error {
            BackendError::Refused(_) | BackendError::NotExecutable { .. } => {
                Self::Problem(format_error_chain(&error))
            }
            _ => AttemptError::Backend(error).into(),
        }
    }
}

impl From<AttemptError> for BuildFailure {
    fn from(error: AttemptError) -> Self {
        Self::Internal(error.to_string())
    }
}

impl From<JudgingFailure> for BuildFailure {
    fn from(failure: JudgingFailure) -> Self {
        match failure {
            JudgingFailure::Attempt(error) => error.into(),
            JudgingFailure::Permanent(reason) => Self::Problem(reason),
        }
    }
}

impl From<NoToolchain> for BuildFailure {
    fn from(none: NoToolchain) -> Self {
        match none {
            NoToolchain::Untried { .. } => Self::Internal(none.to_string()),
            _ => Self::Unavailable(none.to_string()),
        }
    }
}
