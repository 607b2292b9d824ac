//! Quotas per minute and per day, in sliding windows. Pure.

use std::collections::VecDeque;
use std::time::Duration;

use judging::ids::{SubmissionId, Timestamp};
use serde::{Deserialize, Serialize};

use super::limit_status::LimitStatus;

const MINUTE_MS: i64 = 60_000;
pub(super) const DAY_MS: i64 = 86_400_000;

/// The quota of one user. 0 disables the limit for that window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct QuotaLimits {
    /// The maximum number of submissions in any minute; 0 means no limit.
    pub per_minute: u32,
    /// The maximum number of submissions in any 24 hours; 0 means no limit.
    pub per_day: u32,
}

impl Default for QuotaLimits {
    fn default() -> Self {
        Self {
            per_minute: 5,
            per_day: 50,
        }
    }
}

/// The time window of a quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuotaWindow {
    /// The minute.
    Minute,
    /// The day.
    Day,
}

impl QuotaLimits {
    /// How many of a user's newest submissions are needed to check the quota.
    pub(super) fn depth(self) -> usize {
        self.per_minute.max(self.per_day) as usize
    }

    fn windows(self) -> impl Iterator<Item = (QuotaWindow, u32, i64)> {
        let both = [
            (QuotaWindow::Minute, self.per_minute, MINUTE_MS),
            (QuotaWindow::Day, self.per_day, DAY_MS),
        ];
        both.into_iter().filter(|(_, limit, _)| *limit > 0)
    }
}

/// The times of one user's newest submissions at any gateway. `now` is wall-clock time, because
/// quotas survive a restart.
#[derive(Clone, Debug, Default)]
pub struct QuotaLog {
    times: VecDeque<(Timestamp, SubmissionId)>,
}

impl QuotaLog {
    /// Returns the time until the quota allows another submission, and the limiting window. Returns
    /// `None` if it allows one now.
    #[must_use]
    pub fn wait_time(
        &self,
        limits: &QuotaLimits,
        now: Timestamp,
    ) -> Option<(Duration, QuotaWindow)> {
        let full = self
            .limit_statuses(limits, now)
            .filter(|(_, it)| it.left == 0);
        full.map(|(window, it)| (it.more_in, window))
            .max_by_key(|(wait, _)| *wait)
    }

    /// Returns how much remains in each window that has a limit.
    pub fn limit_statuses(
        &self,
        limits: &QuotaLimits,
        now: Timestamp,
    ) -> impl Iterator<Item = (QuotaWindow, LimitStatus)> {
        let millis = |ms: i64| Duration::from_millis(ms.unsigned_abs());
        limits.windows().map(move |(window, limit, length)| {
            let leaves_in = |at: Timestamp| at.plus_millis(length).millis_since(now);
            let outside = self.times.partition_point(|(at, _)| leaves_in(*at) <= 0);
            let used = (self.times.len() - outside).min(limit as usize);
            let first = self.times.get(self.times.len() - used);
            let limit_status = LimitStatus {
                name: match window {
                    QuotaWindow::Minute => "minute",
                    QuotaWindow::Day => "day",
                },
                limit,
                window: millis(length),
                left: limit - used as u32,
                more_in: millis(first.map_or(0, |(at, _)| leaves_in(*at))),
            };
            (window, limit_status)
        })
    }

    /// Records a submission, ignoring duplicates, and keeps the newest `depth`.
    pub fn record(&mut self, at: Timestamp, id: SubmissionId, depth: usize) {
        if let Err(place) = self.times.binary_search(&(at, id)) {
            self.times.insert(place, (at, id));
        }
        self.times.drain(..self.times.len().saturating_sub(depth));
    }

    /// Removes a submission, which refunds its quota.
    pub fn refund(&mut self, id: SubmissionId) {
        self.times.retain(|(_, noted)| *noted != id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use store::samples::nth_submission_id;

    #[test]
    fn full_minute_quota_frees_up_when_its_oldest_entry_expires() {
        let limits = QuotaLimits::default();
        let mut log = QuotaLog::default();
        for n in 0..5 {
            assert_eq!(log.wait_time(&limits, Timestamp(n * 1000)), None);
            log.record(Timestamp(n * 1000), nth_submission_id(0), limits.depth());
        }
        assert_eq!(
            log.wait_time(&limits, Timestamp(5000)),
            Some((Duration::from_secs(55), QuotaWindow::Minute))
        );
        assert_eq!(log.wait_time(&limits, Timestamp(60_000)), None);
    }

    #[test]
    fn zero_means_no_quota() {
        let limits = QuotaLimits {
            per_minute: 0,
            per_day: 0,
        };
        let mut log = QuotaLog::default();
        (0..100).for_each(|at| log.record(Timestamp(at), nth_submission_id(0), 100));
        assert_eq!(log.wait_time(&limits, Timestamp(100)), None);
    }

    proptest! {
        #[test]
        fn quota_is_never_exceeded_and_reported_waits_are_exact(gaps in prop::collection::vec(0i64..4_000_000, 1..300)) {
            let limits = QuotaLimits::default();
            let mut log = QuotaLog::default();
            let mut now = 0;
            let mut taken = Vec::<i64>::new();
            for (number, gap) in (0..).zip(gaps) {
                now += gap;
                let within = |window: i64| taken.iter().filter(|at| **at > now - window).count();
                match log.wait_time(&limits, Timestamp(now)) {
                    None => {
                        prop_assert!(within(MINUTE_MS) < 5 && within(DAY_MS) < 50);
                        log.record(Timestamp(now), nth_submission_id(number), limits.depth());
                        taken.push(now);
                    }
                    Some((wait, _)) => {
                        prop_assert!(within(MINUTE_MS) >= 5 || within(DAY_MS) >= 50);
                        let later = now + i64::try_from(wait.as_millis()).expect("short");
                        prop_assert_eq!(log.wait_time(&limits, Timestamp(later)), None);
                        prop_assert!(log.wait_time(&limits, Timestamp(later - 1)).is_some());
                    }
                }
            }
        }
    }
}
