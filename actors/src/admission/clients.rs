//! The recently active users and API keys, with their token buckets and quotas. Pure: times are
//! arguments.
//!
//! **Invariants**: the table is bounded, and only new clients are refused when it is full. A client
//! is evicted only if its bucket is full. A quota counts each submission once, whether this gateway
//! admitted it, saw it in the event log or read it from the store.

use std::time::Duration;

use judging::codes::Code;
use judging::ids::{SubmissionId, TenantId, Timestamp, UserId};

use super::client::AdmissionClient;
use super::config::AdmissionConfig;
use super::limit_status::LimitStatus;
use super::marks::{ByMark, Mark};
use super::quota::{QuotaLimits, QuotaLog, QuotaWindow};
use super::refusal::AdmissionError;
use super::token_bucket::{BucketLimits, TokenBucket};

/// How long an idle client stays in the table.
const IDLE_TTL: Duration = Duration::from_secs(60);
/// How long a client that made only one request stays while the table is filling up. This is longer
/// than it takes to store a submission.
const ONE_TIME_CLIENT_TTL: Duration = Duration::from_secs(1);

/// One instant on both the monotonic clock and the wall clock.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub(super) now: Duration,
    pub(super) wall: Timestamp,
}

/// The limits that apply to a request, each with the user or API key that it is counted for.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) tenant: Mark,
    pub(super) bucket: Option<(Mark, BucketLimits)>,
    pub(super) quota: Option<(Mark, QuotaLimits)>,
}

impl Limits {
    pub(super) fn of(
        config: &AdmissionConfig,
        tenant: &TenantId,
        user: &UserId,
        client: &AdmissionClient,
    ) -> Self {
        let tenant = Mark::of(tenant);
        let holder = client.key.as_ref().unwrap_or(user);
        let quota = client.quota.or(config.quota).filter(|it| it.depth() > 0);
        Self {
            tenant,
            bucket: client
                .bucket
                .or(config.user_bucket)
                .map(|it| (tenant.and(holder.as_str()), it)),
            quota: quota.map(|it| (tenant.and(user.as_str()), it)),
        }
    }
}

#[derive(Default)]
struct Known {
    bucket: TokenBucket,
    quota: Option<Box<Counted>>,
    received_at: Duration,
    admitted: u8,
}

#[derive(Default)]
struct Counted {
    log: QuotaLog,
    /// How many submissions the log keeps.
    depth: usize,
    /// How many submissions were requested from the store.
    recalled: usize,
}

#[derive(Default)]
pub(super) struct Clients {
    known: ByMark<Known>,
    has_quotas: bool,
}

/// Returns a refusal if the quota is used up. `what` names the counted things in the message.
pub(super) fn beyond(
    log: &QuotaLog,
    limits: &QuotaLimits,
    wall: Timestamp,
    what: &str,
) -> Option<AdmissionError> {
    let (wait, window) = log.wait_time(limits, wall)?;
    let (code, many, time) = match window {
        QuotaWindow::Minute => (Code::QuotaMinute, limits.per_minute, "minute"),
        QuotaWindow::Day => (Code::QuotaDay, limits.per_day, "day"),
    };
    let message = format!("Your quota is {many} {what} per {time}.");
    Some(AdmissionError::temporary(code, message, wait))
}

impl Clients {
    pub(super) fn len(&self) -> usize {
        self.known.len()
    }

    /// Starts counting a user's submissions from the event log, if the table has space. Returns
    /// whether earlier submissions must be read from the store.
    pub(super) fn count_for(
        &mut self,
        user: Mark,
        depth: usize,
        max: usize,
        now: Duration,
    ) -> bool {
        if self.len() >= max && !self.known.contains_key(&user) {
            return false;
        }
        self.has_quotas = true;
        let known = self.known.entry(user).or_default();
        known.received_at = now;
        let counted = known.quota.get_or_insert_default();
        counted.depth = counted.depth.max(depth);
        counted.recalled < depth
    }

    /// Adds the user's newest `depth` submissions, as read from the store.
    pub(super) fn recall(
        &mut self,
        user: Mark,
        depth: usize,
        newest_first: &[(Timestamp, SubmissionId)],
    ) {
        if let Some(counted) = self.counted(user) {
            for (at, id) in newest_first.iter().rev() {
                counted.log.record(*at, *id, counted.depth);
            }
            counted.recalled = counted.recalled.max(depth);
        }
    }

    /// Counts a submission against its user's quota, if that quota is tracked.
    pub(super) fn note(&mut self, user: impl FnOnce() -> Mark, at: Timestamp, id: SubmissionId) {
        if self.has_quotas
            && let Some(counted) = self.counted(user())
        {
            counted.log.record(at, id, counted.depth);
        }
    }

    /// Refuses the request if the client's bucket is empty.
    pub(super) fn check_bucket(&self, limits: &Limits, now: Duration) -> Option<AdmissionError> {
        let (holder, limits) = limits.bucket?;
        let wait = self.known.get(&holder)?.bucket.wait_time(&limits, now)?;
        Some(AdmissionError::temporary(
            Code::RateLimited,
            "You are submitting too fast.",
            wait,
        ))
    }

    /// Refuses the request if the user's quota is used up.
    pub(super) fn check_quota(&self, limits: &Limits, wall: Timestamp) -> Option<AdmissionError> {
        let (user, limits) = limits.quota?;
        beyond(self.log(user)?, &limits, wall, "submissions")
    }

