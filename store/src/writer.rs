//! The store thread: group commit, durability and publication.
//!
//! A batch consists of the requests queued when the previous batch finishes, up to 100 records and
//! 128 kB. The thread only waits for more under heavy load. An idle store therefore responds after
//! one fdatasync, and a busy one shares it between requests.
//!
//! Each batch syncs its artifacts, writes the transaction, flushes and calls fdatasync, becomes
//! visible to readers, sends the replies, and wakes the followers of the log, in that order.

pub(crate) mod batch_size;
pub(crate) mod fold;
pub(crate) mod interruptions;
pub(crate) mod queue;
pub(crate) mod requests;
mod submission_log;
pub(crate) mod verdict_metrics;
pub(crate) mod wakeups;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use judging::events::{Event, Sequenced};
use judging::ids::ContentHash;
use judging::records::{DECISION, DELIVERY, KEY, WORKSPACE};
use supervision::Heartbeat;
use tokio::sync::oneshot;

use crate::database::ballast::BallastKeeper;
use crate::database::{Database, applied};
use crate::disk_space::{self, FreeSpace};
use crate::event_log::LogError;
use crate::index::arrivals;
use crate::replica::snapshot;
use crate::shortage::{ResourceShortage, has_spare_descriptors};
use crate::writer::batch_size::{LINGER, LoadEstimate};
use crate::writer::fold::Batch;
use crate::writer::queue::Taken;
use crate::writer::requests::Request;
use crate::writer::wakeups::{WakeSchedule, reach, records_changed, wake};
use crate::{Shared, StoreError, replica, retention};
use supervision::format_error_chain;

/// Maximum number of records per group commit.
const MAX_RECORDS: usize = 100;
/// Maximum bytes per group commit. sled can hang permanently on a deep queue of unflushed writes.
const MAX_BYTES: usize = 128 * 1024;
/// Writing and settling a request with more records may take longer than the watchdog allows.
const LARGE_REQUEST: usize = 2000;
/// How long after such a request the watchdog is still asked to wait.
const LARGE_REQUEST_PAUSE: Duration = Duration::from_secs(60);
/// How long the thread waits for requests before it counts as idle.
const IDLE_TIMEOUT: Duration = Duration::from_millis(500);
/// The heartbeat interval of an idle thread: two heartbeats per check of the root supervisor.
const IDLE_HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// The body of the store thread. Returns when the store is closed.
///
/// # Panics
/// When the database fails. The supervisor then calls this again, and the database is reopened.
pub(crate) fn run(shared: &Shared, beat: &Heartbeat) {
    shared.beat.get_or_init(|| beat.clone());
    if shared.begun.fetch_add(1, Ordering::Relaxed) > 0 && !reopen_when_space_is_free(shared, beat)
    {
        return;
    }
    // Every reply waits for this thread, and the clients it has just replied to would otherwise
    // compete with it for the CPU.
    if let Err(error) = (shared.config.raise_priority)() {
        tracing::debug!(%error, "failed to raise the store thread's scheduling priority");
    }
    let mut news = WakeSchedule::default();
    let mut rush = LoadEstimate::default();
    let mut is_idle = false;
    let mut is_unsettled = false;
    let ballast = BallastKeeper(shared);
    check_disk(shared, &ballast, false);
    let mut pause: Option<Arc<Instant>> = None;
    loop {
        beat.tick();
        pause.take_if(|began| began.elapsed() > LARGE_REQUEST_PAUSE);
        if let Some(wanted) = rush.wanted() {
            rush.got(shared.intake.await_many(wanted, LINGER));
        }
        let default = if std::mem::take(&mut is_idle) {
            IDLE_HEARTBEAT_INTERVAL
        } else {
            IDLE_TIMEOUT
        };
        let max_wait = news.max_wait().unwrap_or(default);
        let taken = shared.intake.take(MAX_RECORDS, MAX_BYTES, max_wait);
        is_unsettled |= !matches!(taken, Taken::Nothing);
        let has_room = check_disk(shared, &ballast, is_unsettled);
        match taken {
            Taken::Requests(mut requests) => {
                if let Some(Request::Snapshot { snapshot, reply }) =
                    requests.pop_if(|last| matches!(last, Request::Snapshot { .. }))
                {
                    snapshot::answer(shared, &snapshot, reply, beat);
                }
                if requests
                    .iter()
                    .any(|request| request.records() > LARGE_REQUEST)
                {
                    pause = Some(shared.supervision.pause_watchdog_until_dropped());
                }
                let group = requests.len();
                let committed = commit(shared, requests, &mut rush);
                let has_events = or_fail(shared, "group commit", committed);
                if news.is_due(has_events, group) {
                    wake(shared);
                }
                or_fail(shared, "settling", settle(shared, false));
            }
            Taken::Nothing if news.is_due(false, 0) => wake(shared),
            // Settling when idle frees memory and makes the next start fast.
            Taken::Nothing => {
                or_fail(shared, "settling", settle(shared, true));
                is_unsettled = false;
                ballast.await_disk();
                // Check a full disk more often.
                is_idle = has_room;
            }
            Taken::Closed => {
                if let Err(error) = settle(shared, true) {
                    let error = format_error_chain(&error);
                    tracing::warn!(%error, "the remaining redo entries will be applied at the next start");
                }
                return;
            }
        }
    }
}

