//! Tells retention which submissions still have an event to deliver.
//!
//! **Invariant**: an event counts as pending from its commit until it is delivered or given up. The
//! leader both delivers and deletes, so this state is in memory. While no task delivers here, every
//! event is pending.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use judging::ids::SubmissionId;
use parking_lot::Mutex;
use store::records::Records;

use super::records::IN_USE_SINCE;

/// The events that are waiting for their webhooks.
pub struct PendingEvents {
    records: Records,
    progress: Mutex<DeliveryProgress>,
}

#[derive(Default)]
struct DeliveryProgress {
    /// The deliveries of the events up to this one have been started.
    read: u64,
    /// The number of unsettled deliveries of each submission.
    unsettled: HashMap<SubmissionId, usize>,
}

/// The delivering task's handle. Dropping it makes every event pending again.
pub(super) struct PendingWriter(Arc<PendingEvents>);

impl PendingEvents {
    pub fn new(records: &Records) -> Arc<Self> {
        Arc::new(Self {
            records: records.clone(),
            progress: Mutex::default(),
        })
    }

    /// Whether a webhook may still need a submission whose newest event has the number `seq`.
    pub fn has(&self, submission: SubmissionId, seq: u64) -> bool {
        let progress = self.progress.lock();
        if progress.read >= seq {
            return progress.unsettled.contains_key(&submission);
        }
        drop(progress);
        !matches!(self.records.get(&IN_USE_SINCE.key([])), Ok(None))
    }

    pub(super) fn writer(self: &Arc<Self>) -> PendingWriter {
        PendingWriter(Arc::clone(self))
    }
}

impl PendingWriter {
    pub(super) fn started(&self, submission: SubmissionId) {
        let mut progress = self.0.progress.lock();
        *progress.unsettled.entry(submission).or_default() += 1;
    }

    pub(super) fn settled(&self, submission: SubmissionId) {
        if let Entry::Occupied(mut count) = self.0.progress.lock().unsettled.entry(submission) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }

    pub(super) fn has_read(&self, seq: u64) {
        self.0.progress.lock().read = seq;
    }
}

impl Drop for PendingWriter {
    fn drop(&mut self) {
        *self.0.progress.lock() = DeliveryProgress::default();
    }
}
