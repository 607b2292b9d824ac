//! Applies retention and the limits of disk space to the copies of submitted programs that judging
//! leaves in the compile cache and in a judgehost's outbox.
//!
//! A cached program can belong to many submissions, and a judgehost has no store. A copy is
//! therefore deleted when it was not used for the shortest retention period of any tenant.

use std::sync::Arc;
use std::time::Duration;

use actors::compile_cache::{CompileCache, CompiledProgramEraser};
use cluster::gateway::Members;
use cluster::judgehost::AmqpJobs;
use cluster::operating::erasures;
use gavel_config::model::Config;
use store::retention::policy::{Period, Policy};
use store::{CleanupTarget, Store};

use super::System;
use supervision::jobs::{Job, Next, PassError, Schedule};

/// Submissions are refused for up to this long while the cache has space that the disk needs.
const INTERVAL: Duration = Duration::from_secs(3);

/// The copies of this process, and the sources of their retention period.
#[derive(Clone)]
pub(super) struct ProgramCopies {
    cache: Option<CompileCache>,
    jobs: Option<AmqpJobs>,
    store: Option<Store>,
    members: Option<Arc<Members>>,
    configured: Period,
    programs: Arc<CompiledProgramEraser>,
}

impl System {
    pub(super) fn program_copies(&self, config: &Config) -> ProgramCopies {
        ProgramCopies {
            cache: self.judge_environment().map(|it| it.cache.clone()),
            jobs: self.judging().and_then(|it| it.jobs.clone()),
            store: self.store().cloned(),
            members: self.link.as_ref().map(|it| Arc::clone(&it.members)),
            configured: config.retention.shortest_submission_period(),
            programs: Arc::clone(&self.programs),
        }
    }
}

impl Job for ProgramCopies {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let own = self.clone();
        let max_age = supervision::blocking(move || own.max_age()).await?;
        if let Some(cache) = &self.cache {
            cache.trim(max_age).await;
        }
        if let Some((jobs, max_age)) = self.jobs.clone().zip(max_age) {
            let removing = supervision::blocking(move || jobs.remove_confirmed_verdicts(max_age));
            let step = "remove old verdicts from the outbox";
            let removed = removing.await?;
            removed.map_err(|error| PassError::in_step(step, &error))?;
        }
        Ok(Next::Interval)
    }
}

impl ProgramCopies {
    /// The last known period applies while the current one is unknown. Blocks.
    fn max_age(&self) -> Option<Duration> {
        if let Some(period) = self.shortest_period() {
            self.programs.set_max_age(period);
        }
        match self.programs.max_age().unwrap_or(self.configured) {
            Period::Limited(span) => Some(span.0),
            Period::Forever => None,
        }
    }

    fn shortest_period(&self) -> Option<Period> {
        let Some(store) = &self.store else {
            return erasures::shortest_retention(self.members.as_ref()?);
        };
        let policy = Policy::read(store, store.retention_guard()?.periods());
        Some(policy.ok()?.shortest_period(CleanupTarget::Submissions))
    }
}
