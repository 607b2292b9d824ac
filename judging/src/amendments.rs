//! Amendments change a submission's judgement after its first verdict. They define the current
//! judgement.
//!
//! A rejudging judges a *copy* of each submission, which no client sees. Applying it appends one
//! amendment for each submission, which makes the copy's verdict count. Overrides, ignores and
//! their undoing are amendments too. A submission with `n` amendments is in generation `n + 1`.
//!
//! **Invariant**: the current judgement depends on the set of amendments, and not on the order in
//! which they arrived. Replicas therefore agree on it after their log was repaired.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::{ContentHash, JudgementId, SubmissionId, Timestamp, UserId};
use crate::judgements::{Decider, VerdictReport};
use crate::verdicts::Verdict;

/// A submission with this many generations is not amended further, except by an undo.
pub const MAX_GENERATIONS: usize = 200;

/// The beginning of the key of the record that describes a rejudging.
pub const REJUDGING_HEAD_KEY_PREFIX: &str = "head/";
/// The beginning of the key of the record that exists until a rejudging has ended.
pub const OPEN_REJUDGING_KEY_PREFIX: &str = "open/";

/// Returns the beginning of the keys of the records that list a rejudging's submissions.
#[must_use]
pub fn rejudging_submissions_key_prefix(id: &str) -> String {
    format!("members/{id}/")
}

/// The message of a verdict that was overridden.
pub const OVERRIDE_MESSAGE: &str = "the jury has set this verdict";

/// One change to the judgement of a submission.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Amendment {
    /// The id of the rejudging or the decision. It counts once for each submission.
    pub id: String,
    /// The submission.
    pub submission: SubmissionId,
    /// What changes.
    pub action: Action,
    /// When it was made. It is later than all amendments that its author knew of.
    pub at: Timestamp,
    /// Its author.
    pub by: UserId,
    /// The reason for a decision, which only staff see.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What an amendment changes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum Action {
    /// The judgement of the rejudging's copy counts from now on.
    Rejudging,
    /// This result counts, whatever was or will be measured.
    Override {
        /// The verdict.
        verdict: Verdict,
        /// The score.
        score: Option<f64>,
        /// All subtasks, if the jury has named any. Their sum is the score.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        subtasks: Option<Box<SubtaskScores>>,
    },
    /// The submission does not count for its contest.
    Ignore,
    /// An override or an ignore no longer counts.
    Undo {
        /// The id of that amendment.
        of: String,
    },
}

/// The points of a submission in each subtask.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SubtaskScores {
    /// The [fingerprint](crate::grading::ScoringScheme::fingerprint) of the version that has them.
    pub scheme: u64,
    /// The path and the points of each.
    pub scores: Vec<(String, f64)>,
}

impl SubtaskScores {
    /// Returns those that the jury has named last, in an override that is not undone.
    #[must_use]
    pub fn latest_override(amendments: &[Amendment]) -> Option<&Self> {
        let named = amendments.iter().filter_map(|it| match &it.action {
            Action::Override {
                subtasks: Some(named),
                ..
            } if it.undone_by(amendments).is_none() => Some(((it.at, &it.id), &**named)),
            _ => None,
        });
        named.max_by_key(|it| it.0).map(|it| it.1)
    }
}

/// What a copy that was made for a rejudging knows about its original.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OriginalSubmission {
    /// The id of the original.
    pub submission: SubmissionId,
    /// The version of the problem to judge with.
    pub version: ContentHash,
    /// Whether the original belongs to a contest.
    pub in_contest: bool,
}

/// The judgement that counts after some amendments.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CurrentJudgement {
    /// The submission and its generation.
    pub judgement: JudgementId,
    /// The judgement that has the runs: the submission's first one, or that of a copy.
    pub measured: JudgementId,
    /// The verdict and score that the jury has set.
    pub overridden: Option<(Verdict, Option<f64>)>,
    /// Whether the submission is ignored.
    pub ignored: bool,
}

impl CurrentJudgement {
    /// Computes the judgement of a submission with these amendments.
    #[must_use]
    pub fn of(submission: SubmissionId, amendments: &[Amendment]) -> Self {
        let count = u32::try_from(amendments.len()).unwrap_or(u32::MAX);
        let mut current = Self {
            judgement: JudgementId {
                submission,
                generation: count.saturating_add(1),
            },
            measured: JudgementId::first(submission),
            overridden: None,
            ignored: false,
        };
        let mut counting = Vec::from_iter(amendments);
        counting.retain(|it| it.undone_by(amendments).is_none());
        counting.sort_by_key(|it| (it.at, &it.id));
        for amendment in counting {
            match amendment.action {
                Action::Rejudging => current.measured = amendment.measured(),
                Action::Override { verdict, score, .. } => {
                    current.overridden = Some((verdict, score))
                }
                Action::Ignore => current.ignored = true,
                Action::Undo { .. } => {}
            }
        }
        current
    }

    /// Turns the report of [`CurrentJudgement::measured`] into the report of this judgement.
    #[must_use]
    pub fn apply_to_report(&self, mut report: VerdictReport) -> VerdictReport {
        report.judgement = self.judgement;
        if let Some(result) = self.overridden {
            (report.verdict, report.score) = result;
            report.decided_by = Decider::Jury;
            OVERRIDE_MESSAGE.clone_into(&mut report.message);
        }
        report
    }
}

