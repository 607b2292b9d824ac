//! A client that keeps polling the gateways for verdicts and records the first one of each
//! submission.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::Mutex;

use super::crowd::Seen;
use crate::cluster::fixture::client;
use crate::cluster::fixture::member::Directory;

/// The first verdicts that were seen, by id.
pub(super) type Verdicts = BTreeMap<String, String>;

/// The watcher.
pub(super) struct Watcher {
    end: Arc<AtomicBool>,
    seen: Seen,
    thread: Option<JoinHandle<Verdicts>>,
}

impl Watcher {
    pub(super) fn start(directory: &Directory) -> Self {
        let end = Arc::<AtomicBool>::default();
        let seen = Seen::default();
        let own = (Arc::clone(directory), Arc::clone(&end), Arc::clone(&seen));
        let thread = std::thread::spawn(move || watch(&own.0, &own.1, &own.2));
        Self {
            end,
            seen,
            thread: Some(thread),
        }
    }

    /// Returns the list to which clients add the ids to watch.
    pub(super) fn seen(&self) -> Seen {
        Arc::clone(&self.seen)
    }

    /// Stops the watcher and returns the verdicts that it saw.
    pub(super) fn stop(mut self) -> Verdicts {
        self.end.store(true, Ordering::Relaxed);
        self.thread.take().unwrap().join().unwrap()
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.end.store(true, Ordering::Relaxed);
    }
}

fn watch(directory: &Mutex<BTreeMap<String, String>>, end: &AtomicBool, seen: &Seen) -> Verdicts {
    let mut verdicts = Verdicts::new();
    let mut waiting = Vec::new();
    let mut turn = 0usize;
    while !end.load(Ordering::Relaxed) {
        waiting.append(&mut seen.lock());
        let gateways: Vec<String> = directory.lock().values().cloned().collect();
        let mut later = Vec::new();
        for id in waiting {
            turn += 1;
            let gateway = gateways.get(turn % gateways.len().max(1));
            match gateway.and_then(|gateway| verdict(gateway, &id)) {
                Some(verdict) => drop(verdicts.insert(id, verdict)),
                None => later.push(id),
            }
        }
        waiting = later;
        std::thread::sleep(Duration::from_millis(300));
    }
    verdicts
}

fn verdict(gateway: &str, id: &str) -> Option<String> {
    let reply = client::get(gateway, &format!("/api/v1/submissions/{id}"))?;
    if reply.status != 200 {
        return None;
    }
    reply.json()["verdict"].as_str().map(str::to_owned)
}
