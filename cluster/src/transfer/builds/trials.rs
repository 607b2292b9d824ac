//! The uploads that a gateway offers to judgehosts for a trial of their programs. A client usually
//! waits for each, so trials do not queue behind builds. The number of uploads and import jobs
//! bounds the queue.

use std::sync::{Arc, OnceLock};

use actors::judge::preflight::{TrialResult, TrialTask};
use actors::pool::Urgency;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;
use uuid::Uuid;

use super::{INTERVAL, REPORT_TIMEOUT};
use crate::gateway::Members;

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
    /// What to try.
    pub task: TrialTask,
    /// Whether submissions wait for the result.
    pub urgency: Urgency,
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
    task: TrialTask,
    urgency: Urgency,
    excluded: Vec<String>,
    claimed_by: Option<String>,
    /// When the judgehost last said that it is working.
    reported_at: Instant,
    result: Option<oneshot::Sender<TrialResult>>,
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

    /// Whether judgehosts can reach this gateway.
    pub fn is_enabled(&self) -> bool {
        self.cluster.get().is_some()
    }

    /// Has judgehosts try a package until one has a result that does not depend on its languages.
    /// Returns `None` if no judgehost is available. Dropping the future stops the judgehost.
    pub async fn check_on_judgehosts(
        &self,
        package: &Arc<ProblemPackage>,
        task: &TrialTask,
        urgency: Urgency,
    ) -> Option<TrialResult> {
        let mut tried = Vec::new();
        let mut interrupted = None;
        let mut unmeasured = None;
        let mut unable = None;
        while let Some((host, result)) = self.offer(package, task, urgency, &tried).await {
            let silence = || TrialResult::Interrupted("a judgehost stopped responding".to_owned());
            match result.unwrap_or_else(silence) {
                result @ TrialResult::Interrupted(_) => interrupted = Some(result),
                result @ TrialResult::NoTimeLimit(_) => unmeasured = Some(result),
                result @ TrialResult::Unable(_) => unable = Some(result),
                result => return Some(result),
            }
            tried.push(host);
        }
        interrupted.or(unmeasured).or(unable)
    }

    /// Waits for one attempt. Returns its judgehost, with a report unless that host went away.
    async fn offer(
        &self,
        package: &Arc<ProblemPackage>,
        task: &TrialTask,
        urgency: Urgency,
        excluded: &[String],
    ) -> Option<(String, Option<TrialResult>)> {
        let (_, announce) = self.cluster.get()?;
        let token = Uuid::new_v4();
        let (result, mut ended) = oneshot::channel();
        self.offers.lock().push(Offer {
            token,
            package: Arc::clone(package),
            task: task.clone(),
            urgency,
            excluded: excluded.to_vec(),
            claimed_by: None,
            reported_at: Instant::now(),
            result: Some(result),
        });
        let _offered = Offered { queue: self, token };
        announce.notify_one();
        let claimed_by = || self.with(token, |offer| offer.claimed_by.clone()).flatten();
        loop {
            let hosts = self.hosts();
            let is_silent = self.with(token, |it| it.reported_at.elapsed() > REPORT_TIMEOUT)?;
            match claimed_by() {
                Some(host) if is_silent || !hosts.contains(&host) => return Some((host, None)),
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
                    !state.draining && state.is_healthy() && member.silent_ms < MAX_SILENCE_MS;
                if is_working && state.tries_uploads {
                    hosts.push(state.name.clone());
                }
            });
        }
        hosts
    }

    /// Whether any judgehost takes trials now.
    pub fn has_hosts(&self) -> bool {
        !self.hosts().is_empty()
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
        offer.reported_at = Instant::now();
        Some(TrialClaim {
            token: offer.token,
            problem: offer.package.id.clone(),
            hash: offer.package.hash,
            task: offer.task.clone(),
            urgency: offer.urgency,
        })
    }

    /// Returns the package with this hash, if it is being tried.
    pub fn package(&self, hash: ContentHash) -> Option<Arc<ProblemPackage>> {
        let offers = self.offers.lock();
        let offer = offers.iter().rfind(|offer| offer.package.hash == hash)?;
        Some(Arc::clone(&offer.package))
    }

    /// Ends an attempt, or without a result notes that it goes on. Returns false if it is no longer
    /// wanted.
    pub fn report(&self, token: Uuid, result: Option<TrialResult>) -> bool {
        let Some(result) = result else {
            let noted = self.with(token, |offer| offer.reported_at = Instant::now());
            return noted.is_some();
        };
        let sender = self.with(token, |offer| offer.result.take()).flatten();
        sender.is_some_and(|sender| sender.send(result).is_ok())
    }

    fn with<T>(&self, token: Uuid, work: impl FnOnce(&mut Offer) -> T) -> Option<T> {
        let mut offers = self.offers.lock();
        offers
            .iter_mut()
            .find(|offer| offer.token == token)
            .map(work)
    }
}
