//! What the operator says about the workspaces of a machine.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// What a host is started with; `docs/guides/workspaces.md` explains the keys behind it.
#[derive(Clone)]
pub struct HostConfig {
    /// Unique in its cluster.
    pub name: String,
    /// For recordings.
    pub directory: PathBuf,
    /// Of the operator's profiles.
    pub profiles: Option<PathBuf>,
    /// Where programs run.
    pub cpus: Vec<u32>,
    /// Whether judging uses them too.
    pub shares_cpus: bool,
    /// Of all workspaces together.
    pub memory_bytes: u64,
    /// More wait.
    pub at_once: usize,
    /// Beginnings of addresses, and directories.
    pub repositories: Vec<String>,
    /// Directories with programs.
    pub tools: Vec<PathBuf>,
    /// Hosts and networks that may be reached although they are not public.
    pub allow: Vec<String>,
    /// What profiles may use.
    pub secrets: Vec<Secret>,
    /// Where Docker answers.
    pub docker: Option<String>,
    /// How long recordings stay.
    pub keep: Duration,
}

/// What `http://NAME.internal/` stands for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Secret {
    /// As profiles name it.
    pub name: String,
    /// Where requests go.
    pub url: String,
    /// The header that they get.
    pub header: String,
    /// Holds its value; read for each request.
    pub file: PathBuf,
}
