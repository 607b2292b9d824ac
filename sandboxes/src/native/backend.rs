//! The native backend's entry point. It starts one shim per slot and requests sandboxes from it.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use futures_util::future::{BoxFuture, FutureExt};
use runner::protocol::{Isolation, RootFsEntry, SlotSetup};
use tokio::sync::Mutex;

use crate::link::faults::step;
use crate::link::holder::ShimSandbox;
use crate::link::sandbox::RunnerSandbox;
use crate::link::shim::Shim;
use crate::link::stream::SocketEnds;
use crate::native::groups::InstanceGroups;
use crate::native::probe;
use crate::native::users::UidSource;
use crate::root::RootPlan;
use crate::sandbox::{Backend, BackendError, Sandbox, Slot};

/// The factor by which the box directory grows without root, where host files are copied instead of
/// mounted.
const ROOTLESS_BOX: u64 = 4;

/// The size limit of a compiled program on this backend. It allows a 512 MiB table, plus a margin.
pub const MAX_NATIVE_PROGRAM_BYTES: u64 = 640 << 20;

/// Configuration of the native backend.
#[derive(Clone, Debug)]
pub struct NativeConfig {
    /// The host files that programs can see.
    pub root: RootPlan,
    /// Size limit of the work directory, in bytes. Files there count towards the memory of the run
    /// that writes them.
    pub work_bytes: u64,
    /// Maximum number of files and directories in the work directory.
    pub work_files: u64,
    /// Size limit of the box directory, in bytes.
    pub box_bytes: u64,
    /// Programs on slot `n` run with this uid and gid plus `n`. These ids must not be used for
    /// anything else.
    pub first_uid: u32,
    /// Whether programs may get transparent huge pages.
    pub huge_pages: bool,
}

impl NativeConfig {
    /// Returns the defaults: a work directory with 16,384 files and space for a large program and
    /// its object files, 512 MiB in the box directory, and uids from 70,000.
    #[must_use]
    pub fn new(root: RootPlan) -> Self {
        Self {
            root,
            work_bytes: 2 * MAX_NATIVE_PROGRAM_BYTES + (256 << 20),
            work_files: 16_384,
            box_bytes: 512 << 20,
            first_uid: 70_000,
            huge_pages: false,
        }
    }
}

/// The sandbox backend that uses Linux isolation features directly.
pub struct NativeBackend {
    config: NativeConfig,
    over_stream: bool,
    mode: UidSource,
    root: Vec<RootFsEntry>,
    // Declared before `groups` so that it is dropped first. A shim removes its sandboxes' cgroups
    // when it exits.
    shims: Mutex<HashMap<u32, Arc<Shim>>>,
    groups: InstanceGroups,
}

impl NativeBackend {
    /// Checks the prerequisites, creates this instance's cgroups, and removes those of dead
    /// instances.
    ///
    /// # Errors
    /// [`BackendError::Missing`] for the first missing prerequisite. The backend never falls back
    /// to weaker isolation.
    pub fn new(mut config: NativeConfig) -> Result<Self, BackendError> {
        let mode = UidSource::detect();
        probe::require(&mode)?;
        // Take the plan, because its files can be megabytes in size and need not be kept twice.
        let root = entries(&std::mem::take(&mut config.root))?;
        let groups = InstanceGroups::make()?;
        Ok(Self {
            config,
            over_stream: false,
            mode,
            root,
            shims: Mutex::new(HashMap::new()),
            groups,
        })
    }

    /// Creates a native backend whose workers use a byte stream, like those in containers and VMs.
    /// The conformance suite uses it to test that transport without either.
    ///
    /// # Errors
    /// As [`NativeBackend::new`].
    pub fn with_stream_transport(config: NativeConfig) -> Result<Self, BackendError> {
        Ok(Self {
            over_stream: true,
            ..Self::new(config)?
        })
    }