    /// Refuses a new client that needs an entry while the table is full.
    pub(super) fn check_capacity(&self, limits: &Limits, max: usize) -> Option<AdmissionError> {
        let is_stranger = |(holder, _)| !self.known.contains_key(&holder);
        let lacks = self.len() >= max && limits.bucket.is_some_and(is_stranger)
            || limits
                .quota
                .is_some_and(|(user, _)| self.log(user).is_none());
        let message = "Too many clients are active; retry later.";
        lacks.then(|| {
            AdmissionError::temporary(Code::TooManyClients, message, Duration::from_secs(5))
        })
    }

    /// Takes a token and one unit of the quota. The checks must have passed.
    pub(super) fn take(&mut self, limits: &Limits, id: SubmissionId, at: Moment) {
        let holder = limits.bucket.map(|(holder, _)| holder);
        if let Some((holder, limits)) = limits.bucket {
            self.admit(holder, at.now).bucket.take(&limits, at.now);
        }
        if let Some((user, _)) = limits.quota {
            if holder != Some(user) {
                self.admit(user, at.now);
            }
            self.note(|| user, at.wall, id);
        }
    }

    /// Takes a token that another gateway has granted, if the table has space.
    pub(super) fn charge(&mut self, holder: Mark, refill: Duration, at: Duration, max: usize) {
        if self.len() < max || self.known.contains_key(&holder) {
            self.admit(holder, at).bucket.charge(refill, at);
        }
    }

    /// Refunds what [`Clients::take`] took.
    pub(super) fn refund(&mut self, limits: &Limits, id: SubmissionId) {
        if let Some((holder, limits)) = limits.bucket
            && let Some(known) = self.known.get_mut(&holder)
        {
            known.bucket.refund(&limits);
        }
        if let Some(counted) = limits.quota.and_then(|(user, _)| self.counted(user)) {
            counted.log.refund(id);
        }
    }

    /// Returns how much of each limit remains.
    pub(super) fn limit_statuses(&self, limits: &Limits, at: Moment) -> Vec<LimitStatus> {
        let mut all = Vec::from_iter(limits.bucket.map(|(holder, limits)| {
            let bucket = self.known.get(&holder).map(|known| known.bucket);
            bucket
                .unwrap_or_default()
                .limit_status("rate", &limits, at.now)
        }));
        if let Some((user, limits)) = limits.quota
            && let Some(log) = self.log(user)
        {
            all.extend(log.limit_statuses(&limits, at.wall).map(|(_, it)| it));
        }
        all
    }

    /// Evicts idle clients. When space is scarce, one-time clients are evicted early, so a flood of
    /// them never displaces a returning client.
    pub(super) fn forget_idle(&mut self, max: usize, now: Duration) {
        let is_scarce = self.len() >= max / 2;
        self.known.retain(|_, known| {
            let kept = if is_scarce && known.admitted < 2 {
                ONE_TIME_CLIENT_TTL
            } else {
                IDLE_TTL
            };
            now < known.received_at + kept || !known.bucket.is_full(now)
        });
    }

    fn admit(&mut self, who: Mark, now: Duration) -> &mut Known {
        let known = self.known.entry(who).or_default();
        known.received_at = known.received_at.max(now);
        known.admitted = known.admitted.saturating_add(1);
        known
    }

    fn log(&self, user: Mark) -> Option<&QuotaLog> {
        Some(&self.known.get(&user)?.quota.as_ref()?.log)
    }

    fn counted(&mut self, user: Mark) -> Option<&mut Counted> {
        self.known.get_mut(&user)?.quota.as_deref_mut()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use store::samples::nth_submission_id;

    proptest! {
        /// Three gateways read one event log with a delay, evict clients and restart. The model
        /// counts the submissions that each gateway could know of.
        #[test]
        fn a_quota_counts_over_all_gateways(
            (per_minute, per_day) in (1..5u32, 1..12u32),
            steps in prop::collection::vec((0..3usize, 0..8u8, prop_oneof![9 => 0..30_000i64, 1 => 0..90_000_000i64]), 1..200),
        ) {
            check(QuotaLimits { per_minute, per_day }, &steps);
        }
    }

    fn check(quota: QuotaLimits, steps: &[(usize, u8, i64)]) {
        let user = Mark::of("ada");
        let limits = Limits {
            tenant: user,
            bucket: None,
            quota: Some((user, quota)),
        };
        let mut gateways: [(Clients, usize); 3] = Default::default();
        let mut log = Vec::new();
        let mut wall = Timestamp(0);
        for (number, &(at, what, passed)) in (0..).zip(steps) {
            wall.0 += passed;
            let now = Duration::from_millis(wall.0.unsigned_abs());
            let (clients, read) = &mut gateways[at];
            match what {
                0 => *clients = Clients::default(),
                1 => clients.forget_idle(10, now),
                2 | 3 => {}
                _ => {
                    if clients.count_for(user, quota.depth(), 10, now) {
                        let newest = log[..*read].iter().rev().take(quota.depth());
                        clients.recall(user, quota.depth(), &Vec::from_iter(newest.copied()));
                    }
                    let passes = |when: i64| {
                        let within =
                            |ms| log[..*read].iter().filter(|it| it.0.0 + ms > when).count() as u32;
                        within(60_000) < quota.per_minute && within(86_400_000) < quota.per_day
                    };
                    let refusal = clients.check_quota(&limits, wall);
                    assert_eq!(refusal.is_none(), passes(wall.0));
                    if let Some(wait) = refusal.and_then(|it| it.retry_after) {
                        let then = wall.0 + wait.as_millis() as i64;
                        assert!(passes(then) && !passes(then - 1));
                        continue;
                    }
                    clients.take(&limits, nth_submission_id(number), Moment { now, wall });
                    log.push((wall, nth_submission_id(number)));
                }
            }
            // A gateway responds only after it has read its own submission from the event log.
            for (at, id) in &log[std::mem::replace(read, log.len())..] {
                clients.note(|| user, *at, *id);
            }
        }
    }
}