impl Amendment {
    /// Returns the time for an amendment that is made `now` and follows `known`.
    #[must_use]
    pub fn next_timestamp(known: &[Self], now: Timestamp) -> Timestamp {
        let later = known.iter().map(|it| it.at.plus_millis(1));
        later.fold(now, Timestamp::max)
    }

    /// Returns whether a replica that has the amendments `known` of this submission adds this one.
    /// It must be new, and the verdicts that it refers to must be there.
    pub fn is_ready_to_apply(
        &self,
        known: &[Self],
        has_verdict: impl FnMut(JudgementId) -> bool,
    ) -> bool {
        known.iter().all(|it| it.id != self.id)
            && self.prerequisite_judgements().into_iter().all(has_verdict)
    }

    /// Returns the verdicts that must precede this amendment in the log.
    #[must_use]
    pub fn prerequisite_judgements(&self) -> [JudgementId; 2] {
        [JudgementId::first(self.submission), self.measured()]
    }

    /// Returns the amendment among `all` that undoes this one.
    #[must_use]
    pub fn undone_by<'a>(&self, all: &'a [Self]) -> Option<&'a Self> {
        let undoes = |it: &&Self| matches!(&it.action, Action::Undo { of } if *of == self.id);
        all.iter().find(undoes)
    }

    fn measured(&self) -> JudgementId {
        JudgementId::first(match self.action {
            Action::Rejudging => rejudging_copy_id(&self.id, self.submission),
            _ => self.submission,
        })
    }
}

impl Action {
    /// `rejudging`, `override`, `ignore` or `undo`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Rejudging => "rejudging",
            Self::Override { .. } => "override",
            Self::Ignore => "ignore",
            Self::Undo { .. } => "undo",
        }
    }
}

/// Returns the id of the copy that a rejudging makes of a submission. Every gateway derives the
/// same, so a copy that is submitted twice is stored once.
#[must_use]
pub fn rejudging_copy_id(rejudging: &str, submission: SubmissionId) -> SubmissionId {
    let ContentHash(hash) =
        ContentHash::of(&[rejudging.as_bytes(), submission.0.as_bytes()].concat());
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&hash[..16]);
    // The time in the rejudging's id keeps its copies next to each other in the store.
    if let Ok(id) = Uuid::parse_str(rejudging) {
        bytes[..6].copy_from_slice(&id.as_bytes()[..6]);
    }
    SubmissionId(Uuid::from_bytes(bytes))
}

/// Returns the key of the [record](crate::records::REJUDGING) that discards a rejudging. Its
/// amendments are void if the record comes first in the log.
#[must_use]
pub fn discarded_rejudging_key(rejudging: &str) -> String {
    format!("discarded/{rejudging}")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SUBMISSION: SubmissionId = SubmissionId(Uuid::from_u128(7));

    fn history() -> Vec<Amendment> {
        let set = |verdict| Action::Override {
            verdict,
            score: None,
            subtasks: None,
        };
        let undo = |of: &str| Action::Undo { of: of.to_owned() };
        let actions = [
            Action::Rejudging,
            set(Verdict::Wa),
            Action::Ignore,
            set(Verdict::Ac),
            Action::Rejudging,
            undo("3"),
            undo("2"),
            undo("1"),
        ];
        let amendment = |(at, action): (i64, _)| Amendment {
            id: at.to_string(),
            submission: SUBMISSION,
            action,
            at: Timestamp(at),
            by: "jury".into(),
            reason: None,
        };
        (0..).zip(actions).map(amendment).collect()
    }

    #[test]
    fn verdict_override_survives_rejudgings_until_it_is_undone() {
        let all = history();
        let after = |count: usize| {
            let it = CurrentJudgement::of(SUBMISSION, &all[..count]);
            assert_eq!(it.judgement.generation as usize, count + 1);
            (
                it.measured.submission,
                it.overridden.map(|it| it.0),
                it.ignored,
            )
        };
        let [first, second] = ["0", "4"].map(|id| rejudging_copy_id(id, SUBMISSION));
        assert_eq!(after(0), (SUBMISSION, None, false));
        assert_eq!(after(1), (first, None, false));
        assert_eq!(after(5), (second, Some(Verdict::Ac), true));
        assert_eq!(after(6), (second, Some(Verdict::Wa), true));
        assert_eq!(after(8), (second, None, false));
    }

    #[test]
    fn amendment_is_due_once_and_only_after_its_verdicts_exist() {
        let all = history();
        assert!(all[0].is_ready_to_apply(&[], |_| true));
        assert!(!all[0].is_ready_to_apply(&all[..1], |_| true));
        assert!(!all[0].is_ready_to_apply(&[], |it| it.submission == SUBMISSION));
        assert!(all[1].is_ready_to_apply(&[], |it| it.submission == SUBMISSION));
        assert_eq!(Amendment::next_timestamp(&all, Timestamp(2)), Timestamp(8));
    }

    proptest! {
        #[test]
        fn the_order_of_arrival_does_not_matter(mixed in Just(history()[..6].to_vec()).prop_shuffle()) {
            prop_assert_eq!(CurrentJudgement::of(SUBMISSION, &mixed), CurrentJudgement::of(SUBMISSION, &history()[..6]));
        }
    }
}
