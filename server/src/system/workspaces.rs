//! Starts and stops the host of the workspaces that run here.

use std::sync::Arc;
use std::time::Duration;

use actix::Arbiter;
use gavel_config::machine::Machine;
use gavel_config::model::Config;
use workspaces::config::HostConfig;
use workspaces::host::Host;
use workspaces::profiles::Offer;
use workspaces::registries::AllowedPackageRegistries;

use super::{System, cluster_member_name};

/// Timeout for stopping all workspaces and storing their final state.
const STOP_TIMEOUT: Duration = Duration::from_secs(17);
/// A gateway that is further behind the log cannot tell whether a host is alive.
const MAX_LAG: Duration = Duration::from_secs(8);

impl System {
    pub(super) async fn start_workspaces(&mut self, config: &Config) -> anyhow::Result<()> {
        if self.judging.is_some() && (self.link.is_none() || config.workspaces.host) {
            // A standalone server uses a fixed name, so that a hostname change does not hide
            // earlier workspaces.
            let name = if self.link.is_some() {
                cluster_member_name(config)
            } else {
                "local".to_owned()
            };
            let thread = Arbiter::new().handle();
            let host = Host::start(
                host_config(config, name)?,
                self.catalogue.clone(),
                self.supervision.clone(),
                &thread,
            )
            .await?;
            self.workspace_host = Some(host);
        }
        Ok(())
    }

    /// Returns a function that says whether a host that is not connected may still have workspaces.
    pub(super) fn host_may_live(&self) -> impl Fn(&str) -> bool + use<> {
        let cluster = self
            .gateway()
            .map(|it| (Arc::clone(&it.link.members), it.log.clone()));
        move |host: &str| {
            cluster.as_ref().is_some_and(|(members, log)| {
                let mut may =
                    !members.is_discovery_complete() || log.lag().is_none_or(|it| it > MAX_LAG);
                members.for_each_member(|it| may |= it.state.name == host && it.state.slots > 0);
                may
            })
        }
    }

    /// Stops all workspaces. Any state that is not stored in time is recovered at the next start.
    pub(super) async fn stop_workspaces(&self) {
        let stopping = async {
            if self.workspace_host.as_ref()?.stop().await > 0 {
                // Allow time for the final events to arrive.
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
            let workspaces = self.service.as_ref()?.workspaces();
            workspaces.directory().store_changed_workspaces().await.ok()
        };
        if tokio::time::timeout(STOP_TIMEOUT, stopping).await.is_err() {
            tracing::warn!("workspaces did not end in time");
        }
    }
}

/// Returns the workspace profiles of this machine, with what each of them lacks.
///
/// # Errors
/// Fails if a profile or a language definition is invalid.
pub fn workspace_profiles(config: &Config) -> anyhow::Result<Vec<Offer>> {
    let host = host_config(config, String::new())?;
    Ok(workspaces::host::offered_profiles(
        &host,
        &super::load_languages_and_environments(config)?,
    )?)
}

/// Finds a program that profiles need, as a host with this configuration would.
pub fn find_program_needed_by_profiles(
    config: &Config,
    name: &str,
) -> anyhow::Result<Option<workspaces::host::ProgramNeededByProfiles>> {
    let host = host_config(config, String::new())?;
    let catalogue = super::load_languages_and_environments(config)?;
    Ok(workspaces::host::find_needed_host_program(
        &host, &catalogue, name,
    )?)
}

fn host_config(config: &Config, name: String) -> anyhow::Result<HostConfig> {
    let keys = config.workspaces.clone();
    let machine = Machine::detect();
    Ok(HostConfig {
        name,
        directory: config.paths.data.join("workspaces"),
        shares_cpus: keys.cpus.is_empty() && config.pools.judging,
        cpus: if keys.cpus.is_empty() {
            machine.cpus.clone()
        } else {
            keys.reserved_cpus()
        },
        memory_bytes: if keys.memory.0 == 0 {
            machine.usable_memory_bytes() / 4
        } else {
            keys.memory.0
        },
        profiles: Some(keys.profiles).filter(|it| !it.as_os_str().is_empty()),
        docker: Some(keys.docker).filter(|it| !it.is_empty()),
        tools: keys
            .tools
            .iter()
            .filter_map(|it| it.canonicalize().ok())
            .collect(),
        at_once: keys.at_once,
        repositories: keys.repositories,
        allow: keys.allow,
        registries: AllowedPackageRegistries::parse(&keys.registries)
            .map_err(anyhow::Error::msg)?,
        secrets: Vec::from_iter(keys.secrets.into_iter().chain(config.apps.model_secret())),
        model: config.apps.model.clone(),
        keep: keys.keep.0,
    })
}
