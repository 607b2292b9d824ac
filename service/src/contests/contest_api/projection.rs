//! Keeps the projections of the contests that are in use. A request updates its projection first,
//! and a task does so regularly while feeds are open.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use contests::{Contest, Phase};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use judging::ids::{ContestId, Timestamp};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, Semaphore, watch};

use super::history::{FeedHistory, HistoryView};
use super::objects::{Object, Viewer};
use super::sections::{SECTIONS, Section};
use super::updating::Updater;
use crate::{Caller, Refusal, Service};

/// How often open feeds get new events.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a projection is kept without a reader, and how many such projections are kept.
const IDLE_TIMEOUT: Duration = Duration::from_mins(10);
const MAX_IDLE: usize = 8;
/// How many responses are built at once. Anyone can ask for a large one.
const CONCURRENT_READS: usize = 2;

pub(crate) struct Projections {
    by_contest: Mutex<HashMap<ContestId, Arc<Projection>>>,
    added: Notify,
    pub(super) reads: Arc<Semaphore>,
}

pub(super) struct Projection {
    pub(super) id: ContestId,
    pub(super) content: RwLock<Content>,
    /// Notifies the open feeds of each update.
    pub(super) updates: watch::Sender<()>,
    updater: Arc<tokio::sync::Mutex<Updater>>,
    used_at: Mutex<Instant>,
}

/// The objects of a contest at one moment.
pub(super) struct Content {
    pub(super) contest: Arc<Contest>,
    pub(super) now: Timestamp,
    pub(super) sections: [Section; SECTIONS],
    pub(super) history: FeedHistory,
    /// Grows whenever the history may have changed for a viewer other than by new entries.
    pub(super) revision: u64,
    /// The state with `end_of_updates`, once it has that.
    pub(super) final_state: Option<Object>,
}

impl Default for Projections {
    fn default() -> Self {
        Self {
            by_contest: Mutex::default(),
            added: Notify::new(),
            reads: Arc::new(Semaphore::new(CONCURRENT_READS)),
        }
    }
}

impl Projections {
    fn evict(&self) {
        let mut all = self.by_contest.lock();
        let idle = all.values().filter(|it| Arc::strong_count(it) == 1);
        let mut idle = Vec::from_iter(idle.map(|it| (it.used_at.lock().elapsed(), it.id.clone())));
        idle.sort_unstable();
        let kept = idle.partition_point(|(unused, _)| *unused < IDLE_TIMEOUT);
        for (_, id) in &idle[kept.min(MAX_IDLE)..] {
            all.remove(id);
        }
    }
}

impl Content {
    pub(super) fn history_for<'a>(&'a self, viewer: &'a Viewer) -> HistoryView<'a> {
        HistoryView {
            entries: &self.history.entries,
            contest: &self.contest,
            viewer,
            has_started: self.contest.phase(self.now) != Phase::Before,
            is_thawed: self.contest.schedule.is_thawed(self.now),
        }
    }
}

impl Projection {
    /// Returns the projection of a contest, with everything that was stored before this call.
    pub(super) async fn of(
        service: &Arc<Service>,
        contest: Arc<Contest>,
    ) -> Result<Arc<Self>, Refusal> {
        let projection = {
            let mut all = service.contests.projections.by_contest.lock();
            let entry = all.entry(contest.id.clone());
            Arc::clone(entry.or_insert_with(|| Self::start(service, contest)))
        };
        service.contests.projections.evict();
        projection.update(service).await?;
        Ok(projection)
    }

    fn start(service: &Arc<Service>, contest: Arc<Contest>) -> Arc<Self> {
        service.contests.projections.added.notify_one();
        Arc::new(Self {
            id: contest.id.clone(),
            content: RwLock::new(Content {
                contest,
                now: Timestamp::default(),
                sections: Default::default(),
                history: FeedHistory::default(),
                revision: 0,
                final_state: None,
            }),
            updates: watch::Sender::new(()),
            updater: Arc::default(),
            used_at: Mutex::new(Instant::now()),
        })
    }

    async fn update(self: &Arc<Self>, service: &Arc<Service>) -> Result<(), Refusal> {
        if let Some(contest) = service.find_contest(&self.id) {
            service
                .retry_while_fetching_problem_files(|| service.check_arrived(&contest))
                .await?;
        }
        let asked_at = Instant::now();
        *self.used_at.lock() = asked_at;
        let mut updater = Arc::clone(&self.updater).lock_owned().await;
        if updater.has_begun_since(asked_at) {
            return Ok(());
        }
        let mut inputs = updater.begin(service, &self.id)?;
        if inputs.has_edits {
            let all = service
                .clarifications(&Caller::local_operator("contest-api"), &self.id)
                .await?;
            inputs.clarifications = all.clarifications;
        }
        // The update finishes even if its client disconnects.
        let projection = Arc::clone(self);
        let owner = Arc::clone(service);
        service
            .blocking(move |_| Ok(updater.finish(&owner, &projection, inputs)))
            .await?
    }
}

impl Service {
    /// Keeps the projections up to date for their event feeds. Runs forever.
    pub async fn update_event_feeds(self: Arc<Self>) {
        let mut started = HashSet::new();
        let mut running = FuturesUnordered::new();
        loop {
            for projection in self.contests.projections.by_contest.lock().values() {
                let address = Arc::as_ptr(projection);
                if started.insert(address) {
                    running
                        .push(maintain(&self, Arc::downgrade(projection)).map(move |()| address));
                }
            }
            tokio::select! {
                Some(address) = running.next() => drop(started.remove(&address)),
                () = self.contests.projections.added.notified() => {}
            }
        }
    }
}

/// Updates a projection for its feeds, until it is evicted.
async fn maintain(service: &Arc<Service>, projection: Weak<Projection>) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(projection) = projection.upgrade() else {
            return;
        };
        if projection.updates.receiver_count() == 0 {
            drop(projection);
            service.contests.projections.evict();
            continue;
        }
        let is_due = projection.updater.lock().await.is_due(service);
        if is_due && projection.update(service).await.is_err() {
            // The cause is logged, or the contest was deleted and its feeds must end.
            projection.updates.send_replace(());
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}
