//! Lets a request add conditions and writes to the commit of whichever command it runs.

use std::sync::Arc;

use judging::records::commits::CommitId;

use super::{RecordError, Transaction};

tokio::task_local! {
    static HOOK: Option<Arc<dyn CommitHook>>;
}

/// Takes part in the commits of one task.
pub trait CommitHook: Send + Sync {
    /// Whether [`CommitHook::prepare`] uses the response.
    fn wants_response(&self) -> bool;

    /// Adds to a transaction that is about to commit. `response` is the JSON from
    /// [`Transaction::set_response`].
    ///
    /// # Errors
    /// Any error prevents the commit.
    fn prepare(&self, tx: &mut Transaction, response: Option<String>) -> Result<(), RecordError>;

    /// Learns that the transaction has taken effect.
    fn committed(&self, id: CommitId);
}

/// Runs a command whose commits pass through a hook.
pub fn with_hook<F: Future>(
    hook: Arc<dyn CommitHook>,
    command: F,
) -> impl Future<Output = F::Output> {
    HOOK.scope(Some(hook), command)
}

/// Runs work whose commits are not the change that the request asks for, or are safe to repeat.
pub fn without_hook<F: Future>(work: F) -> impl Future<Output = F::Output> {
    HOOK.scope(None, work)
}

pub(super) fn current() -> Option<Arc<dyn CommitHook>> {
    HOOK.try_with(Clone::clone).ok().flatten()
}
