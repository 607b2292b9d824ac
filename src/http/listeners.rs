//! Where a process listens, by its role: clients, other members of its cluster, and whoever asks for a judgehost's health.

use actix_web::web;
use anyhow::Context;
use metrics_exporter_prometheus::PrometheusHandle;

use super::address::{BoundAddress, Unavailable};
use super::server::{self, Running};
use super::{cluster, host_health, metrics};
use crate::amqp;
use crate::config::model::Config;
use crate::system::{Role, System};

/// Where it will listen.
pub(crate) struct Addresses {
    api: Option<BoundAddress>,
    packages: Option<BoundAddress>,
    health: Option<BoundAddress>,
}

/// What listens.
pub(crate) struct Listeners {
    pub(crate) api: Option<Running>,
    packages: Option<Running>,
    health: Option<Running>,
}

impl Addresses {
    /// Binds all that a role has.
    pub(crate) fn bind(config: &Config, role: Role) -> Result<Self, Unavailable> {
        let bind = |wanted: bool, address: Option<_>, setting| {
            let address = address.filter(|_| wanted);
            address
                .map(|address| BoundAddress::bind(address, setting))
                .transpose()
        };
        let is_gateway = role.keeps() && config.amqp.is_on();
        Ok(Self {
            api: bind(role.keeps(), Some(config.http.listen), "--listen")?,
            packages: bind(is_gateway, config.cluster.listen, "cluster.listen")?,
            health: bind(!role.keeps(), config.cluster.health, "cluster.health")?,
        })
    }

    /// Begins to answer.
    pub(crate) fn listen(
        self,
        config: &Config,
        system: &web::Data<System>,
        counters: &PrometheusHandle,
    ) -> anyhow::Result<Listeners> {
        metrics::keep_up(counters.clone());
        let api = self.api.map(BoundAddress::listen).transpose()?;
        let api = api.map(|api| server::start(config, system, counters.clone(), api));
        let health = self.health.map(BoundAddress::listen).transpose()?;
        let health = health.map(|health| host_health::start(system, counters.clone(), health));
        Ok(Listeners {
            api: api.transpose()?,
            packages: serve_packages(config, system, self.packages)?,
            health: health.transpose()?,
        })
    }
}

impl Listeners {
    /// Stops them around the system: clients are gone before the store, and a judgehost answers until it has drained.
    pub(crate) async fn stop(self, system: impl Future<Output = ()>) {
        for running in [self.api, self.packages].into_iter().flatten() {
            running.stop().await;
        }
        system.await;
        if let Some(health) = self.health {
            health.stop().await;
        }
    }
}

/// Serves packages to judgehosts, where an address for them is configured.
fn serve_packages(
    config: &Config,
    system: &web::Data<System>,
    bound: Option<BoundAddress>,
) -> anyhow::Result<Option<Running>> {
    let (Some(gateway), Some(bound)) = (system.gateway(), bound) else {
        return Ok(None);
    };
    let secret = amqp::secret(config)?.context("cluster.secret_file is not set")?;
    let state = system.for_members(secret).context("there is no store")?;
    let running = cluster::start(bound.listen()?, web::Data::new(state))?;
    let advertise = &config.cluster.advertise;
    let url = if advertise.is_empty() {
        format!("http://{}", running.address)
    } else {
        advertise.clone()
    };
    tracing::info!(url, "packages are served to judgehosts");
    *gateway.url.lock() = Some(url);
    Ok(Some(running))
}
