//! The bounded queue between publishers and one session.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::Waker;

use futures_util::task::AtomicWaker;
use judging::ids::SubmissionId;
use parking_lot::Mutex;

use super::frame::{Delivery, Frame};

/// The most frames that wait for one session. A judgement of 250 testcases fits, even if its client
/// reads nothing meanwhile; 5,000 sessions hold at most 5,000 x 256 pointers.
pub(crate) const QUEUE_FRAMES: usize = 256;

/// How far a session has caught up with the log for one submission.
pub(super) struct Replay {
    pub(super) submission: SubmissionId,
    pub(super) cursor: u64,
}

/// What publishers and the session share.
#[derive(Default)]
pub(crate) struct Outbox {
    queue: Mutex<VecDeque<Delivery>>,
    /// Read from the log for one of the replays; delivered before the queue.
    caught_up: Mutex<VecDeque<Delivery>>,
    pub(super) replays: Mutex<VecDeque<Replay>>,
    waker: AtomicWaker,
}

impl Outbox {
    /// Enqueues a frame. If the queue is full, it is replaced by a resync message.
    pub(crate) fn push(&self, frame: &Arc<Frame>) {
        let mut queue = self.queue.lock();
        let was_empty = queue.is_empty();
        if queue.len() >= QUEUE_FRAMES {
            queue.clear();
            queue.push_back(Delivery::Resync {
                last_seq: frame.seq,
            });
            metrics::counter!("gavel_session_resyncs_total").increment(1);
        } else {
            queue.push_back(Delivery::Frame(Arc::clone(frame)));
        }
        drop(queue);
        if was_empty {
            self.waker.wake();
        }
    }

    pub(super) fn replay(&self, submission: SubmissionId, cursor: u64) {
        self.replays.lock().push_back(Replay { submission, cursor });
        self.waker.wake();
    }

    /// Returns the highest sequence number below all queued frames, or `u64::MAX` if there are
    /// none.
    pub(super) fn unread(&self) -> u64 {
        let before = |delivery: &Delivery| match delivery {
            Delivery::Frame(frame) => frame.seq.saturating_sub(1),
            // The numbers of what was dropped are not known.
            Delivery::Resync { .. } => 0,
        };
        // The topics have different publishers, so only each topic by itself is in order.
        let lowest = |waiting: &Mutex<VecDeque<Delivery>>| waiting.lock().iter().map(before).min();
        let replays = self.replays.lock().iter().map(|replay| replay.cursor).min();
        let all = [lowest(&self.queue), lowest(&self.caught_up), replays];
        all.into_iter().flatten().min().unwrap_or(u64::MAX)
    }

    /// Wakes this task when something arrives.
    pub(super) fn wake(&self, waker: &Waker) {
        self.waker.register(waker);
    }

    /// Delivers these, read from the log, before everything else.
    pub(super) fn set_caught_up(&self, deliveries: VecDeque<Delivery>) {
        *self.caught_up.lock() = deliveries;
    }

    pub(super) fn pop(&self) -> Option<Delivery> {
        let caught_up = self.caught_up.lock().pop_front();
        caught_up.or_else(|| self.queue.lock().pop_front())
    }
}
