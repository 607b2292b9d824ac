//! Replicates uploaded packages to every gateway. Each gateway fetches the packages that the
//! records name and that it lacks. While any gateway does not support records, they request each
//! other's package lists instead.
//!
//! **Invariants**: an unavailable gateway or package does not delay the others, and is retried. A
//! fetched package is verified against its hash before it is used.

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use actors::problems::{Entry, ProblemLibrary, UploadError};
use backon::{BackoffBuilder, ExponentialBuilder};
use futures_util::StreamExt;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::FuturesUnordered;
use judging::ids::{ContentHash, ProblemId};
use supervision::clock::Clock;
use tokio::sync::{Notify, watch};

use super::members::Peer;
use crate::transfer::{PinnedPackage, Transfer, TransferError};

/// Interval between checks for failed work to retry.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Initial and maximum delay after a failed request to a gateway. The delay doubles after each
/// failure.
const AGAIN: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// Maximum concurrent downloads, so that large packages do not delay a small one.
const FETCHES: usize = 4;

/// The task that replicates packages, with its dependencies.
#[derive(Clone)]
pub struct Sharing {
    /// The name of this gateway.
    pub name: String,
    /// The gateways that serve their package lists.
    pub peers: watch::Receiver<Vec<Peer>>,
    /// The client that fetches from them.
    pub transfer: Transfer,
    /// The library that stores the packages.
    pub library: ProblemLibrary,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Notified when a local change should be announced.
    pub speak: Arc<Notify>,
    /// Called after a change that came from another gateway.
    pub changed: Arc<dyn Fn() + Send + Sync>,
}

