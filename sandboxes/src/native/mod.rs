//! The native backend. It isolates programs with namespaces, cgroups, a read-only root, a seccomp
//! filter and Landlock, and runs them as an unprivileged user without capabilities.

mod backend;
mod delegation;
mod groups;
pub(crate) mod hierarchy;
mod privileges;
mod probe;
mod users;

pub(crate) use backend::entries;
pub use backend::{MAX_NATIVE_PROGRAM_BYTES, NativeBackend, NativeConfig};
pub(crate) use groups::workspaces::WorkspaceGroups;
pub use groups::workspaces::WorkspaceResourceUsage;
pub(crate) use groups::{InstanceGroups, SandboxGroups};
pub use privileges::{KeptCapability, REQUIRED_CAPABILITIES, drop_privileges};
pub(crate) use probe::require;
pub use probe::{PrerequisiteResult, check_native_prerequisites};
pub use users::UidSource;
