//! The Docker backend. Each sandbox is a container with the runner as PID 1, created in advance and
//! removed after one submission. With the `runsc` runtime, programs use the gVisor kernel instead
//! of the host's.
//!
//! The backend never builds images; `deploy/images/build` does. The configured image is resolved
//! once and pinned by its id.
//!
//! **Invariants:** every container has this instance's label. Resources of dead instances are
//! removed at the next start, and no others are touched. Containers always run the runner of this
//! build, whatever the image contains.

mod attached;
mod backend;
mod census;
mod config;
mod container;
mod engine;
mod events;
mod files;
mod holder;
mod image;
mod instance;
mod profile;
mod survey;
pub(crate) mod workspaces;

pub use backend::DockerBackend;
pub(crate) use census::census;
pub use config::DockerConfig;
pub use survey::{DaemonInfo, query_daemon};
