//! Which submissions and verdicts count for a replica that knows nothing but the stream.
//!
//! **Invariant**: it decides about ids, idempotency keys and verdicts as the store's fold does for an empty replica. A replica that repairs
//! the stream takes what counts here and gives back what does not, so all of them end with the same.

use std::collections::{HashMap, HashSet};

use judging::ids::{ContentHash, JudgementId, SubmissionId};

use crate::messages::{Envelope, StreamMessage};

/// A fact, the same for every publish of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Fact {
    Accepted(SubmissionId),
    Judged(JudgementId),
    Record(ContentHash),
}

/// What the stream showed so far.
#[derive(Default)]
pub(super) struct Shown {
    /// What was accepted first under each id.
    accepted: HashMap<SubmissionId, ContentHash>,
    judged: HashSet<JudgementId>,
    records: HashSet<ContentHash>,
    /// Large files; a submission whose own are missing does not count.
    artifacts: HashSet<ContentHash>,
    /// The submission that came first with an idempotency key, by tenant and key.
    keys: HashMap<(String, String), SubmissionId>,
    /// Submissions that came with the key of another one.
    repetitions: HashSet<SubmissionId>,
}

impl Shown {
    /// Takes the next message. Returns the facts that it is the first to show, or `None` when it does not count.
    pub(super) fn take(&mut self, message: &StreamMessage) -> Option<Vec<Fact>> {
        match message {
            StreamMessage::Accepted(envelope) => self.accept(envelope, envelope.restored),
            StreamMessage::Judged(judged) => {
                let (of, judgement) = (&judged.of, judged.report.judgement);
                // A verdict brings its submission along where that is not known yet.
                let brings = of.restored || !self.repetitions.contains(&of.id());
                let mut new = self.accept(of, brings)?;
                if self.has_other(of) {
                    return Some(new);
                }
                let first = self.judged.insert(judgement);
                new.extend(first.then_some(Fact::Judged(judgement)));
                Some(new)
            }
            StreamMessage::Artifact(content) => {
                self.artifacts.insert(ContentHash::of(content));
                Some(Vec::new())
            }
            StreamMessage::Record(set) => {
                let hash = set.hash();
                let first = self.records.insert(hash);
                Some(Vec::from_iter(first.then_some(Fact::Record(hash))))
            }
            StreamMessage::Released(_) | StreamMessage::Progress(_) => Some(Vec::new()),
        }
    }

    /// Whether a fact was shown and counts.
    pub(super) fn has(&self, fact: Fact) -> bool {
        match fact {
            Fact::Accepted(id) => self.accepted.contains_key(&id),
            Fact::Record(hash) => self.records.contains(&hash),
            Fact::Judged(id) => self.judged.contains(&id),
        }
    }

    /// Whether the stream shows other content under this submission's id: verdicts about this one count nowhere.
    pub(super) fn has_other(&self, envelope: &Envelope) -> bool {
        let first = self.accepted.get(&envelope.id());
        first.is_some_and(|first| *first != envelope.content())
    }

    /// Accepts a submission unless there is one under its id; with `anyway` also if another one has its idempotency key. `None` when it does not
    /// count.
    fn accept(&mut self, envelope: &Envelope, anyway: bool) -> Option<Vec<Fact>> {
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
        Some(vec![Fact::Accepted(id)])
    }
}
