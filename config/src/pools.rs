//! The `[pools]` section: each pool's sandbox backend, resource limits and fallback.

use std::collections::BTreeMap;
use std::path::PathBuf;

use actors::pool::{FallbackStep, Fallbacks, PoolKind};
use serde::{Deserialize, Serialize};

use super::model::one_or_many;
use super::units::{Size, TimeSpan};

/// The sandbox backend of a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum BackendKind {
    /// The pool is disabled on this judgehost.
    #[value(skip)]
    Off,
    /// Namespaces, cgroups, seccomp, Landlock.
    Native,
    /// Landlock, seccomp and sampled limits: needs no privileges.
    Restricted,
    /// Docker containers, under runc or gVisor.
    Docker,
    /// Virtual machines.
    Microvm,
    /// A process group with resource limits: for verified users only.
    Trusted,
}

impl BackendKind {
    /// Returns the name used in the configuration.
    pub fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Native => "native",
            Self::Restricted => "restricted",
            Self::Docker => "docker",
            Self::Microvm => "microvm",
            Self::Trusted => "trusted",
        }
    }

    /// Whether an idle sandbox uses almost no resources.
    pub fn is_lightweight(self) -> bool {
        matches!(self, Self::Native | Self::Restricted | Self::Trusted)
    }

    /// Returns the flag, key and value that enable this backend.
    pub fn as_flag(self) -> (String, String, String) {
        let key = format!("pools.{}.backend", self.pool().name());
        ("--backend".to_owned(), key, self.name().to_owned())
    }

    /// Returns the keys and values that have the effect of [`Pools::use_only`].
    pub fn settings_to_use_only_this(self) -> Vec<(String, String)> {
        let mut pools = Pools::default();
        pools.use_only(self);
        let backend = |kind: PoolKind| {
            (
                format!("pools.{}.backend", kind.name()),
                pools.get(kind).backend.name().to_owned(),
            )
        };
        let mut settings = KINDS.map(backend).to_vec();
        settings.push(("pools.fallback".to_owned(), pools.fallback.join(",")));
        settings.push(("pools.compile_in".to_owned(), pools.compile_in));
        settings
    }

    /// Returns the pool that this backend normally serves.
    fn pool(self) -> PoolKind {
        match self {
            Self::Off | Self::Native | Self::Restricted | Self::Docker => PoolKind::Container,
            Self::Microvm => PoolKind::Microvm,
            Self::Trusted => PoolKind::Trusted,
        }
    }
}

/// The acceleration mode of virtual machines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AccelerationMode {
    /// KVM if a guest can run with it, otherwise emulation.
    #[default]
    Auto,
    /// KVM. The backend fails to start without it.
    Kvm,
    /// Emulation.
    Tcg,
}

/// How the number of ready slots in a pool is controlled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AutoscaleMode {
    /// This process scales between `min` and `max_concurrent`.
    #[default]
    Local,
    /// An external autoscaler reads `/metrics` and starts judgehosts. All local slots are kept
    /// ready.
    External,
    /// All slots are kept ready, and demand is not estimated.
    Off,
}

/// Autoscaler settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Autoscale {
    /// `local`: this process scales between `min` and `max_concurrent`; `external`: all slots stay
    /// ready, and another autoscaler reads `/metrics` and starts judgehosts; `off`: all slots stay
    /// ready, and demand is not estimated.
    pub mode: AutoscaleMode,
    /// The autoscaler adds slots while the 95th percentile of queue wait exceeds this value.
    pub slo: TimeSpan,
    /// Interval between demand estimates.
    pub every: TimeSpan,
}

impl Default for Autoscale {
    fn default() -> Self {
        Self {
            mode: AutoscaleMode::Local,
            slo: TimeSpan::secs(5),
            // the longest that a job waits for scaling when all ready slots are busy
            every: TimeSpan::secs(1),
        }
    }
}

