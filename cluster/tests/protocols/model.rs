//! A model of the fold, which applies stream events to a replica. All replicas that read the same
//! stream end with the same submissions and verdicts. A differential test compares the store's fold
//! with this model, and the simulation uses the model because it needs no disk.
//!
//! **Invariants**:
//!
//! - `accepted` inserts a submission if it is absent.
//! - The first `judged` of a (submission, generation) wins and is never overwritten. Later ones are
//!   only counted.
//! - A `judged` before its `accepted` also inserts the submission, because a repaired stream may
//!   have them in this order.
//! - A verdict about different content than the accepted one is ignored.
//! - An amendment is added if the product's rule says that it is due. It changes no verdict.
//! - Only the order of events matters, never a clock.

use std::collections::BTreeMap;

use judging::amendments::{Action, Amendment, CurrentJudgement};
use judging::ids::{JudgementId, SubmissionId, Timestamp};

/// A stream event, reduced to the fields that affect the fold. `V` is a verdict.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum StreamEvent<V> {
    /// A submission passed admission. `payload` stands for its content.
    Accepted {
        /// The submission's id.
        submission: SubmissionId,
        /// The hash of the submitted content.
        payload: u64,
    },
    /// A judgement ended.
    Judged {
        /// The judgement's id.
        judgement: JudgementId,
        /// The hash of the submitted content, from the verdict's envelope.
        payload: u64,
        /// The verdict.
        verdict: V,
    },
    /// A rejudging was applied to a submission.
    Amended(Amendment),
}

impl<V> StreamEvent<V> {
    /// The submission this is about.
    pub(crate) fn submission(&self) -> SubmissionId {
        match self {
            Self::Accepted { submission, .. } => *submission,
            Self::Judged { judgement, .. } => judgement.submission,
            Self::Amended(amendment) => amendment.submission,
        }
    }
}

/// The effect of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Folded {
    /// It changed the state.
    Applied,
    /// It had already been applied, or it is an amendment that came before its verdicts.
    Duplicate,
    /// It refers to different content with the same id. The first content is kept.
    Conflict,
}

/// One submission in a replica.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Entry<V> {
    /// The hash of the submitted content.
    pub(crate) payload: u64,
    /// The verdict of each generation, or `None` while it is pending.
    pub(crate) verdicts: BTreeMap<u32, Option<V>>,
    /// Sorted by id, so that replicas compare equal whatever order they read them in.
    pub(crate) amendments: Vec<Amendment>,
}

/// The state of a replica.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct State<V> {
    /// Every submission.
    pub(crate) submissions: BTreeMap<SubmissionId, Entry<V>>,
    /// The number of verdicts for judgements that already had one.
    pub(crate) duplicate_verdicts: u64,
}

impl<V> Default for State<V> {
    fn default() -> Self {
        Self {
            submissions: BTreeMap::new(),
            duplicate_verdicts: 0,
        }
    }
}

impl<V: Clone + PartialEq> State<V> {
    /// Folds one event.
    pub(crate) fn fold(&mut self, stream_event: &StreamEvent<V>) -> Folded {
        let payload = match stream_event {
            StreamEvent::Accepted { payload, .. } | StreamEvent::Judged { payload, .. } => payload,
            StreamEvent::Amended(amendment) => return self.amend(amendment),
        };
        let mut folded = Folded::Duplicate;
        let entry = self.submissions.entry(stream_event.submission());
        let entry = entry.or_insert_with(|| {
            folded = Folded::Applied;
            Entry {
                payload: *payload,
                verdicts: BTreeMap::from([(1, None)]),
                amendments: Vec::new(),
            }
        });
        if entry.payload != *payload {
            return Folded::Conflict;
        }
        match stream_event {
            StreamEvent::Accepted { .. } | StreamEvent::Amended(_) => {}
            StreamEvent::Judged {
                judgement, verdict, ..
            } => {
                let slot = entry.verdicts.entry(judgement.generation).or_insert(None);
                if slot.is_none() {
                    *slot = Some(verdict.clone());
                    folded = Folded::Applied;
                } else {
                    self.duplicate_verdicts += 1;
                }
            }
        }
        folded
    }

    fn amend(&mut self, amendment: &Amendment) -> Folded {
        let is_due = |entry: &Entry<V>| {
            amendment.is_ready_to_apply(&entry.amendments, |id| self.verdict(id).is_some())
        };
        let is_due = self
            .submissions
            .get(&amendment.submission)
            .is_some_and(is_due);
        let Some(entry) = self
            .submissions
            .get_mut(&amendment.submission)
            .filter(|_| is_due)
        else {
            return Folded::Duplicate;
        };
        entry.amendments.push(amendment.clone());
        entry.amendments.sort_by(|one, other| one.id.cmp(&other.id));
        Folded::Applied
    }

    /// Returns the generation and the verdict of a submission's current judgement.
    pub(crate) fn current(&self, submission: SubmissionId) -> Option<(u32, &V)> {
        let current =
            CurrentJudgement::of(submission, &self.submissions.get(&submission)?.amendments);
        Some((
            current.judgement.generation,
            self.verdict(current.measured)?,
        ))
    }

