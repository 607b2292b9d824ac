//! Creates long-lived sandboxes, either native or as containers, and cleans up after them.

use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::Child;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use runner::protocol::{CgroupDirs, Isolation};
use runner::workspace::{WORK_DIR, WorkspaceSandboxSetup};

use super::WorkspaceSandbox;
use super::throttling::Throttling;
use super::withheld::Clock;
use crate::docker::workspaces::{Container, Containers};
use crate::link::{embedded, faults::step, socket::Socket};
use crate::native::{UidSource, WorkspaceGroups, entries};
use crate::root::{Bind, RootPlan};
use crate::sandbox::BackendError;

/// The first uid for workspaces. It is above the uids of all pools.
const FIRST_UID: u32 = 80_000;
const CERTIFICATES: &str = "/etc/ssl/certs";

/// The configuration that all workspace sandboxes of a process share.
pub struct WorkspaceFactoryConfig {
    /// The root file system of native sandboxes.
    pub root: RootPlan,
    /// The memory limit of all workspaces together.
    pub memory_bytes: u64,
    /// Whether workspaces get only otherwise idle CPU time.
    pub gives_way: bool,
    /// The Docker daemon's address, if it is not the default.
    pub docker: Option<String>,
    /// A dedicated directory for the files that are mounted into containers.
    pub directory: PathBuf,
}

/// Creates workspace sandboxes.
pub struct WorkspaceFactory {
    config: WorkspaceFactoryConfig,
    mode: UidSource,
    made: AtomicU32,
    containers: Mutex<Option<Arc<Containers>>>,
    pub(super) throttling: Arc<Throttling>,
    _braking: tokio::task::JoinSet<()>,
    groups: WorkspaceGroups,
}

/// The resources of a sandbox. Dropping them destroys it, which blocks.
pub(super) struct Resources {
    socket: OwnedFd,
    child: Option<Child>,
    _container: Option<Container>,
    pub(super) groups: WorkspaceGroups,
    pub(super) site: Arc<WorkspaceFactory>,
    pub(super) clock: Clock,
}

impl WorkspaceFactory {
    /// Creates the parent cgroup of all workspaces and removes those of dead instances. Blocks, and
    /// must be called within a tokio runtime.
    pub fn open(mut config: WorkspaceFactoryConfig) -> Result<Arc<Self>, BackendError> {
        let mode = UidSource::detect();
        crate::native::require(&mode)?;
        let root = &mut config.root;
        root.directories.push(PathBuf::from(WORK_DIR));
        if let Ok(host) = std::fs::canonicalize(CERTIFICATES) {
            root.files
                .retain(|file| !file.inside.starts_with(CERTIFICATES));
            root.binds.push(Bind {
                host,
                inside: CERTIFICATES.into(),
                is_directory: true,
            });
        }
        let groups = WorkspaceGroups::of_all(config.memory_bytes, config.gives_way)?;
        let throttling = Arc::new(Throttling::default());
        let mut braking = tokio::task::JoinSet::new();
        if let Some(brake) = groups.brake().filter(|_| config.gives_way) {
            let cpus = std::thread::available_parallelism().map_or(1, usize::from);
            let throttling = Arc::clone(&throttling);
            braking.spawn(crate::crowding::OF_PROCESS.watch(
                cpus,
                groups.judged_by_others(),
                move |is_on| {
                    brake(is_on);
                    throttling.set(is_on);
                },
            ));
        }
        Ok(Arc::new(Self {
            config,
            mode,
            made: AtomicU32::new(0),
            containers: Mutex::default(),
            throttling,
            _braking: braking,
            groups,
        }))
    }

    /// Returns the host paths that native sandboxes can see.
    pub fn visible_paths(&self) -> &[Bind] {
        &self.config.root.binds
    }

