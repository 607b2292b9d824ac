//! The restricted backend isolates programs without privileges, namespaces or cgroups. It uses
//! Landlock, seccomp, resource limits and a worker that samples what programs use.
//!
//! **Invariant:** the backend does not start unless it has created a sandbox on this host.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use futures_util::future::{BoxFuture, FutureExt};
use runner::protocol::Isolation;
use rustix::fs::StatVfsMountFlags;

use crate::languages::Catalogue;
use crate::link::directories::{Directories, Plan};
use crate::link::faults::step;
use crate::native::NativeConfig;
use crate::root::{Bind, HostFs, RootPlan, TABLES};
use crate::sandbox::{Backend, BackendError, Sandbox, Slot, format_error_chain};

/// The version of Landlock in Linux 5.19, the first that lets programs move their own files.
pub const OLDEST_LANDLOCK_ABI: u32 = 2;

/// The loader's cache, and a file that stops Node.js if it exists but cannot be read.
const SYSTEM_FILES: [&str; 2] = ["/etc/ld.so.cache", "/etc/ssl/openssl.cnf"];

/// Configuration of the restricted backend.
#[derive(Clone, Debug)]
pub struct RestrictedConfig {
    /// The host files that programs can read. Nothing is mounted, so a bind's path in the sandbox
    /// is replaced in arguments and variables if it leads elsewhere on the host.
    pub readable: Vec<Bind>,
    /// Size limit of a sandbox's files, in bytes.
    pub work_bytes: u64,
    /// Maximum number of files and directories in the work directory.
    pub work_files: u64,
    /// If the server is root, programs on slot `n` run with this uid and gid plus `n`.
    pub first_uid: u32,
    /// Whether programs may get transparent huge pages.
    pub huge_pages: bool,
    /// The newest version of Landlock to use. Tests lower it to imitate an older kernel.
    pub max_landlock_abi: u32,
}

impl Default for RestrictedConfig {
    /// Returns the limits of the native backend, without any toolchain.
    fn default() -> Self {
        let native = NativeConfig::new(RootPlan::default());
        Self {
            readable: Vec::new(),
            work_bytes: native.work_bytes,
            work_files: native.work_files,
            first_uid: native.first_uid,
            huge_pages: false,
            max_landlock_abi: u32::MAX,
        }
    }
}

impl RestrictedConfig {
    /// Returns the defaults, with this machine's toolchains for the languages in `catalogue`.
    #[must_use]
    pub fn of_host(catalogue: &Catalogue) -> Self {
        let host = HostFs::local();
        let mut readable = RootPlan::of_host(&host, catalogue, &[]).binds;
        // A native root has copies of these.
        let patterns = catalogue
            .all()
            .flat_map(|language| &language.host.paths)
            .map(String::as_str);
        for inside in patterns
            .chain(TABLES)
            .chain(SYSTEM_FILES)
            .flat_map(|pattern| host.expand(pattern))
        {
            if let Some(host) = host.resolve(&inside)
                && !readable.iter().any(|bind| host.starts_with(&bind.host))
            {
                readable.push(Bind {
                    is_directory: host.is_dir(),
                    host,
                    inside,
                });
            }
        }
        Self {
            readable,
            ..Self::default()
        }
    }

    /// Makes a directory readable. Returns false if the programs' user may not enter its parents.
    pub fn allow_reading_if_reachable(&mut self, bind: Bind) -> bool {
        let Ok(host) = bind.host.canonicalize() else {
            return false;
        };
        let is_closed = |directory: &&Path| {
            directory
                .metadata()
                .is_ok_and(|metadata| metadata.mode() & 1 == 0)
        };
        if rustix::process::geteuid().is_root()
            && let Some(closed) = host.ancestors().find(is_closed)
        {
            let path = host.display();
            let closed = closed.display();
            tracing::info!(%path, %closed, "programs cannot reach a directory, so it is not used");
            return false;
        }
        self.readable.push(Bind { host, ..bind });
        true
    }
}

/// The sandbox backend for hosts without writable cgroups or namespaces.
pub struct RestrictedBackend(Directories);

impl RestrictedBackend {
    /// Checks the host, and creates the backend's private directory.
    ///
    /// # Errors
    /// [`BackendError::Missing`] if the backend could not isolate programs on this host.
    pub fn new(config: &RestrictedConfig) -> Result<Self, BackendError> {
        try_sandbox(directories(config)?)?;
        directories(config).map(Self)
    }
}

