//! Brings uploaded packages to every gateway: fetches what the records name and this one lacks. While a gateway is there that reads no
//! records, all ask each other for their lists instead.
//!
//! **Invariants**: a gateway or a package that cannot be had keeps no other one waiting, and is tried again; what is fetched is checked
//! against its hash before anybody judges with it.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use actors::problems::{Entry, ProblemLibrary, UploadError};
use futures_util::StreamExt;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::FuturesUnordered;
use judging::ids::{ContentHash, ProblemId};
use tokio::sync::{Notify, watch};

use super::members::Peer;
use crate::transfer::{PinnedPackage, Transfer, TransferError};

/// When to look again for what failed before.
const LOOK: Duration = Duration::from_secs(1);
/// The pause after a gateway was asked in vain; it doubles up to the second number.
const AGAIN: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// Packages that are fetched at once: a small one comes while large ones are on their way.
const FETCHES: usize = 4;

/// What takes part in it.
#[derive(Clone)]
pub struct Sharing {
    /// The name of this gateway.
    pub name: String,
    /// Gateways that show what they have.
    pub peers: watch::Receiver<Vec<Peer>>,
    /// What fetches from them.
    pub transfer: Transfer,
    /// Where packages come to.
    pub library: ProblemLibrary,
    /// The time.
    pub clock: Arc<dyn Clock>,
    /// Told when the others should hear of a change here.
    pub speak: Arc<Notify>,
    /// Called after a change that came from another gateway.
    pub changed: Arc<dyn Fn() + Send + Sync>,
}

/// Why a package was not taken in.
#[derive(Debug, thiserror::Error)]
pub(super) enum ShareError {
    #[error(transparent)]
    Records(#[from] actors::records::RecordError),
    #[error(transparent)]
    Transfer(#[from] TransferError),
    #[error(transparent)]
    Upload(#[from] UploadError),
    #[error("failed to put the package in its place: {0}")]
    Place(io::Error),
    #[error("the work on it was given up")]
    Ended,
}

/// What came to its end.
enum Done {
    /// A gateway was asked for its list; it had this digest.
    Asked(Peer, Result<bool, ShareError>),
    Fetched(Entry, Result<bool, ShareError>),
}

/// What is under way.
#[derive(Default)]
struct Works {
    all: FuturesUnordered<BoxFuture<'static, Done>>,
    /// By URL.
    asked: HashSet<String>,
    fetched: HashSet<(ProblemId, ContentHash)>,
    /// What each gateway had when it was heard last, by URL.
    heard: HashMap<String, String>,
    /// How often each was asked in vain since.
    failures: HashMap<String, u32>,
}

impl Sharing {
    /// Keeps this gateway's uploaded packages the same as those in the lists of its peers, for ever.
    pub async fn run(self) {
        self.fetch_all(&Notify::new()).await;
    }

    /// The same; `wanted` says that the library has heard of more in another way.
    pub(super) async fn fetch_all(&self, wanted: &Notify) {
        let Ok(mut own) = self.library.inventory() else {
            return;
        };
        let mut peers = self.peers.clone();
        let mut works = Works::default();
        let mut said = String::new();
        loop {
            let digest = own.borrow_and_update().digest();
            if digest != said {
                self.speak.notify_one();
                said.clone_from(&digest);
            }
            let there = peers.borrow_and_update().clone();
            self.ask(&there, &digest, &mut works);
            self.fetch(&mut works);
            tokio::select! {
                changed = own.changed() => if changed.is_err() { return },
                changed = peers.changed() => if changed.is_err() { return },
                Some(done) = works.all.next() => self.note(done, &mut works),
                () = wanted.notified() => {}
                () = tokio::time::sleep(LOOK) => {}
            }
        }
    }

    /// Asks each gateway whose packages differ from the ones here, and have changed since it was asked last.
    fn ask(&self, peers: &[Peer], own: &str, works: &mut Works) {
        let is_there = |url: &String| peers.iter().any(|peer| peer.url == *url);
        // A gateway that comes back is asked again: it may have what no other one had.
        works.heard.retain(|url, _| is_there(url));
        works.failures.retain(|url, _| is_there(url));
        for peer in peers.iter().filter(|peer| peer.name != self.name) {
            if peer.inventory == own {
                works.heard.insert(peer.url.clone(), own.to_owned());
            }
            let heard = works.heard.get(&peer.url) == Some(&peer.inventory);
            if !heard && works.asked.insert(peer.url.clone()) {
                let failures = works.failures.get(&peer.url).copied().unwrap_or(0);
                let asking = self.clone().hear(peer.clone(), failures);
                works.all.push(asking.boxed());
            }
        }
    }

    async fn hear(self, peer: Peer, failures: u32) -> Done {
        let library = self.library;
        let heard = match self.transfer.inventory(&peer.url).await {
            Ok(theirs) => blocking(move || Ok(library.hear(&theirs)?)).await,
            Err(error) => Err(error.into()),
        };
        if let Err(error) = &heard {
            tracing::warn!(gateway = peer.name, %error, "cannot tell which packages another gateway has");
            let pause = AGAIN.0.saturating_mul(1 << failures.min(16));
            tokio::time::sleep(pause.min(AGAIN.1)).await;
        }
        Done::Asked(peer, heard)
    }

    /// Begins to fetch what is wanted, as far as there is room.
    fn fetch(&self, works: &mut Works) {
        if works.fetched.len() >= FETCHES {
            return;
        }
        let now = self.clock.monotonic();
        for entry in self.library.wanted(now) {
            let key = (entry.problem.clone(), entry.hash);
            if works.fetched.len() < FETCHES && works.fetched.insert(key) {
                self.library.begin_fetching(&entry, now);
                works.all.push(self.clone().take_in(entry).boxed());
            }
        }
    }

    async fn take_in(self, entry: Entry) -> Done {
        let package = self.transfer.package(&entry.problem, entry.hash).await;
        let (library, wanted) = (self.library, entry.clone());
        let taken = match package {
            Ok(package) => blocking(move || place(&library, &package, &wanted)).await,
            Err(error) => Err(error.into()),
        };
        Done::Fetched(entry, taken)
    }

    fn note(&self, done: Done, works: &mut Works) {
        let changed = match done {
            Done::Asked(peer, heard) => {
                works.asked.remove(&peer.url);
                if heard.is_ok() {
                    works.failures.remove(&peer.url);
                    works.heard.insert(peer.url, peer.inventory);
                } else {
                    *works.failures.entry(peer.url).or_default() += 1;
                }
                heard.unwrap_or(false)
            }
            Done::Fetched(entry, taken) => {
                let (problem, hash) = (&entry.problem, entry.hash);
                match &taken {
                    Ok(true) => {
                        tracing::info!(%problem, %hash, "took in what was uploaded to another gateway");
                    }
                    Ok(false) => {}
                    Err(error) => {
                        tracing::warn!(%problem, %hash, %error, "what was uploaded to another gateway is not here yet");
                    }
                }
                works.fetched.remove(&(entry.problem, hash));
                taken.unwrap_or(false)
            }
        };
        if changed {
            (self.changed)();
        }
    }
}

/// Takes in a package that was fetched, as if it had been uploaded here.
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
    Ok(library.take_in(&incoming, entry)?)
}

/// Copies a directory of the cache. Files are linked where the file system can, so that they take up the disk once.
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

pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ShareError> + Send + 'static,
) -> Result<T, ShareError> {
    let task = tokio::task::spawn_blocking(work);
    task.await.unwrap_or(Err(ShareError::Ended))
}
