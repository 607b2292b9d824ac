//! The builds that a gateway offers to judgehosts, oldest first. The queue is only in memory, and
//! the number of import jobs bounds it.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use actors::problems::StagingDir;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;
use uuid::Uuid;

use super::{
    AttemptFailure, AttemptReport, BuildClaim, BuildSpec, INTERVAL, PACKAGE_DIR, Progress,
    ProgressSender, REPORT_TIMEOUT, UploadCheckQueue,
};
use crate::transfer::unpack::unpack;

/// The name of a judgehost, and the directory with its tests below [`PACKAGE_DIR`].
type Attempt = (String, Result<StagingDir, AttemptFailure>);

/// The builds that wait for a judgehost or are running on one.
#[derive(Default)]
pub struct BuildQueue {
    offers: Mutex<Vec<Offer>>,
    /// The uploads that judgehosts should try.
    pub trials: UploadCheckQueue,
}

struct Offer {
    token: Uuid,
    spec: BuildSpec,
    files: PathBuf,
    excluded: Vec<String>,
    /// The judgehost that has claimed it, and the time of its last report.
    claimed: Option<(String, Instant)>,
    progress: ProgressSender,
    result: oneshot::Sender<Attempt>,
}

/// Withdraws an offer when it is dropped.
struct Offered<'a> {
    queue: &'a BuildQueue,
    token: Uuid,
}

impl Drop for Offered<'_> {
    fn drop(&mut self) {
        self.queue
            .offers
            .lock()
            .retain(|offer| offer.token != self.token);
    }
}

impl BuildQueue {
    /// Offers a build to all judgehosts but the `excluded` ones, and waits for one attempt.
    /// Dropping the future stops the judgehost.
    pub async fn offer_to_judgehosts(
        &self,
        spec: &BuildSpec,
        files: &Path,
        excluded: &[String],
        progress: &ProgressSender,
    ) -> Attempt {
        let token = Uuid::new_v4();
        let (result, mut ended) = oneshot::channel();
        self.offers.lock().push(Offer {
            token,
            spec: spec.clone(),
            files: files.to_owned(),
            excluded: excluded.to_vec(),
            claimed: None,
            progress: progress.clone(),
            result,
        });
        let _offered = Offered { queue: self, token };
        loop {
            if let Ok(attempt) = tokio::time::timeout(INTERVAL, &mut ended).await {
                return attempt.expect("only `finish` removes an offer that is awaited");
            }
            let reported = self.with(token, |offer| offer.claimed.as_ref().map(|(_, at)| *at));
            if reported
                .flatten()
                .is_some_and(|at| at.elapsed() > REPORT_TIMEOUT)
            {
                let why = "the judgehost stopped responding".to_owned();
                self.finish(token, Err(AttemptFailure::Internal(why)));
            }
        }
    }

    /// The number of builds that no judgehost has claimed.
    pub fn unclaimed_count(&self) -> usize {
        let offers = self.offers.lock();
        offers
            .iter()
            .filter(|offer| offer.claimed.is_none())
            .count()
    }

    /// Gives the oldest waiting build to a judgehost.
    pub fn claim(&self, host: String) -> Option<BuildClaim> {
        let mut offers = self.offers.lock();
        let is_free =
            |offer: &&mut Offer| offer.claimed.is_none() && !offer.excluded.contains(&host);
        let offer = offers.iter_mut().find(is_free)?;
        offer.claimed = Some((host, Instant::now()));
        Some(BuildClaim {
            token: offer.token,
            spec: offer.spec.clone(),
        })
    }

    /// Returns the directory of a build and its [`BuildSpec::max_bytes`].
    pub fn dir_and_max_bytes(&self, token: Uuid) -> Option<(PathBuf, u64)> {
        self.with(token, |offer| (offer.files.clone(), offer.spec.max_bytes))
    }

    /// Records a report. Returns false if the attempt is no longer wanted.
    pub fn report(&self, token: Uuid, report: AttemptReport) -> bool {
        let note = |offer: &mut Offer, progress: Progress| {
            offer.progress.send_replace(Some(progress));
            if let Some((_, at)) = &mut offer.claimed {
                *at = Instant::now();
            }
        };
        match report {
            AttemptReport::Working(progress) => {
                self.with(token, |offer| note(offer, progress)).is_some()
            }
            AttemptReport::Failed(failure) => self.finish(token, Err(failure)),
        }
    }

    /// Ends an attempt. Returns false if it is no longer wanted.
    pub fn finish(&self, token: Uuid, result: Result<StagingDir, AttemptFailure>) -> bool {
        let offer = self
            .offers
            .lock()
            .extract_if(.., |offer| offer.token == token)
            .next();
        offer.is_some_and(|offer| {
            let host = offer.claimed.map(|(host, _)| host).unwrap_or_default();
            offer.result.send((host, result)).is_ok()
        })
    }

    fn with<T>(&self, token: Uuid, work: impl FnOnce(&mut Offer) -> T) -> Option<T> {
        let mut offers = self.offers.lock();
        offers
            .iter_mut()
            .find(|offer| offer.token == token)
            .map(work)
    }
}

/// Unpacks the tests that a judgehost has uploaded. The archive is not compressed, so its size
/// bounds theirs. Blocks.
///
/// # Errors
/// If the archive is invalid, or the disk fails.
pub fn unpack_tests(archive: &Path, into: &StagingDir) -> io::Result<()> {
    let reader = BufReader::new(File::open(archive)?);
    unpack(reader, &into.path().join(PACKAGE_DIR), |_| Ok(())).map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_build_goes_to_one_judgehost_until_it_is_withdrawn() {
        let queue = BuildQueue::default();
        let spec = BuildSpec::default();
        let excluded = ["a".to_owned()];
        let progress = ProgressSender::default();
        let mut offer =
            Box::pin(queue.offer_to_judgehosts(&spec, Path::new("files"), &excluded, &progress));
        assert!((&mut offer).now_or_never().is_none());
        assert!(queue.claim("a".into()).is_none());
        let token = queue.claim("b".into()).unwrap().token;
        assert!(queue.claim("c".into()).is_none());
        assert!(queue.report(token, AttemptReport::Working(Progress::default())));
        drop(offer);
        assert!(!queue.report(token, AttemptReport::Working(Progress::default())));
    }
}
