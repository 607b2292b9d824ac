//! Decides the result of a race from the statuses of its contenders.
//!
//! **Invariant:** a cancellation or the loss of the host neither decides a race that has a leader,
//! nor changes a result.

use std::time::Duration;

use judging::ids::Timestamp;

use crate::state::{Check, Reason, Status, Workspace};

/// Times are equal if they differ by at most this, or by `1 / NOISE_SHARE` of the best time.
const NOISE: Duration = Duration::from_millis(250);
const NOISE_SHARE: u32 = 20;
/// Withheld time is sampled, so `1 / WITHHELD_SHARE` of it is noise too.
const WITHHELD_SHARE: u32 = 4;
/// Allows for a status that is still on its way from the host.
const DELAY: Duration = Duration::from_secs(3);

/// Returns the profiles that share first place. The list is empty if no contender has succeeded, or
/// if a running or interrupted one could still change the result.
pub fn first_place_profiles(all: &[Workspace], now: Timestamp) -> Vec<String> {
    let statuses = || all.iter().map(|it| &it.status);
    let has_tests = statuses().any(ran_tests);
    let finished = |it: &Status| {
        let counts =
            it.reason == Some(Reason::Completed) && (!has_tests || it.check == Some(Check::Passed));
        it.bell
            .filter(|_| counts)
            .map(|bell| time_for_ranking(it, bell))
    };
    let Some(best) = statuses().filter_map(finished).min() else {
        return Vec::new();
    };
    let leader = statuses().find(|it| finished(it) == Some(best));
    let led_since = leader.and_then(|it| it.ended_at);
    // An interrupted rival stays as it was at that time. Without a leader, it has dropped out.
    let is_unfinished =
        |it: &Status| !it.has_ended() || (was_interrupted(it) && it.ended_at > led_since);
    // Such a contender may yet find tests.
    if !has_tests && statuses().any(|it| it.check.is_some()) && statuses().any(is_unfinished) {
        return Vec::new();
    }
    let doubt = leader.and_then(|it| it.withheld).unwrap_or_default() / WITHHELD_SHARE;
    let limit = best + NOISE.max(best / NOISE_SHARE) + doubt;
    // A stored race without withheld times keeps the result that it had.
    let is_close = |it: &Status, time: Duration| match it.withheld {
        Some(_) => time <= limit,
        None => time.saturating_sub(it.throttled_for) <= limit,
    };
    let may_catch_up = |it: &Status| {
        let now = it.ended_at.unwrap_or(now);
        let elapsed = it.started_at.map_or(Duration::ZERO, |at| now.since(at));
        let so_far = elapsed.saturating_sub(DELAY);
        let is_unknown = it.throttled && it.withheld.is_none();
        is_unfinished(it)
            && (is_unknown || is_close(it, time_for_ranking(it, it.bell.unwrap_or(so_far))))
    };
    if statuses().any(may_catch_up) {
        return Vec::new();
    }
    all.iter()
        .filter(|it| finished(&it.status).is_some_and(|time| is_close(&it.status, time)))
        .map(|it| it.head.profile.clone())
        .collect()
}

/// Whether every rival had dropped out when `winner` ended, without having finished, run tests or
/// used up its time.
pub fn all_opponents_dropped_out(all: &[Workspace], winner: &str) -> bool {
    let (winners, rivals): (Vec<_>, Vec<_>) = all.iter().partition(|it| it.head.profile == winner);
    let won_at = winners.first().and_then(|it| it.status.ended_at);
    rivals.iter().map(|it| &it.status).all(|it| {
        let was_out = it.has_ended() && it.ended_at <= won_at;
        was_out && it.bell.is_none() && !ran_tests(it) && it.reason != Some(Reason::Expired)
    })
}

fn was_interrupted(status: &Status) -> bool {
    status.reason == Some(Reason::Cancelled) || status.lost_host
}

fn ran_tests(status: &Status) -> bool {
    matches!(status.check, Some(Check::Passed | Check::Failed))
}

/// Returns the time that counts. A claim gains nothing by leaving the work to the check.
pub fn time_for_ranking(status: &Status, elapsed: Duration) -> Duration {
    let withheld = status.withheld.unwrap_or_default();
    elapsed.saturating_sub(withheld).max(status.check_time)
}
