//! Tracks whether a judgehost is fit to judge. A host stops accepting work, and reports why, when
//! its self-test fails or when it causes three consecutive judgements of different submissions to
//! fail.
//!
//! **Invariants**:
//!
//! - Any verdict about a program counts as a success.
//! - A submission that fails repeatedly is itself at fault, and counts only once.
//! - After a failure, a host accepts no work until its self-test passes. A requeued job is at the
//!   head of its queue, and the host that requeued it is the first with a free slot. Without this
//!   rule, a broken host would use up all seven deliveries of a valid submission.

use judging::ids::SubmissionId;

/// A host becomes unfit after this many consecutive failures of different submissions.
pub const MAX_CONSECUTIVE_FAILURES: usize = 3;

/// Why a judgehost stopped accepting work.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnfitReason {
    /// Its self-test failed.
    #[error("the self-test failed: {0}")]
    SelfTest(String),
    /// It could not judge several submissions in a row.
    #[error("{count} judgements of different submissions failed in a row, the last one: {last}")]
    Judgements {
        /// The number of failures.
        count: usize,
        /// The last error message.
        last: String,
    },
}

/// The health of one judgehost.
#[derive(Clone, Debug, Default)]
pub struct HostHealth {
    failing: Vec<SubmissionId>,
    /// Whether something has failed since the last successful self-test.
    suspect: bool,
    unfit: Option<UnfitReason>,
}

impl HostHealth {
    /// Records a self-test. A pass clears `suspect` and restores a host that had failed its
    /// self-test. It does not reset the count of consecutive failed judgements.
    pub fn record_self_test(&mut self, outcome: Result<(), String>) {
        match outcome {
            Err(why) => self.unfit = Some(UnfitReason::SelfTest(why)),
            Ok(()) => {
                self.suspect = false;
                if matches!(self.unfit, Some(UnfitReason::SelfTest(_))) {
                    self.unfit = None;
                }
            }
        }
    }

    /// Records a verdict.
    pub fn record_verdict(&mut self) {
        self.failing.clear();
    }

    /// Records a judgement that failed because of this host.
    pub fn record_failure(&mut self, submission: SubmissionId, why: &str) {
        self.suspect = true;
        if self.failing.contains(&submission) {
            return;
        }
        self.failing.push(submission);
        if self.failing.len() >= MAX_CONSECUTIVE_FAILURES && self.unfit.is_none() {
            self.unfit = Some(UnfitReason::Judgements {
                count: self.failing.len(),
                last: why.to_owned(),
            });
        }
    }

    /// Records a failed download. It does not count as a failed judgement, because a gateway may be
    /// at fault and other jobs may be unaffected. It does trigger a self-test, so that other hosts
    /// pull the job first in case this host is at fault.
    pub fn record_failed_download(&mut self) {
        self.suspect = true;
    }

    /// Marks the host as healthy again, on an operator's request or after a restart.
    pub fn reset(&mut self) {
        *self = Self::default();
    }

    /// Returns whether the self-test must run now. The host accepts no work until it passes.
    #[must_use]
    pub fn needs_self_test(&self) -> bool {
        self.suspect || matches!(self.unfit, Some(UnfitReason::SelfTest(_)))
    }

    /// Returns whether this host may accept work.
    #[must_use]
    pub fn may_pull(&self) -> bool {
        self.unfit.is_none() && !self.suspect
    }

    /// Returns why this host accepts no work, or `None` while it is fit.
    #[must_use]
    pub fn unfit_reason(&self) -> Option<&UnfitReason> {
        self.unfit.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    fn health(failures: &[u128]) -> HostHealth {
        let mut health = HostHealth::default();
        for failure in failures {
            match failure {
                0 => health.record_verdict(),
                id => health.record_failure(SubmissionId(Uuid::from_u128(*id)), "no cgroup"),
            }
        }
        health
    }

    #[test]
    fn three_consecutive_failed_submissions_mark_the_host_unfit() {
        assert_eq!(health(&[1, 2]).unfit_reason(), None);
        let out = health(&[1, 2, 3]);
        assert_eq!(
            out.unfit_reason().map(ToString::to_string).as_deref(),
            Some("3 judgements of different submissions failed in a row, the last one: no cgroup")
        );
    }

    #[test]
    fn verdict_resets_the_failure_count_and_each_submission_counts_once() {
        assert_eq!(health(&[1, 2, 0, 3, 4]).unfit_reason(), None);
        assert_eq!(health(&[1, 1, 1, 1]).unfit_reason(), None);
        assert_eq!(health(&[1, 2, 1, 2]).unfit_reason(), None);
        assert!(health(&[1, 2, 1, 2, 3]).unfit_reason().is_some());
    }

    #[test]
    fn failed_self_test_marks_the_host_unfit_until_one_passes() {
        let mut health = HostHealth::default();
        health.record_self_test(Err("no user namespaces".to_owned()));
        assert_eq!(
            health.unfit_reason(),
            Some(&UnfitReason::SelfTest("no user namespaces".to_owned()))
        );
        assert!(health.needs_self_test() && !health.may_pull());
        health.record_self_test(Ok(()));
        assert_eq!(health.unfit_reason(), None);
        assert!(!health.needs_self_test() && health.may_pull());
    }

    /// Otherwise a broken host would requeue the only job and immediately pull it again, seven
    /// times.
    #[test]
    fn host_pulls_no_job_after_a_failure_until_a_self_test_passes() {
        let mut health = health(&[1]);
        assert!(health.needs_self_test() && !health.may_pull());
        assert_eq!(health.unfit_reason(), None, "suspect, not out");
        health.record_verdict();
        assert!(
            !health.may_pull(),
            "what still ran says nothing about the next"
        );
        health.record_self_test(Ok(()));
        assert!(health.may_pull());
    }

    /// Otherwise, while gateways serve no packages, every judgehost would pause for a minute after
    /// every three jobs that need one.
    #[test]
    fn failed_download_pauses_pulling_but_does_not_mark_the_host_unfit() {
        let mut health = HostHealth::default();
        for _ in 0..10 {
            health.record_failed_download();
            assert!(health.needs_self_test() && !health.may_pull());
            health.record_self_test(Ok(()));
            assert!(health.may_pull());
        }
    }

    #[test]
    fn passing_self_tests_do_not_reset_the_failure_count() {
        let mut health = HostHealth::default();
        for id in 1..=3 {
            health.record_failure(SubmissionId(Uuid::from_u128(id)), "no cgroup");
            health.record_self_test(Ok(()));
        }
        assert!(health.unfit_reason().is_some() && !health.may_pull());
    }

    #[test]
    fn passing_self_test_does_not_clear_failed_judgements() {
        let mut out = health(&[1, 2, 3]);
        out.record_self_test(Ok(()));
        assert!(out.unfit_reason().is_some());
        out.record_verdict();
        assert!(
            out.unfit_reason().is_some(),
            "what still ran ends well, but it is out"
        );
        out.reset();
        assert_eq!(out.unfit_reason(), None);
    }
}
