//! Checks an uploaded package before it is served, so that errors reach its author immediately and
//! never reach contestants.

use std::sync::Arc;

use actors::judge::JudgeEnvironment;
use actors::judge::preflight::{self, Unjudgeable};
use cluster::transfer::builds::{UPLOAD_CHECK_TIMEOUT, UploadTrialReport};
use judging::packages::ProblemPackage;

use crate::Service;

/// Checks `package`, and returns a warning if the check was incomplete or the checker is doubtful.
/// Its programs run in `environment`, or on a judgehost if there is none.
///
/// # Errors
/// Fails if every submission to the package would end in a judge error.
pub async fn check_package_is_judgeable(
    service: &Service,
    environment: Option<&JudgeEnvironment>,
    package: &Arc<ProblemPackage>,
) -> Result<Option<String>, Unjudgeable> {
    preflight::check_without_sandbox(package)?;
    let tried = tokio::time::timeout(UPLOAD_CHECK_TIMEOUT, async {
        match environment {
            Some(environment) => preflight::run_preflight(environment, package).await,
            None => try_on_judgehost(service, package).await,
        }
    });
    let warning = tried.await.unwrap_or_else(|_| {
        let seconds = UPLOAD_CHECK_TIMEOUT.as_secs();
        Ok(Some(format!(
            "its programs could not be tried within {seconds} s; verify the problem"
        )))
    })?;
    Ok(warning.map(|warning| format!("{}: {warning}", package.id)))
}

async fn try_on_judgehost(
    service: &Service,
    package: &Arc<ProblemPackage>,
) -> Result<Option<String>, Unjudgeable> {
    if !preflight::needs_preflight(&service.problems.library, package) {
        return Ok(None);
    }
    let refused = |code, message| Err(Unjudgeable { code, message });
    match service
        .build_queue()
        .trials
        .check_on_judgehosts(package)
        .await
    {
        Some(UploadTrialReport::Passed) => Ok(None),
        Some(UploadTrialReport::Incomplete(warning)) => Ok(Some(warning)),
        Some(UploadTrialReport::BrokenProgram(message)) => refused("package_program", message),
        Some(UploadTrialReport::NoTimeLimit(message)) => refused("package_no_time_limit", message),
        None => Ok(Some(
            "its programs were not checked: no judgehost can try them now; verify the problem"
                .to_owned(),
        )),
    }
}
