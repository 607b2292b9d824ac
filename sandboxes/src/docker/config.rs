//! Configuration of the Docker backend.

/// The default tag of the image that `deploy/images/build` creates.
const DEFAULT_IMAGE: &str = "gavel/languages:latest";

/// Configuration of the Docker backend. Errors from [`super::DockerBackend::new`] refer to these
/// keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DockerConfig {
    /// The Docker daemon's address, such as `unix:///run/docker.sock` or `tcp://host:port`. `None`
    /// means `DOCKER_HOST`, or else Docker's default socket.
    pub endpoint: Option<String>,
    /// `runtime`: `runc`, `runsc` or another runtime registered with the daemon.
    pub runtime: String,
    /// `image`: an image name or, preferably, the id (`sha256:...`) that `deploy/images/build`
    /// prints.
    pub image: String,
    /// Size limit of the work directory, in bytes.
    pub work_bytes: u64,
    /// Maximum number of files and directories in the work directory.
    pub work_files: u64,
    /// Size limit of the box directory, in bytes.
    pub box_bytes: u64,
    /// `max_run_memory`: the memory limit of one sandbox for programs and their files together, in
    /// bytes. A run's own limit must be lower.
    pub memory_bytes: u64,
    /// Maximum number of processes and threads in one sandbox, regardless of a run's own limit.
    pub processes: u32,
    /// Programs on slot `n` run with this uid and gid plus `n`, both in the container and on the
    /// host. These ids must not be used for anything else.
    pub first_uid: u32,
    /// Whether programs may get transparent huge pages.
    pub huge_pages: bool,
}

impl DockerConfig {
    /// Returns the defaults: the default image, the `runc` runtime, the same limits as the native
    /// backend, and 4 GiB of memory per sandbox.
    #[must_use]
    pub fn new() -> Self {
        Self {
            endpoint: None,
            runtime: "runc".to_owned(),
            image: DEFAULT_IMAGE.to_owned(),
            work_bytes: 256 << 20,
            work_files: 16_384,
            box_bytes: 512 << 20,
            memory_bytes: 4 << 30,
            processes: 1024,
            first_uid: 70_000,
            huge_pages: false,
        }
    }

    /// Whether programs run on the host's kernel, so that the host's cgroups account for them.
    pub(crate) fn shares_kernel(&self) -> bool {
        !self.runtime.starts_with("runsc") && !self.runtime.starts_with("kata")
    }
}

impl Default for DockerConfig {
    fn default() -> Self {
        Self::new()
    }
}
