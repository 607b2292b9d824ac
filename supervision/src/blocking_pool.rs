//! Runs blocking work on tokio's thread pool.
//!
//! **Invariant**: tokio sees one closure type and one result type, so its task code is compiled
//! once instead of once for each caller.

use tokio::sync::oneshot;
use tokio::task::{JoinError, JoinHandle};

/// Runs `work` on a thread that may block. The work starts without waiting for a poll, and it
/// continues if the future is dropped.
///
/// # Errors
/// [`JoinError`] if `work` panics, or if the runtime shuts down before it starts.
pub fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> + Send {
    let (sender, receiver) = oneshot::channel();
    let task = spawn(Box::new(move || {
        // The caller may have stopped waiting.
        let _ = sender.send(work());
    }));
    join(task, receiver)
}

// Inlining would compile tokio's task code again in each calling crate.
#[inline(never)]
fn spawn(work: Box<dyn FnOnce() + Send>) -> JoinHandle<()> {
    tokio::task::spawn_blocking(work)
}

async fn join<T>(task: JoinHandle<()>, mut receiver: oneshot::Receiver<T>) -> Result<T, JoinError> {
    task.await?;
    let result = receiver.try_recv();
    Ok(result.expect("a task that completed has sent its result"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn blocking_call_returns_its_result() {
        assert_eq!(blocking(|| 7).await.unwrap(), 7);
    }

    #[tokio::test]
    async fn panic_becomes_an_error() {
        let result: Result<(), JoinError> = blocking(|| panic!("injected")).await;
        assert!(result.unwrap_err().is_panic());
    }

    #[tokio::test]
    async fn work_runs_if_the_future_is_never_polled() {
        let (sender, receiver) = oneshot::channel();
        drop(blocking(move || sender.send(7)));
        assert_eq!(receiver.await.unwrap(), 7);
    }
}
