//! Starts the thread that runs import jobs, and the one that builds tests for other gateways.

use std::sync::Arc;

use actors::judge::Environment;
use cluster::transfer::builds::BuildWorker;

use super::{System, judging};
use gavel_config::model::Config;
use gavel_service::problems::ImportRunner;

impl System {
    /// Returns the environment in which a package's programs run. A gateway has none.
    pub fn environment(&self) -> Option<&Environment> {
        self.judging().map(|it| &*it.environment)
    }

    /// Both threads stop before the pools do, so a shutdown never counts as a failed build.
    pub(super) fn start_imports(&self, config: &Config) -> anyhow::Result<()> {
        // A member that is told not to judge leaves builds to the others.
        let builds_here = config.pools.judging || self.link.is_none();
        let environment = self.judging().filter(|_| builds_here);
        let environment = environment.map(|it| Arc::clone(&it.environment));
        if let (Some(link), Some(environment)) = (&self.link, &environment)
            && let Some(secret) = crate::amqp::secret(config)?
        {
            let (members, scratch) = (Arc::clone(&link.members), config.paths.data.join("builds"));
            let worker = BuildWorker::new(
                Arc::clone(environment),
                members,
                secret,
                std::path::absolute(scratch)?,
            );
            self.beside("builds", move || worker.clone().run())?;
        }
        let Some(service) = &self.service else {
            return Ok(());
        };
        let runner = ImportRunner {
            service: Arc::clone(service),
            environment,
            problems_changed: judging::measure(self.judging()),
        };
        self.beside("imports", move || runner.clone().run())
    }
}