/// Why a package could not be imported.
#[derive(Debug, thiserror::Error)]
pub(super) enum ShareError {
    #[error(transparent)]
    Records(#[from] store::records::RecordError),
    #[error(transparent)]
    Transfer(#[from] TransferError),
    #[error(transparent)]
    Upload(#[from] UploadError),
    #[error("failed to copy the package from the cache: {0}")]
    Place(io::Error),
    #[error("the task was aborted")]
    Ended,
}

/// The result of a finished task.
enum Done {
    /// A gateway's package list was requested. The `Peer` holds the digest at the time of the
    /// request.
    Asked(Peer, Result<bool, ShareError>),
    Fetched(Entry, Result<bool, ShareError>),
}

/// The tasks in progress.
#[derive(Default)]
struct Tasks {
    all: FuturesUnordered<BoxFuture<'static, Done>>,
    /// URLs of the gateways with a request in progress.
    asked: HashSet<String>,
    fetched: HashSet<(ProblemId, ContentHash)>,
    /// The digest of each gateway's last received list, by URL.
    heard: HashMap<String, String>,
    /// Failed requests to each gateway since then.
    failures: HashMap<String, u32>,
}

impl Sharing {
    /// Keeps this gateway's uploaded packages in sync with the lists of its peers. Runs forever.
    pub async fn run(self) {
        self.fetch_all(&Notify::new()).await;
    }

    /// Like `run`. `wanted` signals that the library has learned of more packages from another
    /// source.
    pub(super) async fn fetch_all(&self, wanted: &Notify) {
        let Ok(mut own) = self.library.inventory() else {
            return;
        };
        let mut peers = self.peers.clone();
        let mut tasks = Tasks::default();
        let mut announced = String::new();
        loop {
            let digest = own.borrow_and_update().digest();
            if digest != announced {
                self.speak.notify_one();
                announced.clone_from(&digest);
            }
            let there = peers.borrow_and_update().clone();
            self.ask(&there, &digest, &mut tasks);
            self.fetch(&mut tasks);
            tokio::select! {
                changed = own.changed() => if changed.is_err() { return },
                changed = peers.changed() => if changed.is_err() { return },
                Some(done) = tasks.all.next() => self.note(done, &mut tasks),
                () = wanted.notified() => {}
                () = tokio::time::sleep(POLL_INTERVAL) => {}
            }
        }
    }

    /// Requests the list of each gateway whose packages differ from the local ones and have changed
    /// since the last request.
    fn ask(&self, peers: &[Peer], own: &str, tasks: &mut Tasks) {
        let is_there = |url: &String| peers.iter().any(|peer| peer.url == *url);
        // A gateway that returns is queried again, because it may have packages that no other
        // gateway had.
        tasks.heard.retain(|url, _| is_there(url));
        tasks.failures.retain(|url, _| is_there(url));
        for peer in peers.iter().filter(|peer| peer.name != self.name) {
            if peer.inventory == own {
                tasks.heard.insert(peer.url.clone(), own.to_owned());
            }
            let heard = tasks.heard.get(&peer.url) == Some(&peer.inventory);
            if !heard && tasks.asked.insert(peer.url.clone()) {
                let failures = tasks.failures.get(&peer.url).copied().unwrap_or(0);
                let asking = self.clone().hear(peer.clone(), failures);
                tasks.all.push(asking.boxed());
            }
        }
    }

    async fn hear(self, peer: Peer, failures: u32) -> Done {
        let library = self.library;
        let heard = match self.transfer.inventory(&peer.url).await {
            Ok(theirs) => supervision::blocking(move || Ok(library.hear(&theirs)?))
                .await
                .unwrap_or(Err(ShareError::Ended)),
            Err(error) => Err(error.into()),
        };
        if let Err(error) = &heard {
            tracing::warn!(gateway = peer.name, %error, "failed to fetch the package list of another gateway");
            let backoff = ExponentialBuilder::new().with_min_delay(AGAIN.0);
            let mut pauses = backoff.with_max_delay(AGAIN.1).without_max_times().build();
            tokio::time::sleep(pauses.nth(failures.min(16) as usize).unwrap_or(AGAIN.1)).await;
        }
        Done::Asked(peer, heard)
    }

    /// Starts fetching missing packages, up to the concurrency limit.
    fn fetch(&self, tasks: &mut Tasks) {
        if tasks.fetched.len() >= FETCHES {
            return;
        }
        let now = self.clock.monotonic();
        for entry in self.library.wanted(now) {
            let key = (entry.problem.clone(), entry.hash);
            if tasks.fetched.len() < FETCHES && tasks.fetched.insert(key) {
                self.library.begin_fetching(&entry, now);
                tasks.all.push(self.clone().add_fetched(entry).boxed());
            }
        }
    }

    async fn add_fetched(self, entry: Entry) -> Done {
        let package = self.transfer.package(&entry.problem, entry.hash).await;
        let (library, wanted) = (self.library, entry.clone());
        let taken = match package {
            Ok(package) => supervision::blocking(move || place(&library, &package, &wanted))
                .await
                .unwrap_or(Err(ShareError::Ended)),
            Err(error) => Err(error.into()),
        };
        Done::Fetched(entry, taken)
    }

    fn note(&self, done: Done, tasks: &mut Tasks) {
        let changed = match done {
            Done::Asked(peer, heard) => {
                tasks.asked.remove(&peer.url);
                if heard.is_ok() {
                    tasks.failures.remove(&peer.url);
                    tasks.heard.insert(peer.url, peer.inventory);
                } else {
                    *tasks.failures.entry(peer.url).or_default() += 1;
                }
                heard.unwrap_or(false)
            }
            Done::Fetched(entry, taken) => {
                let (problem, hash) = (&entry.problem, entry.hash);
                match &taken {
                    Ok(true) => {
                        tracing::info!(%problem, %hash, "imported a package that was uploaded to another gateway");
                    }
                    Ok(false) => {}
                    Err(error) => {
                        tracing::warn!(%problem, %hash, %error, "failed to import a package that was uploaded to another gateway; will retry");
                    }
                }
                tasks.fetched.remove(&(entry.problem, hash));
                taken.unwrap_or(false)
            }
        };
        if changed {
            (self.changed)();
        }
    }
}

/// Imports a fetched package as if it had been uploaded here.
fn place(
    library: &ProblemLibrary,
    package: &PinnedPackage,
    entry: &Entry,
) -> Result<bool, ShareError> {
    let incoming = library.incoming()?;
    let to = incoming.path().join(entry.problem.as_str());
    link(package.path(), &to).map_err(ShareError::Place)?;
    if let Some(limits) = package.measured_limits() {
        library.limits().adopt(entry.hash, limits.clone());
    }
    Ok(library.add_fetched(&incoming, entry)?)
}

/// Copies a directory from the cache. Uses hard links where the file system allows it, to save disk
/// space.
fn link(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let to = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            link(&entry.path(), &to)?;
        } else if fs::hard_link(entry.path(), &to).is_err() {
            fs::copy(entry.path(), &to)?;
        }
    }
    Ok(())
}
