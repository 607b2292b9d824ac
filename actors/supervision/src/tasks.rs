//! Runs each cluster task on its own supervised thread. A task that panics is restarted, one that
//! hangs is detected, and none can block judging or client requests.

use std::future::Future;

use tokio::sync::watch;

use crate::Supervision;

/// A shutdown signal for all tasks.
#[derive(Clone)]
pub struct Closing {
    closed: watch::Sender<bool>,
}

impl Default for Closing {
    fn default() -> Self {
        Self {
            closed: watch::Sender::new(false),
        }
    }
}

impl Closing {
    /// Stops every task.
    pub fn close(&self) {
        self.closed.send_replace(true);
    }

    /// Returns whether the signal was sent.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        *self.closed.borrow()
    }

    /// Waits for the signal.
    pub async fn closed(&self) {
        let mut closed = self.closed.subscribe();
        // The sender lives in self.
        let _ = closed.wait_for(|closed| *closed).await;
    }
}

/// Starts a task. `work` is called again after a panic. The task ends when `work` returns or
/// `closing` is signalled.
///
/// # Errors
/// Fails if the thread cannot be created.
pub fn start<F>(
    supervision: &Supervision,
    name: &'static str,
    closing: &Closing,
    work: impl Fn() -> F + Send + 'static,
) -> std::io::Result<std::thread::JoinHandle<()>>
where
    F: Future<Output = ()>,
{
    let closing = closing.clone();
    supervision.supervise_thread(name, move |beat| {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap_or_else(|error| panic!("failed to start a runtime: {error}"));
        runtime.block_on(async {
            tokio::select! {
                () = work() => {}
                () = closing.closed() => {}
                () = beat.answer() => {}
            }
        });
        // Spawned tasks that block must not keep the process alive.
        runtime.shutdown_background();
    })
}
