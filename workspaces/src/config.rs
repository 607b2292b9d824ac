//! The operator's settings for the workspaces of one machine.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The name of the secret through which profiles reach `apps.model_url`.
pub const APP_MODEL_SECRET_NAME: &str = "app-model";

/// The settings of a workspace host. `docs/reference/configuration.md` lists the keys.
#[derive(Clone)]
pub struct HostConfig {
    /// The host's name, unique in its cluster.
    pub name: String,
    /// The directory for recordings.
    pub directory: PathBuf,
    /// The directory with the operator's profiles.
    pub profiles: Option<PathBuf>,
    /// The CPUs on which workspaces run.
    pub cpus: Vec<u32>,
    /// Whether judging also uses these CPUs.
    pub shares_cpus: bool,
    /// The memory limit of all workspaces together.
    pub memory_bytes: u64,
    /// The maximum number of concurrent workspaces. Further ones are queued.
    pub at_once: usize,
    /// The URL prefixes and local directories from which repositories may be cloned.
    pub repositories: Vec<String>,
    /// Directories with programs that workspaces can run.
    pub tools: Vec<PathBuf>,
    /// Non-public hosts and networks that workspaces may connect to.
    pub allow: Vec<String>,
    /// The package registries for profiles that ask for them.
    pub registries: crate::registries::AllowedPackageRegistries,
    /// The secrets that profiles may use.
    pub secrets: Vec<Secret>,
    /// The name of the model that generates apps, or an empty string.
    pub model: String,
    /// The address of the Docker daemon.
    pub docker: Option<String>,
    /// How long recordings are kept.
    pub keep: Duration,
}

/// A credential that the egress proxy adds to requests for `http://NAME.internal/`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Secret {
    /// The name by which profiles refer to the secret.
    pub name: String,
    /// The URL that requests are forwarded to.
    pub url: String,
    /// The name of the header that is added to requests.
    pub header: String,
    /// The file that contains the header's value. It is read for each request.
    pub file: PathBuf,
    /// Whether the file is optional and contains a bearer token instead of the whole value.
    #[serde(skip)]
    pub is_bearer: bool,
}
