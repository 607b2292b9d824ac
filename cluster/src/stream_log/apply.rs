//! The loop that keeps a replica at the end of the stream.
//!
//! **Invariants**: no message is acknowledged, made visible or responded to before it is on disk.
//! Every attachment first checks that the stream is the one that the replica knows. An unreadable
//! message is logged as an error and skipped.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use actors::format_error_chain;
use lapin::Connection;
use tokio::sync::Notify;

use super::attach::{self};
use super::detached::Detached;
use super::folding::fold;
use super::joining::{self, PeerHistoryAccess};
use super::reader::{QUIET, Reader, Received};
use super::{Shared, StreamLog, catching_up, comparing, handover, rereading};
use crate::broker::ConnectionPurpose;
use crate::rules::history::HistoryPhase;

/// Delay before reattaching.
const PAUSE: Duration = Duration::from_millis(200);

/// Keeps the replica of `log` at the end of the stream, and in agreement with the other gateways.
/// Runs forever.
pub async fn run(log: StreamLog, source: PeerHistoryAccess) {
    tokio::join!(
        keep_attached(&log.shared, &source),
        comparing::run(&log.shared, &source)
    );
}

async fn keep_attached(shared: &Arc<Shared>, source: &PeerHistoryAccess) {
    let mut since: Option<Instant> = None;
    let mut knows_turns = false;
    shared.set_phase(HistoryPhase::Attaching);
    joining::await_peers_with_data(shared, source).await;
    loop {
        let connection = shared.broker.connect(ConnectionPurpose::Stream).await;
        let began = Instant::now();
        if !knows_turns && let Err(error) = shared.turns.load(&shared.store, &shared.route) {
            tracing::error!(%error, "failed to load the deferred submissions; retrying");
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        let error = loop {
            match attached(shared, &connection, source).await {
                Err(Detached::CaughtUp) => {}
                Err(Detached::OtherHistory) => {
                    let joined = joining::join(shared, &connection, source).await;
                    break joined.err().unwrap_or(Detached::Joined);
                }
                Err(Detached::Differs(peer)) => {
                    joining::yield_to(shared, source, &peer).await;
                    break Detached::Joined;
                }
                Err(error) => break error,
            }
        };
        shared.set_phase(HistoryPhase::Attaching);
        // A snapshot has other deferred submissions, and a failed handover interrupts the reader.
        knows_turns = !*shared.lacks_history.borrow() && !matches!(error, Detached::ReadAgain);
        if matches!(error, Detached::ReadAgain | Detached::Joined) {
            // Closing the connection also ends the consumers that were waiting meanwhile.
            let _ = tokio::time::timeout(PAUSE, connection.close(200, "".into())).await;
            continue;
        }
        let lasted = began.elapsed();
        tracing::warn!(error = %format_error_chain(&error), "lost the stream; attaching again");
        metrics::counter!("gavel_stream_detached_total").increment(1);
        // Closing a broken connection may fail or hang.
        let _ = tokio::time::timeout(PAUSE, connection.close(200, "".into())).await;
        // The sweeper recreates the stream if attaching keeps failing.
        // A failure of the store, or an alarm of the broker, says nothing about the stream.
        let useless =
            lasted < PAUSE * 10 && !matches!(error, Detached::Store(_) | Detached::Publish(_));
        if useless || error.is_silence() {
            // The node may be at fault. After a partition it can lack a replica of the stream for
            // minutes.
            shared.broker.avoid_node_of(ConnectionPurpose::Stream);
        }
        let from = *since.get_or_insert(began);
        if !useless {
            since = None;
        }
        shared.note_unusable(useless.then(|| from.elapsed()));
        tokio::time::sleep(PAUSE).await;
    }
}

async fn attached(
    shared: &Arc<Shared>,
    connection: &Connection,
    source: &PeerHistoryAccess,
) -> Result<Infallible, Detached> {
    let state = shared.load_summary()?;
    let stream = shared.topology.event_stream();
    shared.topology.declare_queue(connection, &stream).await?;
    let retention = shared.topology.stream_retention(connection).await?;
    *shared.retention.lock() = retention;
    let last = attach::last_offset(shared, connection).await?;
    let reader = attach::resume(shared, connection, &state, last).await?;
    tracing::info!(resumes = reader.is_some(), last, "attached to the stream");
    // Reading to the end can take minutes, and the sweeper would recreate a stream that appears
    // unusable for that long.
    shared.note_unusable(None);
    let reader = reader
        .filter(|_| !state.is_changed)
        .ok_or(Detached::OtherHistory)?;
    if rereading::reread_records(shared, connection).await? {
        return Err(Detached::ReadAgain);
    }
    if catching_up::catch_up(shared, Some(last)).await? {
        return Err(Detached::CaughtUp);
    }
    let at_end = Notify::new();
    let serving = async {
        at_end.notified().await;
        let sink = Arc::new(handover::StreamSink::new(shared));
        handover::run(&shared.store, sink, source.restrictions.as_ref()).await?;
        shared.begin_serving(last);
        std::future::pending().await
    };
    let first_offset = || attach::first_offset(shared, connection);
    tokio::select! {
        ended = follow(shared, reader, last, &at_end, first_offset) => ended,
        failed = serving => failed,
    }
}

/// Applies messages as they arrive. `last` was the end of the stream when the replica attached.
/// `first_offset` asks the broker where the stream begins now.
pub(super) async fn follow<F: Future<Output = Result<u64, Detached>>>(
    shared: &Arc<Shared>,
    mut reader: Reader,
    last: u64,
    at_end: &Notify,
    first_offset: impl Fn() -> F,
) -> Result<Infallible, Detached> {
    let mut next = None;
    loop {
        if let Some(peer) = shared.take_difference() {
            return Err(Detached::Differs(peer));
        }
        let asked = Instant::now();
        let group = reader.group().await?;
        if group.is_empty() {
            if shared.missed.swap(false, Ordering::Relaxed) {
                return Err(Detached::Silent);
            }
            // If this process was suspended meanwhile, the stream may not have been idle.
            if asked.elapsed() < QUIET * 2 {
                shared.mark_caught_up();
            }
            reader.acknowledge().await?;
            continue;
        }
        // The broker silently moves a slow consumer past the segments that retention has dropped.
        // Offsets also jump where it has stored something else, such as another client's cursor.
        if let Some(skipped) = first_skipped(&mut next, &group)
            && skipped < first_offset().await?
        {
            tracing::warn!("retention has dropped messages that this gateway had yet to read");
            return Err(Detached::OtherHistory);
        }
        let group = reader.during(fold(shared, group)).await?;
        shared.missed.store(false, Ordering::Relaxed);
        // This check uses offsets, so it does not depend on the writers' timestamps.
        if group
            .last()
            .is_some_and(|received| received.position.offset >= last)
        {
            at_end.notify_one();
            // After a pause, the backlog may still be on its way. Only a quiet stream or the read
            // barrier, which sends markers while there is a lag, then shows that it has ended.
            if reader.has_all() && shared.lag().is_none_or(|lag| lag < QUIET * 2) {
                shared.mark_caught_up();
            }
        }
        reader.done_with(group).await?;
    }
}

/// Returns the first offset that the group leaves out. `next` is the offset after the last group.
fn first_skipped(next: &mut Option<u64>, group: &[Received]) -> Option<u64> {
    let mut skipped = None;
    for offset in group.iter().map(|received| received.position.offset) {
        skipped = skipped.or(next.replace(offset + 1).filter(|next| *next < offset));
    }
    skipped
}
