//! Tries the programs of the configured directories in the background, one problem at a time. A
//! problem that fails is listed as broken once no running contest uses it. A changed directory
//! replaces an uploaded version only after its trial.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::judge::preflight::{TrialResult, Unjudgeable};
use actors::judge::{JudgeEnvironment, has_jury_programs};
use judging::ids::ProblemId;
use judging::packages::ProblemPackage;

use crate::{Refusal, Service};

/// The pause before each round. The first one leaves the machine to the rest of the start.
const INTERVAL: Duration = Duration::from_secs(3);
/// The delay before a trial is repeated that the machines could not complete.
const RETRY_DELAY: Duration = Duration::from_secs(60);

enum State {
    Due(Instant),
    Passed,
    Failed(Unjudgeable),
    /// Its result has been applied to a problem with an uploaded version.
    Settled,
}

impl Service {
    /// Runs forever. The programs run in `environment`, or else on a judgehost.
    pub async fn try_directories(&self, environment: Option<&JudgeEnvironment>) {
        let library = &self.problems.library;
        let mut states = HashMap::new();
        loop {
            tokio::time::sleep(INTERVAL).await;
            let mut packages = library.list();
            packages.retain(|it| !library.is_uploaded(&it.id));
            let overridden = library.overridden_directories().into_iter();
            packages.extend(overridden.filter_map(|(_, directory)| directory));
            packages.retain(|it| has_jury_programs(it));
            for package in packages {
                let is_overridden = library.is_uploaded(&package.id);
                let state = states.entry((package.id.clone(), package.hash, is_overridden));
                let state = state.or_insert_with(|| State::Due(Instant::now()));
                if matches!(state, State::Due(at) if *at <= Instant::now()) {
                    *state = self.try_directory(environment, &package).await;
                }
                match state {
                    State::Passed if is_overridden => {
                        let Ok(()) = self.adopt_tried_directory(&package).await else {
                            continue;
                        };
                        *state = State::Settled;
                    }
                    State::Failed(why) if is_overridden => {
                        library.mark_directory_broken(&package, why.code, &why.message);
                        *state = State::Settled;
                    }
                    State::Failed(why) if !self.is_in_running_contest(&package.id) => {
                        library.mark_directory_broken(&package, why.code, &why.message);
                    }
                    _ => {}
                }
            }
        }
    }

    async fn adopt_tried_directory(&self, package: &Arc<ProblemPackage>) -> Result<(), Refusal> {
        self.access().wait_for_cluster_changes().await?;
        self.adopt_if_changed(&package.id, Some(package), false)
            .await
    }

    async fn try_directory(
        &self,
        environment: Option<&JudgeEnvironment>,
        package: &Arc<ProblemPackage>,
    ) -> State {
        let submission_waits = async {
            match environment {
                Some(environment) => environment.pools.until_wanted().await,
                None => std::future::pending().await,
            }
        };
        let result = tokio::select! {
            biased;
            () = submission_waits => None,
            result = self.run_trial(environment, package) => result,
        };
        let result = match result {
            None => return State::Due(Instant::now()),
            // The checker has passed. The contest's check reports a missing time limit.
            Some(TrialResult::NoTimeLimit(_)) => return State::Passed,
            Some(TrialResult::Unable(why) | TrialResult::Interrupted(why)) => {
                tracing::debug!(problem = %package.id, why, "a trial is incomplete");
                return State::Due(Instant::now() + RETRY_DELAY);
            }
            Some(result) => result,
        };
        match result.conclude(package, None) {
            Ok(_) => State::Passed,
            Err(why) => {
                if self.is_in_running_contest(&package.id) {
                    tracing::warn!("{}; a running contest uses this problem", why.message);
                }
                State::Failed(why)
            }
        }
    }

    fn is_in_running_contest(&self, id: &ProblemId) -> bool {
        let contests = self.contests_listing(id);
        contests.iter().any(|it| it.is_open(self.now()))
    }
}
