//! Lists and sets up the sandbox backends that attack programs run on.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::{Context, Result};
use sandboxes::docker::{DockerBackend, DockerConfig};
use sandboxes::hostile::{Attack, AttackTarget, HostVisibleResources, Toolchains, first_uid};
use sandboxes::languages::Catalogue;
use sandboxes::microvm::MicroVmBackend;
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::restricted::{RestrictedBackend, RestrictedConfig};
use sandboxes::root::{HostFs, PasswdEntry, RootPlan};
use sandboxes::sandbox::{Backend, Slot};
use sandboxes::trusted::{TrustedBackend, TrustedConfig};

/// A mixed run needs two slots. Sequential runs use the first.
const SLOTS: [u32; 2] = [0, 1];

/// A backend whose languages have not been tested yet.
pub(super) struct Built {
    backend: Arc<dyn Backend>,
    host: HostFs,
    view: fn(Slot) -> HostVisibleResources,
    is_prompt: bool,
    is_exact: bool,
    slowness: u32,
    /// Another backend that compiles the programs that only attack at run time. It is used if it
    /// works and has the same compilers.
    compiler: Option<Build>,
}

/// A working backend, with one site per slot.
pub(super) struct ReadyBackend {
    pub(super) sites: [AttackTarget; 2],
}

/// Sets up a backend. The error says which requirement is missing.
pub(super) type Build = fn(&Catalogue) -> Result<Built>;

/// All backends, by name.
pub(super) const BACKENDS: &[(&str, Build)] = &[
    ("native", native),
    ("docker/runc", |_| docker("runc")),
    ("docker/runsc", |_| docker("runsc")),
    ("microvm", |_| microvm()),
    ("restricted", restricted),
    ("trusted", trusted),
];

/// Larger than any attack's memory limit, so that the attack reaches its own limit first.
const SANDBOX_BYTES: u64 = 1 << 30;

/// System calls under gVisor's ptrace platform, and everything in an emulated machine, take several
/// times as long.
const GVISOR_SLOWNESS: u32 = 4;
const EMULATED_SLOWNESS: u32 = 8;

fn native(catalogue: &Catalogue) -> Result<Built> {
    let host = HostFs::local();
    let account = |index: &u32| PasswdEntry {
        name: format!("program{index}"),
        id: first_uid() + index,
    };
    let root = RootPlan::of_host(
        &host,
        catalogue,
        &SLOTS.iter().map(account).collect::<Vec<_>>(),
    );
    let config = NativeConfig {
        first_uid: first_uid(),
        ..NativeConfig::new(root)
    };
    Ok(Built {
        backend: Arc::new(NativeBackend::new(config)?),
        host,
        view: |slot| HostVisibleResources {
            uid: Some(first_uid() + slot.index),
            groups: true,
            shims: true,
            ..HostVisibleResources::default()
        },
        is_prompt: true,
        is_exact: true,
        slowness: 1,
        compiler: None,
    })
}

fn trusted(_: &Catalogue) -> Result<Built> {
    let config = TrustedConfig {
        first_uid: first_uid(),
        ..TrustedConfig::default()
    };
    Ok(without_namespaces(Arc::new(TrustedBackend::new(config)?)))
}

fn restricted(catalogue: &Catalogue) -> Result<Built> {
    let config = RestrictedConfig {
        first_uid: first_uid(),
        ..RestrictedConfig::of_host(catalogue)
    };
    Ok(without_namespaces(Arc::new(RestrictedBackend::new(
        &config,
    )?)))
}

fn without_namespaces(backend: Arc<dyn Backend>) -> Built {
    Built {
        backend,
        host: HostFs::local(),
        view: |slot| HostVisibleResources {
            // Without root, programs run as the current user.
            uid: rustix::process::geteuid()
                .is_root()
                .then(|| first_uid() + slot.index),
            shims: true,
            ..HostVisibleResources::default()
        },
        is_prompt: false,
        is_exact: false,
        slowness: 1,
        compiler: None,
    }
}

