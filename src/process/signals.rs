//! Termination signals. The first starts a graceful shutdown, and the second exits immediately.

use tokio::signal::unix::{Signal, SignalKind, signal};

/// SIGTERM and SIGINT.
pub(crate) struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    /// Starts listening.
    ///
    /// # Errors
    /// When the handlers cannot be installed.
    pub(crate) fn new() -> std::io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Waits for a signal and returns its name.
    pub(crate) async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }

    /// Exits the process immediately on the next signal.
    pub(crate) fn exit_on_next_signal(mut self) {
        actix::spawn(async move {
            let name = self.next().await;
            tracing::error!(signal = name, "second signal, stopping immediately");
            std::process::exit(130);
        });
    }
}
