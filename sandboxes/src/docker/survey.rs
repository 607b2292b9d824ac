//! Queries the Docker daemon's capabilities for diagnostics.

use super::config::DockerConfig;
use super::engine::{DEADLINE, Engine, failed};
use super::image;
use crate::sandbox::BackendError;

/// Information about a reachable Docker daemon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DaemonInfo {
    /// The daemon's version.
    pub version: String,
    /// The registered runtimes, sorted.
    pub runtimes: Vec<String>,
    /// The cgroup version that the daemon uses: `1` or `2`.
    pub cgroups: String,
    /// The id of the configured image, or why it cannot be used.
    pub image: Result<String, String>,
}

/// Queries the configured Docker daemon. Blocks.
///
/// # Errors
/// [`BackendError::Missing`] if the daemon does not respond. The message says how to fix that.
pub fn query_daemon(config: &DockerConfig) -> Result<DaemonInfo, BackendError> {
    let engine = Engine::connect(config.endpoint.as_deref())?;
    let docker = engine.docker().clone();
    let config = config.clone();
    engine.wait(DEADLINE, async move {
        let version = docker
            .version()
            .await
            .map_err(failed("query the Docker daemon's version"))?;
        let info = docker
            .info()
            .await
            .map_err(failed("query the Docker daemon's system information"))?;
        let mut runtimes: Vec<_> = info.runtimes.unwrap_or_default().into_keys().collect();
        runtimes.sort_unstable();
        Ok(DaemonInfo {
            version: version.version.unwrap_or_default(),
            runtimes,
            cgroups: info
                .cgroup_version
                .map_or_else(|| "1".to_owned(), |version| version.to_string()),
            image: image::id(&docker, &config)
                .await
                .map_err(|error| error.to_string()),
        })
    })?
}
