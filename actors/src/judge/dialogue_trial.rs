//! Tries the validators of an interactive, multi-pass, communication or file-output problem with
//! the package's own solutions, because they need what a running program does.

use std::sync::Arc;
use std::time::Duration;

use judging::packages::ProblemPackage;
use judging::verdicts::Verdict;

use super::environment::JudgeEnvironment;
use super::errors::AttemptError;
use super::solution_trial::{self, CPU_BUDGET};
use crate::pool::SlotLease;

/// The number of accepted solutions, and of wrong ones, that are judged at most.
const MAX_SOLUTIONS: usize = 3;
/// An accepted solution gets this many testcases. A wrong one gets them in steps of this size.
const TESTCASES_PER_STEP: usize = 3;
/// Only all testcases show that a wrong solution is accepted, so it is not tried if there are more.
const MAX_TESTCASES: usize = 200;

/// What the solutions have shown.
pub(super) enum Outcome {
    /// The validators have accepted a solution, and there is no sign that they accept every one.
    Passed,
    /// No accepted solution has run to its end. If there is one, this says why.
    Untried(Option<String>),
    /// The validators cannot tell a right solution from a wrong one.
    Failed(String),
}

/// Judges accepted solutions until one passes, and wrong ones until one is rejected.
pub(super) async fn run(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    lease: &SlotLease,
) -> Result<Outcome, AttemptError> {
    let outcome = try_accepted(env, package, lease).await?;
    if matches!(outcome, Outcome::Failed(_)) {
        return Ok(outcome);
    }
    let accepted = accepted_wrong_solutions(env, package, lease).await?;
    if accepted.is_empty() {
        return Ok(outcome);
    }
    Ok(Outcome::Failed(format!(
        "the wrong solution {} gets AC on every testcase, so the validators may accept wrong \
         programs",
        accepted.join(" and ")
    )))
}

/// Judges accepted solutions on the smallest testcases until one passes.
pub(super) async fn try_accepted(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    lease: &SlotLease,
) -> Result<Outcome, AttemptError> {
    let mut testcases = testcases_by_size(package);
    testcases.truncate(TESTCASES_PER_STEP);
    let mut rejections = Vec::new();
    let mut why_untried = None;
    let mut judged = 0;
    let mut spent = Duration::ZERO;
    for solution in package.submissions_expecting(Verdict::Ac) {
        if judged == MAX_SOLUTIONS || spent >= CPU_BUDGET {
            break;
        }
        let result = match solution_trial::judge(env, package, solution, &testcases, lease).await? {
            Ok(result) => result,
            Err(why) => {
                why_untried = Some(why);
                continue;
            }
        };
        judged += 1;
        spent += result.cpu;
        let failure = format!("{} gets {}", result.name, result.summary);
        match result.verdict {
            Verdict::Ac => return Ok(Outcome::Passed),
            // This machine may lack a module or memory, which says nothing about the validators.
            Verdict::Rte | Verdict::Mle => why_untried = Some(failure),
            _ => rejections.push(failure),
        }
    }
    if rejections.is_empty() {
        return Ok(Outcome::Untried(why_untried));
    }
    Ok(Outcome::Failed(format!(
        "the validators pass no accepted solution ({}), so right programs may fail",
        rejections.join(", ")
    )))
}

/// Returns the wrong solutions that get AC on every testcase. It is empty if the validators reject
/// another one, because then the tests are weak, or the solution was lucky.
async fn accepted_wrong_solutions(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    lease: &SlotLease,
) -> Result<Vec<String>, AttemptError> {
    let testcases = testcases_by_size(package);
    if testcases.len() > MAX_TESTCASES {
        return Ok(Vec::new());
    }
    let mut accepted = Vec::new();
    let mut spent = Duration::ZERO;
    let solutions = package.submissions_expecting(Verdict::Wa);
    'solutions: for solution in solutions.take(MAX_SOLUTIONS) {
        for step in testcases.chunks(TESTCASES_PER_STEP) {
            if spent >= CPU_BUDGET {
                return Ok(Vec::new());
            }
            let Ok(result) = solution_trial::judge(env, package, solution, step, lease).await?
            else {
                continue 'solutions;
            };
            if result.verdict != Verdict::Ac || result.partial_runs > 0 {
                return Ok(Vec::new());
            }
            spent += result.cpu;
        }
        accepted.push(solution.name.clone());
    }
    Ok(accepted)
}

/// Returns the indexes of the testcases on which a program is run, the smallest first.
fn testcases_by_size(package: &ProblemPackage) -> Vec<usize> {
    let all = &package.testcases;
    let runs = (0..all.len()).filter(|index| all[*index].static_validation.is_none());
    let mut indexes = Vec::from_iter(runs);
    indexes.sort_by_key(|index| all[*index].input_bytes + all[*index].answer_bytes);
    indexes
}
