//! Tries the programs of a new version before it is served, so that errors reach its author and
//! never reach contestants.
//!
//! **Invariant**: a version whose trial has not ended is not stored. If the request cannot wait for
//! the end, an import job repeats the trial.

use std::sync::Arc;
use std::time::Duration;

use actors::judge::JudgeEnvironment;
use actors::judge::preflight::{self, TrialResult, Unjudgeable};
use judging::packages::ProblemPackage;

use super::{PendingVersion, ProblemError};
use crate::{Refusal, Service};

/// How long a request holds its owner's turn for a trial. Clients commonly wait for 30 s.
pub const TRIAL_WAIT: Duration = Duration::from_secs(20);

/// How far a trial has come.
#[derive(Debug, PartialEq, Eq)]
pub enum Trial {
    /// The version may be stored.
    Passed,
    /// It must be tried again, for this reason.
    Unfinished(String),
}

impl Service {
    /// Tries a staged version for up to `wait`, and adds any warning to it. Its programs run in
    /// `environment`, or else on a judgehost.
    ///
    /// # Errors
    /// If the version fails its trial, or if no machine will ever be able to try it.
    pub async fn try_version(
        &self,
        environment: Option<&JudgeEnvironment>,
        pending: &mut PendingVersion,
        wait: Duration,
    ) -> Result<Trial, Refusal> {
        let in_use = self.problems.library.active_version(&pending.id);
        let is_in_use = pending.package().is_some_and(|it| Some(it.hash) == in_use);
        let has_judgehosts = self.build_queue().trials.is_enabled();
        let trying = self.try_once(environment, pending, has_judgehosts);
        let slow = || Ok(Trial::Unfinished("they need more time".to_owned()));
        let tried = tokio::time::timeout(wait, trying).await;
        match tried.unwrap_or_else(|_| slow())? {
            // Waiting would protect nobody.
            Trial::Unfinished(_) if is_in_use => Ok(Trial::Passed),
            trial => Ok(trial),
        }
    }

    /// Makes one attempt. `may_wait` says whether a more suitable judgehost can still come.
    pub(super) async fn try_once(
        &self,
        environment: Option<&JudgeEnvironment>,
        pending: &mut PendingVersion,
        may_wait: bool,
    ) -> Result<Trial, Refusal> {
        let Some(package) = pending.package().cloned() else {
            return Ok(Trial::Passed);
        };
        preflight::check_without_sandbox(&package).map_err(refused)?;
        let base = pending.base.as_ref();
        let was_tried = base.is_some_and(|it| it.trial_hash() == package.trial_hash());
        if was_tried || !preflight::needs_preflight(&self.problems.library, &package) {
            return Ok(Trial::Passed);
        }
        let result = match self.run_trial(environment, &package).await {
            Some(result) => result,
            None if may_wait => {
                return Ok(Trial::Unfinished(
                    "no judgehost can try them now".to_owned(),
                ));
            }
            None => TrialResult::Unable("judgehosts need cluster.listen for that".to_owned()),
        };
        let requested = pending.origin.as_ref().map(|it| &it.waiver);
        let concluded = result.clone().conclude(&package, requested);
        match result {
            TrialResult::Interrupted(why) => Ok(Trial::Unfinished(why)),
            TrialResult::Unable(why) if may_wait && concluded.is_err() => {
                Ok(Trial::Unfinished(why))
            }
            _ => {
                pending.warnings.extend(concluded.map_err(refused)?);
                Ok(Trial::Passed)
            }
        }
    }

    /// Returns `None` if there is no machine to run it.
    pub(super) async fn run_trial(
        &self,
        environment: Option<&JudgeEnvironment>,
        package: &Arc<ProblemPackage>,
    ) -> Option<TrialResult> {
        let here = match environment {
            Some(environment) => Some(preflight::run_preflight(environment, package).await),
            None => None,
        };
        if !matches!(here, None | Some(TrialResult::Unable(_))) {
            return here;
        }
        let queue = self.build_queue();
        queue.trials.check_on_judgehosts(package).await.or(here)
    }
}

fn refused(Unjudgeable { code, message }: Unjudgeable) -> Refusal {
    ProblemError::Package { code, message }.into()
}
