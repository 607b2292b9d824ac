//! The bounded request queue of the store thread. It has many producers and one consumer, which
//! takes the requests for one group commit at a time.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::writer::requests::Request;

/// Maximum number of queued requests: 0.2 s of work at 20,000 per second. A longer queue would only
/// hide overload.
const MAX_WAITING: usize = 4096;
/// Maximum total size of queued requests.
const MAX_WAITING_BYTES: usize = 16 << 20;
/// Maximum time that a group commit waits for the rest of a batch.
const GATHERING: Duration = Duration::from_millis(20);

#[derive(Default)]
struct Waiting {
    requests: VecDeque<(Request, usize)>,
    bytes: usize,
    closed: bool,
    /// Number of producers that are submitting a batch.
    gathering: usize,
    /// The number of requests that the consumer is waiting for, if more than one.
    wanted: usize,
}

/// The queue.
#[derive(Default)]
pub(crate) struct Intake {
    waiting: Mutex<Waiting>,
    arrived: Condvar,
}

/// The result of waiting for requests.
pub(crate) enum Taken {
    /// Work for one group commit.
    Requests(Vec<Request>),
    /// The wait timed out.
    Nothing,
    /// The queue is closed and empty.
    Closed,
}

impl Intake {
    /// Enqueues a request, or returns it as the error if the queue is full or closed.
    pub(crate) fn push(&self, request: Request, bytes: usize) -> Result<(), Request> {
        let mut waiting = self.waiting.lock();
        let full = waiting.requests.len() >= MAX_WAITING
            || (waiting.bytes + bytes > MAX_WAITING_BYTES && !waiting.requests.is_empty());
        if waiting.closed || full {
            return Err(request);
        }
        waiting.bytes += bytes;
        waiting.requests.push_back((request, bytes));
        let is_awaited = waiting.requests.len() == waiting.wanted.max(1);
        drop(waiting);
        if is_awaited {
            self.arrived.notify_one();
        }
        Ok(())
    }

    /// Whether the queue is closed.
    pub(crate) fn is_closed(&self) -> bool {
        self.waiting.lock().closed
    }

    /// Waits until `wanted` requests are queued or the timeout expires. Returns the queue length.
    pub(crate) fn await_many(&self, wanted: usize, max_wait: Duration) -> usize {
        let mut waiting = self.waiting.lock();
        waiting.wanted = wanted;
        let lacks = |waiting: &mut Waiting| waiting.requests.len() < wanted && !waiting.closed;
        self.arrived.wait_while_for(&mut waiting, lacks, max_wait);
        waiting.wanted = 0;
        waiting.requests.len()
    }

    /// Takes requests up to `max_records` and `max_bytes`, but at least one. Waits for the first
    /// until the timeout expires.
    pub(crate) fn take(&self, max_records: usize, max_bytes: usize, max_wait: Duration) -> Taken {
        let mut waiting = self.waiting.lock();
        if waiting.requests.is_empty() && !waiting.closed {
            self.arrived.wait_for(&mut waiting, max_wait);
        }
        let is_coming = |waiting: &mut Waiting| {
            waiting.gathering > 0
                && waiting.requests.len() < max_records
                && waiting.bytes < max_bytes
        };
        self.arrived
            .wait_while_for(&mut waiting, is_coming, GATHERING);
        let mut taken = Vec::new();
        let mut records = 0;
        let mut bytes = 0;
        while let Some((request, size)) = waiting.requests.front() {
            let next_records = records + request.records();
            let next_bytes = bytes + size;
            if !taken.is_empty() && (next_records > max_records || next_bytes > max_bytes) {
                break;
            }
            (records, bytes) = (next_records, next_bytes);
            let Some((request, size)) = waiting.requests.pop_front() else {
                break;
            };
            waiting.bytes -= size;
            taken.push(request);
        }
        match (taken.is_empty(), waiting.closed) {
            (false, _) => Taken::Requests(taken),
            (true, false) => Taken::Nothing,
            (true, true) => Taken::Closed,
        }
    }

    /// Makes the consumer wait for full groups while the closure runs.
    pub(crate) fn gather<T>(&self, enqueue_all: impl FnOnce() -> T) -> T {
        self.waiting.lock().gathering += 1;
        let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(enqueue_all));
        self.waiting.lock().gathering -= 1;
        self.arrived.notify_one();
        ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    /// Fails the queued requests for which `stays` is false.
    pub(crate) fn retain(&self, stays: impl Fn(&Request) -> bool) {
        let mut waiting = self.waiting.lock();
        waiting.requests.retain(|queued| stays(&queued.0));
        waiting.bytes = waiting.requests.iter().map(|queued| queued.1).sum();
    }

    /// Rejects new requests. Queued ones can still be taken.
    pub(crate) fn close(&self) {
        self.waiting.lock().closed = true;
        self.arrived.notify_all();
    }

    /// Returns the number of queued requests.
    pub(crate) fn len(&self) -> usize {
        self.waiting.lock().requests.len()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    fn push(intake: &Intake, bytes: usize) -> bool {
        let (reply, _) = oneshot::channel();
        intake
            .push(
                Request::Append {
                    events: Vec::new(),
                    reply,
                },
                bytes,
            )
            .is_ok()
    }

    fn taken(intake: &Intake) -> usize {
        match intake.take(100, 1000, Duration::ZERO) {
            Taken::Requests(requests) => requests.len(),
            Taken::Nothing => 0,
            Taken::Closed => usize::MAX,
        }
    }

    #[test]
    fn a_group_is_bounded_by_bytes_but_never_empty() {
        let intake = Intake::default();
        assert!(
            push(&intake, 5000) && push(&intake, 600) && push(&intake, 300) && push(&intake, 200)
        );
        assert_eq!(
            [
                taken(&intake),
                taken(&intake),
                taken(&intake),
                taken(&intake)
            ],
            [1, 2, 1, 0]
        );
    }

    #[test]
    fn waiting_for_a_batch_ends_when_it_is_full_or_times_out() {
        let intake = Intake::default();
        std::thread::scope(|scope| {
            scope.spawn(|| assert!((0..3).all(|_| push(&intake, 1))));
            assert_eq!(intake.await_many(3, Duration::from_hours(1)), 3);
        });
        assert_eq!(intake.await_many(4, Duration::from_millis(1)), 3);
        assert_eq!(taken(&intake), 3);
    }

    #[test]
    fn the_queue_is_bounded_and_gives_out_what_it_holds_when_closed() {
        let intake = Intake::default();
        assert_eq!(
            (0..MAX_WAITING + 5).filter(|_| push(&intake, 1)).count(),
            MAX_WAITING
        );
        intake.close();
        assert!(!push(&intake, 1));
        let mut left = 0;
        while let Taken::Requests(requests) = intake.take(100, 1000, Duration::ZERO) {
            left += requests.len();
        }
        assert_eq!((left, taken(&intake)), (MAX_WAITING, usize::MAX));
        let full = Intake::default();
        assert!(
            push(&full, MAX_WAITING_BYTES * 2),
            "one request of any size passes"
        );
        assert!(!push(&full, 1));
    }
}
