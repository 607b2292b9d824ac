//! Fills a segment of the stream every few days, so that the broker deletes old messages, and with
//! them erased text, also on a quiet cluster.
//!
//! Padding consists of [markers](super::markers) with trailing spaces. The time of the last padding
//! is a record, so neither restarts nor a change of the leader delay the next one.

use std::time::Duration;

use judging::ids::Timestamp;
use judging::records::{CLUSTER, RecordType};
use store::records::Records;

use super::markers::STORED_EVERY;
use super::{PUBLISH_TIMEOUT, Shared, StreamLog};
use crate::publisher::PublishError;
use supervision::jobs::{Job, Next, PassError, Schedule};

/// When the stream was last padded, or when the cluster began to count.
const PADDED_AT: RecordType<Timestamp, 0> = RecordType::new(CLUSTER, "stream-padded");

/// The longest interval between checks whether a padding is due.
const MAX_CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// A reader may hold a thousand messages in memory.
const MAX_MARKER_BYTES: u64 = 32 << 10;
/// Enough markers for each replica to store a position among them, which retention leaves it.
const MIN_MARKERS: u64 = 2 * STORED_EVERY;

impl StreamLog {
    /// Returns the time within which a message that is in the stream now leaves the broker's files.
    #[must_use]
    pub fn retention_deadline(&self) -> Duration {
        self.shared.retention.lock().deadline()
    }
}

/// Pads the stream whenever that is due. Only the leader needs to run it.
#[derive(Clone)]
pub struct PaddingJob {
    /// The stream.
    pub log: StreamLog,
    /// The records of the cluster.
    pub records: Records,
}

impl PaddingJob {
    /// It follows the retention of the stream, which can change.
    fn padding_interval(&self) -> Duration {
        self.log.shared.retention.lock().padding_interval()
    }

    fn check_interval(&self) -> Duration {
        (self.padding_interval() / 8).min(MAX_CHECK_INTERVAL)
    }
}

impl Job for PaddingJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(self.check_interval()).first_after(self.check_interval())
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let shared = &self.log.shared;
        let key = PADDED_AT.key([]);
        let now = shared.clock.now();
        let next = Next::After(self.check_interval());
        if let Some(padded_at) = self.records.get(&key)? {
            // A time in the future is from a wrong clock, and must not postpone the padding.
            if now.abs_diff(padded_at) < self.padding_interval() {
                return Ok(next);
            }
            let step = "pad the stream, which delays the deletion of erased text";
            let filled = fill_segment(shared).await;
            filled.map_err(|error| PassError::in_step(step, &error))?;
        }
        self.records.set(&key, &now).await?;
        Ok(next)
    }
}

/// Makes the broker begin a new segment, however full the current one is.
async fn fill_segment(shared: &Shared) -> Result<(), PublishError> {
    let segment_bytes = shared.retention.lock().segment_bytes;
    let marker_bytes = (segment_bytes / MIN_MARKERS).clamp(1, MAX_MARKER_BYTES);
    // The broker closes a full segment at the next write. It would write markers that are under way
    // together in one go, so each waits for its confirm.
    for _ in 0..=segment_bytes.div_ceil(marker_bytes) {
        let (_, mut marker) = shared.new_marker();
        marker.body.extend((0..marker_bytes).map(|_| b' '));
        shared.publisher.publish(marker, PUBLISH_TIMEOUT).await?;
    }
    tracing::debug!(segment_bytes, "padded the stream");
    Ok(())
}