impl Backend for RestrictedBackend {
    fn name(&self) -> &'static str {
        "restricted"
    }

    fn has_fifos(&self) -> bool {
        true
    }

    fn prepare(&self, slot: Slot) -> BoxFuture<'_, Result<Box<dyn Sandbox>, BackendError>> {
        self.0.make(slot).boxed()
    }
}

/// Creates and destroys a sandbox, and describes its isolation. Blocks for some milliseconds.
///
/// # Errors
/// As [`RestrictedBackend::new`].
pub fn probe_isolation() -> Result<String, BackendError> {
    try_sandbox(directories(&RestrictedConfig::default())?)?;
    let user = if rustix::process::geteuid().is_root() {
        "run as unprivileged users"
    } else {
        "share the server's user"
    };
    Ok(format!(
        "Landlock ABI {}, seccomp; programs {user}",
        landlock_abi()
    ))
}

fn missing(mechanism: &'static str, reason: impl Into<String>) -> BackendError {
    BackendError::Missing {
        mechanism,
        reason: reason.into(),
    }
}

/// Returns the kernel's version of Landlock, or 0 if it has none.
fn landlock_abi() -> u32 {
    // SAFETY: asking for the version takes no pointers.
    let version =
        unsafe { libc::syscall(libc::SYS_landlock_create_ruleset, 0_usize, 0_usize, 1_u32) };
    u32::try_from(version).unwrap_or(0)
}

fn directories(config: &RestrictedConfig) -> Result<Directories, BackendError> {
    let landlock_abi = landlock_abi().min(config.max_landlock_abi);
    if landlock_abi < OLDEST_LANDLOCK_ABI {
        let reason = "it needs Linux 5.19 or newer with landlock among its security modules, and \
                      a container must allow its system calls";
        return Err(missing("Landlock ABI 2", reason));
    }
    let scope = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").unwrap_or_default();
    if matches!(scope.trim(), "2" | "3") {
        return Err(missing(
            "supervision of system calls",
            "kernel.yama.ptrace_scope must be 0 or 1",
        ));
    }
    let text = |path: &Path| path.to_string_lossy().into_owned();
    let readable: Vec<String> = config
        .readable
        .iter()
        .map(|bind| text(&bind.host))
        .collect();
    let is_moved = |bind: &&Bind| bind.inside.canonicalize().ok().as_ref() != Some(&bind.host);
    let moved = config.readable.iter().filter(is_moved);
    let plan = Plan {
        prefix: "gavel-restricted-",
        first_uid: config.first_uid,
        isolation: Box::new(move |base| Isolation::Restricted {
            base,
            readable: readable.clone(),
            landlock_abi,
        }),
        moved: moved
            .map(|bind| (text(&bind.inside), text(&bind.host)))
            .collect(),
        work_bytes: config.work_bytes,
        work_files: config.work_files,
        huge_pages: config.huge_pages,
    };
    Directories::new(&temporary_directory(&config.readable)?, plan)
}

/// Returns the directory that will hold the sandboxes.
fn temporary_directory(readable: &[Bind]) -> Result<PathBuf, BackendError> {
    let path = std::env::temp_dir()
        .canonicalize()
        .map_err(step("find the temporary directory"))?;
    let mount = rustix::fs::statvfs(&path);
    let fault = if readable.iter().any(|bind| path.starts_with(&bind.host)) {
        "can be read by all programs"
    } else if mount.is_ok_and(|mount| mount.f_flag.contains(StatVfsMountFlags::NOEXEC)) {
        "is mounted with noexec"
    } else {
        return Ok(path);
    };
    let reason = format!(
        "{} {fault}; set TMPDIR to another directory",
        path.display()
    );
    Err(missing("a directory for sandboxes", reason))
}

/// Uses its own thread, because the caller may be inside a runtime.
fn try_sandbox(directories: Directories) -> Result<(), BackendError> {
    let trial = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        let runtime = runtime.map_err(step("start a runtime"))?;
        runtime.block_on(async move { directories.make(Slot::nth(0)).await?.destroy().await })
    });
    let result = trial
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    result.map_err(|error| missing("a restricted sandbox", format_error_chain(&error)))
}