/// The pools of this judgehost.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Pools {
    /// Whether queued submissions are judged. Turn it off for maintenance: submissions are still
    /// accepted and queued.
    pub judging: bool,
    /// Use only one hyperthread of each core. Times are steadier, and fewer programs run at once.
    pub one_slot_per_core: bool,
    /// Disk space for cached compiled programs. Each takes at least 12 KiB.
    pub compile_cache: Size,
    /// Pool used for compiling, if it supports the language. `own`: each pool compiles its own
    /// programs.
    pub(crate) compile_in: String,
    /// Steps such as `microvm -> container` for a job whose pool is off, failing, too small or
    /// lacks the language. `auto`: from `trusted` to `microvm` to `container`, but never from a
    /// failing pool to weaker isolation.
    #[serde(deserialize_with = "one_or_many")]
    pub fallback: Vec<String>,
    /// Users whose programs may run in the trusted pool.
    #[serde(deserialize_with = "one_or_many")]
    /// `TENANT/USER` matches one user; a bare name matches that user name in every tenant.
    pub verified_users: Vec<String>,
    /// CPU demand per language, used to choose a pool: `LANGUAGE=CPUS`. Other languages count as
    /// half a CPU.
    #[serde(deserialize_with = "one_or_many")]
    pub cpu_demand: Vec<String>,
    /// Interval between health checks of spare sandboxes.
    pub health_check: TimeSpan,
    /// Autoscaling of ready slots.
    pub autoscale: Autoscale,
    /// The general-purpose pool.
    pub(crate) container: Pool,
    /// The pool for untrusted compiled code.
    pub microvm: Pool,
    /// The pool for verified users.
    pub trusted: Pool,
}

/// One pool.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Pool {
    /// Sandbox backend: `native`, `restricted`, `docker`, `microvm` or `trusted`. `off` disables
    /// the pool.
    pub backend: BackendKind,
    /// Docker daemon address, such as `unix:///run/docker.sock`. Empty: `DOCKER_HOST` or the
    /// default socket.
    pub docker: String,
    /// Container runtime: `runc` or `runsc` (gVisor).
    pub runtime: String,
    /// Container image, pinned by digest: `sha256:...` or `NAME@sha256:...`.
    pub image: String,
    /// Kernel for the virtual machines.
    pub kernel: PathBuf,
    /// Initramfs for the virtual machines.
    pub initramfs: PathBuf,
    /// Root image for the virtual machines.
    pub root: PathBuf,
    /// Manifest of these three files, written by `deploy/microvm/build`. Empty: `manifest.toml`
    /// next to the root image.
    pub manifest: PathBuf,
    /// QEMU executable: a path, or a name looked up in `PATH`.
    pub qemu: String,
    /// `auto`: KVM if it works, otherwise emulation; `kvm`: the pool fails to start without KVM;
    /// `tcg`: emulation.
    pub acceleration: AccelerationMode,
    /// Slowdown factor of programs in virtual machines. 0: measure it.
    pub time_factor: f64,
    /// Maximum concurrent programs, capped at the number of CPUs.
    pub max_concurrent: u32,
    /// Minimum ready slots. 0: all slots for `native` and `trusted`, where idle slots are cheap,
    /// otherwise one.
    pub min: u32,
    /// Idle slots kept ready in addition to busy ones.
    pub spare: u32,
    /// Total memory for the pool's programs. 0: all available memory.
    pub memory_budget: Size,
    /// Maximum CPUs used concurrently. 0: all, within the CPU quota of this process.
    pub cpu_budget: u32,
    /// Memory limit of a run if the problem sets none.
    pub run_memory: Size,
    /// Maximum memory limit of a run. A problem that needs more goes to another pool, if there is
    /// one. Otherwise, a program that exceeds this gets `JE`.
    pub max_run_memory: Size,
    /// Lets programs use transparent huge pages where the kernel offers them. Large tables become
    /// faster, but count up to 2 MiB for each byte that is touched.
    pub huge_pages: bool,
    /// Maximum memory of a compiler, regardless of the problem and language.
    pub max_compile_memory: Size,
}

impl Default for Pool {
    fn default() -> Self {
        Self {
            backend: BackendKind::Off,
            docker: String::new(),
            runtime: "runc".to_owned(),
            image: String::new(),
            kernel: PathBuf::new(),
            initramfs: PathBuf::new(),
            root: PathBuf::new(),
            manifest: PathBuf::new(),
            qemu: "qemu-system-x86_64".to_owned(),
            acceleration: AccelerationMode::Auto,
            time_factor: 0.0,
            max_concurrent: 8,
            min: 0,
            spare: 1,
            memory_budget: Size(0),
            cpu_budget: 0,
            // the default of the problem package format
            run_memory: Size(2 << 30),
            max_run_memory: Size(4 << 30),
            huge_pages: false,
            max_compile_memory: Size(2 << 30),
        }
    }
}

