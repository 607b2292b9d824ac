//! Recovers the records, commits and amendments that a replica has skipped. Before the replica
//! continues, it rereads the stream up to its position and folds them. Submissions and verdicts are
//! not folded again, because that would restore those that the janitor has deleted.

use std::time::{Duration, Instant};

use lapin::Connection;
use store::event_log::EventLog;

use super::Shared;
use super::attach::{consume, reached};
use super::detached::Detached;
use super::reader::{Reader, Received};
use crate::messages::StreamMessage;
use crate::rules::replica::StartOffset;

/// How long to wait for a message while the stream is known to have more.
const SILENCE: Duration = Duration::from_secs(10);

/// Rereads the stream if necessary, and returns whether it did.
pub(super) async fn reread_records(
    shared: &Shared,
    connection: &Connection,
) -> Result<bool, Detached> {
    let is_needed = shared.store.has_skipped_entries().map_err(of_store)?;
    let Some(position) = reached(shared)?.filter(|_| is_needed) else {
        return Ok(false);
    };
    let until = position.offset;
    tracing::info!(
        until,
        "this replica has skipped messages: reading the stream again"
    );
    let consumer = consume(shared, connection, StartOffset::FromStart).await?;
    let mut reader = Reader::over_amqp(consumer, None);
    let mut read = None;
    let mut received = Instant::now();
    while read < Some(until) {
        let group = reader.group().await?;
        match group.last() {
            Some(last) => (read, received) = (Some(last.position.offset), Instant::now()),
            None if received.elapsed() > SILENCE => return Err(Detached::Silent),
            None => continue,
        }
        let known = group.partition_point(|received| received.position.offset <= until);
        fold(shared, &group[..known]).await?;
        reader.done_with(group).await?;
    }
    shared
        .store
        .mark_skipped_entries_as_applied()
        .await
        .map_err(of_store)?;
    Ok(true)
}

async fn fold(shared: &Shared, group: &[Received]) -> Result<(), Detached> {
    let store = &shared.store;
    let mut sets = Vec::new();
    for received in group {
        match &received.message {
            Some(StreamMessage::Record(set)) => sets.push(set.clone()),
            Some(StreamMessage::CommitPart(part)) => shared.keep(part).await?,
            Some(StreamMessage::Commit(message)) => {
                store
                    .write_local_records(std::mem::take(&mut sets))
                    .await
                    .map_err(of_store)?;
                if let Some(commit) = message.unpack(store)? {
                    store.apply_commit(commit).await.map_err(of_store)?;
                }
            }
            Some(StreamMessage::Amended(message)) => {
                store
                    .write_local_records(std::mem::take(&mut sets))
                    .await
                    .map_err(of_store)?;
                store
                    .event_log()
                    .append(message.events())
                    .await
                    .map_err(of_store)?;
            }
            _ => {}
        }
    }
    store.write_local_records(sets).await.map_err(of_store)
}

fn of_store(error: impl ToString) -> Detached {
    Detached::Store(error.to_string())
}
