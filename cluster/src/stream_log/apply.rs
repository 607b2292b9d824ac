//! The loop that keeps a replica at the end of the stream.
//!
//! **Invariants**: nothing is acknowledged, shown or answered before it is on disk; every attachment begins with the check that
//! this is the stream the replica knows; what cannot be read is logged as an error and passed over, until a version that can read it does so (`rereading.rs`).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use actors::in_full;
use lapin::Connection;

use super::attach::{self, Attached};
use super::detached::Detached;
use super::folding::fold;
use super::reader::{QUIET, Reader};
use super::{Shared, StreamLog, catching_up, repair, rereading};
use crate::broker::Purpose;
use crate::rules::replica::Finding;
use crate::transfer::Transfer;

/// How long attaching may take. A consumer of a stream that its broker has only just recovered can stay without a message for ever.
const ATTACHING: Duration = Duration::from_secs(10);
/// Between two attachments.
const PAUSE: Duration = Duration::from_millis(200);

/// Keeps the replica of `log` at the end of the stream, for ever. `peers` give a snapshot where the stream begins too late.
pub async fn run(log: StreamLog, peers: Option<Transfer>) {
    let shared = log.shared;
    let mut since: Option<Instant> = None;
    let mut knows_turns = false;
    loop {
        let connection = shared.broker.connect(Purpose::Stream).await;
        let began = Instant::now();
        if !knows_turns && let Err(error) = shared.turns.load(&shared.store, &shared.route) {
            tracing::error!(%error, "failed to read what waits for its turn; again");
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        let error = loop {
            match attached(&shared, &connection, peers.as_ref()).await {
                Err(Detached::CaughtUp) => {}
                Err(error) => break error,
            }
        };
        if matches!(error, Detached::ReadAgain) {
            // With it end the consumers that waited meanwhile.
            let _ = tokio::time::timeout(PAUSE, connection.close(200, "".into())).await;
            continue;
        }
        // A peer's snapshot has other deferred submissions.
        knows_turns = !matches!(error, Detached::Bridged);
        let lasted = began.elapsed();
        tracing::warn!(error = %in_full(&error), "lost the stream; attaching again");
        metrics::counter!("gavel_stream_detached_total").increment(1);
        // Closing a broken connection may fail or hang.
        let _ = tokio::time::timeout(PAUSE, connection.close(200, "".into())).await;
        // The leading gateway makes a stream anew that nobody can attach to.
        let useless = lasted < PAUSE * 10;
        if useless || matches!(error, Detached::Silent) {
            // The node may be to blame: after a partition it may have no replica of the stream for minutes.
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
    peers: Option<&Transfer>,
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
    // Reading to the end may take minutes, and the leader makes a stream anew that seems to be unusable for long.
    shared.note_unusable(None);
    let mut repair = None;
    match finding {
        Finding::Resumed if rereading::make_up(shared, connection).await? => {
            return Err(Detached::ReadAgain);
        }
        Finding::Resumed => {}
        Finding::Regressed => {
            tracing::error!("the stream is not the one this replica knows: repairing it");
            shared.regressed.fetch_add(1, Ordering::Relaxed);
            repair = Some(repair::Repair::new(last));
        }
        Finding::Gap if attach::bridge(shared, peers).await? => return Err(Detached::Bridged),
        Finding::Gap => {}
    }
    if repair.is_none() && catching_up::catch_up(shared, last).await? {
        return Err(Detached::CaughtUp);
    }
    let mut reader = Reader::over_amqp(consumer, first);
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
        let group = reader.group().await?;
        if group.is_empty() {
            if shared.missed.swap(false, Ordering::Relaxed) {
                return Err(Detached::Silent);
            }
            // If this process was not running meanwhile, the stream may not have been quiet.
            if asked.elapsed() < QUIET * 2 {
                shared.is_current();
            }
            reader.acknowledge().await?;
            continue;
        }
        let group = fold(shared, &mut reader, group, repair.as_mut()).await?;
        shared.missed.store(false, Ordering::Relaxed);
        if let Some(newest) = group.last() {
            // The times that writers put into messages do not matter for this.
            if Some(newest.position.offset) >= last && reader.has_all() {
                shared.is_current();
            }
        }
        reader.done_with(group).await?;
    }
}
