//! Lets judgehosts build the tests of a problem that a gateway imports, and try the programs of an
//! upload.
//!
//! Tests are too large for messages. The gateway announces that a build is waiting. A judgehost
//! claims it over HTTP, downloads its files, reports progress, and uploads the tests.
//!
//! **Invariant**: the tests of a problem come from one attempt on one machine.

mod queue;
mod trials;
mod worker;

use std::path::Path;
use std::time::Duration;

use actors::judge::JudgeEnvironment;
use actors::judge::building::{self, BuildFailure, BuildLimits, BuildProgress, BuildRequest};
use formats::WORK_DIR;
use formats::plan::{AnswerSource, BuildPlan};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use uuid::Uuid;

pub use self::queue::{BuildQueue, unpack_tests};
pub use self::trials::{TrialClaim, UploadCheckQueue};
pub use self::worker::BuildWorker;

/// The name of an unfinished package in the directory of a job or an attempt.
pub const PACKAGE_DIR: &str = "package";

/// What to build.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BuildSpec {
    /// The programs to run.
    pub plan: BuildPlan,
    /// The maximum total size of the files that are built.
    pub max_bytes: u64,
}

/// A build that a judgehost has claimed.
#[derive(Debug, Serialize, Deserialize)]
pub struct BuildClaim {
    /// Identifies this attempt in later requests.
    pub token: Uuid,
    /// What to build.
    pub spec: BuildSpec,
}

/// How far a build has come.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The number of complete tests.
    pub done: usize,
    /// The number of tests to build.
    pub total: usize,
    /// Describes the latest step.
    pub step: String,
}

/// Receives the progress of a build. It is `None` while no machine works on it.
pub type ProgressSender = watch::Sender<Option<Progress>>;

/// Why an attempt produced no tests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum AttemptFailure {
    /// The problem is at fault.
    Problem(String),
    /// The machine lacks a language.
    Unavailable(String),
    /// The machine failed, so another attempt may succeed.
    Internal(String),
}

/// What a judgehost tells the gateway about its attempt.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum AttemptReport {
    /// It is still working.
    Working(Progress),
    /// It has given up.
    Failed(AttemptFailure),
}

/// The file in the work directory that has the warnings of a build.
const WARNINGS: &str = "build-warnings.json";
/// How often a judgehost looks for builds, and reports on its own.
const INTERVAL: Duration = Duration::from_millis(500);
/// An attempt ends if no report gets through for this long.
const REPORT_TIMEOUT: Duration = Duration::from_secs(20);

/// Builds the tests of the package `files` in this machine's sandboxes. It continues an earlier
/// attempt in that directory.
///
/// # Errors
/// [`AttemptFailure`].
pub async fn build_locally(
    env: &JudgeEnvironment,
    spec: &BuildSpec,
    files: &Path,
    progress: &ProgressSender,
) -> Result<(), AttemptFailure> {
    let mut limits = BuildLimits::default();
    limits.total_bytes = limits.total_bytes.min(spec.max_bytes);
    let report = |BuildProgress { done, total, step }| {
        progress.send_replace(Some(Progress { done, total, step }));
    };
    let request = BuildRequest {
        plan: &spec.plan,
        package: files,
        work: &files.join(WORK_DIR),
        limits,
        progress: &report,
    };
    let built = building::build_tests(env, request).await;
    let warnings = built.map_err(|failure| match failure {
        BuildFailure::Problem(why) => AttemptFailure::Problem(why),
        BuildFailure::Unavailable(why) => AttemptFailure::Unavailable(why),
        BuildFailure::Internal(why) => AttemptFailure::Internal(why),
    })?;
    let written = async {
        tokio::fs::create_dir_all(files.join(WORK_DIR)).await?;
        tokio::fs::write(
            files.join(WORK_DIR).join(WARNINGS),
            serde_json::to_vec(&warnings)?,
        )
        .await
    };
    written
        .await
        .map_err(|error| AttemptFailure::Internal(error.to_string()))
}

/// Returns the warnings of the build that has completed a package. Blocks.
///
/// # Errors
/// If they cannot be read.
pub fn read_build_warnings(package: &Path) -> std::io::Result<Vec<String>> {
    Ok(serde_json::from_slice(&std::fs::read(
        package.join(WORK_DIR).join(WARNINGS),
    )?)?)
}

/// Moves the files that `plan` builds, and the warnings, between package directories. Blocks.
///
/// # Errors
/// If a file is missing or cannot be moved.
pub fn move_tests(plan: &BuildPlan, from: &Path, to: &Path) -> std::io::Result<()> {
    let mut names = vec![format!("{WORK_DIR}/{WARNINGS}")];
    for test in &plan.tests {
        let input = test.generation.is_some().then_some("in");
        let answer = (test.answer != AnswerSource::Present).then_some("ans");
        for extension in input.into_iter().chain(answer) {
            names.push(format!("{}.{extension}", test.stem));
        }
    }
    for name in names {
        let target = to.join(&name);
        std::fs::create_dir_all(target.parent().unwrap_or(to))?;
        std::fs::rename(from.join(name), target)?;
    }
    Ok(())
}