impl Default for Pools {
    fn default() -> Self {
        Self {
            judging: true,
            one_slot_per_core: false,
            compile_cache: Size(1 << 30),
            compile_in: PoolKind::Container.name().to_owned(),
            fallback: vec![AUTO.to_owned()],
            verified_users: Vec::new(),
            cpu_demand: Vec::new(),
            health_check: TimeSpan::secs(30),
            autoscale: Autoscale::default(),
            container: Pool {
                backend: BackendKind::Native,
                ..Pool::default()
            },
            microvm: Pool {
                max_concurrent: 2,
                // each virtual machine reserves this much, and a slot can have several
                max_run_memory: Size(2 << 30),
                ..Pool::default()
            },
            trusted: Pool {
                max_concurrent: 4,
                ..Pool::default()
            },
        }
    }
}

impl Pool {
    /// Returns the path of the manifest for the virtual machine images.
    pub fn image_manifest_path(&self) -> PathBuf {
        if self.manifest.as_os_str().is_empty() {
            self.root.with_file_name("manifest.toml")
        } else {
            self.manifest.clone()
        }
    }

    /// Ranks the isolation of the backend. A higher number is stronger.
    fn isolation_rank(&self) -> u8 {
        match self.backend {
            BackendKind::Off | BackendKind::Trusted => 0,
            BackendKind::Restricted => 1,
            BackendKind::Docker if self.runtime == "runsc" => 3,
            BackendKind::Native | BackendKind::Docker => 2,
            BackendKind::Microvm => 4,
        }
    }

    /// Returns the memory limit of one sandbox, enough for either a run or a compiler.
    pub fn sandbox_memory(&self) -> u64 {
        self.max_run_memory.0.max(self.max_compile_memory.0)
    }

    /// Returns the memory of a sandbox that reserves its full limit, including its own overhead.
    pub fn total_sandbox_memory(&self) -> u64 {
        self.sandbox_memory() + (192 << 20)
    }

    /// Returns the minimum number of ready slots, given `max` slots in total.
    pub fn min_ready_slots(&self, max: u32) -> u32 {
        match self.min {
            0 if self.backend.is_lightweight() => max,
            0 => 1.min(max),
            min => min.min(max),
        }
    }
}

/// All kinds, in the order in which they are started and shown.
pub const KINDS: [PoolKind; 3] = [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted];

impl Pools {
    /// Returns the settings of one pool.
    pub fn get(&self, kind: PoolKind) -> &Pool {
        match kind {
            PoolKind::Container => &self.container,
            PoolKind::Microvm => &self.microvm,
            PoolKind::Trusted => &self.trusted,
        }
    }

    /// Returns the settings of one pool mutably.
    pub fn get_mut(&mut self, kind: PoolKind) -> &mut Pool {
        match kind {
            PoolKind::Container => &mut self.container,
            PoolKind::Microvm => &mut self.microvm,
            PoolKind::Trusted => &mut self.trusted,
        }
    }

    /// Returns the enabled pools.
    pub fn enabled(&self) -> impl Iterator<Item = (PoolKind, &Pool)> {
        KINDS
            .into_iter()
            .map(|kind| (kind, self.get(kind)))
            .filter(|(_, pool)| pool.backend != BackendKind::Off)
    }

    /// Routes all work to the given backend and disables the other pools, for a backend chosen on
    /// the command line.
    pub fn use_only(&mut self, backend: BackendKind) {
        let chosen = backend.pool();
        for kind in KINDS {
            let pool = self.get_mut(kind);
            pool.backend = if kind == chosen {
                backend
            } else {
                BackendKind::Off
            };
        }
        self.compile_in = OWN.to_owned();
        let others = KINDS.into_iter().filter(|kind| *kind != chosen);
        self.fallback = others
            .map(|kind| format!("{} -> {}", kind.name(), chosen.name()))
            .collect();
    }

    /// Returns the default pool for command-line use: the first enabled one, which receives most
    /// work.
    pub fn default_pool(&self) -> PoolKind {
        self.enabled()
            .next()
            .map_or(PoolKind::Container, |(kind, _)| kind)
    }

