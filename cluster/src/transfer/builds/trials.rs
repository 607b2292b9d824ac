//! The uploads that a gateway offers to judgehosts for a trial of their programs. A client waits
//! for each, so trials do not queue behind builds. The number of uploads bounds the queue.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, oneshot};
use uuid::Uuid;

use super::INTERVAL;
use crate::gateway::Members;

/// How long an upload waits for a free slot and for its programs. Clients commonly wait for 30 s.
pub const UPLOAD_CHECK_TIMEOUT: Duration = Duration::from_secs(20);
/// An upload does not wait for a judgehost that has missed three announcements.
const MAX_SILENCE_MS: u64 = 7000;

/// A trial that a judgehost has claimed.
#[derive(Debug, Serialize, Deserialize)]
pub struct TrialClaim {
    /// Identifies this attempt in later requests.
    pub token: Uuid,
    /// The problem.
    pub problem: ProblemId,
    /// The version to try.
    pub hash: ContentHash,
}

/// The result of a trial, with a message for the author.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum UploadTrialReport {
    /// The package can be used for judging.
    Passed,
    /// The judgehost could not complete the trial, or found the checker doubtful.
    Incomplete(String),
    /// A program of the package does not compile.
    BrokenProgram(String),
    /// The judgehost could measure no accepted submission.
    NoTimeLimit(String),
}

/// The trials that wait for a judgehost or are running on one.
#[derive(Default)]
pub struct UploadCheckQueue {
    offers: Mutex<Vec<Offer>>,
    cluster: OnceLock<(Arc<Members>, Arc<Notify>)>,
}

struct Offer {
    token: Uuid,
    package: Arc<ProblemPackage>,
    excluded: Vec<String>,
    claimed_by: Option<String>,
    result: Option<oneshot::Sender<UploadTrialReport>>,
}

/// Withdraws an offer when it is dropped.
struct Offered<'a> {
    queue: &'a UploadCheckQueue,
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

impl UploadCheckQueue {
    /// Enables trials, once judgehosts can reach this gateway. `announce` triggers an announcement.
    pub fn enable(&self, members: Arc<Members>, announce: Arc<Notify>) {
        self.cluster.get_or_init(|| (members, announce));
    }

    /// Has judgehosts try a package until one has a result that does not depend on its languages.
    /// Returns `None` if no judgehost is available. The caller sets the timeout.
    pub async fn check_on_judgehosts(
        &self,
        package: &Arc<ProblemPackage>,
    ) -> Option<UploadTrialReport> {
        let mut tried = Vec::new();
        let mut last = None;
        let mut warnings = Vec::new();
        while let Some((host, report)) = self.offer(package, &tried).await {
            match report {
                Some(UploadTrialReport::Passed | UploadTrialReport::BrokenProgram(_)) => {
                    return report;
                }
                Some(UploadTrialReport::NoTimeLimit(_)) => last = report,
                // A host that lacks a language must not hide what another says about the checker.
                Some(UploadTrialReport::Incomplete(it)) if !warnings.contains(&it) => {
                    warnings.push(it)
                }
                Some(UploadTrialReport::Incomplete(_)) | None => {}
            }
            tried.push(host);
        }
        let text = warnings.join("; on another judgehost: ");
        last.or((!text.is_empty()).then_some(UploadTrialReport::Incomplete(text)))
    }

    /// Waits for one attempt. Returns its judgehost, with a report unless that host went away.
    async fn offer(
        &self,
        package: &Arc<ProblemPackage>,
        excluded: &[String],
    ) -> Option<(String, Option<UploadTrialReport>)> {
        let (_, announce) = self.cluster.get()?;
        let token = Uuid::new_v4();
        let (result, mut ended) = oneshot::channel();
        self.offers.lock().push(Offer {
            token,
            package: Arc::clone(package),
            excluded: excluded.to_vec(),
            claimed_by: None,
            result: Some(result),
        });
        let _offered = Offered { queue: self, token };
        announce.notify_one();
        let claimed_by = || self.with(token, |offer| offer.claimed_by.clone()).flatten();
        loop {
            let hosts = self.hosts();
            match claimed_by() {
                Some(host) if !hosts.contains(&host) => return Some((host, None)),
                None if hosts.iter().all(|host| excluded.contains(host)) => return None,
                _ => {}
            }
            if let Ok(report) = tokio::time::timeout(INTERVAL, &mut ended).await {
                return Some((claimed_by()?, report.ok()));
            }
        }
    }

    /// Returns the judgehosts that take trials now.
    fn hosts(&self) -> Vec<String> {
        let mut hosts = Vec::new();
        if let Some((members, _)) = self.cluster.get() {
            members.for_each_member(|member| {
                let state = member.state;
                let is_working =
                    !state.draining && state.unfit.is_none() && member.silent_ms < MAX_SILENCE_MS;
                if is_working && state.tries_uploads {
                    hosts.push(state.name.clone());
                }
            });
        }
        hosts
    }

    /// The number of trials that no judgehost has claimed.
    pub fn unclaimed_count(&self) -> usize {
        let offers = self.offers.lock();
        offers
            .iter()
            .filter(|offer| offer.claimed_by.is_none())
            .count()
    }

    /// Gives the oldest waiting trial to a judgehost.
    pub fn claim(&self, host: String) -> Option<TrialClaim> {
        if !self.hosts().contains(&host) {
            return None;
        }
        let mut offers = self.offers.lock();
        let is_free =
            |offer: &&mut Offer| offer.claimed_by.is_none() && !offer.excluded.contains(&host);
        let offer = offers.iter_mut().find(is_free)?;
        offer.claimed_by = Some(host);
        Some(TrialClaim {
            token: offer.token,
            problem: offer.package.id.clone(),
            hash: offer.package.hash,
        })
    }

    /// Returns the package with this hash, if it is being tried.
    pub fn package(&self, hash: ContentHash) -> Option<Arc<ProblemPackage>> {
        let offers = self.offers.lock();
        let offer = offers.iter().rfind(|offer| offer.package.hash == hash)?;
        Some(Arc::clone(&offer.package))
    }

    /// Ends an attempt. Returns false if it is no longer wanted.
    pub fn report(&self, token: Uuid, report: UploadTrialReport) -> bool {
        let result = self.with(token, |offer| offer.result.take()).flatten();
        result.is_some_and(|sender| sender.send(report).is_ok())
    }

    fn with<T>(&self, token: Uuid, work: impl FnOnce(&mut Offer) -> T) -> Option<T> {
        let mut offers = self.offers.lock();
        offers
            .iter_mut()
            .find(|offer| offer.token == token)
            .map(work)
    }
}
