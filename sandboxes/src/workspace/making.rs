//! Makes lasting sandboxes, native ones and containers, and removes what they leave.

use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::Child;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use runner::protocol::{Groups, Isolation};
use runner::workspace::{Plan, WORK};

use super::LastingSandbox;
use crate::docker::workspaces::{Container, Containers};
use crate::link::{embedded, faults::step, socket::Socket};
use crate::native::{Mode, WorkspaceGroups, entries};
use crate::root::{Bind, RootPlan, Symlink};
use crate::sandbox::WallError;

/// Above the users of all pools.
const FIRST_UID: u32 = 80_000;
const CERTIFICATES: &str = "/etc/ssl/certs";

/// What all lasting sandboxes of a process share.
pub struct SiteConfig {
    /// Of native ones.
    pub root: RootPlan,
    /// Of all together.
    pub memory_bytes: u64,
    /// Whether they get only the CPU time that nothing else wants.
    pub gives_way: bool,
    /// Where Docker answers, if not where it usually does.
    pub docker: Option<String>,
    /// A directory of its own, for what is mounted into containers.
    pub directory: PathBuf,
}

/// Where lasting sandboxes are made.
pub struct Site {
    config: SiteConfig,
    mode: Mode,
    made: AtomicU32,
    containers: Mutex<Option<Arc<Containers>>>,
    _braking: tokio::task::JoinSet<()>,
    groups: WorkspaceGroups,
}

/// Dropping it ends a sandbox, and blocks.
pub(super) struct Remains {
    socket: OwnedFd,
    child: Option<Child>,
    _container: Option<Container>,
    pub(super) groups: WorkspaceGroups,
    _site: Arc<Site>,
}

impl Site {
    /// Makes the control groups of all, and removes those that dead instances left. Blocks, and needs a runtime.
    pub fn open(mut config: SiteConfig) -> Result<Arc<Self>, WallError> {
        let mode = Mode::detect();
        crate::native::require(&mode)?;
        let root = &mut config.root;
        root.directories
            .extend([WORK, "/dev/pts"].map(PathBuf::from));
        root.symlinks.push(Symlink {
            inside: "/dev/ptmx".into(),
            target: "pts/ptmx".into(),
        });
        if let Ok(host) = std::fs::canonicalize(CERTIFICATES) {
            root.files.retain(|it| !it.inside.starts_with(CERTIFICATES));
            root.binds.push(Bind {
                host,
                inside: CERTIFICATES.into(),
                is_directory: true,
            });
        }
        let groups = WorkspaceGroups::of_all(config.memory_bytes, config.gives_way)?;
        let mut braking = tokio::task::JoinSet::new();
        if let Some(brake) = groups.brake().filter(|_| config.gives_way) {
            let cpus = std::thread::available_parallelism().map_or(1, usize::from);
            braking.spawn(crate::crowding::OF_PROCESS.watch(
                cpus,
                groups.judged_by_others(),
                brake,
            ));
        }
        Ok(Arc::new(Self {
            config,
            mode,
            made: AtomicU32::new(0),
            containers: Mutex::default(),
            _braking: braking,
            groups,
        }))
    }

    /// What of the host native ones see.
    pub fn shown(&self) -> &[Bind] {
        &self.config.root.binds
    }

    /// A sandbox that also sees `binds`, and the master of its terminal. With an `image` it is a container.
    pub async fn make(
        self: &Arc<Self>,
        image: Option<String>,
        binds: Vec<Bind>,
    ) -> Result<(LastingSandbox, OwnedFd), WallError> {
        let site = Arc::clone(self);
        let begun = tokio::task::spawn_blocking(move || site.begin(image.as_deref(), binds)).await;
        let (plan, remains) = begun.map_err(|error| WallError::Lost(error.to_string()))??;
        let doors = remains
            .groups
            .doors()
            .map_err(step("open the control groups"))?;
        let socket = remains
            .socket
            .try_clone()
            .and_then(Socket::new)
            .map_err(step("use the init's socket"))?;
        let sandbox = LastingSandbox {
            init: (socket, 0).into(),
            remains: Some(remains).into(),
        };
        let master = sandbox.ask(&plan, doors).await?;
        Ok((sandbox, master))
    }

    fn begin(
        self: Arc<Self>,
        image: Option<&str>,
        binds: Vec<Bind>,
    ) -> Result<(Plan, Remains), WallError> {
        let number = self.made.fetch_add(1, Ordering::Relaxed);
        // Users come round again: namespaces keep workspaces apart, and users only spread what the kernel counts for each.
        let uid = FIRST_UID
            + match self.mode {
                // Slots have the first ones.
                Mode::Subordinate { count, .. } => count - 1 - number % (count / 2),
                _ => number % 4096,
            };
        let groups = self.groups.child(number)?;
        let (native, child, _container, socket) = if let Some(image) = image {
            let (container, socket) = self.containers()?.start(number, image, uid, &binds)?;
            (None, None, Some(container), socket)
        } else {
            let isolation = self.isolation(uid, binds)?;
            let (ours, theirs) = UnixStream::pair().map_err(step("make the init's socket"))?;
            (
                Some(isolation),
                Some(embedded::spawn(&["workspace"], theirs).map_err(step("start the init"))?),
                None,
                ours.into(),
            )
        };
        Ok((
            Plan { native, uid },
            Remains {
                socket,
                child,
                _container,
                groups,
                _site: self,
            },
        ))
    }

    fn isolation(&self, uid: u32, binds: Vec<Bind>) -> Result<Isolation, WallError> {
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
        // The init makes no groups.
        let groups = Groups::V2 {
            directory: String::new(),
        };
        Ok(Isolation::Native {
            root: entries(&root)?,
            groups,
            group_prefix: String::new(),
            users: self.mode.users(FIRST_UID),
        })
    }

    fn containers(&self) -> Result<Arc<Containers>, WallError> {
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

impl Drop for Remains {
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
