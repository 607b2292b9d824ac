//! Gives the configured directories the trial of an upload, and stores the results.
//!
//! **Invariant**: a trial for which submissions wait competes for a slot as they would. Any other
//! uses only idle slots.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use actors::judge::JudgeEnvironment;
use actors::pool::Urgency;
use actors::problems::TrialOutcome;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use judging::ids::ProblemId;
use judging::packages::ProblemPackage;
use tokio::time::{Instant, sleep};

use super::trial::{TrialRequest, Tried};
use super::{ProblemError, blocking};
use crate::{Refusal, Service};

/// The most trials that run at once for waiting submissions. A contest has about as many problems.
const MAX_REQUESTED_TRIALS: usize = 16;
/// The delay before such a trial is repeated that the machines could not complete.
const REQUESTED_RETRY_DELAY: Duration = Duration::from_millis(250);
/// How long submissions wait while no judgehost can try a problem. A restarted one is back by then.
const MAX_WAIT_FOR_JUDGEHOST: Duration = Duration::from_mins(1);
/// The pause before each round of the other trials. The first leaves the machine to the start.
const ROUND_INTERVAL: Duration = Duration::from_secs(3);
/// The delay before one of those is repeated that the machines could not complete.
const RETRY_DELAY: Duration = Duration::from_mins(1);

impl Service {
    /// Runs forever. The programs run in `environment`, or else on a judgehost.
    pub async fn try_directories(&self, environment: Option<&JudgeEnvironment>) {
        tokio::join!(
            self.try_requested_directories(environment),
            self.try_other_directories(environment),
        );
    }

    async fn try_requested_directories(&self, environment: Option<&JudgeEnvironment>) {
        let library = &self.problems.library;
        let mut running = HashSet::new();
        let mut trials = FuturesUnordered::new();
        loop {
            for package in library.requested_trials() {
                if running.len() < MAX_REQUESTED_TRIALS && running.insert(package.id.clone()) {
                    trials.push(self.try_until_it_ends(environment, package));
                }
            }
            tokio::select! {
                Some(id) = trials.next() => drop(running.remove(&id)),
                () = library.wait_for_trial_request() => {}
            }
        }
    }

    async fn try_until_it_ends(
        &self,
        environment: Option<&JudgeEnvironment>,
        package: Arc<ProblemPackage>,
    ) -> ProblemId {
        let library = &self.problems.library;
        let queue = self.build_queue();
        let judgehosts = &queue.trials;
        let mut present_since = Instant::now();
        while library.request_trial(&package.id) {
            if !judgehosts.has_hosts() {
                present_since = Instant::now();
            }
            let request = TrialRequest {
                environment,
                waiver: None,
                tried: None,
                may_wait: judgehosts.is_enabled()
                    && present_since.elapsed() < MAX_WAIT_FOR_JUDGEHOST,
                urgency: Urgency::Foreground,
            };
            // While it is pending here, any stored result is news from another gateway.
            let outcome = match library.stored_trial(&package) {
                None => self.try_directory(&request, &package).await,
                stored => stored,
            };
            match outcome {
                Some(outcome) => self.end_trial(&package, outcome).await,
                None => sleep(REQUESTED_RETRY_DELAY).await,
            }
        }
        package.id.clone()
    }

    async fn try_other_directories(&self, environment: Option<&JudgeEnvironment>) {
        let library = &self.problems.library;
        let mut not_before = HashMap::new();
        loop {
            sleep(ROUND_INTERVAL).await;
            let due = library.due_trials();
            if due.is_empty() {
                return;
            }
            // The order of a hash map differs among gateways, so they share the work.
            let due = due.into_iter().map(|package| (package.id.clone(), package));
            for (id, package) in HashMap::<_, _>::from_iter(due) {
                let is_early = not_before.get(&id).is_some_and(|at| Instant::now() < *at);
                if is_early || !library.is_trial_due(&id) {
                    continue;
                }
                let outcome = tokio::select! {
                    biased;
                    () = slot_is_wanted(environment) => break,
                    outcome = self.try_when_idle(environment, &package) => outcome,
                };
                if let Some(outcome) = outcome {
                    self.end_trial(&package, outcome).await;
                }
                not_before.insert(id, Instant::now() + RETRY_DELAY);
            }
        }
    }

    async fn try_when_idle(
        &self,
        environment: Option<&JudgeEnvironment>,
        package: &Arc<ProblemPackage>,
    ) -> Option<TrialOutcome> {
        let stored = self.problems.library.stored_trial(package);
        if let Some(TrialOutcome::Passed | TrialOutcome::PassedUnconverted) = stored {
            return stored;
        }
        let request = TrialRequest {
            environment,
            waiver: None,
            tried: None,
            may_wait: self.build_queue().trials.is_enabled(),
            urgency: Urgency::Background,
        };
        self.try_directory(&request, package).await
    }

    /// Makes one attempt. Returns `None` if the machines could not complete it.
    async fn try_directory(
        &self,
        request: &TrialRequest<'_>,
        package: &Arc<ProblemPackage>,
    ) -> Option<TrialOutcome> {
        let problem = &package.id;
        let outcome = match Box::pin(self.try_package(request, package)).await {
            Ok(Tried::Passed { warnings, original }) => {
                for warning in warnings {
                    tracing::warn!(%problem, "{warning}");
                }
                match original {
                    Some(_) => TrialOutcome::PassedUnconverted,
                    None => TrialOutcome::Passed,
                }
            }
            Err(Refusal::Problem(ProblemError::Package { code, message })) => {
                let code = code.to_owned();
                TrialOutcome::Failed { code, message }
            }
            Ok(Tried::Unfinished(why)) => {
                tracing::debug!(%problem, why, "a trial is incomplete");
                return None;
            }
            Err(error) => {
                tracing::warn!(%problem, %error, "a trial is incomplete");
                return None;
            }
        };
        tracing::info!(name: "routine", %problem, "tried a directory");
        Some(outcome)
    }

    /// Stores and applies a result. A changed directory then replaces an uploaded version.
    async fn end_trial(&self, package: &Arc<ProblemPackage>, outcome: TrialOutcome) {
        let library = self.problems.library.clone();
        let id = &package.id;
        let stored = library.stored_trial(package);
        let outcome = match stored {
            // Another gateway may have judged with that result already.
            Some(passed @ (TrialOutcome::Passed | TrialOutcome::PassedUnconverted)) => passed,
            _ if !outcome.is_lasting() || stored.as_ref() == Some(&outcome) => outcome,
            _ => {
                let writes = vec![outcome.to_write(package)];
                if let Err(error) = self.problems.records.write_all(writes).await {
                    tracing::warn!(problem = %id, %error, "failed to store a trial; the next start repeats it");
                }
                outcome
            }
        };
        let package = Arc::clone(package);
        let applying = blocking(move || {
            library.end_trial(&package, &outcome);
            library.cache_tried_copy(&package);
            Ok(())
        });
        if applying.await.is_ok() && self.problems.library.is_uploaded(id) {
            self.problems.directory_tried.notify_one();
        }
    }
}

/// Returns when a submission waits for a slot of this machine.
async fn slot_is_wanted(environment: Option<&JudgeEnvironment>) {
    match environment {
        Some(environment) => environment.pools.until_wanted().await,
        None => std::future::pending().await,
    }
}
