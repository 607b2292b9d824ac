//! The bounded queue between publishers and one session.
//!
//! **Invariant**: a frame leaves the outbox only after all events of the session's submissions up
//! to its sequence number. A client can therefore resume a submission with the highest number that
//! it has seen on any topic.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

use futures_util::task::AtomicWaker;
use judging::ids::SubmissionId;
use parking_lot::Mutex;

use super::frame::{Delivery, Frame, FrameContent};

/// The most frames that wait for one session. A judgement of 250 testcases fits, even if its client
/// reads nothing meanwhile; 5,000 sessions hold at most 5,000 x 256 pointers.
pub(crate) const QUEUE_FRAMES: usize = 256;

/// How far a session has caught up with the log for one submission.
pub(super) struct Replay {
    pub(super) submission: SubmissionId,
    pub(super) cursor: u64,
}

/// What a session has to do next.
pub(super) enum Next {
    Deliver(Delivery),
    /// Read from the log, which may have events that come before all waiting frames.
    Read(Replay),
    /// Wait until the hub has published more.
    AwaitHub,
    Idle,
}

/// What publishers and the session share.
#[derive(Default)]
pub(crate) struct Outbox {
    queue: Mutex<VecDeque<Delivery>>,
    /// Read from the log for the replays, in the order of delivery.
    caught_up: Mutex<VecDeque<Delivery>>,
    pub(super) replays: Mutex<VecDeque<Replay>>,
    /// Whether a submission shares the session with another topic.
    is_shared: AtomicBool,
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

    /// Makes the session poll its inbox again.
    pub(super) fn notify(&self) {
        self.waker.wake();
    }

    pub(super) fn set_shared(&self, is_shared: bool) {
        if self.is_shared.swap(is_shared, Ordering::Relaxed) && !is_shared {
            self.notify();
        }
    }

    /// Adds deliveries that were read from the log.
    pub(super) fn add_caught_up(&self, deliveries: VecDeque<Delivery>) {
        let mut caught_up = self.caught_up.lock();
        caught_up.extend(deliveries);
        caught_up.make_contiguous().sort_by_key(turn);
    }

    /// Ends the replay of a submission.
    pub(super) fn forget(&self, submission: SubmissionId) {
        self.replays.lock().retain(|it| it.submission != submission);
        self.caught_up.lock().retain(|delivery| {
            let Delivery::Frame(frame) = delivery else {
                return true;
            };
            !matches!(&frame.content, FrameContent::Event(one) if one.event.submission() == submission)
        });
    }

    /// Takes the next step. The hub must have queued all its frames up to `published`.
    pub(super) fn next(&self, published: u64) -> Next {
        let mut caught_up = self.caught_up.lock();
        let mut queue = self.queue.lock();
        // Among equals the first wins, which keeps the order of each topic.
        let waiting = caught_up.front().into_iter().chain(queue.iter());
        let first = waiting.map(turn).enumerate().min_by_key(|(_, turn)| *turn);
        let seq = first.map_or(u64::MAX, |(_, (seq, _))| seq);
        let mut replays = self.replays.lock();
        let behind = replays.iter().position(|replay| replay.cursor < seq);
        if let Some(replay) = behind.and_then(|at| replays.remove(at)) {
            return Next::Read(replay);
        }
        // Scoreboards and replays read the log themselves, so they can be ahead of the hub.
        if first.is_some() && seq > published && self.is_shared.load(Ordering::Relaxed) {
            return Next::AwaitHub;
        }
        let taken = first.and_then(|(at, _)| match (at, caught_up.is_empty()) {
            (at, true) => queue.remove(at),
            (0, false) => caught_up.pop_front(),
            (at, false) => queue.remove(at - 1),
        });
        taken.map_or(Next::Idle, Next::Deliver)
    }
}

/// The sort key of deliveries. A resync comes first, and an event precedes the other frames that
/// have its sequence number.
fn turn(delivery: &Delivery) -> (u64, bool) {
    match delivery {
        Delivery::Frame(frame) => (frame.seq, !matches!(frame.content, FrameContent::Event(_))),
        Delivery::Resync { .. } => (0, false),
    }
}
