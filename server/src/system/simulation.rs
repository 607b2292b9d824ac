//! A server for tests that run many of them in one process. It is wired like any other, but has
//! no workspaces, watchdog or disk reserve, and leaves the panic hook alone.

use std::sync::Arc;

use gavel_config::model::Config;
use sandboxes::languages::Catalogue;
use supervision::clock::Clock;

use super::pools::StartedBackend;
use super::{LaunchOptions, System};

/// What a test puts in place of the machine's clock, languages and sandboxes.
pub struct TestDoubles {
    pub clock: Arc<dyn Clock>,
    pub catalogue: Catalogue,
    /// The backend of the only pool.
    pub backend: StartedBackend,
}

impl System {
    /// Like [`System::start`], with substitutes.
    ///
    /// # Errors
    /// Fails if the store or a directory cannot be used.
    pub async fn start_with_test_doubles(
        config: &Config,
        launch: LaunchOptions,
        substitutes: TestDoubles,
    ) -> anyhow::Result<Self> {
        let system = Self::assemble(config, &launch, Some(substitutes)).await?;
        system.start_tasks(config, &launch)?;
        Ok(system)
    }

    /// Deletes erased and expired submissions without waiting for the janitor's timers.
    ///
    /// # Errors
    /// Fails in a judgehost, and if the store cannot be used.
    pub async fn delete_erased_and_expired(&self) -> anyhow::Result<()> {
        let jobs = self.supervision.jobs();
        for name in ["erased-submissions", "janitor"] {
            anyhow::ensure!(jobs.run_pass(name, false).await, "a judgehost has no store");
            let status = jobs.snapshot().into_iter().find(|job| job.name == name);
            if let Some(error) = status.and_then(|job| job.error) {
                anyhow::bail!(error);
            }
        }
        Ok(())
    }
}
