//! Caches generated files for an hour, for reuse with the same prompt. Tenants share no entries.
//!
//! **Invariant:** an entry is collected before its app runs, so it has none of the app's data.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use hyper::body::Bytes;
use judging::ids::{ContentHash, TenantId};
use parking_lot::Mutex;

pub(super) const MAX_ENTRY_BYTES: usize = 64 << 20;
const MAX_TOTAL_BYTES: usize = 256 << 20;
const LASTS: Duration = Duration::from_hours(1);

/// The tenant, the profile name, and the hash of the prompt and files.
pub(super) type Key = (TenantId, String, ContentHash);

/// Entries are ordered newest first.
#[derive(Default)]
pub(super) struct Cache(Mutex<VecDeque<(Key, Instant, Bytes)>>);

impl Cache {
    pub(super) fn get(&self, key: &Key) -> Option<Bytes> {
        self.sweep();
        self.0
            .lock()
            .iter()
            .find(|it| it.0 == *key)
            .map(|it| it.2.clone())
    }

    pub(super) fn keep(&self, key: Key, archive: Bytes) {
        self.0.lock().retain(|it| it.0 != key);
        self.0.lock().push_front((key, Instant::now(), archive));
        self.sweep();
    }

    pub(super) fn sweep(&self) {
        let mut bytes = 0;
        self.0.lock().retain(|(_, at, archive)| {
            bytes += archive.len();
            bytes <= MAX_TOTAL_BYTES && at.elapsed() < LASTS
        });
    }
}
