//! Gives a package that has passed the gate the trial of an upload, on this machine.

use std::path::Path;
use std::sync::Arc;

use actors::judge::JudgeEnvironment;
use actors::judge::conversion_trial::{self, Choice};
use actors::judge::package_trial::{Answer, PackageTrial};
use actors::judge::preflight::{self, TrialResult, TrialTask, Unjudgeable};
use actors::pool::Urgency;
use judging::packages::report::WaivedImportFindings;
use judging::packages::{Passed, ProblemPackage};

use super::plain::OpenError;

/// The directory in the scratch directory for a package with its original test data.
const ORIGINAL_DIR: &str = "original";

impl From<Unjudgeable> for OpenError {
    fn from(Unjudgeable { code, message }: Unjudgeable) -> Self {
        Self { code, message }
    }
}

/// Tries a package, and gives it its original test data back if a server would. Returns warnings.
/// What this machine cannot try is a warning, because the server may be able to.
pub(super) async fn run(
    env: &JudgeEnvironment,
    passed: &mut Passed,
    waiver: &WaivedImportFindings,
    scratch: &Path,
) -> Result<Vec<String>, OpenError> {
    let package = Arc::new(passed.package.clone());
    let trial = PackageTrial {
        waiver: Some(waiver),
        may_wait: true,
        original_root: &scratch.join(ORIGINAL_DIR).join(package.id.as_str()),
    };
    let run = async |package: &Arc<ProblemPackage>, task: &TrialTask| {
        match preflight::run_task(env, package, task, Urgency::Foreground).await {
            // Only a folder without settings gets this far, and it has the default time limit.
            TrialResult::NoTimeLimit(_) if package.lacks_time_limit() => TrialResult::Passed(None),
            result => result,
        }
    };
    let (answer, original) = trial.run(&package, run).await?;
    if let Some(original) = original {
        keep_original(passed, original);
    }
    match answer {
        Answer::Passed(warnings) => Ok(warnings),
        Answer::Refused(refusal) => Err(refusal.into()),
        Answer::Unfinished(why) => Ok(vec![not_tried(&package, &why)]),
    }
}

/// Like [`run`], but only chooses the test data. Returns a warning.
pub(super) async fn choose_test_data(
    env: &JudgeEnvironment,
    passed: &mut Passed,
    scratch: &Path,
) -> Result<Option<String>, OpenError> {
    if passed.origin.normalised.is_empty() {
        return Ok(None);
    }
    let package = Arc::new(passed.package.clone());
    let root = scratch.join(ORIGINAL_DIR).join(package.id.as_str());
    let run = async |package: &Arc<ProblemPackage>, task: &TrialTask| {
        preflight::run_task(env, package, task, Urgency::Foreground).await
    };
    let choice = conversion_trial::choose(&package, &root, run).await?;
    Ok(match choice {
        Choice::Converted { warning } => warning,
        Choice::Unfinished(why) => Some(not_tried(&package, &why)),
        Choice::Original { package, warning } => {
            keep_original(passed, package);
            Some(warning)
        }
    })
}

/// Returns the warning about a trial that this machine cannot run.
pub(super) fn not_tried(package: &ProblemPackage, why: &str) -> String {
    format!("{}: its programs were not tried: {why}", package.id)
}

fn keep_original(passed: &mut Passed, original: Arc<ProblemPackage>) {
    passed.package = Arc::unwrap_or_clone(original);
    passed.origin.normalised.clear();
}
