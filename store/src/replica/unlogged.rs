//! In-memory state of a replica that is not in any log: judgements running on other machines, and
//! artifacts that no row refers to yet.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use judging::ids::{ContentHash, JudgementId, SubmissionId};

use crate::StoreError;
use crate::database::Database;
use crate::replica::position::position;

/// Judgements reported as running on other machines. When the map is full, the oldest is evicted.
#[derive(Default)]
pub(crate) struct BegunElsewhere {
    begun: parking_lot::Mutex<std::collections::BTreeMap<JudgementId, u32>>,
}

/// Recently stored artifacts. They must not be swept before the event that refers to them arrives.
pub(crate) struct Kept {
    lately: parking_lot::Mutex<HashMap<ContentHash, Instant>>,
    /// When the replica was opened. It may resume its log between an artifact and the event that
    /// refers to it.
    opened: Option<Instant>,
}

/// How long an unreferenced artifact is protected. The event that refers to it normally arrives
/// within seconds.
const KEPT_FOR: Duration = Duration::from_secs(3600);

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

/// Maximum number of tracked judgements, enough for the largest clusters.
const MAX_BEGUN: usize = 10_000;

impl BegunElsewhere {
    pub(crate) fn note(&self, judgement: JudgementId, attempt: u32) {
        let mut begun = self.begun.lock();
        if begun.len() >= MAX_BEGUN {
            begun.pop_first();
        }
        begun.insert(judgement, attempt);
    }

    /// Removes a judgement that has its verdict.
    pub(crate) fn ended(&self, judgement: JudgementId) {
        self.begun.lock().remove(&judgement);
    }

    /// Returns the current attempt of a submission's newest running judgement.
    pub(crate) fn attempt(&self, submission: SubmissionId) -> Option<u32> {
        let first = |generation| JudgementId {
            submission,
            generation,
        };
        let begun = self.begun.lock();
        let mut of_submission = begun.range(first(0)..=first(u32::MAX));
        of_submission.next_back().map(|(_, attempt)| *attempt)
    }
}
