//! Each part of the cluster lives on a supervised thread of its own: a part that panics is started again, one that hangs is noticed,
//! and none stands in the way of those who judge or answer clients.

use std::future::Future;

use actors::supervision::Supervision;
use tokio::sync::watch;

/// Told to all parts at once: the end.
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
    /// Ends every part.
    pub fn close(&self) {
        self.closed.send_replace(true);
    }

    /// Whether it was.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        *self.closed.borrow()
    }

    /// Waits for it.
    pub async fn closed(&self) {
        let mut closed = self.closed.subscribe();
        // The sender lives in self.
        let _ = closed.wait_for(|closed| *closed).await;
    }
}

/// Starts a part. `work` is called anew after a panic; it ends when it returns, or with `closing`.
///
/// # Errors
/// When the operating system refuses a thread.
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
        // What was spawned and blocks must not keep the process.
        runtime.shutdown_background();
    })
}
