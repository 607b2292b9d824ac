//! Gets the tests of a job built: in this process if it can, and otherwise by a judgehost.

use std::sync::Arc;
use std::time::Duration;

use actors::judge::JudgeEnvironment;
use cluster::transfer::builds::{
    self, AttemptFailure, BuildSpec, PACKAGE_DIR, Progress, ProgressSender,
};

use super::ImportJob;
use crate::problems::{ProblemError, blocking};
use crate::{Refusal, Service};

/// The number of attempts that may fail because of a machine.
const ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(2);

impl Service {
    /// Builds the missing tests, and makes them durable.
    pub(super) async fn build_job(
        &self,
        job: &Arc<ImportJob>,
        mut here: Option<&JudgeEnvironment>,
        progress: &ProgressSender,
    ) -> Result<(), Refusal> {
        // Each owner has few builds waiting for a machine, so owners take turns.
        let permits = self
            .problems
            .uploading
            .build_permits(&job.description.record.owner);
        let _permit = permits.acquire().await;
        let mut spec = job.description.spec.clone();
        spec.max_bytes = self.space_for_tests(spec.max_bytes)?;
        let mut unable = Vec::new();
        let mut failures = 0;
        loop {
            let (host, built) = match here.filter(|_| !self.is_host_paused()) {
                Some(env) => {
                    let _building = self.begin_build();
                    let _permit = self.problems.imports.local_builds.acquire().await;
                    progress.send_replace(Some(Progress::default()));
                    let built = builds::build_locally(env, &spec, &job.package(), progress).await;
                    (env.judgehost.clone(), built)
                }
                None => self.build_elsewhere(job, &spec, &unable, progress).await,
            };
            match built {
                Ok(()) => break,
                Err(AttemptFailure::Problem(why)) => return Err(refused("package_build", why)),
                Err(AttemptFailure::Unavailable(why)) => {
                    unable.push(host);
                    here = None;
                    if !self.has_judgehost_besides(&unable).await {
                        return Err(refused("package_unsupported", why));
                    }
                }
                Err(AttemptFailure::Internal(why)) => {
                    tracing::warn!(job = job.id(), host, why, "failed to build tests");
                    failures += 1;
                    if failures == ATTEMPTS {
                        let why = "no machine could build the tests; the server log has the reason";
                        return Err(ProblemError::ImportLost(why.to_owned()).into());
                    }
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            }
            progress.send_replace(None);
        }
        let job = Arc::clone(job);
        blocking(move || {
            job.mark_built()
                .map_err(|error| Refusal::internal("store tests", &error))
        })
        .await
    }

    async fn build_elsewhere(
        &self,
        job: &Arc<ImportJob>,
        spec: &BuildSpec,
        unable: &[String],
        progress: &ProgressSender,
    ) -> (String, Result<(), AttemptFailure>) {
        let package = job.package();
        let job = Arc::clone(job);
        let (host, tests) = self
            .problems
            .imports
            .queue
            .offer_to_judgehosts(spec, &package, unable, progress)
            .await;
        let moved = supervision::blocking(move || {
            let tests = tests?;
            let plan = &job.description.spec.plan;
            let moved = builds::move_tests(plan, &tests.path().join(PACKAGE_DIR), &package);
            moved.map_err(|error| AttemptFailure::Internal(error.to_string()))
        });
        (
            host,
            moved
                .await
                .unwrap_or_else(|error| Err(AttemptFailure::Internal(error.to_string()))),
        )
    }

    async fn has_judgehost_besides(&self, names: &[String]) -> bool {
        let mut found = false;
        if let Some(members) = &self.problems.availability.members {
            members.wait_for_discovery().await;
            members.for_each_member(|it| {
                found |= !it.state.serves.is_empty() && !names.contains(&it.state.name)
            });
        }
        found
    }
}

fn refused(code: &'static str, message: String) -> Refusal {
    ProblemError::Package { code, message }.into()
}