/// # Panics
/// When the database failed.
fn or_fail<T>(shared: &Shared, what: &str, done: Result<T, StoreError>) -> T {
    done.unwrap_or_else(|error| {
        let error = shared.stop_if_damaged(error);
        note_shortage(shared, Some(&error));
        panic!("{what} failed: {}", format_error_chain(&error));
    })
}

/// Notes and returns whether the store has failed for lack of disk space or descriptors.
fn note_shortage(shared: &Shared, error: Option<&StoreError>) -> bool {
    let is_full = error.is_some_and(StoreError::is_disk_full);
    let lacks_descriptors =
        error.is_some_and(|error| ResourceShortage::from_error(error).is_some());
    shared.ran_full.store(is_full, Ordering::Relaxed);
    shared
        .lacks_descriptors
        .store(lacks_descriptors, Ordering::Relaxed);
    is_full || lacks_descriptors
}

/// Moves commits from the redo files into sled: all of them, or in the background if enough have
/// accumulated.
fn settle(shared: &Shared, all: bool) -> Result<(), StoreError> {
    shared.with(|database| {
        if all {
            database.settle()?;
        } else {
            database.settle_when_due(shared.config.redo_bytes)?;
        }
        // The new snapshot must not take the space that is reserved for verdicts.
        if shared.has_disk_space.load(Ordering::Relaxed) {
            database.limit_replay(shared.config.replay_bytes);
        }
        Ok(())
    })
}

/// Notes and returns whether the disk has room for more submissions.
fn check_disk(shared: &Shared, ballast: &BallastKeeper<'_>, will_write: bool) -> bool {
    let space = free_space(shared);
    shared
        .has_disk_space
        .store(space == FreeSpace::Plenty, Ordering::Relaxed);
    ballast.adjust(space, will_write);
    space == FreeSpace::Plenty
}

fn free_space(shared: &Shared) -> FreeSpace {
    disk_space::free_space(&shared.config.dir, shared.config.reserve_bytes)
}

/// A reply that is held back until the commit is durable.
enum PendingReply {
    Append(oneshot::Sender<Result<u64, LogError>>, u64),
    Replicate(requests::Reply, Vec<requests::ApplyResult>),
    Sweep(oneshot::Sender<Result<usize, LogError>>, usize),
    Clean(oneshot::Sender<Result<usize, LogError>>, usize),
}

impl PendingReply {
    /// Sends the reply. The caller may have stopped waiting.
    fn give(self) {
        match self {
            Self::Append(reply, seq) => drop(reply.send(Ok(seq))),
            Self::Replicate(reply, folded) => reply(folded),
            Self::Sweep(reply, removed) => drop(reply.send(Ok(removed))),
            Self::Clean(reply, deleted) => drop(reply.send(Ok(deleted))),
        }
    }
}

