//! Tries the programs of a new version before it is served, so that errors reach its author and
//! never reach contestants. The trial also decides whether converted test data keeps its original
//! bytes.
//!
//! **Invariant**: a version whose trial has not ended is not stored. If the request cannot wait for
//! the end, an import job repeats the trial.

use std::sync::Arc;
use std::time::Duration;

use actors::judge::JudgeEnvironment;
use actors::judge::package_trial::{Answer, PackageTrial};
use actors::judge::preflight::{self, TrialResult, TrialTask, Unjudgeable};
use actors::pool::Urgency;
use actors::problems::StagingDir;
use judging::packages::report::{CONVERSION_WARNING, WaivedImportFindings};
use judging::packages::{Originals, ProblemPackage};
use judging::tenants::OPERATOR_TENANT;

use super::sources::broken;
use super::{PendingVersion, ProblemError, blocking};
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

/// Where and how a package is tried.
pub(super) struct TrialRequest<'a> {
    /// Its programs run here, or else on a judgehost.
    pub(super) environment: Option<&'a JudgeEnvironment>,
    pub(super) waiver: Option<&'a WaivedImportFindings>,
    /// Whether a more suitable judgehost can still come.
    pub(super) may_wait: bool,
    pub(super) urgency: Urgency,
    /// A version that has passed its trial. Programs and tests that equal its own need none.
    pub(super) tried: Option<&'a ProblemPackage>,
}

/// The result of one attempt that has not refused the package.
pub(super) enum Tried {
    Passed {
        warnings: Vec<String>,
        /// The package with its original test data, if that replaces the converted one.
        original: Option<(StagingDir, Arc<ProblemPackage>)>,
    },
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
        let has_judgehosts = self.build_queue().trials.is_enabled();
        // A tenant could otherwise take slots without waiting for its turn.
        let urgency = match self.owner_of(&pending.id) {
            OPERATOR_TENANT => Urgency::Foreground,
            _ => Urgency::Background,
        };
        let trying = self.try_once(environment, pending, has_judgehosts, urgency);
        let slow = || Ok(Trial::Unfinished("they need more time".to_owned()));
        let tried = tokio::time::timeout(wait, trying).await;
        let library = &self.problems.library;
        let in_use = library.active_version(&pending.id);
        let is_in_use = pending.package().is_some_and(|package| {
            Some(package.hash) == in_use
                && library.has_passed_trial(package)
                && !Originals::beside(&package.root).exist()
        });
        match tried.unwrap_or_else(|_| slow())? {
            // Waiting would protect nobody.
            Trial::Unfinished(_) if is_in_use => Ok(Trial::Passed),
            trial => Ok(trial),
        }
    }

    /// Makes one attempt, which may give the version its original test data back. `may_wait` says
    /// whether a more suitable judgehost can still come.
    pub(super) async fn try_once(
        &self,
        environment: Option<&JudgeEnvironment>,
        pending: &mut PendingVersion,
        may_wait: bool,
        urgency: Urgency,
    ) -> Result<Trial, Refusal> {
        let Some((incoming, staged)) = &mut pending.files else {
            return Ok(Trial::Passed);
        };
        let base = pending.base.as_deref();
        let request = TrialRequest {
            environment,
            waiver: pending.origin.as_ref().map(|origin| &origin.waiver),
            may_wait,
            urgency,
            tried: base.filter(|base| self.problems.library.has_passed_trial(base)),
        };
        let (warnings, original) = match self.try_package(&request, &staged.package).await? {
            Tried::Passed { warnings, original } => (warnings, original),
            Tried::Unfinished(why) => return Ok(Trial::Unfinished(why)),
        };
        if let Some(files) = original {
            (*incoming, staged.package) = files;
            for origin in pending.origin.iter_mut().chain([&mut staged.origin]) {
                origin.normalised.clear();
            }
            let earlier = &mut pending.warnings;
            earlier.retain(|warning| !warning.starts_with(CONVERSION_WARNING));
        }
        pending.warnings.extend(warnings);
        Ok(Trial::Passed)
    }

    /// Makes one attempt at the whole trial of a package that has passed the gate. It changes
    /// nothing in or beside the package's directory.
    pub(super) async fn try_package(
        &self,
        request: &TrialRequest<'_>,
        package: &Arc<ProblemPackage>,
    ) -> Result<Tried, Refusal> {
        preflight::check_without_sandbox(package).map_err(refused)?;
        let mut spare = None;
        if Originals::beside(&package.root).exist() {
            let library = self.problems.library.clone();
            spare = Some(blocking(move || Ok(library.create_staging_dir()?)).await?);
        }
        let original_root = spare
            .as_ref()
            .map(|dir| dir.path().join(package.id.as_str()));
        let trial = PackageTrial {
            waiver: request.waiver,
            may_wait: request.may_wait,
            original_root: &original_root.unwrap_or_default(),
        };
        let run = async |package: &Arc<ProblemPackage>, task: &TrialTask| {
            if *task == TrialTask::Programs && !self.must_try_programs(request, package) {
                return TrialResult::Passed(None);
            }
            let result = self
                .run_task(request.environment, package, task, request.urgency)
                .await;
            result.unwrap_or_else(|| without_machine(request.may_wait))
        };
        let (answer, original) = trial.run(package, run).await.map_err(broken)?;
        match answer {
            Answer::Passed(warnings) => Ok(Tried::Passed {
                warnings,
                original: spare.zip(original),
            }),
            Answer::Unfinished(why) => Ok(Tried::Unfinished(why)),
            Answer::Refused(why) => Err(refused(why)),
        }
    }

    fn must_try_programs(&self, request: &TrialRequest<'_>, package: &ProblemPackage) -> bool {
        let tried = request.tried.map(ProblemPackage::trial_hash);
        tried != Some(package.trial_hash())
            && preflight::needs_preflight(&self.problems.library, package)
    }

    /// Returns `None` if there is no machine to run it.
    async fn run_task(
        &self,
        environment: Option<&JudgeEnvironment>,
        package: &Arc<ProblemPackage>,
        task: &TrialTask,
        urgency: Urgency,
    ) -> Option<TrialResult> {
        let here = match environment {
            Some(env) => Some(preflight::run_task(env, package, task, urgency).await),
            None => None,
        };
        if !matches!(here, None | Some(TrialResult::Unable(_))) {
            return here;
        }
        let queue = self.build_queue();
        let elsewhere = queue.trials.check_on_judgehosts(package, task, urgency);
        elsewhere.await.or(here)
    }
}

fn without_machine(may_wait: bool) -> TrialResult {
    match may_wait {
        true => TrialResult::Interrupted("no judgehost can try them now".to_owned()),
        false => TrialResult::Unable("judgehosts need cluster.listen for that".to_owned()),
    }
}

fn refused(Unjudgeable { code, message }: Unjudgeable) -> Refusal {
    ProblemError::Package { code, message }.into()
}
