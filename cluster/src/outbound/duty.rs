//! Decides whether this gateway sends replies and feeds. The leader does. If the leader does not
//! keep up with the stream, or has a version without feeds, the other gateways stand in for it.

use std::sync::Arc;
use std::time::Duration;

use judging::records::FEED;
use parking_lot::Mutex;
use store::event_log::EventLog;

use crate::gateway::{Leading, Members};
use crate::rules::Millis;
use crate::stream_log::StreamLog;

/// The interval at which the duty should be checked.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How far the leader may lag behind this gateway. It allows for several lost announcements.
const STAND_IN_AFTER: Millis = 15_000;
/// The maximum lag behind the stream at which the stored cursors are known to be recent.
const MAX_LAG: Duration = Duration::from_secs(5);

/// Tracks whether this gateway sends replies and feeds.
pub struct Duty {
    log: StreamLog,
    leading: Leading,
    members: Arc<Members>,
    mark: Mutex<Mark>,
}

/// An event that the leader is expected to reach.
#[derive(Clone, Copy, Debug)]
struct Mark {
    seq: u64,
    since: Millis,
}

impl Mark {
    /// Sets a new mark at `own` if the leader has reached this one. Returns whether it is overdue.
    fn is_overdue(&mut self, leader: Option<u64>, own: u64, now: Millis) -> bool {
        if leader >= Some(self.seq) {
            (self.seq, self.since) = (own, now);
        }
        now.saturating_sub(self.since) >= STAND_IN_AFTER
    }
}

impl Duty {
    /// Creates the tracker of a gateway that has just started.
    #[must_use]
    pub fn new(log: StreamLog, leading: Leading, members: Arc<Members>) -> Self {
        let since = log.shared.now();
        Self {
            log,
            leading,
            members,
            mark: Mutex::new(Mark { seq: 0, since }),
        }
    }

    /// Whether this gateway should go on sending.
    pub(super) fn is_on(&self) -> bool {
        let (now, own) = (self.log.shared.now(), self.log.last_seq());
        let leads = self.leading.is_leader(now);
        let mut leader = leads.then_some(u64::MAX);
        self.members.each(|member| {
            let state = member.state;
            let is_other = member.name != self.log.shared.name;
            if is_other && state.leads && state.reads.iter().any(|kind| kind == FEED) {
                leader = leader.max(state.seq);
            }
        });
        self.mark.lock().is_overdue(leader, own, now) || leads
    }

    /// Whether this gateway should begin to send. A replica that is catching up must not, because
    /// it would resume from an old cursor.
    pub(super) fn may_begin(&self) -> bool {
        self.is_on() && self.log.lag().is_some_and(|lag| lag <= MAX_LAG)
    }

    /// Waits until [`Duty::may_begin`].
    pub(super) async fn begins(&self) {
        while !self.may_begin() {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_stands_in_only_while_the_leader_is_far_behind_or_missing() {
        let mut mark = Mark { seq: 0, since: 0 };
        assert!(!mark.is_overdue(Some(90), 100, 1000));
        assert!(!mark.is_overdue(Some(99), 200, 15_999));
        assert!(mark.is_overdue(Some(99), 200, 16_000));
        assert!(!mark.is_overdue(Some(100), 200, 17_000));
        assert!(mark.is_overdue(None, 200, 32_000));
    }
}
