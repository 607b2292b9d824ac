//! Plans the read-only root file system of sandboxes from the host's toolchains.
//!
//! This module only decides what the root contains. A backend builds it.
//!
//! **Invariant:** the root contains nothing from a home directory under its original path, and no
//! variable data. It includes only the host configuration that a toolchain needs in order to start.

mod copies;
mod development;
mod host;
mod image;
mod ld_cache;
mod listing;
mod plan;
mod planning;

pub use host::HostFs;
pub use plan::{Bind, GeneratedRootFile, RootPlan, Symlink};
pub use planning::PasswdEntry;
pub(crate) use planning::TABLES;
