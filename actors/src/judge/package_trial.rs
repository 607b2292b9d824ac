//! The whole trial of a package that has passed the gate: its programs, and then the choice of its
//! test data. Uploads, directories, `gavel lint` and `gavel verify` all get their answer here.
//!
//! **Invariant**: the answer is about the package that will be served.

use std::path::Path;
use std::sync::Arc;

use judging::packages::report::WaivedImportFindings;
use judging::packages::{PackageError, ProblemPackage};

use super::conversion_trial::{self, Choice};
use super::preflight::{TrialResult, TrialTask, Unjudgeable};

/// The circumstances of a trial.
pub struct PackageTrial<'a> {
    /// The findings that the request accepts, beside those that the package does.
    pub waiver: Option<&'a WaivedImportFindings>,
    /// Whether a more suitable machine can still come.
    pub may_wait: bool,
    /// A new directory for the package with its original test data.
    pub original_root: &'a Path,
}

/// Whether a package may be served.
#[derive(Debug)]
pub enum Answer {
    /// It may, and its author gets these warnings.
    Passed(Vec<String>),
    /// It must not.
    Refused(Unjudgeable),
    /// The trial must be repeated, for this reason.
    Unfinished(String),
}

impl PackageTrial<'_> {
    /// Tries a package. `run` does each task on some machine. Also returns the package with the
    /// original test data, if that replaces the given one.
    ///
    /// # Errors
    /// If that package cannot be written.
    pub async fn run(
        &self,
        package: &Arc<ProblemPackage>,
        run: impl AsyncFn(&Arc<ProblemPackage>, &TrialTask) -> TrialResult,
    ) -> Result<(Answer, Option<Arc<ProblemPackage>>), PackageError> {
        let result = run(package, &TrialTask::Programs).await;
        let is_broken = matches!(result, TrialResult::BrokenProgram(_));
        let answer = self.conclude(package, result);
        // Any other refusal may be a consequence of the conversion.
        if is_broken || matches!(answer, Answer::Unfinished(_)) {
            return Ok((answer, None));
        }
        let choice = conversion_trial::choose(package, self.original_root, &run).await?;
        Ok(match choice {
            Choice::Converted { warning } => (answer.with(warning), None),
            Choice::Unfinished(why) => (Answer::Unfinished(why), None),
            Choice::Original { package, warning } => {
                let result = run(&package, &TrialTask::Programs).await;
                let answer = self.conclude(&package, result);
                (answer.with(Some(warning)), Some(package))
            }
        })
    }

    fn conclude(&self, package: &ProblemPackage, result: TrialResult) -> Answer {
        let concluded = result.clone().conclude(package, self.waiver);
        match (result, concluded) {
            (TrialResult::Interrupted(why), _) => Answer::Unfinished(why),
            (TrialResult::Unable(why), Err(_)) if self.may_wait => Answer::Unfinished(why),
            (_, Err(refusal)) => Answer::Refused(refusal),
            (_, Ok(warning)) => Answer::Passed(Vec::from_iter(warning)),
        }
    }
}

impl Answer {
    fn with(mut self, warning: Option<String>) -> Self {
        if let Self::Passed(warnings) = &mut self {
            warnings.extend(warning);
        }
        self
    }
}
