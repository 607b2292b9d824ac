//! Starts consumers.
//!
//! **Invariant**: a task that is cancelled leaves no consumer behind. Start every consumer here.

use futures_util::FutureExt;
use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use lapin::{Channel, Consumer};

/// Starts a consumer of `queue`, which ends when it is dropped. If this future is dropped first,
/// the channel is closed.
///
/// lapin cancels only a consumer that it has returned. One that the broker confirms after the
/// caller is gone would keep its channel and connection open, and take messages that nobody reads.
pub(crate) async fn start_consumer(
    channel: &Channel,
    queue: &str,
    options: BasicConsumeOptions,
    arguments: FieldTable,
) -> Result<Consumer, lapin::Error> {
    let mut guard = CloseOnDrop(Some(channel));
    let started = channel.basic_consume(queue.into(), "".into(), options, arguments);
    let consumer = started.await;
    guard.0 = None;
    consumer
}

struct CloseOnDrop<'a>(Option<&'a Channel>);

impl Drop for CloseOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(channel) = self.0 {
            // The first poll queues the frame, and lapin handles the response by itself. An error
            // means that the channel is closed already.
            drop(channel.close(200, "cancelled".into()).now_or_never());
        }
    }
}
