//! Checks that a package is usable before it is served. Its own programs must compile, and it needs
//! a time limit or a submission from which to measure one.

use std::sync::Arc;

use judging::packages::{ProblemPackage, TimeLimit};

use super::communication;
use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::{checker_trial, jury, measure};
use crate::pool::Urgency;
use crate::problems::ProblemLibrary;

const TIME_LIMIT_ADVICE: &str = "set limits.time_limit in problem.yaml";

/// Why every submission to a package would end as a judge error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unjudgeable {
    /// A stable code for clients.
    pub code: &'static str,
    /// What is wrong, for the package's author.
    pub message: String,
}

/// Runs the checks that need no sandbox.
///
/// # Errors
/// The reason if no machine could judge with the package.
pub fn check_without_sandbox(package: &ProblemPackage) -> Result<(), Unjudgeable> {
    if let Some(rule) = package.validator_mismatch_reason() {
        return Err(unjudgeable(package, "package_rule", rule));
    }
    if package.lacks_time_limit() {
        let why = format!(
            "there is no time limit, and no accepted submission to measure one from; \
             {TIME_LIMIT_ADVICE}"
        );
        return Err(unjudgeable(package, "package_no_time_limit", &why));
    }
    Ok(())
}

/// Whether [`run_preflight`] needs a sandbox for this package.
#[must_use]
pub fn needs_preflight(library: &ProblemLibrary, package: &ProblemPackage) -> bool {
    needs_limit(library, package) || jury::sources(package).next().is_some()
}

fn needs_limit(library: &ProblemLibrary, package: &ProblemPackage) -> bool {
    matches!(package.time_limit, TimeLimit::Infer(_))
        && !package.kind.submit_answer
        && library.time_limits(package).is_none()
}

/// Compiles the package's programs and, if it has no time limit, judges an accepted submission.
/// Leases a slot when no submission needs one. Returns a warning if this machine cannot complete
/// the check, or if the checker fails its trial.
///
/// # Errors
/// The reason if the package cannot be used for judging.
pub async fn run_preflight(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
) -> Result<Option<String>, Unjudgeable> {
    if !needs_preflight(&env.library, package) {
        return Ok(None);
    }
    let not_checked =
        |error: AttemptError| Ok(Some(format!("its programs were not checked: {error}")));
    let Ok(lease) = env
        .pools
        .internal_work_pool()
        .lease(Urgency::Background)
        .await
    else {
        return not_checked(AttemptError::Closed);
    };
    for source in jury::sources(package) {
        match jury::program(env, package, "its program", source, &lease).await {
            Ok(_) => {}
            Err(JudgingFailure::Attempt(error)) => return not_checked(error),
            Err(JudgingFailure::Permanent(why))
                if jury::may_work_elsewhere(env, package, source).await =>
            {
                return Ok(Some(format!(
                    "this machine cannot judge with it yet: {why}"
                )));
            }
            Err(JudgingFailure::Permanent(why)) => {
                return Err(unjudgeable(package, "package_program", &why));
            }
        }
    }
    if let Some(why) = communication::obstacle(package, lease.pool()) {
        let pool = lease.pool().kind().name();
        return Ok(Some(format!(
            "the {pool} pool of this machine cannot judge it: {why}"
        )));
    }
    if needs_limit(&env.library, package) {
        match measure::why_unmeasurable(env, package, &lease).await {
            Ok(None) => {}
            Err(error) => return not_checked(error),
            Ok(Some(reasons)) => {
                let why = format!(
                    "there is no time limit, and no accepted submission could be measured \
                     ({reasons}); {TIME_LIMIT_ADVICE}"
                );
                return Err(unjudgeable(package, "package_no_time_limit", &why));
            }
        }
    }
    match Box::pin(checker_trial::warning(env, package, &lease)).await {
        Ok(warning) => Ok(warning),
        Err(JudgingFailure::Attempt(error)) => not_checked(error),
        Err(JudgingFailure::Permanent(why)) => Err(unjudgeable(package, "package_program", &why)),
    }
}

fn unjudgeable(package: &ProblemPackage, code: &'static str, why: &str) -> Unjudgeable {
    Unjudgeable {
        code,
        message: format!("{}: {why}", package.id),
    }
}
