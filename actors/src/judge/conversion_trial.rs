//! Decides between the converted test data of a package and its original bytes. Servers and
//! commands share this decision, wherever its programs run.
//!
//! **Invariant**: the original stays only if an accepted solution does better on it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use judging::packages::{EXCEPTIONS_FILE, KEEP_BYTES_KEY, Originals, PackageError, ProblemPackage};
use judging::verdicts::Verdict;

use super::environment::JudgeEnvironment;
use super::errors::AttemptError;
use super::preflight::{TrialResult, TrialTask};
use super::solution_trial::{self, CPU_BUDGET, SolutionResult};
use crate::pool::SlotLease;

/// The number of solutions that are judged at most.
const MAX_SOLUTIONS: usize = 10;

/// The test data that a package is served with.
#[derive(Debug)]
pub enum Choice {
    /// The converted data.
    Converted {
        /// Says why no solution has confirmed the conversion.
        warning: Option<String>,
    },
    /// The original bytes.
    Original {
        /// The package that has them, and lists them as exceptions.
        package: Arc<ProblemPackage>,
        /// Tells the author why.
        warning: String,
    },
    /// The trial must be repeated, for this reason.
    Unfinished(String),
}

/// Judges the accepted solutions of a package that has passed the gate on its converted testcases,
/// and those that fail on the original ones. `run` does that on some machine. The package with the
/// original bytes is written into the new directory `original_root`.
///
/// # Errors
/// If the files cannot be read or written.
pub async fn choose(
    converted: &Arc<ProblemPackage>,
    original_root: &Path,
    run: impl AsyncFn(&Arc<ProblemPackage>, &TrialTask) -> TrialResult,
) -> Result<Choice, PackageError> {
    // A request that needs no trial must not wait, or it could become a job.
    if !Originals::beside(&converted.root).exist() {
        return Ok(Choice::Converted { warning: None });
    }
    let testcases = with_originals(converted, |originals, package| {
        Ok(originals.testcases(package))
    });
    let testcases = testcases.await?;
    if testcases.is_empty() {
        return Ok(Choice::Converted { warning: None });
    }
    let task = |names| TrialTask::Solutions {
        names,
        testcases: testcases.clone(),
    };
    let accepted = converted.submissions_expecting(Verdict::Ac);
    let names = accepted.map(|solution| solution.name.clone()).collect();
    let mut doubts = match results(run(converted, &task(names)).await) {
        Ok(results) => results,
        Err(choice) => return Ok(choice),
    };
    doubts.retain(|result| result.verdict != Verdict::Ac || result.partial_runs > 0);
    if doubts.is_empty() {
        return Ok(Choice::Converted { warning: None });
    }

    let root = original_root.to_owned();
    let restored = with_originals(converted, move |originals, package| {
        originals.restore(package, &root)
    });
    let package = Arc::new(restored.await?);
    let names = doubts.iter().map(|result| result.name.clone()).collect();
    let on_original = match results(run(&package, &task(names)).await) {
        Ok(results) => results,
        Err(choice) => return Ok(choice),
    };
    let is_broken = |doubt: &&SolutionResult| {
        let mut results = on_original.iter();
        results.any(|result| result.name == doubt.name && is_better(result, doubt))
    };
    if let Some(SolutionResult { name, summary, .. }) = doubts.iter().find(is_broken) {
        let warning = format!(
            "the test data keeps its original bytes, because {name} passes on them and gets \
             {summary} after the conversion to plain text; {KEEP_BYTES_KEY} in {EXCEPTIONS_FILE} \
             lists the files"
        );
        return Ok(Choice::Original { package, warning });
    }
    let failed = doubts.iter().find(|doubt| doubt.verdict != Verdict::Ac);
    let warning = failed.map(|SolutionResult { name, summary, .. }| {
        format!("{name} gets {summary}, and does not pass on the original test data either")
    });
    Ok(Choice::Converted { warning })
}

fn is_better(original: &SolutionResult, converted: &SolutionResult) -> bool {
    let has_more_points = original.partial_runs < converted.partial_runs;
    original.verdict == Verdict::Ac && (converted.verdict != Verdict::Ac || has_more_points)
}

/// Returns the results of the solutions, or the choice that follows from having none.
fn results(result: TrialResult) -> Result<Vec<SolutionResult>, Choice> {
    match result {
        TrialResult::Judged(results) => Ok(results),
        TrialResult::Interrupted(why) => Err(Choice::Unfinished(why)),
        mut other => {
            let why = other.message_mut().map_or("", |why| why.as_str());
            let warning = format!("no accepted solution was tried on the converted tests: {why}");
            Err(Choice::Converted {
                warning: Some(warning),
            })
        }
    }
}

async fn with_originals<T: Send + 'static>(
    package: &Arc<ProblemPackage>,
    work: impl FnOnce(Originals, &ProblemPackage) -> Result<T, PackageError> + Send + 'static,
) -> Result<T, PackageError> {
    let own = Arc::clone(package);
    let done = supervision::blocking(move || work(Originals::beside(&own.root), &own));
    done.await.map_err(|error| PackageError::Read {
        step: "restore",
        path: package.id.as_str().into(),
        source: std::io::Error::other(error.to_string()),
    })?
}

/// Judges the solutions with these names on this machine, as far as its bounds allow.
pub(super) async fn judge_solutions(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    names: &[String],
    testcases: &[usize],
    lease: &SlotLease,
) -> Result<TrialResult, AttemptError> {
    if testcases
        .iter()
        .any(|index| *index >= package.testcases.len())
    {
        let why = "this machine finds fewer testcases in the package";
        return Ok(TrialResult::Unable(why.to_owned()));
    }
    let mut results = Vec::new();
    let mut why_untried = String::new();
    let mut spent = Duration::ZERO;
    let solutions = package.submissions.iter();
    for solution in solutions.filter(|solution| names.contains(&solution.name)) {
        if results.len() == MAX_SOLUTIONS || spent >= CPU_BUDGET {
            break;
        }
        match solution_trial::judge(env, package, solution, testcases, lease).await? {
            Ok(result) => {
                spent += result.cpu;
                results.push(result);
            }
            Err(why) => why_untried = why,
        }
    }
    Ok(match results.is_empty() {
        true => TrialResult::Unable(why_untried),
        false => TrialResult::Judged(results),
    })
}
