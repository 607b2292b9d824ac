//! Judges one job, from the choice of a slot to the report.

use std::cell::RefCell;
use std::sync::Arc;

use judging::events::Event;
use judging::judgements::VerdictReport;
use judging::packages::ProblemPackage;

use super::ahead;
use super::attempt::Attempt;
use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::measure;
use super::placing::{self, Seat};
use super::progress::{Progress, during};
use super::report::{Ending, Reporter, testcase_count};
use crate::job_source::Job;
use crate::pool::SlotLease;
use crate::problems::TrialState;

/// Judges `job`, on the slot of `lease` if it is in the right pool. The slot is released before
/// this resolves.
///
/// # Errors
/// [`AttemptError`] if there is no verdict but another attempt may succeed.
pub(super) async fn conduct(
    env: &JudgeEnvironment,
    job: &Job,
    lease: Option<SlotLease>,
    seat: &Seat,
    progress: &RefCell<Progress>,
) -> Result<VerdictReport, AttemptError> {
    let mut reporter = Reporter::new(env, job);
    let judging = place_and_judge(env, job, lease, seat, progress, &mut reporter);
    match during(progress, judging).await {
        Ok(ending) => {
            if matches!(ending, Ending::HostTooSmall { .. }) {
                env.jobs.lacked_memory(job.judgement);
            }
            Ok(reporter.report(ending))
        }
        Err(JudgingFailure::Permanent(reason)) => Ok(reporter.report(Ending::JudgeError(reason))),
        Err(JudgingFailure::Attempt(error)) => Err(error),
    }
}

async fn place_and_judge(
    env: &JudgeEnvironment,
    job: &Job,
    lease: Option<SlotLease>,
    seat: &Seat,
    progress: &RefCell<Progress>,
    reporter: &mut Reporter<'_>,
) -> Result<Ending, JudgingFailure> {
    let submission = &job.submission;
    if submission.is_standalone_run() {
        return Box::pin(super::standalone::judge(
            env, job, lease, seat, progress, reporter,
        ))
        .await;
    }
    let package = package_of(env, job).await?;
    reporter.package(&package);
    if let Some(missing) = package.unsupported_features().first() {
        return Err(JudgingFailure::Permanent(missing.to_string()));
    }
    progress.borrow_mut().add(Event::JudgingStarted {
        judgement: job.judgement,
        judgehost: env.judgehost.clone(),
        attempt: job.attempt,
        testcase_count: testcase_count(job, &package),
    });
    let placed = placing::place(env, job, Some(&package), lease, seat).await?;
    reporter.fallback(placed.fallback);
    let attempt = Attempt {
        env,
        job,
        package: &package,
        lease: &placed.lease,
        options: env.options.for_submission(submission.id),
        testcases: None,
        progress,
    };
    let time_limit = async |language: &str| match attempt.options.time_limit {
        Some(limit) => Ok(limit),
        None => {
            // Boxed because measuring is rare and its future is as large as that of judging.
            let limits = Box::pin(measure::time_limits(env, &package, &placed.lease)).await?;
            Ok(limits.for_language(language))
        }
    };
    tokio::select! {
        biased;
        ended = attempt.judge(reporter, time_limit) => ended,
        never = ahead::make(env, &package, &placed.lease) => never,
    }
}

/// Returns the version of the problem with which a job is judged.
async fn package_of(
    env: &JudgeEnvironment,
    job: &Job,
) -> Result<Arc<ProblemPackage>, JudgingFailure> {
    let problem = &job.submission.problem;
    if let Some(package) = &job.package {
        return Ok(Arc::clone(package));
    }
    if let TrialState::Failed(why) = env.library.trial_state(&job.submission) {
        return Err(JudgingFailure::Permanent(why));
    }
    let gone = || JudgingFailure::Permanent(format!("problem {problem} no longer exists"));
    let hash = env.library.version_for(&job.submission).ok_or_else(gone)?;
    if let Some(current) = env.library.get(problem).filter(|it| it.hash == hash) {
        return Ok(current);
    }
    let library = env.library.clone();
    let id = problem.clone();
    let why = match supervision::blocking(move || library.version(&id, hash)).await {
        Ok(Ok(Some(package))) => return Ok(package),
        Ok(Ok(None)) => "no longer exists".to_owned(),
        Ok(Err(error)) => format!("cannot be loaded: {error}"),
        Err(error) => format!("cannot be loaded: {error}"),
    };
    Err(JudgingFailure::Permanent(format!(
        "version {hash} of problem {problem} {why}"
    )))
}
