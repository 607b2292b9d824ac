//! Tracks the live actors, their restarts and their last panics for `GET /api/v1/system`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actix::WeakRecipient;
use judging::ids::Timestamp;
use parking_lot::Mutex;
use rustix::process::Pid;
use serde::Serialize;

use super::{InjectPanic, PanicPlace, Ping};
use crate::clock::wall_now;
use crate::turns::Turns;

/// How an actor is supervised.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ActorKind {
    /// Long-lived, restarted in place.
    Supervised,
    /// One of many child actors. Its parent handles its failure.
    Linked,
    /// A supervised OS thread.
    Thread,
}

/// The status of a long-lived actor or thread, or of all child actors of one kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ActorStatus {
    /// Name of the actor, or kind of the children.
    pub name: String,
    /// How it is supervised.
    pub kind: ActorKind,
    /// How many are running now: 0 or 1 for a long-lived actor.
    pub alive: u64,
    /// How many were ever started.
    pub started: u64,
    /// The number of restarts. For child actors, this counts those that panicked and were replaced
    /// by their parent.
    pub restarts: u64,
    /// The message of the last panic.
    pub last_panic: Option<String>,
    /// The time of the last panic.
    pub last_panic_at: Option<Timestamp>,
    /// When the first one started.
    pub started_at: Timestamp,
    /// The response time of the last successful ping, in microseconds. Not set for child actors.
    pub ping_micros: Option<u64>,
}

/// How many children's mailboxes are kept for fault injection, which only tests use.
const REMEMBERED_CHILDREN: usize = 64;

struct Entry {
    status: ActorStatus,
    ping: Option<WeakRecipient<Ping>>,
    inject: Vec<WeakRecipient<InjectPanic>>,
    thread: Option<Pid>,
    /// The name of its thread, and its turns on it.
    turns: Option<(String, Turns)>,
}

/// The registry of one tree.
#[derive(Clone, Default)]
pub struct Registry {
    entries: Arc<Mutex<BTreeMap<String, Entry>>>,
}

impl Registry {
    /// Returns the status of all actors, ordered by name.
    #[must_use]
    pub fn snapshot(&self) -> Vec<ActorStatus> {
        self.entries
            .lock()
            .values()
            .map(|entry| entry.status.clone())
            .collect()
    }

    /// Returns the status of one actor or kind.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<ActorStatus> {
        self.entries
            .lock()
            .get(name)
            .map(|entry| entry.status.clone())
    }

    /// Registers an externally run actor, such as a WebSocket session, while the guard lives.
    /// Dropping the guard during a panic counts as a panic. `inject` makes the actor reachable for
    /// fault injection.
    #[must_use]
    pub fn register_external_actor(
        &self,
        kind: &'static str,
        inject: Option<WeakRecipient<InjectPanic>>,
    ) -> RegistrationGuard {
        self.started(kind, ActorKind::Linked, None, inject);
        RegistrationGuard {
            registry: self.clone(),
            kind,
        }
    }

    pub(crate) fn started(
        &self,
        name: &str,
        kind: ActorKind,
        ping: Option<WeakRecipient<Ping>>,
        inject: Option<WeakRecipient<InjectPanic>>,
    ) {
        let mut entries = self.entries.lock();
        let entry = entries.entry(name.to_owned()).or_insert_with(|| Entry {
            status: ActorStatus {
                name: name.to_owned(),
                kind,
                alive: 0,
                started: 0,
                restarts: 0,
                last_panic: None,
                last_panic_at: None,
                started_at: wall_now(),
                ping_micros: None,
            },
            ping: None,
            inject: Vec::new(),
            thread: None,
            turns: None,
        });
        entry.status.alive += 1;
        entry.status.started += 1;
        entry.ping = ping;
        if kind != ActorKind::Linked {
            entry.inject.clear();
        }
        if entry.inject.len() >= REMEMBERED_CHILDREN {
            entry.inject.remove(0);
        }
        entry.inject.extend(inject);
    }

    /// Notes that a started actor runs on the calling thread.
    pub(crate) fn runs_here(&self, name: &str) {
        if let Some(entry) = self.entries.lock().get_mut(name) {
            entry.thread = Some(rustix::thread::gettid());
        }
    }

    pub(crate) fn thread_of(&self, name: &str) -> Option<Pid> {
        self.entries.lock().get(name)?.thread
    }

    /// Returns what measures the turns of a started actor on the calling thread.
    pub(crate) fn turns(&self, name: &str) -> Turns {
        let thread = std::thread::current();
        let new = || {
            (
                thread.name().unwrap_or_default().to_owned(),
                Turns::default(),
            )
        };
        let mut entries = self.entries.lock();
        entries
            .get_mut(name)
            .map(|it| it.turns.get_or_insert_with(new).1.clone())
            .unwrap_or_default()
    }

    pub(crate) fn begin_period(&self) {
        let entries = self.entries.lock();
        for (_, turns) in entries.values().filter_map(|it| it.turns.as_ref()) {
            turns.begin_period();
        }
    }

    /// Updates the metric of the longest turns.
    pub fn update_latency_metric(&self) {
        for (name, entry) in &*self.entries.lock() {
            if let Some((thread, turns)) = &entry.turns {
                let labels = [("thread", thread.clone()), ("actor", name.clone())];
                metrics::gauge!("gavel_actor_longest_turn_seconds", &labels).set(turns.longest());
            }
        }
    }

    pub(crate) fn panicked(&self, name: &str, text: &str) {
        if let Some(entry) = self.entries.lock().get_mut(name) {
            entry.status.restarts += 1;
            entry.status.last_panic = Some(text.to_owned());
            entry.status.last_panic_at = Some(wall_now());
        }
        metrics::counter!("gavel_actor_panics_total", "actor" => name.to_owned()).increment(1);
    }

    pub(crate) fn ended(&self, name: &str) {
        if let Some(entry) = self.entries.lock().get_mut(name) {
            entry.status.alive = entry.status.alive.saturating_sub(1);
        }
    }

    pub(crate) fn answered(&self, name: &str, after: Duration) {
        if let Some(entry) = self.entries.lock().get_mut(name) {
            entry.status.ping_micros = Some(u64::try_from(after.as_micros()).unwrap_or(u64::MAX));
        }
    }

    /// The mailboxes to ping: those of long-lived actors that still live.
    pub(crate) fn to_ping(&self) -> Vec<(String, WeakRecipient<Ping>)> {
        let entries = self.entries.lock();
        let live = entries.values().filter(|entry| entry.status.alive > 0);
        live.filter_map(|entry| Some((entry.status.name.clone(), entry.ping.clone()?)))
            .collect()
    }

    pub(crate) fn inject(&self, name: &str, place: PanicPlace) -> bool {
        let candidates = match self.entries.lock().get(name) {
            Some(entry) => entry.inject.clone(),
            None => return false,
        };
        let mut live = candidates.iter().rev().filter_map(WeakRecipient::upgrade);
        live.any(|recipient| recipient.try_send(InjectPanic { place }).is_ok())
    }
}

/// Counts one adopted actor until dropped.
pub struct RegistrationGuard {
    registry: Registry,
    kind: &'static str,
}

impl Drop for RegistrationGuard {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.registry.panicked(self.kind, "panicked, see the log");
        }
        self.registry.ended(self.kind);
    }
}
