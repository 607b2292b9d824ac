//! Creates sandboxes for workspaces. After a profile's first use, its spare sandboxes are kept
//! ready.

use std::collections::{HashMap, VecDeque};
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sandboxes::languages::Catalogue;
use sandboxes::root::{self, Bind, RootPlan};
use sandboxes::workspace::{WorkspaceFactory, WorkspaceFactoryConfig, WorkspaceSandbox};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::failure::Failure;
use super::{environment, tools};
use crate::config::HostConfig;
use crate::egress_proxy;
use crate::profiles::Profile;

/// Delays replacing a spare sandbox, so that the workspace that took it starts first.
const LATER: Duration = Duration::from_millis(50);

pub(super) struct NewSandbox {
    pub(super) sandbox: Arc<WorkspaceSandbox>,
    /// The listener of the egress proxy.
    pub(super) listener: TcpListener,
    /// The value of `PATH` in the sandbox.
    pub(super) path: String,
}

type Making = Result<(NewSandbox, OwnedFd), Failure>;

pub(super) struct Supply {
    config: Arc<HostConfig>,
    catalogue: Catalogue,
    site: tokio::sync::Mutex<Option<Arc<WorkspaceFactory>>>,
    spares: Mutex<HashMap<String, VecDeque<JoinHandle<Making>>>>,
}

impl Supply {
    pub(super) fn new(config: Arc<HostConfig>, catalogue: Catalogue) -> Arc<Self> {
        Arc::new(Self {
            config,
            catalogue,
            site: None.into(),
            spares: Mutex::default(),
        })
    }

    /// Removes empty cgroups that a crash may have left, if this machine has run workspaces before.
    pub(super) async fn clean_up(&self) {
        if self.config.directory.exists()
            && let Err(failure) = self.site().await
        {
            tracing::warn!(
                why = failure.full_message(),
                "workspaces are unavailable on this machine"
            );
        }
    }

    pub(super) async fn take(self: &Arc<Self>, name: &str, profile: &Arc<Profile>) -> Making {
        let spare = {
            let mut all = self.spares.lock();
            let spares = all.entry(name.to_owned()).or_default();
            let spare = spares.pop_front_if(|it| it.is_finished());
            spares.resize_with(profile.spares, || {
                let this = Arc::clone(self);
                let profile = Arc::clone(profile);
                tokio::spawn(async move {
                    tokio::time::sleep(LATER).await;
                    this.make(&profile, None).await
                })
            });
            spare
        };
        // Opening a socket checks that the spare is still alive.
        if let Some(spare) = spare
            && let Ok(Ok(made)) = spare.await
            && made.0.sandbox.listen(0).await.is_ok()
        {
            return Ok(made);
        }
        self.make(profile, None).await
    }

    pub(super) async fn make(&self, profile: &Profile, also: Option<Bind>) -> Making {
        let site = self.site().await?;
        let root = profile.image.is_none().then(|| site.visible_paths());
        let (mut binds, path) = tools::mount(&self.config.tools, root);
        binds.extend(also);
        for secret in &self.config.secrets {
            let file = secret.file.canonicalize().unwrap_or_default();
            if binds
                .iter()
                .chain(site.visible_paths())
                .any(|it| file.starts_with(&it.host))
            {
                return Err(Failure::Described(format!(
                    "the file of the secret {} is in a directory that workspaces can read; move it elsewhere",
                    secret.name
                )));
            }
        }
        let (sandbox, master) = site.create(profile.image.clone(), binds).await?;
        let listener = sandbox
            .listen(egress_proxy::PORT)
            .await
            .map_err(Failure::step("start the egress proxy"))?;
        Ok((
            NewSandbox {
                sandbox: Arc::new(sandbox),
                listener,
                path,
            },
            master,
        ))
    }

    async fn site(&self) -> Result<Arc<WorkspaceFactory>, Failure> {
        let mut site = self.site.lock().await;
        if let Some(site) = &*site {
            return Ok(Arc::clone(site));
        }
        let config = Arc::clone(&self.config);
        let catalogue = self.catalogue.clone();
        let opened = supervision::blocking(move || {
            let mut root = RootPlan::for_workspaces(&root::HostFs::local(), &catalogue);
            root.files.push(environment::node_watcher());
            WorkspaceFactory::open(WorkspaceFactoryConfig {
                root,
                memory_bytes: config.memory_bytes,
                gives_way: config.shares_cpus,
                docker: config.docker.clone(),
                directory: config.directory.join("docker"),
            })
        });
        Ok(Arc::clone(site.insert(opened.await.map_err(
            |error| Failure::Step("prepare for workspaces", error.into()),
        )??)))
    }

    pub(super) async fn close(&self) {
        let spares = std::mem::take(&mut *self.spares.lock());
        for spare in spares.into_values().flatten() {
            if let Ok(Ok((made, _))) = spare.await {
                made.sandbox.destroy().await;
            }
        }
        *self.site.lock().await = None;
    }
}
