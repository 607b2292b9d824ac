//! Checks that a package is usable before it is served. Its own programs must compile, its
//! validators must pass a trial, and it needs a time limit or a submission to measure one from.

use std::sync::Arc;

use judging::packages::report::WaivedImportFindings;
use judging::packages::{ProblemPackage, TimeLimit};
use serde::{Deserialize, Serialize};

use super::checker_trial::{self, Finding};
use super::communication;
use super::dialogue_trial::{self, Outcome};
use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::solution_trial::SolutionResult;
use super::tools::JuryTools;
use super::{conversion_trial, jury, measure};
use crate::pool::{PoolHandle, SlotLease, Urgency};
use crate::problems::ProblemLibrary;

/// The directories whose programs a trial runs. A waiver names the first that a package has.
const TRIED_DIRS: [&str; 5] = [
    "output_validators",
    "output_validator",
    "graders",
    "static_validator",
    "submissions",
];
const TIME_LIMIT_ADVICE: &str = "set limits.time_limit in problem.yaml";

/// Why a package cannot be used for judging.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unjudgeable {
    /// A stable code for clients.
    pub code: &'static str,
    /// What is wrong, for the package's author.
    pub message: String,
}

/// What a machine is asked to try.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TrialTask {
    /// Compiles the package's programs, tries its validators and, if it has no time limit, judges
    /// an accepted submission.
    Programs,
    /// Some of the jury's solutions.
    Solutions {
        /// Their paths below `submissions/`.
        names: Vec<String>,
        /// The indexes of the testcases to run.
        testcases: Vec<usize>,
    },
}

/// The result of a trial on one machine, with a message for the author.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TrialResult {
    /// The package can be used for judging. There may be a warning.
    Passed(Option<String>),
    /// The results of [`TrialTask::Solutions`], for the solutions that could run.
    Judged(Vec<SolutionResult>),
    /// The checker cannot tell a right output from a wrong one.
    FailedChecker(String),
    /// A program of the package does not compile.
    BrokenProgram(String),
    /// No accepted submission could be measured.
    NoTimeLimit(String),
    /// The machine lacks a language, testlib or a suitable pool.
    Unable(String),
    /// The machine failed, so another attempt may succeed.
    Interrupted(String),
}

impl TrialResult {
    /// Takes this result as the last word on `package`. Returns a warning if the package or the
    /// `requested` waiver accepts a finding.
    ///
    /// # Errors
    /// The reason to refuse the package.
    pub fn conclude(
        self,
        package: &ProblemPackage,
        requested: Option<&WaivedImportFindings>,
    ) -> Result<Option<String>, Unjudgeable> {
        let named = |text: String| format!("{}: {text}", package.id);
        let (code, finding) = match self {
            Self::Passed(warning) => return Ok(warning.map(named)),
            Self::Judged(_) => return Ok(None),
            Self::BrokenProgram(why) => return Err(unjudgeable(package, "package_program", &why)),
            Self::NoTimeLimit(why) => {
                return Err(unjudgeable(package, "package_no_time_limit", &why));
            }
            Self::FailedChecker(finding) => ("package_rule", finding),
            Self::Unable(why) | Self::Interrupted(why) => (
                "package_unsupported",
                format!("its programs were not tried: {why}"),
            ),
        };
        let has = |name: &&str| package.root.join(name).is_dir();
        let path = TRIED_DIRS.into_iter().find(has).unwrap_or(TRIED_DIRS[0]);
        let mut waivers = requested.into_iter().chain([&package.exceptions.waiver]);
        if waivers.any(|it| it.covers(package.id.as_str(), path)) {
            return Ok(Some(named(finding)));
        }
        let why = format!(
            "{finding}; correct that, or accept it with --waive {path} (waive in the query, \
            in JSON or in gavel.yaml)"
        );
        Err(unjudgeable(package, code, &why))
    }

    /// Returns its message, for example to shorten it.
    pub fn message_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::Passed(warning) => warning.as_mut(),
            Self::Judged(_) => None,
            Self::FailedChecker(text)
            | Self::BrokenProgram(text)
            | Self::NoTimeLimit(text)
            | Self::Unable(text)
            | Self::Interrupted(text) => Some(text),
        }
    }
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

/// Whether [`TrialTask::Programs`] needs a sandbox for this package.
#[must_use]
pub fn needs_preflight(library: &ProblemLibrary, package: &ProblemPackage) -> bool {
    needs_limit(library, package) || jury::sources(package).next().is_some()
}

fn needs_limit(library: &ProblemLibrary, package: &ProblemPackage) -> bool {
    matches!(package.time_limit, TimeLimit::Infer(_))
        && !package.kind.submit_answer
        && library.time_limits(package).is_none()
}

