//! Judges one job, from the choice of a slot to the report.

use std::cell::RefCell;

use judging::events::Event;
use judging::judgements::VerdictReport;

use super::ahead;
use super::attempt::Attempt;
use super::environment::Environment;
use super::errors::{AttemptError, JudgingFailure};
use super::measure;
use super::placing::{self, Seat};
use super::progress::{Progress, during};
use super::report::{Ending, Reporter};
use crate::job_source::Job;
use crate::pool::SlotLease;

/// Judges `job`, on the slot of `lease` if it is in the right pool. The slot is released before
/// this resolves.
///
/// # Errors
/// [`AttemptError`] if there is no verdict but another attempt may succeed.
pub(super) async fn conduct(
    env: &Environment,
    job: &Job,
    lease: Option<SlotLease>,
    seat: &Seat,
    progress: &RefCell<Progress>,
) -> Result<VerdictReport, AttemptError> {
    let mut reporter = Reporter::new(env, job);
    let judging = place_and_judge(env, job, lease, seat, progress, &mut reporter);
    match during(progress, judging).await {
        Ok(ending) => Ok(reporter.report(ending)),
        Err(JudgingFailure::Permanent(reason)) => Ok(reporter.report(Ending::JudgeError(reason))),
        Err(JudgingFailure::Attempt(error)) => Err(error),
    }
}

async fn place_and_judge(
    env: &Environment,
    job: &Job,
    lease: Option<SlotLease>,
    seat: &Seat,
    progress: &RefCell<Progress>,
    reporter: &mut Reporter<'_>,
) -> Result<Ending, JudgingFailure> {
    let submission = &job.submission;
    if submission.is_snippet() {
        return Box::pin(super::snippet::judge(
            env, job, lease, seat, progress, reporter,
        ))
        .await;
    }
    let package = job.package_in(&env.library);
    let gone =
        || JudgingFailure::Permanent(format!("problem {} no longer exists", submission.problem));
    let package = package.ok_or_else(gone)?;
    reporter.package(&package);
    if let Some(missing) = package.unsupported().first() {
        return Err(JudgingFailure::Permanent(missing.to_string()));
    }
    progress.borrow_mut().add(Event::JudgingStarted {
        judgement: job.judgement,
        judgehost: env.judgehost.clone(),
        attempt: job.attempt,
        testcase_count: u32::try_from(package.testcases.len()).unwrap_or(u32::MAX),
    });
    let placed = placing::place(env, job, Some(&package), lease, seat).await?;
    reporter.fallback(placed.fallback);
    let attempt = Attempt {
        env,
        job,
        package: &package,
        lease: &placed.lease,
        options: env.options.of(submission.id),
        progress,
    };
    let time_limit = async |language: &str| match attempt.options.time_limit {
        Some(limit) => Ok(limit),
        None => {
            // Boxed because measuring is rare and its future is as large as that of judging.
            let limits = Box::pin(measure::time_limits(env, &package, &placed.lease)).await?;
            Ok(limits.of(language))
        }
    };
    tokio::select! {
        biased;
        ended = attempt.judge(reporter, time_limit) => ended,
        never = ahead::make(env, &package, &placed.lease) => never,
    }
}
