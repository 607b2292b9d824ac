//! Batches the events of a running judgement and appends them to the event log. These appends are
//! not awaited, because the verdict is appended after them and is awaited.

use std::cell::RefCell;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use judging::events::Event;
use store::event_log::EventLog;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

/// How long an event may wait in a batch. This is too short to notice, but longer than ten trivial
/// testcases take.
const DELAY: Duration = Duration::from_millis(20);
/// The maximum number of events in a batch.
const BATCH: usize = 32;

/// The events of one judgement that are not appended yet.
pub(super) struct Progress {
    log: Option<Arc<dyn EventLog>>,
    waiting: Vec<Event>,
    due: Option<Instant>,
    added: Arc<Notify>,
}

impl Progress {
    pub(super) fn new(log: Arc<dyn EventLog>) -> Self {
        Self {
            log: Some(log),
            waiting: Vec::new(),
            due: None,
            added: Arc::default(),
        }
    }

    /// Creates an instance that discards all events, for runs that do not judge a real submission.
    pub(super) fn silent() -> Self {
        Self {
            log: None,
            waiting: Vec::new(),
            due: None,
            added: Arc::default(),
        }
    }

    /// Adds an event; it is appended within [`DELAY`] as long as the judgement waits through
    /// [`during`].
    pub(super) fn add(&mut self, event: Event) {
        if self.log.is_none() {
            return;
        }
        self.waiting.push(event);
        if self.waiting.len() >= BATCH {
            return self.flush();
        }
        if self.due.is_none() {
            self.due = Some(Instant::now() + DELAY);
            self.added.notify_waiters();
        }
    }

    /// Appends the collected events, without waiting until they are durable.
    pub(super) fn flush(&mut self) {
        self.due = None;
        if self.waiting.is_empty() {
            return;
        }
        // Dropping the future does not cancel the append. If a busy log refuses the events, nothing
        // is lost, because the verdict includes every run.
        if let Some(log) = &self.log {
            drop(log.append(std::mem::take(&mut self.waiting)));
        }
    }

    /// Takes the collected events, to be appended together with the verdict.
    pub(super) fn take(&mut self) -> Vec<Event> {
        self.due = None;
        std::mem::take(&mut self.waiting)
    }
}

/// Waits for `work`, and appends events when they are due.
pub(super) async fn during<T>(progress: &RefCell<Progress>, work: impl Future<Output = T>) -> T {
    let added = Arc::clone(&progress.borrow().added);
    let flushing = async {
        loop {
            let due = progress.borrow().due;
            match due {
                Some(due) => {
                    sleep_until(due).await;
                    progress.borrow_mut().flush();
                }
                // Everything runs on one thread, so no event is added between the check above and
                // this wait.
                None => added.notified().await,
            }
        }
    };
    tokio::select! {
        biased;
        done = work => done,
        never = flushing => never,
    }
}
