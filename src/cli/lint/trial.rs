//! Tries the programs of a package as a server would, in a sandbox of this machine.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use actors::judge::has_jury_programs;
use actors::judge::preflight::{self, TrialResult};
use gavel_config::layers::{self, ConfigSources};
use gavel_server::system::{LaunchOptions, Role, System};
use judging::packages::{ProblemPackage, TimeLimit};

use crate::cli::cache::Cache;

/// Whether a server would run programs of the package before it accepts it.
pub(super) fn is_needed(package: &ProblemPackage) -> bool {
    let is_measured = matches!(package.time_limit, TimeLimit::Infer(_))
        && !package.kind.submit_answer
        && !package.lacks_time_limit();
    is_measured || has_jury_programs(package)
}

/// Runs the trial. The data of the temporary server goes below `scratch`.
pub(super) fn run(package: ProblemPackage, scratch: &Path) -> TrialResult {
    let tried = actix::System::new().block_on(start_and_try(Arc::new(package), scratch));
    tried.unwrap_or_else(|error| TrialResult::Unable(format!("{error:#}")))
}

async fn start_and_try(
    package: Arc<ProblemPackage>,
    scratch: &Path,
) -> anyhow::Result<TrialResult> {
    let mut config = layers::load(&ConfigSources {
        environment: std::env::vars().collect(),
        ..ConfigSources::default()
    })?;
    config.use_scratch_data(scratch.to_owned());
    config.paths.problems = Vec::new();
    config.paths.contests = Vec::new();
    let cache = Cache::open(None, scratch);
    let launch = LaunchOptions {
        judge0_callback: gavel_api::compat::judge0::callback_body,
        role: Role::Serve,
        cache: cache.path().to_owned(),
        compiled: cache.path().to_owned(),
        time_limit: None,
        in_background: false,
    };
    let system = System::start(&config, launch).await?;
    let environment = &system.expect_judging().environment;
    let result = tokio::select! {
        result = preflight::run_preflight(environment, &package) => Ok(result),
        error = system.wait_for_judging_failure() => Err(error),
    };
    system.stop(Duration::ZERO).await;
    result
}
