//! Tries the programs of a package as a server would, in a sandbox of this machine.

use std::path::Path;
use std::time::Duration;

use actors::judge::has_jury_programs;
use gavel_config::layers::{self, ConfigSources};
use gavel_server::system::{LaunchOptions, Role, System};
use judging::packages::report::WaivedImportFindings;
use judging::packages::{Originals, Passed, ProblemPackage, TimeLimit};

use crate::cli::cache::Cache;
use crate::cli::plain::OpenError;
use crate::cli::trial;

/// Whether a server would run programs of the package before it accepts it.
pub(super) fn is_needed(package: &ProblemPackage) -> bool {
    let is_measured = matches!(package.time_limit, TimeLimit::Infer(_))
        && !package.kind.submit_answer
        && !package.lacks_time_limit();
    is_measured || has_jury_programs(package) || Originals::beside(&package.root).exist()
}

/// Runs the trial, and returns its warnings. All files are written below `scratch`.
pub(super) fn run(
    passed: &mut Passed,
    waiver: &WaivedImportFindings,
    scratch: &Path,
) -> Result<Vec<String>, OpenError> {
    let tried = actix::System::new().block_on(start_and_try(passed, waiver, scratch));
    tried.unwrap_or_else(|error| {
        Ok(vec![trial::not_tried(
            &passed.package,
            &format!("{error:#}"),
        )])
    })
}

async fn start_and_try(
    passed: &mut Passed,
    waiver: &WaivedImportFindings,
    scratch: &Path,
) -> anyhow::Result<Result<Vec<String>, OpenError>> {
    let data = crate::cli::data_directory::scratch("gavel-lint-")?;
    let mut config = layers::load(&ConfigSources {
        environment: std::env::vars().collect(),
        ..ConfigSources::default()
    })?;
    config.use_scratch_data(data.path().to_owned());
    config.paths.problems = Vec::new();
    config.paths.contests = Vec::new();
    let cache = Cache::open(None, data.path());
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
        result = trial::run(environment, passed, waiver, scratch) => Ok(result),
        error = system.wait_for_judging_failure() => Err(error),
    };
    system.stop(Duration::ZERO).await;
    result
}