fn commit(
    shared: &Shared,
    requests: Vec<Request>,
    rush: &mut LoadEstimate,
) -> Result<bool, StoreError> {
    let began = Instant::now();
    let guard = shared.database.read();
    let database = guard.as_ref().ok_or(StoreError::NotOpen)?;
    let faults = shared.supervision.faults();
    let before = shared.last_seq();
    let mut batch = Batch::new(database, before, shared.clock.now());
    batch.concealed = std::mem::take(&mut shared.concealed.lock());
    let mut events = Vec::new();
    let mut replies = Vec::with_capacity(requests.len());
    for request in requests {
        match request {
            Request::Append {
                events: appended,
                reply,
            } => {
                for event in appended {
                    events.extend(batch.apply(event)?);
                }
                replies.push(PendingReply::Append(reply, batch.seq));
            }
            Request::Replicate { replication, reply } => {
                let folded = replica::replicate(&mut batch, replication, &mut events)?;
                replies.push(PendingReply::Replicate(reply, folded));
            }
            Request::Snapshot { reply, .. } => {
                // A snapshot request is alone in its group and was already handled.
                drop(reply);
            }
            Request::Clean { steps, reply } => {
                let deleted = retention::clean(&mut batch, steps)?;
                replies.push(PendingReply::Clean(reply, deleted));
            }
            Request::Sweep { names, reply } => {
                let removed = retention::sweep(&batch, &shared.artifacts, names)?;
                replies.push(PendingReply::Sweep(reply, removed));
            }
        }
    }
    let mut commits = None;
    if !batch.writes.is_empty() {
        batch.seal()?;
        faults.panic_point("store.before_artifacts");
        write_artifacts(shared, &batch)?;
        faults.panic_point("store.before_commit");
        database.write(&mut batch.writes)?;
        faults.panic_point("store.before_sync");
        commits = database.publish(std::mem::take(&mut batch.writes), || {
            batch.has_commit.then(|| shared.commits.write())
        })?;
        faults.panic_point("store.before_publish");
        remove_orphans(shared, &batch.orphans)?;
    }
    metrics::histogram!("gavel_store_commit_seconds").record(began.elapsed().as_secs_f64());
    metrics::histogram!("gavel_store_batch_appends").record(replies.len() as f64);
    metrics::counter!("gavel_events_total").increment(events.len() as u64);
    verdict_metrics::record(database, &events);
    *shared.concealed.lock() = std::mem::take(&mut batch.concealed);
    let has_decisions = announce_records(shared, &mut batch);
    show(shared, &events, batch.seq);
    if let Some(mut commits) = commits {
        *commits += 1;
    }
    rush.saw(replies.len() + shared.intake.len());
    // Reply before waking the followers, because clients are waiting and there may be few CPUs.
    replies.into_iter().for_each(PendingReply::give);
    submission_log::write(shared, database, &events);
    Ok(has_decisions || batch.seq > before)
}

/// Notifies the readers of records. Returns whether a decision is among them, which can release the
/// jobs of a paused problem.
fn announce_records(shared: &Shared, batch: &mut Batch<'_>) -> bool {
    let mut journaled = std::mem::take(&mut batch.journaled);
    let has_decisions = journaled.iter().any(|(kind, _)| *kind == DECISION);
    let workspaces = journaled.extract_if(.., |change| change.0 == WORKSPACE);
    shared.workspace_journal.add(workspaces.collect());
    let listed = journaled.extract_if(.., |change| [KEY, DELIVERY].contains(&change.0));
    shared.list_journal.add(listed.collect());
    if batch.changes_records || batch.resets_readers {
        records_changed(shared, (!batch.resets_readers).then_some(journaled));
    }
    has_decisions
}