    async fn shim(&self, slot: Slot) -> Result<Arc<Shim>, BackendError> {
        self.mode.has_slot(slot.index)?;
        let mut shims = self.shims.lock().await;
        if let Some(shim) = shims.get(&slot.index).filter(|shim| !shim.is_lost()) {
            return Ok(Arc::clone(shim));
        }
        let setup = SlotSetup {
            cpu: slot.cpu,
            uid: Some(self.uid(slot)),
            isolation: Isolation::Native {
                root: self.root.clone(),
                groups: self.groups.for_runner(),
                group_prefix: format!("s{}-{:x}", slot.index, shims_started()),
                users: self.mode.users(self.config.first_uid),
            },
            work_bytes: self.config.work_bytes,
            work_files: self.config.work_files,
            over_stream: self.over_stream,
            huge_pages: self.config.huge_pages,
            box_bytes: match self.mode {
                UidSource::Root => self.config.box_bytes,
                // Large files cannot be mounted in the box, so they are copied into it.
                _ => self.config.box_bytes.saturating_mul(ROOTLESS_BOX),
            },
        };
        let shim = Arc::new(Shim::start(setup).await?);
        shims.insert(slot.index, Arc::clone(&shim));
        Ok(shim)
    }

    fn uid(&self, slot: Slot) -> u32 {
        self.config.first_uid + slot.index
    }

    async fn make(&self, slot: Slot) -> Result<Box<dyn Sandbox>, BackendError> {
        let shim = self.shim(slot).await?;
        let (id, socket) = shim.prepare().await?;
        let holder = Box::new(ShimSandbox { shim, id });
        let sandbox = if self.over_stream {
            let ends = SocketEnds::new(socket).map_err(step("use the worker's stream"))?;
            RunnerSandbox::over_stream(holder, Box::new(ends)).await?
        } else {
            // Only root can change a file's owner to the sandbox user. Without root, the runner
            // does it.
            let uid = (self.mode == UidSource::Root).then(|| self.uid(slot));
            RunnerSandbox::new(holder, socket, uid, None)?
        };
        Ok(Box::new(sandbox))
    }
}

/// Returns a unique number for a shim's cgroup names. A replacement may start before a lost shim's
/// cgroups are removed.
fn shims_started() -> u64 {
    use std::sync::atomic::{AtomicU64, Ordering};
    static STARTED: AtomicU64 = AtomicU64::new(0);
    STARTED.fetch_add(1, Ordering::Relaxed)
}

impl Backend for NativeBackend {
    fn name(&self) -> &'static str {
        "native"
    }

    fn has_fifos(&self) -> bool {
        !self.over_stream
    }

    fn prepare(&self, slot: Slot) -> BoxFuture<'_, Result<Box<dyn Sandbox>, BackendError>> {
        self.make(slot).boxed()
    }
}

/// Converts a root plan for the runner's protocol.
pub(crate) fn entries(plan: &RootPlan) -> Result<Vec<RootFsEntry>, BackendError> {
    let text = |path: &Path| match path.to_str() {
        Some(text) => Ok(text.to_owned()),
        None => Err(BackendError::Refused(format!(
            "path {} of the root is not UTF-8",
            path.display()
        ))),
    };
    let mut entries = Vec::new();
    for directory in &plan.directories {
        entries.push(RootFsEntry::Directory {
            inside: text(directory)?,
        });
    }
    for bind in &plan.binds {
        entries.push(RootFsEntry::Bind {
            host: text(&bind.host)?,
            inside: text(&bind.inside)?,
            is_directory: bind.is_directory,
        });
    }
    for link in &plan.symlinks {
        entries.push(RootFsEntry::Symlink {
            inside: text(&link.inside)?,
            target: text(&link.target)?,
        });
    }
    for file in &plan.files {
        entries.push(RootFsEntry::File {
            inside: text(&file.inside)?,
            bytes: file.bytes.clone(),
            mode: file.mode,
        });
    }
    Ok(entries)
}
