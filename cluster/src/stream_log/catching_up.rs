//! Lets a replica that is empty or far behind read the stream in chunks, up to the offset that was
//! last when it attached. If that fails, the replica reads over AMQP, as it does for later
//! messages.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use actors::format_error_chain;
use futures_util::Stream;
use futures_util::stream::try_unfold;
use store::Position;

use super::Shared;
use super::attach::reached;
use super::detached::Detached;
use super::folding::{fold, replicate};
use super::meaning::Contents;
use super::reader::{Reader, Received};
use crate::broker::{Chunks, Stored};
use crate::rules::Millis;

/// Below this many messages AMQP is fast enough, taking less than a second.
const FAR: u64 = 10_000;
/// Messages per commit. The batch is large because no request waits for these messages.
const GROUP: usize = 1024;
/// How long only AMQP is used after a failure.
const NOT_AGAIN: Millis = 600_000;

/// Reads up to `last`, the end of the stream, if the replica is far behind. Returns whether it read
/// anything, in which case the replica must reattach.
pub(super) async fn catch_up(shared: &Arc<Shared>, last: Option<u64>) -> Result<bool, Detached> {
    let known = reached(shared)?;
    let behind = last
        .unwrap_or(0)
        .saturating_sub(known.as_ref().map_or(0, |at| at.offset));
    if behind < FAR || shared.now() < shared.chunks_not_before.load(Ordering::Relaxed) {
        return Ok(false);
    }
    let began = Instant::now();
    // Set this first, so that no failure leads to an immediate retry.
    let later = shared.now() + NOT_AGAIN;
    shared.chunks_not_before.store(later, Ordering::Relaxed);
    match read(shared, known.clone(), last).await {
        Ok(()) => {
            shared.chunks_not_before.store(0, Ordering::Relaxed);
            tracing::info!(behind, took = ?began.elapsed(), "caught up with the stream");
            Ok(true)
        }
        Err(error @ (Detached::Store(_) | Detached::OtherHistory)) => {
            shared.chunks_not_before.store(0, Ordering::Relaxed);
            Err(error)
        }
        Err(error) => {
            let reason = format_error_chain(&error);
            tracing::info!(
                behind,
                reason,
                "the stream cannot be read in chunks; falling back to AMQP, which is slower"
            );
            Ok(reached(shared)? != known)
        }
    }
}

async fn read(
    shared: &Arc<Shared>,
    known: Option<Position>,
    last: Option<u64>,
) -> Result<(), Detached> {
    let from = known.as_ref().map_or(0, |known| known.offset);
    let stream = shared.topology.event_stream();
    let chunks = shared.broker.chunks(&stream, from).await?;
    let mut reader = Reader::new(messages(chunks, known), GROUP);
    let mut contents = Contents::default();
    let group = reader.group().await?;
    let mut prepared = contents.prepare(shared, group).await?;
    loop {
        let newest = prepared.rest.last().or(prepared.group.last());
        let is_last = newest.map(|received| received.position.offset) >= last;
        if is_last || !prepared.may_overlap() {
            let folded = replicate(shared, &mut prepared).await?;
            shared.folded(&prepared.group, &folded);
            fold(shared, prepared.rest).await?;
            if is_last {
                return Ok(());
            }
            contents = Contents::default();
            prepared = contents.prepare(shared, reader.group().await?).await?;
            continue;
        }
        // Prepare the next group while the store writes this one. It is submitted only once this
        // one is on disk.
        let (folded, next) = {
            let mut replicating = pin!(replicate(shared, &mut prepared));
            let early = reader.until_full(replicating.as_mut()).await;
            let next = match reader.group().await {
                Ok(group) => contents.prepare(shared, group).await,
                Err(error) => Err(error),
            };
            let folded = match early {
                Some(folded) => folded,
                None => replicating.await,
            };
            (folded?, next)
        };
        shared.folded(&prepared.group, &folded);
        prepared = next?;
    }
}

/// Yields every message from the known position on. Checks that the known message is still at its
/// offset, because the stream may have been recreated since the replica attached. Fails at a jump
/// in the offsets, because only the AMQP reader can tell whether messages are missing there.
fn messages(
    chunks: Chunks,
    known: Option<Position>,
) -> impl Stream<Item = Result<Received, Detached>> {
    let from = known.as_ref().map_or(0, |known| known.offset);
    let begun = (chunks, Vec::<Stored>::new().into_iter(), known, from);
    try_unfold(
        begun,
        move |(mut chunks, mut chunk, mut known, next)| async move {
            loop {
                match chunk.next() {
                    Some(stored) if stored.offset < from => {}
                    Some(stored) if stored.offset > next => return Err(Detached::Jump),
                    Some(stored) => {
                        let received = Received::in_a_chunk(&stored).ok_or(Detached::Unlike)?;
                        if known.take().is_some_and(|known| known != received.position) {
                            return Err(Detached::Cancelled);
                        }
                        return Ok(Some((received, (chunks, chunk, known, next + 1))));
                    }
                    None => {
                        let next = chunks.next().await?;
                        if next.last().is_some_and(|last| last.offset < from) {
                            return Err(Detached::Cancelled);
                        }
                        chunk = next.into_iter();
                    }
                }
            }
        },
    )
}