    /// Returns whether the event's effect is already in the state.
    #[must_use]
    pub(crate) fn has(&self, stream_event: &StreamEvent<V>) -> bool {
        let entry = self.submissions.get(&stream_event.submission());
        match stream_event {
            StreamEvent::Accepted { .. } => entry.is_some(),
            StreamEvent::Amended(amendment) => {
                entry.is_some_and(|entry| entry.amendments.contains(amendment))
            }
            StreamEvent::Judged { judgement, .. } => entry
                .and_then(|entry| entry.verdicts.get(&judgement.generation))
                .is_some_and(Option::is_some),
        }
    }

    /// Returns the verdict of a judgement, if it has one.
    #[must_use]
    pub(crate) fn verdict(&self, judgement: JudgementId) -> Option<&V> {
        let entry = self.submissions.get(&judgement.submission)?;
        entry.verdicts.get(&judgement.generation)?.as_ref()
    }

    /// Returns the judgements without a verdict.
    pub(crate) fn pending(&self) -> impl Iterator<Item = JudgementId> + '_ {
        self.submissions.iter().flat_map(|(submission, entry)| {
            let open = entry
                .verdicts
                .iter()
                .filter(|(_, verdict)| verdict.is_none());
            open.map(|(generation, _)| JudgementId {
                submission: *submission,
                generation: *generation,
            })
        })
    }
}

/// Returns the amendment with which the rejudging `number` is applied to a submission.
pub(crate) fn rejudging(submission: SubmissionId, number: u32) -> Amendment {
    Amendment {
        id: number.to_string(),
        submission,
        action: Action::Rejudging,
        at: Timestamp(number.into()),
        by: "jury".into(),
        reason: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use uuid::Uuid;

    fn judgement(number: u8, generation: u32) -> JudgementId {
        JudgementId {
            submission: SubmissionId(Uuid::from_u128(number.into())),
            generation,
        }
    }

    fn accepted(number: u8, payload: u64) -> StreamEvent<u8> {
        StreamEvent::Accepted {
            submission: judgement(number, 1).submission,
            payload,
        }
    }

    fn judged(number: u8, generation: u32, verdict: u8) -> StreamEvent<u8> {
        StreamEvent::Judged {
            judgement: judgement(number, generation),
            payload: 7,
            verdict,
        }
    }

    #[test]
    fn first_submission_and_first_verdict_win_over_duplicates() {
        let mut state = State::default();
        assert_eq!(state.fold(&accepted(1, 7)), Folded::Applied);
        assert_eq!(state.fold(&accepted(1, 7)), Folded::Duplicate);
        assert_eq!(state.fold(&accepted(1, 8)), Folded::Conflict);
        assert_eq!(state.fold(&judged(1, 1, 3)), Folded::Applied);
        assert_eq!(state.fold(&judged(1, 1, 4)), Folded::Duplicate);
        assert_eq!(state.verdict(judgement(1, 1)), Some(&3));
        assert_eq!(state.duplicate_verdicts, 1);
    }

    #[test]
    fn verdict_creates_its_missing_submission() {
        let mut state = State::default();
        assert_eq!(state.fold(&judged(1, 1, 3)), Folded::Applied);
        assert_eq!(state.fold(&accepted(1, 7)), Folded::Duplicate);
        assert_eq!(state.verdict(judgement(1, 1)), Some(&3));
    }

    #[test]
    fn verdict_for_different_content_is_a_conflict() {
        let mut state = State::default();
        state.fold(&accepted(1, 8));
        assert_eq!(state.fold(&judged(1, 1, 3)), Folded::Conflict);
        assert_eq!(state.pending().count(), 1);
    }

    #[test]
    fn a_rejudging_counts_once_after_the_verdict_of_its_copy() {
        let mut state = State::default();
        let first = judgement(1, 1);
        state.fold(&judged(1, 1, 3));
        let amendment = rejudging(first.submission, 1);
        let copy = StreamEvent::Judged {
            judgement: amendment.prerequisite_judgements()[1],
            payload: 7,
            verdict: 5,
        };
        let applied = StreamEvent::Amended(amendment);
        assert_eq!(state.fold(&applied), Folded::Duplicate);
        state.fold(&copy);
        assert_eq!(state.current(first.submission), Some((1, &3)));
        assert_eq!(state.fold(&applied), Folded::Applied);
        assert_eq!(state.fold(&applied), Folded::Duplicate);
        assert_eq!(state.current(first.submission), Some((2, &5)));
        assert_eq!(state.verdict(first), Some(&3));
    }

    proptest! {
        /// Folding a stream a second time changes nothing that a client can see.
        #[test]
        fn applying_a_stream_twice_changes_nothing(
            stream_events in prop::collection::vec((0u8..3, 0u8..4, 1u32..3, any::<u8>()), 0..40),
        ) {
            let mut state = State::default();
            let stream_events: Vec<StreamEvent<u8>> = stream_events
                .into_iter()
                .map(|(kind, number, generation, verdict)| match kind {
                    0 => accepted(number, 7),
                    _ => judged(number, generation, verdict),
                })
                .collect();
            for stream_event in &stream_events {
                state.fold(stream_event);
            }
            let once = state.submissions.clone();
            for stream_event in &stream_events {
                prop_assert!(state.has(stream_event));
                state.fold(stream_event);
            }
            prop_assert_eq!(once, state.submissions);
        }
    }
}
