//! The loop that keeps a replica at the end of the stream.
//!
//! **Invariants**: no message is acknowledged, made visible or responded to before it is on disk.
//! Every attachment first checks that the stream is the one that the replica knows. An unreadable
//! message is logged as an error and skipped, until a version that supports it rereads it
//! (`rereading.rs`).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use actors::in_full;
use lapin::Connection;

use super::attach::{self, Attached};
use super::detached::Detached;
use super::folding::fold;
use super::history::{self, HistorySource};
use super::reader::{QUIET, Reader};
use super::{Attachment, Shared, StreamLog, catching_up, repair, rereading};
use crate::broker::Purpose;
use crate::rules::replica::Finding;

/// Timeout for attaching. A consumer of a stream that the broker has only just recovered may never
/// receive a message.
const ATTACHING: Duration = Duration::from_secs(10);
/// Delay before reattaching.
const PAUSE: Duration = Duration::from_millis(200);

/// Keeps the replica of `log` at the end of the stream. Fetches a snapshot from `source` if the
/// stream starts after the replica's position. Runs forever.
pub async fn run(log: StreamLog, source: HistorySource) {
    let shared = log.shared;
    let mut since: Option<Instant> = None;
    let mut knows_turns = false;
    shared.attachment.send_replace(None);
    loop {
        let connection = shared.broker.connect(Purpose::Stream).await;
        let began = Instant::now();
        if !knows_turns && let Err(error) = shared.turns.load(&shared.store, &shared.route) {
            tracing::error!(%error, "failed to load the deferred submissions; retrying");
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        let error = loop {
            match attached(&shared, &connection, &source).await {
                Err(Detached::CaughtUp) => {}
                Err(error) => break error,
            }
        };
        shared.attachment.send_replace(None);
        if matches!(error, Detached::ReadAgain) {
            // Closing the connection also ends the consumers that were waiting meanwhile.
            let _ = tokio::time::timeout(PAUSE, connection.close(200, "".into())).await;
            continue;
        }
        // A peer's snapshot has different deferred submissions, so they must be reloaded.
        knows_turns = !matches!(error, Detached::Bridged);
        let lasted = began.elapsed();
        tracing::warn!(error = %in_full(&error), "lost the stream; attaching again");
        metrics::counter!("gavel_stream_detached_total").increment(1);
        // Closing a broken connection may fail or hang.
        let _ = tokio::time::timeout(PAUSE, connection.close(200, "".into())).await;
        // The leader recreates the stream if attaching keeps failing.
        // A failure of the store or the object store says nothing about the stream.
        let useless = lasted < PAUSE * 10 && !matches!(error, Detached::Store(_));
        if useless || matches!(error, Detached::Silent) {
            // The node may be at fault. After a partition it can lack a replica of the stream for
            // minutes.
            shared.broker.avoid_node_of(Purpose::Stream);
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
    source: &HistorySource,
) -> Result<std::convert::Infallible, Detached> {
    let attaching = tokio::time::timeout(ATTACHING, async {
        shared.topology.declare(connection).await?;
        attach::attach(shared, connection).await
    });
    let Attached {
        consumer,
        finding,
        last,
        first,
    } = attaching.await.map_err(|_| Detached::Silent)??;
    tracing::info!(?finding, last, "attached to the stream");
    // Reading to the end can take minutes, and the leader would recreate a stream that appears
    // unusable for that long.
    shared.note_unusable(None);
    let mut repair = None;
    match finding {
        Finding::Resumed if rereading::reread_records(shared, connection).await? => {
            return Err(Detached::ReadAgain);
        }
        Finding::Resumed => {}
        Finding::Regressed => {
            tracing::error!("the stream is not the one this replica knows: repairing it");
            shared.regressed.fetch_add(1, Ordering::Relaxed);
            repair = Some(repair::Repair::new(last));
        }
        Finding::Gap => history::bridge(shared, source).await?,
    }
    shared.set_lacks_history(false);
    if repair.is_none() && catching_up::catch_up(shared, last).await? {
        return Err(Detached::CaughtUp);
    }
    follow(shared, Reader::over_amqp(consumer, first), last, repair).await
}

/// Applies messages as they arrive. `last` was the end of the stream when the replica attached.
async fn follow(
    shared: &Arc<Shared>,
    mut reader: Reader,
    last: Option<u64>,
    mut repair: Option<repair::Repair>,
) -> Result<std::convert::Infallible, Detached> {
    loop {
        if let Some(under_way) = repair.as_mut()
            && under_way.go_on(shared).await?
        {
            repair = None;
            let noted = shared.store.repaired().await;
            noted.map_err(|error| Detached::Store(error.to_string()))?;
            tracing::info!("the stream has everything again");
        }
        let asked = Instant::now();
        if repair.is_none() && shared.attachment.borrow().is_none() {
            shared.attachment.send_replace(Some(Attachment {
                since: asked,
                end: last,
            }));
        }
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
        let group = fold(shared, &mut reader, group, repair.as_mut()).await?;
        shared.missed.store(false, Ordering::Relaxed);
        if let Some(newest) = group.last() {
            // This check uses offsets, so it does not depend on the writers' timestamps.
            if Some(newest.position.offset) >= last && reader.has_all() {
                shared.mark_caught_up();
            }
        }
        reader.done_with(group).await?;
    }
}