/// Does a part of a trial on this machine, on a slot that it leases with this urgency.
pub async fn run_task(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    task: &TrialTask,
    urgency: Urgency,
) -> TrialResult {
    if *task == TrialTask::Programs && !needs_preflight(&env.library, package) {
        return TrialResult::Passed(None);
    }
    let pool = suitable_pool(env, package).await;
    let Ok(lease) = pool.lease(urgency).await else {
        return TrialResult::Interrupted(AttemptError::Closed.to_string());
    };
    let tried = match task {
        TrialTask::Programs => Box::pin(try_programs(env, package, &lease)).await,
        TrialTask::Solutions { names, testcases } => {
            let judged = conversion_trial::judge_solutions(env, package, names, testcases, &lease);
            judged.await.map_err(JudgingFailure::from)
        }
    };
    tried.unwrap_or_else(|failure| match failure {
        JudgingFailure::Attempt(error) => TrialResult::Interrupted(error.to_string()),
        JudgingFailure::Permanent(why) => TrialResult::BrokenProgram(why),
    })
}

/// Returns the first pool that can run the package's programs, or else the first of all.
async fn suitable_pool<'a>(env: &'a JudgeEnvironment, package: &ProblemPackage) -> &'a PoolHandle {
    let languages = jury::language_ids(&env.pools, package).await;
    let suits = |pool: &&PoolHandle| {
        let has = |id: &&str| pool.language_works_or_is_being_tested(id);
        languages.iter().all(has) && communication::obstacle(package, pool).is_none()
    };
    let found = env.pools.all().iter().find(suits);
    found.unwrap_or(env.pools.internal_work_pool())
}

async fn try_programs(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    lease: &SlotLease,
) -> Result<TrialResult, JudgingFailure> {
    for source in Vec::from_iter(jury::sources(package)) {
        match jury::program(env, package, "its program", source, lease).await {
            Ok(_) => {}
            Err(JudgingFailure::Permanent(why))
                if jury::may_work_elsewhere(env, package, source, lease.pool()).await =>
            {
                return Ok(TrialResult::Unable(why));
            }
            Err(failure) => return Err(failure),
        }
    }
    if let Some(why) = communication::obstacle(package, lease.pool()) {
        return Ok(TrialResult::Unable(why));
    }
    let finding = checker_trial::run(env, package, lease).await?;
    let outcome = match &finding {
        None if package.needs_solutions_for_trial() => {
            dialogue_trial::run(env, package, lease).await?
        }
        Some(Finding::RefusesPlaceholder(_)) => {
            dialogue_trial::try_accepted(env, package, lease).await?
        }
        _ => Outcome::Untried(None),
    };
    if let Outcome::Failed(text) = outcome {
        return Ok(match missing_modules(env, package).await {
            Some(missing) => lacks_modules(&missing),
            None => TrialResult::FailedChecker(text),
        });
    }
    let doubts_answer = matches!(finding, Some(Finding::RefusesAnswer(_)));
    let needs_limit = needs_limit(&env.library, package);
    let mut why_none_passes = None;
    if needs_limit || doubts_answer {
        why_none_passes = measure::why_unmeasurable(env, package, lease).await?;
    }
    if doubts_answer
        && why_none_passes.is_some()
        && let Some(missing) = missing_modules(env, package).await
    {
        return Ok(lacks_modules(&missing));
    }
    Ok(match (finding, why_none_passes) {
        (Some(Finding::AcceptsWrongOutput(text)), _)
        | (Some(Finding::RefusesAnswer(text)), Some(_)) => TrialResult::FailedChecker(text),
        (_, Some(reasons)) => TrialResult::NoTimeLimit(format!(
            "there is no time limit, and no accepted submission could be measured ({reasons}); \
             {TIME_LIMIT_ADVICE}"
        )),
        (Some(Finding::FailsForWrongOutput(text)), None) => TrialResult::Passed(Some(text)),
        // The checker accepts a solution, so its answer files are just no outputs.
        (Some(Finding::RefusesAnswer(_)), None) => TrialResult::Passed(None),
        (finding, None) => TrialResult::Passed(match (outcome, finding) {
            (Outcome::Untried(Some(why)), _) => Some(format!(
                "the validators were not tried with an accepted solution: {why}"
            )),
            (Outcome::Untried(None), Some(Finding::RefusesPlaceholder(text))) => Some(text),
            _ => None,
        }),
    })
}

fn lacks_modules(missing: &str) -> TrialResult {
    TrialResult::Unable(format!(
        "the checker needs what is not installed: {missing}"
    ))
}

/// Lists the modules that the checker imports, and that only another machine may have.
async fn missing_modules(env: &JudgeEnvironment, package: &Arc<ProblemPackage>) -> Option<String> {
    let tools = JuryTools::of(env);
    let package = Arc::clone(package);
    let missing = supervision::blocking(move || tools.missing_for_judging(&package));
    let missing = Vec::from_iter(missing.await.ok()?);
    (!missing.is_empty()).then(|| missing.join(", "))
}

fn unjudgeable(package: &ProblemPackage, code: &'static str, why: &str) -> Unjudgeable {
    Unjudgeable {
        code,
        message: format!("{}: {why}", package.id),
    }
}
