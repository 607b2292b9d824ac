//! Computes which submissions and verdicts an empty replica would accept from the stream.
//!
//! **Invariant**: ids, idempotency keys and verdicts are resolved as the store's fold resolves them
//! for an empty replica. A repairing replica adopts the events that are valid here and republishes
//! its others, so all replicas end in the same state.

use std::collections::{HashMap, HashSet};

use judging::amendments::Amendment;
use judging::ids::{ContentHash, JudgementId, SubmissionId};

use crate::messages::{CommitMessage, Envelope, StreamMessage};

/// Identifies an event. It is the same for every publish of that event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum EventKey {
    Accepted(SubmissionId),
    Judged(JudgementId),
    /// The hash of a record, or of a message with results.
    Record(ContentHash),
    /// The submission, and the hash of the amendment's id.
    Amended(SubmissionId, ContentHash),
}

impl EventKey {
    pub(super) fn of_amendment(amendment: &Amendment) -> Self {
        Self::Amended(
            amendment.submission,
            ContentHash::of(amendment.id.as_bytes()),
        )
    }
}

/// The events seen in the stream so far.
#[derive(Default)]
pub(super) struct SeenEvents {
    /// The content hash of the first submission accepted with each id.
    accepted: HashMap<SubmissionId, ContentHash>,
    judged: HashSet<JudgementId>,
    records: HashSet<ContentHash>,
    amended: HashSet<EventKey>,
    /// Hashes of large files. A submission is ignored if one of its files is missing.
    artifacts: HashSet<ContentHash>,
    /// The submission that came first with an idempotency key, by tenant and key.
    keys: HashMap<(String, String), SubmissionId>,
    /// Submissions that reused the idempotency key of another one.
    repetitions: HashSet<SubmissionId>,
}

impl SeenEvents {
    /// Processes the next message. Returns the events that first appear in it, or `None` if the
    /// message is ignored.
    pub(super) fn take(&mut self, message: &StreamMessage) -> Option<Vec<EventKey>> {
        match message {
            StreamMessage::Accepted(envelope) => self.accept(envelope, envelope.restored),
            StreamMessage::Judged(judged) => {
                let (of, judgement) = (&judged.of, judged.report.judgement);
                // A verdict supplies its submission if that is not known yet.
                let brings = of.restored || !self.repetitions.contains(&of.id());
                let mut new = self.accept(of, brings)?;
                if self.has_other(of) {
                    return Some(new);
                }
                let first = self.judged.insert(judgement);
                new.extend(first.then_some(EventKey::Judged(judgement)));
                Some(new)
            }
            StreamMessage::Artifact(content) => {
                self.artifacts.insert(ContentHash::of(content));
                Some(Vec::new())
            }
            StreamMessage::Record(set) => Some(self.record(set.hash())),
            StreamMessage::Results(_) => Some(self.record(ContentHash::of(&message.body()))),
            StreamMessage::Amended(message) => {
                let is_due = |it: &&Amendment| it.is_due(&[], |id| self.judged.contains(&id));
                let due = message.amendments.iter().filter(is_due);
                let keys = due.map(EventKey::of_amendment);
                Some(keys.filter(|key| self.amended.insert(*key)).collect())
            }
            StreamMessage::Commit(CommitMessage::Whole(commit)) if !commit.restored => {
                let hashes = commit.writes.iter().map(|set| set.hash());
                Some(hashes.flat_map(|hash| self.record(hash)).collect())
            }
            // An empty replica may lack a part, or the revisions that a restored commit expects.
            StreamMessage::Commit(_)
            | StreamMessage::CommitPart(_)
            | StreamMessage::Released(_)
            | StreamMessage::Progress(_) => Some(Vec::new()),
        }
    }

    fn record(&mut self, hash: ContentHash) -> Vec<EventKey> {
        Vec::from_iter(self.records.insert(hash).then_some(EventKey::Record(hash)))
    }

    /// Returns whether an event was seen and accepted.
    pub(super) fn has(&self, event_key: EventKey) -> bool {
        match event_key {
            EventKey::Accepted(id) => self.accepted.contains_key(&id),
            EventKey::Record(hash) => self.records.contains(&hash),
            EventKey::Judged(id) => self.judged.contains(&id),
            EventKey::Amended(..) => self.amended.contains(&event_key),
        }
    }

    /// Returns whether the stream has different content with this submission's id. All replicas
    /// then ignore this submission's verdicts.
    pub(super) fn has_other(&self, envelope: &Envelope) -> bool {
        let first = self.accepted.get(&envelope.id());
        first.is_some_and(|first| *first != envelope.content())
    }

    /// Accepts a submission unless its id is taken. With `anyway`, accepts it even if another one
    /// has its idempotency key. Returns `None` if it is ignored.
    fn accept(&mut self, envelope: &Envelope, anyway: bool) -> Option<Vec<EventKey>> {
        let (id, head) = (envelope.id(), envelope.head());
        if self.accepted.contains_key(&id) {
            return Some(Vec::new());
        }
        let mut elsewhere = envelope.elsewhere();
        if !elsewhere.all(|content| self.artifacts.contains(&content)) {
            return None;
        }
        if let Some(key) = &head.idempotency_key {
            let key = (head.tenant.as_str().to_owned(), key.clone());
            let first = *self.keys.entry(key).or_insert(id);
            if first != id && !anyway {
                self.repetitions.insert(id);
                return None;
            }
        }
        self.accepted.insert(id, envelope.content());
        Some(vec![EventKey::Accepted(id)])
    }
}