    /// Creates a sandbox with the additional mounts `binds`, and returns it with its pseudoterminal
    /// master. If `image` is given, the sandbox is a container.
    pub async fn create(
        self: &Arc<Self>,
        image: Option<String>,
        binds: Vec<Bind>,
    ) -> Result<(WorkspaceSandbox, OwnedFd), BackendError> {
        let site = Arc::clone(self);
        let begun = tokio::task::spawn_blocking(move || site.begin(image.as_deref(), binds)).await;
        let (plan, remains) = begun.map_err(|error| BackendError::Lost(error.to_string()))??;
        let membership_files = remains
            .groups
            .membership_files()
            .map_err(step("open the control groups"))?;
        let socket = remains
            .socket
            .try_clone()
            .and_then(Socket::new)
            .map_err(step("use the init's socket"))?;
        let sandbox = WorkspaceSandbox {
            init: (socket, 0).into(),
            remains: Some(remains).into(),
        };
        let master = sandbox.ask(&plan, membership_files).await?;
        Ok((sandbox, master))
    }

    fn begin(
        self: Arc<Self>,
        image: Option<&str>,
        binds: Vec<Bind>,
    ) -> Result<(WorkspaceSandboxSetup, Resources), BackendError> {
        let number = self.made.fetch_add(1, Ordering::Relaxed);
        // Uids are reused. Namespaces isolate the workspaces, and different uids only spread the
        // kernel's per-user limits.
        let uid = FIRST_UID
            + match self.mode {
                // Slots use the start of the range.
                UidSource::Subordinate { count, .. } => count - 1 - number % (count / 2),
                _ => number % 4096,
            };
        let groups = self.groups.child(number)?;
        let (native, child, _container, socket) = if let Some(image) = image {
            let (container, socket) = self.containers()?.start(number, image, uid, &binds)?;
            (None, None, Some(container), socket)
        } else {
            let isolation = self.isolation(uid, binds)?;
            let (ours, theirs) = UnixStream::pair().map_err(step("create the init's socket"))?;
            (
                Some(isolation),
                Some(embedded::spawn(&["workspace"], theirs).map_err(step("start the init"))?),
                None,
                ours.into(),
            )
        };
        Ok((
            WorkspaceSandboxSetup { native, uid },
            Resources {
                socket,
                child,
                _container,
                groups,
                site: self,
                clock: Clock::default(),
            },
        ))
    }

    fn isolation(&self, uid: u32, binds: Vec<Bind>) -> Result<Isolation, BackendError> {
        let mut root = self.config.root.clone();
        root.binds.extend(binds);
        for file in &mut root.files {
            match file.inside.to_str() {
                Some("/etc/passwd") => file
                    .bytes
                    .extend(format!("builder:x:{uid}:{uid}::/tmp:/bin/bash\n").bytes()),
                Some("/etc/group") => file.bytes.extend(format!("builder:x:{uid}:\n").bytes()),
                Some("/etc/hosts") => file.bytes = b"127.0.0.1 localhost workspace\n".into(),
                _ => {}
            }
        }
        // The init process creates no cgroups.
        let groups = CgroupDirs::V2 {
            directory: String::new(),
        };
        Ok(Isolation::Native {
            root: entries(&root)?,
            groups,
            group_prefix: String::new(),
            users: self.mode.users(FIRST_UID),
        })
    }

    fn containers(&self) -> Result<Arc<Containers>, BackendError> {
        let mut known = self
            .containers
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let connect = || {
            Containers::connect(self.config.docker.as_deref(), &self.config.directory).map(Arc::new)
        };
        let containers = known.take().map_or_else(connect, Ok)?;
        Ok(Arc::clone(known.insert(containers)))
    }
}

impl Drop for Resources {
    fn drop(&mut self) {
        // Each of these fails where the init has ended already.
        let _ = rustix::net::shutdown(&self.socket, rustix::net::Shutdown::Both);
        if let Some(child) = &mut self.child {
            let deadline = Instant::now() + Duration::from_secs(10);
            while Instant::now() < deadline && matches!(child.try_wait(), Ok(None)) {
                std::thread::sleep(Duration::from_millis(2));
            }
            let _ = child.kill().and_then(|()| child.wait());
        }
    }
}
