//! Judging options for individual submissions. `gavel verify` uses them to run all testcases, and
//! to set a time limit while the package's own is still being measured.
//!
//! **Invariant**: options exist only as long as their [`OptionsGuard`] and are never stored. After
//! a restart the submission is judged with the defaults.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::SubmissionId;
use parking_lot::Mutex;

/// Which interactions of interactive problems are recorded for staff.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TranscriptMode {
    /// No interactions are recorded.
    Off,
    /// The first testcase of a judgement that is not accepted is run once more, with a recorder.
    #[default]
    Rejected,
    /// Every judged run is recorded. This is slower, but the transcript shows the judged run
    /// itself.
    Always,
}

/// Options for judging one submission. Ordinary submissions use the defaults.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct JudgingOptions {
    /// Whether to also run the testcases that cannot change the verdict.
    pub all_testcases: bool,
    /// Overrides the problem's CPU time limit. The language's time factor still applies.
    pub time_limit: Option<Duration>,
    /// Stops a run at this multiple of its time limit instead of slightly above it, to show how
    /// slow it is.
    pub stop_at: Option<f64>,
    /// Whether this is a jury submission. It may use any language, and has a code size limit only
    /// if the package sets one.
    pub is_jurys: bool,
    /// Which interactions are recorded; `None` uses the configured setting.
    pub transcripts: Option<TranscriptMode>,
}

/// The options of every submission that has any; cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct OptionsBySubmission {
    shared: Arc<Mutex<HashMap<SubmissionId, JudgingOptions>>>,
}

/// Keeps the options of a submission until it is dropped.
#[derive(Debug)]
pub struct OptionsGuard {
    all: OptionsBySubmission,
    submission: SubmissionId,
}

impl OptionsBySubmission {
    /// Sets the options of a submission before it is submitted.
    #[must_use]
    pub fn set_scoped(&self, submission: SubmissionId, options: JudgingOptions) -> OptionsGuard {
        self.shared.lock().insert(submission, options);
        OptionsGuard {
            all: self.clone(),
            submission,
        }
    }

    /// The options of `submission`.
    #[must_use]
    pub fn for_submission(&self, submission: SubmissionId) -> JudgingOptions {
        let shared = self.shared.lock();
        shared.get(&submission).copied().unwrap_or_default()
    }
}

impl Drop for OptionsGuard {
    fn drop(&mut self) {
        self.all.shared.lock().remove(&self.submission);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    #[test]
    fn options_apply_to_one_submission_until_their_guard_is_dropped() {
        let all = OptionsBySubmission::default();
        let [one, other] = [1, 2].map(|id| SubmissionId(Uuid::from_u128(id)));
        let options = JudgingOptions {
            all_testcases: true,
            time_limit: Some(Duration::from_secs(3)),
            stop_at: None,
            is_jurys: false,
            transcripts: Some(TranscriptMode::Always),
        };
        let held = all.set_scoped(one, options);
        assert_eq!(all.for_submission(one), options);
        assert_eq!(all.for_submission(other), JudgingOptions::default());
        drop(held);
        assert_eq!(all.for_submission(one), JudgingOptions::default());
    }
}
