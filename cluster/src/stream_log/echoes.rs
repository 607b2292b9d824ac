//! Lets requests wait until their own message has been read back from the stream.

use std::collections::HashMap;

use parking_lot::Mutex;
use store::ApplyResult;
use tokio::sync::oneshot;

/// The waiting requests, by the id of their message.
#[derive(Default)]
pub(crate) struct Echoes {
    waiting: Mutex<HashMap<String, Vec<oneshot::Sender<ApplyResult>>>>,
}

/// A waiting request. Dropping it cancels the wait.
pub(crate) struct Echo<'a> {
    echoes: &'a Echoes,
    id: String,
    arrival: oneshot::Receiver<ApplyResult>,
}

impl Echoes {
    /// Starts waiting for a message. Call this before publishing the message.
    pub(crate) fn expect(&self, id: String) -> Echo<'_> {
        let (sender, arrival) = oneshot::channel();
        let mut waiting = self.waiting.lock();
        waiting.entry(id.clone()).or_default().push(sender);
        Echo {
            echoes: self,
            id,
            arrival,
        }
    }

    /// Reports that a message was read back and everything up to it is on disk.
    pub(crate) fn arrived(&self, id: &str, folded: ApplyResult) {
        if let Some(waiting) = self.waiting.lock().remove(id) {
            for one in waiting {
                // The request may have stopped waiting. The client then retries.
                let _ = one.send(folded);
            }
        }
    }

    /// Returns whether no request is waiting.
    #[cfg(test)]
    fn is_empty(&self) -> bool {
        self.waiting.lock().is_empty()
    }
}

impl Echo<'_> {
    /// Waits for the message, and returns its effect.
    pub(crate) async fn came(mut self) -> ApplyResult {
        match (&mut self.arrival).await {
            Ok(folded) => folded,
            // Only an arrival removes the sender.
            Err(_) => std::future::pending().await,
        }
    }
}

impl Drop for Echo<'_> {
    fn drop(&mut self) {
        let mut waiting = self.echoes.waiting.lock();
        if let Some(senders) = waiting.get_mut(&self.id) {
            self.arrival.close();
            senders.retain(|sender| !sender.is_closed());
            if senders.is_empty() {
                waiting.remove(&self.id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn all_waiters_are_notified_and_dropped_waiters_are_removed() {
        let echoes = Echoes::default();
        let first = echoes.expect("a".to_owned());
        let second = echoes.expect("a".to_owned());
        drop(echoes.expect("b".to_owned()));
        let folded = ApplyResult {
            seq: 7,
            applied: true,
            digest: None,
        };
        echoes.arrived("a", folded);
        assert_eq!((first.came().await, second.came().await), (folded, folded));
        assert!(echoes.is_empty());
        drop(echoes.expect("c".to_owned()));
        assert!(echoes.is_empty());
    }
}
