//! Judges the jury's own solutions on some testcases, for a trial.
//!
//! **Invariant**: the work is bounded by counts and by CPU time, so the load of a host does not
//! change a result.

use std::sync::Arc;
use std::time::Duration;

use judging::packages::{JurySubmission, ProblemPackage};
use judging::verdicts::Verdict;
use sandboxes::excerpt::text_excerpt;
use serde::{Deserialize, Serialize};

use super::compile::jury_submission;
use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::measure::{self, JuryJudgement, PROVISIONAL_TIME_LIMIT};
use super::report::Ending;
use crate::pool::SlotLease;

/// A trial starts no further work once its runs have had this much CPU time.
pub(super) const CPU_BUDGET: Duration = Duration::from_secs(5);
/// The time limit is multiplied by this, because a trial does not test the speed of a solution.
const TIME_LIMIT_FACTOR: u32 = 4;
/// The time limit for a problem whose own is not measured yet.
const DEFAULT_TIME_LIMIT: Duration = Duration::from_secs(20);
/// How much of a judge message a result quotes.
const MAX_DETAIL_BYTES: usize = 500;

/// How a solution has done on the testcases of a trial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SolutionResult {
    /// Its path below `submissions/`.
    pub name: String,
    /// The verdict of the first run that was not accepted, or else AC.
    pub verdict: Verdict,
    /// The number of accepted runs that have earned only a part of their points.
    pub partial_runs: usize,
    /// Its worst result, such as `WA on secret/1`.
    pub summary: String,
    /// The CPU time of its runs.
    pub cpu: Duration,
}

/// Judges a solution on the testcases with these indexes, until one is rejected. The inner error
/// says why it cannot run on this machine.
pub(super) async fn judge(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    solution: &JurySubmission,
    testcases: &[usize],
    lease: &SlotLease,
) -> Result<Result<SolutionResult, String>, AttemptError> {
    match Box::pin(result_of(env, package, solution, testcases, lease)).await {
        Ok(result) => Ok(Ok(result)),
        Err(JudgingFailure::Attempt(error)) => Err(error),
        Err(JudgingFailure::Permanent(why)) => {
            let why = text_excerpt(&why, MAX_DETAIL_BYTES);
            Ok(Err(format!("{}: {why}", solution.name)))
        }
    }
}

async fn result_of(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    solution: &JurySubmission,
    testcases: &[usize],
    lease: &SlotLease,
) -> Result<SolutionResult, JudgingFailure> {
    let (toolchain, sources) = jury_submission(env, package, solution, lease).await?;
    let job = measure::job(env, package, toolchain.language().id.clone(), sources);
    let judgement = JuryJudgement {
        job: &job,
        time_limit: time_limit(env, package),
        testcases: Some(testcases),
    };
    let (_, ending) = judgement.run(env, package, lease).await?;
    let (runs, fault) = match ending {
        Ending::Graded { runs, .. } | Ending::Ran(runs) => (runs, None),
        Ending::Fault { runs, reason } => (runs, Some(reason)),
        Ending::CompileError => {
            return Err(JudgingFailure::Permanent("it does not compile".to_owned()));
        }
        Ending::HostTooSmall { reason, .. } | Ending::JudgeError(reason) => {
            return Err(JudgingFailure::Permanent(reason));
        }
    };
    let rejected = runs.iter().find(|run| run.verdict != Verdict::Ac);
    let partial = Vec::from_iter(runs.iter().filter(|run| run.details.is_partial));
    let (verdict, summary) = match (fault, rejected, partial.first()) {
        (Some(reason), ..) => (Verdict::Je, format!("JE ({reason})")),
        (None, Some(run), _) => (run.verdict, format!("{} on {}", run.verdict, run.testcase)),
        (None, None, Some(run)) => (Verdict::Ac, format!("fewer points on {}", run.testcase)),
        (None, None, None) => (Verdict::Ac, Verdict::Ac.to_string()),
    };
    Ok(SolutionResult {
        name: solution.name.clone(),
        verdict,
        partial_runs: partial.len(),
        summary: text_excerpt(&summary, MAX_DETAIL_BYTES),
        cpu: runs.iter().map(|run| run.evidence.cpu).sum(),
    })
}

fn time_limit(env: &JudgeEnvironment, package: &ProblemPackage) -> Duration {
    let Some(limit) = env.library.time_limit(package) else {
        return DEFAULT_TIME_LIMIT;
    };
    let generous = limit.saturating_mul(TIME_LIMIT_FACTOR);
    generous.min(PROVISIONAL_TIME_LIMIT).max(limit)
}