    /// Parses the fallback chain, or returns an error message.
    pub fn fallback_chain(&self) -> Result<Vec<FallbackStep>, String> {
        if self.fallback == [AUTO] {
            return Ok(Fallbacks::default().0);
        }
        let mut steps: Vec<FallbackStep> = Vec::new();
        for text in &self.fallback {
            if text == AUTO {
                return Err(format!("{AUTO} cannot be combined with other steps"));
            }
            for step in steps_of(text)? {
                match steps.iter().find(|known| known.from == step.from) {
                    Some(known) if known.to != step.to => {
                        return Err(format!(
                            "{} falls back to both {} and {}: choose one of them",
                            step.from.name(),
                            known.to.name(),
                            step.to.name()
                        ));
                    }
                    Some(_) => {}
                    None => steps.push(step),
                }
            }
        }
        match circle(&steps) {
            Some(path) => Err(format!("contains a cycle: {path}")),
            None => Ok(steps),
        }
    }

    /// Returns the moves to weaker isolation that a job does not make while its pool is failing.
    /// There are none in a chain that the operator has written.
    pub fn barred_fallbacks(&self) -> Vec<FallbackStep> {
        let mut barred = Vec::new();
        if self.fallback != [AUTO] {
            return barred;
        }
        for (from, failing) in self.enabled() {
            let path = Fallbacks::default().path(from);
            for (to, other) in self.enabled() {
                if path.contains(&to) && other.isolation_rank() < failing.isolation_rank() {
                    barred.push(FallbackStep { from, to });
                }
            }
        }
        barred
    }

    /// Returns the pool that compiles, `None` if each pool compiles for itself, or an error
    /// message.
    pub fn compiler_pool(&self) -> Result<Option<PoolKind>, String> {
        match self.compile_in.as_str() {
            OWN => Ok(None),
            name => kind_named(name)
                .map(Some)
                .map_err(|unknown| format!("{unknown}, or {OWN}")),
        }
    }

    /// Returns each language's CPU demand in thousandths of a CPU, or `None` if an entry is
    /// invalid.
    pub fn cpu_demands(&self) -> Option<BTreeMap<String, u32>> {
        let read = |text: &String| {
            let (language, cpus) = text.split_once('=')?;
            let cpus: f64 = cpus.trim().parse().ok()?;
            let sound = (0.001..=1_024.0).contains(&cpus);
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "between 1 and about a million"
            )]
            let millis = (cpus * 1_000.0).round() as u32;
            sound.then(|| (language.trim().to_owned(), millis))
        };
        self.cpu_demand.iter().map(read).collect()
    }
}

/// The value of [`Pools::compile_in`] that makes each pool compile for itself.
const OWN: &str = "own";
/// The default of [`Pools::fallback`].
const AUTO: &str = "auto";

/// Reads `a -> b -> c`.
fn steps_of(text: &str) -> Result<Vec<FallbackStep>, String> {
    let kinds: Vec<PoolKind> = text
        .split("->")
        .map(|name| kind_named(name.trim()))
        .collect::<Result<_, _>>()?;
    if kinds.len() < 2 {
        return Err(format!("{text:?} is not of the form POOL -> POOL"));
    }
    Ok(kinds
        .array_windows()
        .map(|&[from, to]| FallbackStep { from, to })
        .collect())
}

fn kind_named(name: &str) -> Result<PoolKind, String> {
    KINDS
        .into_iter()
        .find(|kind| kind.name() == name)
        .ok_or_else(|| format!("unknown pool {name:?}: use container, microvm or trusted"))
}

/// Finds a cycle in the fallback steps.
fn circle(steps: &[FallbackStep]) -> Option<String> {
    KINDS.into_iter().find_map(|start| {
        let mut path = vec![start];
        loop {
            let next = steps
                .iter()
                .find(|step| step.from == path[path.len() - 1])?;
            path.push(next.to);
            if next.to == start {
                let names: Vec<&str> = path.iter().map(|kind| kind.name()).collect();
                return Some(names.join(" -> "));
            }
            if path.len() > KINDS.len() {
                return None;
            }
        }
    })
}

#[cfg(test)]
mod tests;