fn write_artifacts(shared: &Shared, batch: &Batch<'_>) -> Result<(), StoreError> {
    let artifacts = &shared.artifacts;
    let evicted = batch.reused.iter().filter(|file| !artifacts.reuse(file.0));
    artifacts.write(batch.artifacts.iter().chain(evicted))
}

/// Removes artifacts without a reference. An upcoming event may refer to a recently stored one. If
/// none does, the janitor removes it later.
fn remove_orphans(shared: &Shared, orphans: &[ContentHash]) -> Result<(), StoreError> {
    for orphan in orphans {
        shared.artifacts.release(orphan, shared.kept.has(orphan))?;
    }
    Ok(())
}

/// Makes durable events visible to readers.
fn show(shared: &Shared, events: &[Arc<Sequenced>], newest: u64) {
    shared.recent.push(events);
    for event in events {
        shared.excuses.apply_event(&event.event);
    }
    reach(shared, newest);
    // Before this point, a reader would find neither the progress nor the verdict.
    for event in events {
        if let Event::Judged(report) = &event.event {
            shared.remote_progress.ended(report.judgement);
        }
    }
}

/// Reopens the database after a failure, once there is the disk space and the descriptors that this
/// needs. Returns false if the store is damaged or was closed meanwhile.
fn reopen_when_space_is_free(shared: &Shared, beat: &Heartbeat) -> bool {
    let mut is_logged = false;
    while !shared.intake.is_closed() {
        beat.tick();
        if shared.is_damaged.load(Ordering::Relaxed) {
            refuse_everything(shared);
            break;
        }
        let has_space =
            !shared.ran_full.load(Ordering::Relaxed) || free_space(shared) > FreeSpace::None;
        if !has_spare_descriptors() {
            shared.lacks_descriptors.store(true, Ordering::Relaxed);
        } else if has_space {
            match reopen(shared).map_err(|error| shared.stop_if_damaged(error)) {
                Ok(()) => {
                    note_shortage(shared, None);
                    return true;
                }
                Err(StoreError::Damaged { .. }) => continue,
                Err(error) if note_shortage(shared, Some(&error)) => {}
                Err(error) => panic!(
                    "failed to reopen the database: {}",
                    format_error_chain(&error)
                ),
            }
        }
        let is_full = shared.ran_full.load(Ordering::Relaxed);
        shared.has_disk_space.store(!is_full, Ordering::Relaxed);
        shared.intake.retain(Request::waits_for_disk_space);
        if !std::mem::replace(&mut is_logged, true) {
            let cause = if is_full {
                "the disk is full"
            } else {
                "too many files are open"
            };
            tracing::error!("{cause}: the store is closed until there is room");
        }
        std::thread::sleep(IDLE_TIMEOUT);
    }
    false
}

/// Fails all queued and future requests.
fn refuse_everything(shared: &Shared) {
    shared.intake.close();
    while let Taken::Requests(_) = shared.intake.take(MAX_RECORDS, MAX_BYTES, Duration::ZERO) {}
}

/// Reopens the database after a failure. Events beyond the published end are durable now, so they
/// are published.
fn reopen(shared: &Shared) -> Result<(), StoreError> {
    let mut slot = shared.database.write();
    let old = slot.take();
    if std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| drop(old))).is_err() {
        tracing::error!("the failed database panicked while it was closed");
    }
    crate::database::compaction::files::install(&shared.config.dir, &|_| {})?;
    let dir = shared.config.dir.join("store");
    let opened = Database::open(&dir, shared.config.cache_bytes)?;
    arrivals::complete(&opened)?;
    let newest = applied(&opened)?;
    opened.sync()?;
    let database = slot.insert(opened);
    let published = *shared.durable.borrow();
    tracing::warn!(newest, published, "the store was opened again");
    let missed =
        crate::queries::reads::events(database, &shared.artifacts, published, newest, usize::MAX)?;
    drop(slot);
    shared.recent.clear();
    records_changed(shared, None);
    show(shared, &missed, newest);
    wake(shared);
    Ok(())
}
