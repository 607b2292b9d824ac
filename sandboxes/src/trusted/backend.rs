//! The trusted backend uses the same runner without namespaces, cgroups or seccomp. It limits and
//! measures programs, but does not isolate them from the host.

use std::path::PathBuf;

use futures_util::future::{BoxFuture, FutureExt};
use runner::protocol::Isolation;

use crate::link::directories::{Directories, Plan};
use crate::sandbox::{Backend, BackendError, Sandbox, Slot};

/// Configuration of the trusted backend.
#[derive(Clone, Debug)]
pub struct TrustedConfig {
    /// An existing directory in which to create the private directory. `None` means the system's
    /// temporary directory.
    pub base: Option<PathBuf>,
    /// If the server is root, programs on slot `n` run with this uid and gid plus `n`.
    pub first_uid: u32,
    /// Whether programs may get transparent huge pages.
    pub huge_pages: bool,
}

impl Default for TrustedConfig {
    fn default() -> Self {
        Self {
            base: None,
            first_uid: 70_000,
            huge_pages: false,
        }
    }
}

/// The sandbox backend for trusted programs.
pub struct TrustedBackend(Directories);

impl TrustedBackend {
    /// Creates the backend and its private directory.
    ///
    /// # Errors
    /// [`BackendError::Step`] if the directory cannot be created.
    pub fn new(config: TrustedConfig) -> Result<Self, BackendError> {
        let plan = Plan {
            prefix: "gavel-trusted-",
            first_uid: config.first_uid,
            isolation: Box::new(|base| Isolation::Trusted { base }),
            moved: Vec::new(),
            work_bytes: 0,
            work_files: 0,
            huge_pages: config.huge_pages,
        };
        Directories::new(&config.base.unwrap_or_else(std::env::temp_dir), plan).map(Self)
    }
}

impl Backend for TrustedBackend {
    fn name(&self) -> &'static str {
        "trusted"
    }

    fn has_fifos(&self) -> bool {
        true
    }

    fn prepare(&self, slot: Slot) -> BoxFuture<'_, Result<Box<dyn Sandbox>, BackendError>> {
        self.0.make(slot).boxed()
    }
}
