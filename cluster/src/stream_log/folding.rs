//! Folds stream messages, that is, applies them to the store, one group at a time. Notifies the
//! requests that wait for them.

use std::sync::Arc;

use std::time::Duration;

use store::{ApplyResult, HistoryOrigin};

use super::Shared;
use super::detached::Detached;
use super::meaning::{Contents, Prepared};
use super::reader::Received;
use crate::messages::StreamMessage;
use crate::rules::history::HistoryBase;

/// Delay between attempts.
const PAUSE: Duration = Duration::from_millis(200);

/// Folds a group and returns it once it is on disk and the waiting requests have been notified.
pub(super) async fn fold(
    shared: &Arc<Shared>,
    mut group: Vec<Received>,
) -> Result<Vec<Received>, Detached> {
    if shared.count_in_history(&group) == group.len() && shared.skip_markers(&group) {
        return Ok(group);
    }
    let mut done = Vec::new();
    loop {
        let mut prepared = Contents::default().prepare(shared, group).await?;
        let folded = replicate(shared, &mut prepared).await?;
        shared.folded(&prepared.group, &folded);
        done.append(&mut prepared.group);
        group = prepared.rest;
        let Some(next) = group.first() else {
            return Ok(done);
        };
        if shared.count_in_history(std::slice::from_ref(next)) == 1 {
            continue;
        }
        let marker = next.start_marker().ok_or(Detached::OtherHistory)?;
        let HistoryBase::Stream { compared_after } = marker.base else {
            return Err(Detached::OtherHistory);
        };
        shared
            .start_history(
                marker.history,
                HistoryOrigin::Log { compared_after },
                next.position.clone(),
            )
            .await?;
    }
}

/// Writes a group to disk and notifies the requests that wait for its messages.
pub(super) async fn replicate(
    shared: &Arc<Shared>,
    prepared: &mut Prepared,
) -> Result<Vec<ApplyResult>, Detached> {
    if let Some(first) = prepared.group.first() {
        shared.prepare_deletion(first).await?;
    }
    let ids = prepared.group.iter().map(|received| received.id.clone());
    let ids: Arc<[_]> = ids.collect();
    let mut tries = 0;
    loop {
        let waiting = Arc::clone(shared);
        let ids = Arc::clone(&ids);
        let notify = move |folded: &[ApplyResult]| {
            for (id, folded) in ids.iter().zip(folded) {
                if let Some(id) = id {
                    waiting.echoes.arrived(id, *folded);
                }
            }
        };
        let entries = prepared.entries(shared)?;
        let folded = shared
            .store
            .apply_replicated_entries_with_callback(entries, notify);
        match folded.await {
            Ok(folded) => return Ok(folded),
            // The store's thread is restarting after a failure, or is overloaded.
            Err(error) if tries < 20 => {
                tracing::warn!(%error, tries, "failed to store messages from the stream; retrying");
            }
            Err(error) => return Err(Detached::Store(error.to_string())),
        }
        tries += 1;
        tokio::time::sleep(PAUSE).await;
    }
}

impl Shared {
    /// Notifies the other parts of the log that a group is on disk.
    pub(super) fn folded(&self, group: &[Received], folded: &[ApplyResult]) {
        self.note_folded(group, folded);
        for (received, folded) in group.iter().zip(folded) {
            let message = &received.message;
            if let Some(StreamMessage::Released(submissions)) = message {
                self.turns.released(submissions);
            }
            if let Some(message) = message.as_ref().filter(|_| folded.applied) {
                self.turns.folded(message, &self.route);
            }
        }
        metrics::counter!("gavel_stream_messages_total").increment(group.len() as u64);
    }
}
