//! Orders the gateways for a request: round-robin to spread the load, with recently failed ones
//! last.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::watch;

/// How long a gateway is tried last after a failure.
const LAST_FOR: Duration = Duration::from_secs(30);

/// How long to wait for the first gateway. Gateways announce themselves every two seconds.
const FIRST: Duration = Duration::from_secs(5);

/// The known gateways and their recent failures.
#[derive(Debug)]
pub(super) struct Gateways {
    known: watch::Receiver<Vec<String>>,
    turn: AtomicUsize,
    failed: Mutex<HashMap<String, Instant>>,
}

impl Gateways {
    pub(super) fn new(known: watch::Receiver<Vec<String>>) -> Self {
        // Judgehosts that start together begin with different gateways.
        let first = RandomState::new().hash_one(std::process::id());
        Self {
            known,
            turn: AtomicUsize::new(usize::from(first.to_le_bytes()[0])),
            failed: Mutex::default(),
        }
    }

    /// Returns all gateways in the order in which to try them.
    pub(super) fn in_order(&self) -> Vec<String> {
        let mut order = self.known.borrow().clone();
        if order.is_empty() {
            return order;
        }
        let turn = self.turn.fetch_add(1, Ordering::Relaxed) % order.len();
        order.rotate_left(turn);
        let mut failed = self.failed.lock();
        failed.retain(|gateway, at| at.elapsed() < LAST_FOR && order.contains(gateway));
        order.sort_by_key(|gateway| failed.contains_key(gateway));
        order
    }

    /// Waits briefly until a gateway is known. A process that has just started has received no
    /// announcement yet.
    pub(super) async fn first(&self) {
        let mut known = self.known.clone();
        let known = known.wait_for(|known| !known.is_empty());
        // After a timeout, the caller finds the list empty.
        let _ = tokio::time::timeout(FIRST, known).await;
    }

    pub(super) fn failed(&self, gateway: &str) {
        self.failed
            .lock()
            .insert(gateway.to_owned(), Instant::now());
    }

    pub(super) fn worked(&self, gateway: &str) {
        self.failed.lock().remove(gateway);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gateways_rotate_and_a_failed_one_is_tried_last() {
        let all = ["http://a", "http://b", "http://c"].map(str::to_owned);
        let (known, receiver) = watch::channel(all.to_vec());
        let gateways = Gateways::new(receiver);
        let mut firsts: Vec<String> = (0..3).map(|_| gateways.in_order().remove(0)).collect();
        firsts.sort();
        assert_eq!(firsts, all);
        gateways.failed("http://b");
        for _ in 0..3 {
            let order = gateways.in_order();
            assert_eq!(order.len(), 3);
            assert_eq!(order[2], "http://b");
        }
        gateways.worked("http://b");
        let firsts: Vec<String> = (0..3).map(|_| gateways.in_order().remove(0)).collect();
        assert!(firsts.contains(&all[1]), "{firsts:?}");
        known.send(Vec::new()).unwrap();
        assert!(gateways.in_order().is_empty());
    }
}
