//! The artifacts of a replica that no row refers to yet. This is in memory only.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use judging::ids::ContentHash;

use crate::StoreError;
use crate::database::Database;
use crate::replica::position::position;

/// Recently stored artifacts. They must not be swept before the event that refers to them arrives.
pub(crate) struct Kept {
    lately: parking_lot::Mutex<HashMap<ContentHash, Instant>>,
    /// When the replica was opened. It may resume its log between an artifact and the event that
    /// refers to it.
    opened: Option<Instant>,
}

/// How long an unreferenced artifact is protected. The event that refers to it normally arrives
/// within seconds.
const KEPT_FOR: Duration = Duration::from_hours(1);

impl Kept {
    pub(crate) fn new(database: &Database) -> Result<Self, StoreError> {
        Ok(Self {
            lately: parking_lot::Mutex::default(),
            opened: position(database)?.map(|_| Instant::now()),
        })
    }

    pub(crate) fn note(&self, hash: ContentHash) {
        let mut lately = self.lately.lock();
        lately.retain(|_, since| since.elapsed() < KEPT_FOR);
        lately.insert(hash, Instant::now());
    }

    pub(crate) fn hashes(&self) -> Vec<ContentHash> {
        self.lately.lock().keys().copied().collect()
    }

    /// Whether this process has stored the artifact recently.
    pub(crate) fn was_noted(&self, hash: &ContentHash) -> bool {
        self.was_noted_within(hash, KEPT_FOR)
    }

    pub(crate) fn was_noted_within(&self, hash: &ContentHash, span: Duration) -> bool {
        let lately = self.lately.lock();
        lately
            .get(hash)
            .is_some_and(|noted_at| noted_at.elapsed() < span)
    }

    /// Whether the artifact is still protected.
    pub(crate) fn has(&self, hash: &ContentHash) -> bool {
        let lately = self.lately.lock();
        let since = self.opened.iter().chain(lately.get(hash));
        since.max().is_some_and(|since| since.elapsed() < KEPT_FOR)
    }
}