fn docker(runtime: &str) -> Result<Built> {
    let config = DockerConfig {
        runtime: runtime.to_owned(),
        memory_bytes: SANDBOX_BYTES,
        first_uid: first_uid(),
        ..DockerConfig::new()
    };
    let backend = DockerBackend::new(config)?;
    let host = backend.image_fs().clone();
    let is_runc = runtime == "runc";
    Ok(Built {
        backend: Arc::new(backend),
        host,
        // Under runc, programs are host processes. Under gVisor they are not.
        view: if is_runc {
            |slot| HostVisibleResources {
                uid: Some(first_uid() + slot.index),
                groups: true,
                containers: true,
                ..HostVisibleResources::default()
            }
        } else {
            |_| HostVisibleResources {
                containers: true,
                ..HostVisibleResources::default()
            }
        },
        is_prompt: is_runc,
        is_exact: is_runc,
        slowness: if is_runc { 1 } else { GVISOR_SLOWNESS },
        compiler: if is_runc {
            None
        } else {
            Some(|_| docker("runc"))
        },
    })
}

fn microvm() -> Result<Built> {
    let (mut config, host) = crate::cli::machines::installed()?;
    config.memory_bytes = SANDBOX_BYTES;
    config.first_uid = first_uid();
    let backend = MicroVmBackend::new(&config)?;
    Ok(Built {
        backend: Arc::new(backend),
        host,
        view: |slot| HostVisibleResources {
            // Without root, virtual machines run as the current user.
            machines: rustix::process::geteuid()
                .is_root()
                .then(|| first_uid() + slot.index),
            ..HostVisibleResources::default()
        },
        is_prompt: false,
        is_exact: true,
        slowness: EMULATED_SLOWNESS,
        compiler: Some(native),
    })
}

/// Sets up a backend and tests the languages that the programs need.
pub(super) async fn set_up(
    name: &str,
    build: Build,
    catalogue: &Catalogue,
    attacks: &[Attack],
) -> Result<ReadyBackend> {
    let built = build(catalogue)?;
    // Some faults only appear when a sandbox is created.
    let first = built
        .backend
        .prepare(slots()[0])
        .await
        .context("failed to create a sandbox")?;
    first
        .destroy()
        .await
        .context("failed to destroy a sandbox")?;
    let languages = attacks.iter().map(|attack| attack.language.as_str());
    let languages: BTreeSet<&str> = languages.chain(["c", "python3"]).collect();
    let toolchains = built.toolchains(catalogue, languages.iter().copied()).await;
    let working = languages
        .into_iter()
        .filter(|language| toolchains.get(language).is_ok());
    let compiles = match built.compiler {
        Some(build) => compiler(build, catalogue, working.collect()).await,
        None => None,
    };
    let site = |slot| built.site(name, slot, &toolchains, compiles.clone());
    Ok(ReadyBackend {
        sites: slots().map(site),
    })
}

/// Sets up a backend that compiles for a slower one. On `None`, the slower one compiles for itself.
async fn compiler(
    build: Build,
    catalogue: &Catalogue,
    languages: Vec<&str>,
) -> Option<Arc<AttackTarget>> {
    let built = build(catalogue).ok()?;
    let toolchains = built.toolchains(catalogue, languages).await;
    Some(Arc::new(built.site(
        "compiler",
        slots()[0],
        &toolchains,
        None,
    )))
}

fn slots() -> [Slot; 2] {
    SLOTS.map(Slot::nth)
}

impl Built {
    async fn toolchains<'a>(
        &self,
        catalogue: &Catalogue,
        languages: impl IntoIterator<Item = &'a str>,
    ) -> Toolchains {
        Toolchains::from_self_tests(&*self.backend, slots()[0], &self.host, catalogue, languages)
            .await
    }

    fn site(
        &self,
        name: &str,
        slot: Slot,
        toolchains: &Toolchains,
        compiles: Option<Arc<AttackTarget>>,
    ) -> AttackTarget {
        AttackTarget {
            name: name.to_owned(),
            backend: Arc::clone(&self.backend),
            slot,
            toolchains: toolchains.clone(),
            host: (self.view)(slot),
            is_prompt: self.is_prompt,
            is_exact: self.is_exact,
            slowness: self.slowness,
            compiles,
        }
    }
}
