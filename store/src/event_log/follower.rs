//! Follows the event log: reads the events after a sequence number, then new ones as they arrive.

use std::sync::Arc;

use futures_util::stream::{self, Stream};
use judging::events::Sequenced;
use tokio::sync::watch;

use super::EventLog;

/// A batch of consecutive events.
#[derive(Clone, Debug)]
pub struct EventBatch {
    /// The events. There are none if the numbers up to `through` were deleted or skipped.
    pub events: Vec<Arc<Sequenced>>,
    /// The sequence number up to which the log has been read.
    pub through: u64,
}

/// Streams all events after `since` in batches of at most `limit`, until the log is closed.
///
/// The stream yields between batches, so an actor still handles its mailbox however fast the log
/// grows. A failed read is retried when the log grows.
pub fn follow(
    log: Arc<dyn EventLog>,
    since: u64,
    limit: usize,
) -> impl Stream<Item = EventBatch> + use<> {
    let reader = Reader {
        watch: log.watch(),
        log,
        seq: since,
        limit,
    };
    stream::unfold(reader, |mut reader| async move {
        tokio::task::yield_now().await;
        loop {
            if let Some(piece) = reader.next() {
                return Some((piece, reader));
            }
            reader.watch.changed().await.ok()?;
        }
    })
}

struct Reader {
    log: Arc<dyn EventLog>,
    watch: watch::Receiver<u64>,
    /// The last sequence number read.
    seq: u64,
    limit: usize,
}

impl Reader {
    fn next(&mut self) -> Option<EventBatch> {
        let newest = self.log.last_seq();
        if self.seq >= newest {
            return None;
        }
        let events = match self.log.read(self.seq, self.limit) {
            Ok(events) => events,
            Err(error) => {
                tracing::warn!(%error, since = self.seq, "failed to follow the log");
                return None;
            }
        };

        self.seq = events.last().map_or(newest, |last| last.seq);
        let through = self.seq;
        Some(EventBatch { events, through })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures_util::StreamExt;
    use futures_util::future::BoxFuture;
    use judging::events::Event;
    use judging::ids::Timestamp;

    use super::*;
    use crate::event_log::LogError;
    use crate::samples::submission_accepted_event;

    /// A log that always has more events.
    struct Endless(watch::Sender<u64>);

    impl EventLog for Endless {
        fn append(&self, _: Vec<Event>) -> BoxFuture<'static, Result<u64, LogError>> {
            Box::pin(async { Err(LogError::Busy) })
        }

        fn read(&self, since: u64, limit: usize) -> Result<Vec<Arc<Sequenced>>, LogError> {
            let event = |seq| Sequenced {
                seq,
                at: Timestamp(0),
                event: submission_accepted_event(seq),
            };
            let events = (since + 1..).take(limit).map(event);
            Ok(events.map(Arc::new).collect())
        }

        fn last_seq(&self) -> u64 {
            u64::MAX
        }

        fn watch(&self) -> watch::Receiver<u64> {
            self.0.subscribe()
        }
    }

    /// An actor that follows such a log must still respond to pings, or the server considers itself
    /// hung.
    #[tokio::test]
    async fn fast_growing_log_does_not_starve_other_tasks() {
        let log: Arc<dyn EventLog> = Arc::new(Endless(watch::Sender::new(0)));
        let turns = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&turns);
        let other = tokio::spawn(async move {
            loop {
                counted.fetch_add(1, Ordering::Relaxed);
                tokio::task::yield_now().await;
            }
        });
        let mut pieces = std::pin::pin!(follow(log, 7, 3));
        for number in 0..20 {
            let piece = pieces.next().await.expect("it has more");
            assert_eq!(piece.events[0].seq, 8 + 3 * number);
            assert_eq!(piece.through, 10 + 3 * number);
        }
        assert!(turns.load(Ordering::Relaxed) >= 19);
        other.abort();
    }
}
