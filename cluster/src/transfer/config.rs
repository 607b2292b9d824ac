//! Settings for fetching from gateways: addresses, the secret, the cache and timeouts.

use std::path::PathBuf;
use std::time::Duration;

use actors::problems::ProblemLibrary;
use tokio::sync::watch;

use super::bucket::PackageBucket;
use super::secret::Secret;

/// The settings of a [`super::TransferClient`].
#[derive(Clone)]
pub struct TransferConfig {
    /// The current gateway URLs, as `http://HOST:PORT` or `https://HOST:PORT`.
    pub gateways: watch::Receiver<Vec<String>>,
    /// The secret of the cluster.
    pub secret: Secret,
    /// The cache directory, which is created if it is missing.
    pub cache: PathBuf,
    /// The maximum size of the cache on disk.
    pub cache_bytes: u64,
    /// This process's own problems, whose files need no download.
    pub library: Option<ProblemLibrary>,
    /// The bucket in which gateways keep a copy of problem versions.
    pub bucket: Option<PackageBucket>,
    /// How long a request for a package may go unanswered before the next source is asked too.
    pub ask_next_after: Duration,
    /// The timeout for connecting.
    pub connect: Duration,
    /// The timeout for each read or write.
    pub stalled: Duration,
    /// The timeout for a whole transfer.
    pub whole: Duration,
}

impl TransferConfig {
    /// Uses the default limits: 20 GiB, 2 s to connect, 20 s without data, and 30 minutes in total.
    #[must_use]
    pub fn new(gateways: watch::Receiver<Vec<String>>, secret: Secret, cache: PathBuf) -> Self {
        Self {
            gateways,
            secret,
            cache,
            cache_bytes: 20 << 30,
            library: None,
            bucket: None,
            ask_next_after: Duration::from_millis(250),
            connect: Duration::from_secs(2),
            stalled: Duration::from_secs(20),
            whole: Duration::from_mins(30),
        }
    }
}
