//! Downloads a package into the cache from the first source that has it: a gateway or the bucket.
//!
//! **Invariants**: a source that does not respond delays the next one only briefly. A package
//! enters the cache only after its hash was verified.

use std::io::{self, Read};
use std::sync::{Arc, mpsc};

use judging::ids::{ContentHash, ProblemId};
use judging::packages;
use ureq::Body;
use ureq::http::Response;

use super::assembly::Assembly;
use super::bucket::PackageBucket;
use super::cache::Reservation;
use super::client::{Shared, header, wrong};
use super::entry::Entry;
use super::error::{FailedAttempt, TransferError, TransferTarget};
use super::fetch::{Failure, UNKNOWN_FORMAT};
use super::manifest::{self, Manifest};
use super::wire;

/// A place that may have a package.
#[derive(Clone)]
pub(super) enum Source {
    Gateway(String),
    Bucket(PackageBucket),
}

impl Source {
    fn name(&self) -> String {
        match self {
            Self::Gateway(url) => url.clone(),
            Self::Bucket(_) => "the bucket".to_owned(),
        }
    }
}

/// The first response of a source that has the package.
enum Found {
    /// A manifest.
    Gateway(Box<Response<Body>>),
    Bucket(PackageBucket, Manifest),
}

type Reply = (String, Result<Found, Failure>);

/// The download of one version. All its methods block.
pub(super) struct Download<'a> {
    pub(super) shared: &'a Shared,
    pub(super) id: &'a ProblemId,
    pub(super) hash: ContentHash,
}

impl<'a> Download<'a> {
    /// Returns the package from the cache, any gateway or the bucket.
    pub(super) fn anywhere(&self) -> Result<Arc<Entry>, TransferError> {
        let gateways = self.shared.gateways.in_order().into_iter();
        let gateways = gateways.map(Source::Gateway);
        let bucket = self.shared.bucket.clone().map(Source::Bucket);
        self.run(gateways.chain(bucket).collect())
    }

    /// Returns the package from the cache or from one of `sources`.
    pub(super) fn run(&self, sources: Vec<Source>) -> Result<Arc<Entry>, TransferError> {
        let shared = self.shared;
        let wanted = TransferTarget::Package(self.hash);
        if let Some(entry) = shared.cache.get_checked(self.hash) {
            return Ok(entry);
        }
        let has_gateway = matches!(sources.first(), Some(Source::Gateway(_)));
        let mut attempts = Vec::new();
        let mut unsure = false;
        for (gateway, found) in self.replies(sources) {
            let failure = match found.and_then(|found| self.receive(&gateway, found)) {
                Ok(entry) => {
                    shared.gateways.worked(&gateway);
                    return Ok(entry);
                }
                Err(failure) => failure,
            };
            unsure |= !matches!(failure, Failure::NotThere);
            let failure = shared.note_failure(&gateway, wanted, failure)?;
            attempts.push(FailedAttempt { gateway, failure });
        }
        Err(match (unsure, has_gateway) {
            (true, _) => TransferError::Failed { wanted, attempts },
            (false, true) => TransferError::NotFound(wanted),
            (false, false) => TransferError::NoGateway(wanted),
        })
    }

    /// Asks the sources in turn as replies are needed. A slow source can still reply later.
    fn replies(&self, sources: Vec<Source>) -> impl Iterator<Item = Reply> {
        let (sender, replies) = mpsc::sync_channel(sources.len());
        let requests = sources.into_iter().map(|source| (source, sender.clone()));
        let mut requests = Vec::from_iter(requests).into_iter();
        std::iter::from_fn(move || {
            for (source, sender) in requests.by_ref() {
                let name = source.name();
                if let Err(error) = self.ask(source, sender) {
                    let why = format!("could not be asked: {error}");
                    return Some((name, Err(Failure::Gateway(why))));
                }
                match replies.recv_timeout(self.shared.ask_next_after) {
                    Ok(reply) => return Some(reply),
                    Err(_) => self.shared.gateways.failed(&name),
                }
            }
            replies.recv().ok()
        })
    }

    /// Sends the first request on a thread that ends with the request's timeout at the latest.
    fn ask(&self, source: Source, reply: mpsc::SyncSender<Reply>) -> io::Result<()> {
        let fetch = self.shared.fetch.clone();
        let id = self.id.clone();
        let hash = self.hash;
        let thread = std::thread::Builder::new().name("package-request".to_owned());
        let started = thread.spawn(move || {
            let name = source.name();
            let found = match source {
                Source::Gateway(url) => fetch
                    .manifest(&url, hash)
                    .map(|response| Found::Gateway(Box::new(response))),
                Source::Bucket(bucket) => match bucket.manifest(&id, hash) {
                    Ok(Some(manifest)) => Ok(Found::Bucket(bucket, manifest)),
                    Ok(None) => Err(Failure::NotThere),
                    Err(error) => Err(Failure::Gateway(error.to_string())),
                },
            };
            // Another source may have been faster.
            let _ = reply.send((name, found));
        });
        started.map(drop)
    }

    fn receive(&self, source: &str, found: Found) -> Result<Arc<Entry>, Failure> {
        let (reservation, measured) = match found {
            Found::Gateway(response) => {
                // Without this header, the time limits are measured locally.
                let measured = header(&response, wire::TIME_LIMITS_HEADER);
                let measured = measured.and_then(|text| serde_json::from_str(text).ok());
                match header(&response, "content-type") {
                    Some(wire::MANIFEST_MEDIA_TYPE) => {
                        (self.by_content(source, *response)?, measured)
                    }
                    _ => return Err(Failure::Gateway(UNKNOWN_FORMAT.to_owned())),
                }
            }
            Found::Bucket(bucket, manifest) => {
                let mut assembly = self.assembly(&manifest)?;
                bucket.download(self.id, &mut assembly)?;
                (assembly.finish(), None)
            }
        };
        match packages::content_hash(&reservation.files()) {
            Ok(found) if found == self.hash => {}
            Ok(found) => return Err(wrong(source, TransferTarget::Package(self.hash), found)),
            Err(error) => return Err(Failure::Gateway(format!("sent no package: {error}"))),
        }
        metrics::counter!("gavel_packages_fetched_total").increment(1);
        Ok(reservation.commit(self.hash, measured)?)
    }

    fn by_content(
        &self,
        gateway: &str,
        response: Response<Body>,
    ) -> Result<Reservation<'a>, Failure> {
        let manifest = Manifest::read(Counted(response.into_body().into_reader()))
            .map_err(|error| Failure::Gateway(format!("sent no valid manifest: {error}")))?;
        let mut assembly = self.assembly(&manifest)?;
        let missing = assembly.missing();
        if !missing.is_empty() {
            let selection = manifest::selection(&missing);
            let response = self.shared.fetch.files(gateway, self.hash, &selection)?;
            let mut contents = Counted(response.into_body().into_reader());
            for file in missing {
                assembly.add(file, &mut contents)?;
            }
        }
        Ok(assembly.finish())
    }

    fn assembly<'m>(&self, manifest: &'m Manifest) -> Result<Assembly<'a, 'm>, Failure> {
        let shared = self.shared;
        Assembly::begin(&shared.cache, shared.library.as_ref(), self.id, manifest)
    }
}

/// Adds what is read to the metric of downloaded bytes.
pub(super) struct Counted<R>(pub(super) R);

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(buffer)?;
        metrics::counter!("gavel_package_fetched_bytes_total").increment(read as u64);
        Ok(read)
    }
}
