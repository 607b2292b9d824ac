//! Decides whether a process can take the silence of a member for its absence.
//!
//! A broker with an alarm keeps its connections and consumers, but takes no announcements. A
//! gateway notices that, because its own announcements stop coming back. A judgehost receives only
//! those of gateways, so it cannot tell an alarm from a cluster without gateways.

use super::Millis;
use super::presence::Role;

/// A member that was silent for this long has missed at least two announcements.
pub const SILENCE_THRESHOLD_MS: Millis = 6000;
/// After listening for this long, a process has heard from every member. It is slightly longer than
/// the announcement interval.
pub const ROUND_MS: Millis = 2500;

/// One subscription of a process to the announcements.
#[derive(Clone, Copy, Debug)]
pub struct Reception {
    role: Role,
    /// When the subscription began, or its last interruption ended.
    since: Millis,
    /// When the process last received its own announcement.
    echo_at: Option<Millis>,
}

impl Reception {
    /// Begins a subscription of a process with this role.
    #[must_use]
    pub fn new(role: Role, now: Millis) -> Self {
        Self {
            role,
            since: now,
            echo_at: None,
        }
    }

    /// Records that the process has received its own announcement.
    pub fn record_echo(&mut self, now: Millis) {
        let previous = self.echo_at.unwrap_or(self.since);
        if now.saturating_sub(previous) >= SILENCE_THRESHOLD_MS {
            self.since = now;
        }
        self.echo_at = Some(now);
    }

    /// Returns since when announcements have been arriving, or `None` if they do not.
    #[must_use]
    pub fn uninterrupted_since(&self, now: Millis) -> Option<Millis> {
        let is_recent = |at: Millis| now.saturating_sub(at) < SILENCE_THRESHOLD_MS;
        let is_receiving = self.role == Role::Judgehost || self.echo_at.is_some_and(is_recent);
        is_receiving.then_some(self.since)
    }

    /// Returns whether every live member has been heard.
    #[must_use]
    pub fn is_complete(&self, now: Millis) -> bool {
        self.uninterrupted_since(now)
            .is_some_and(|since| now.saturating_sub(since) >= ROUND_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(role: Role, echoes: &[Millis], now: Millis, expected: bool) {
        let mut reception = Reception::new(role, 0);
        for at in echoes {
            reception.record_echo(*at);
        }
        assert_eq!(reception.is_complete(now), expected);
    }

    #[test]
    fn gateway_knows_all_members_after_a_round_in_which_it_hears_itself() {
        check(Role::Gateway, &[100], 2499, false);
        check(Role::Gateway, &[100], 2500, true);
        check(Role::Gateway, &[], 2500, false);
        check(Role::Gateway, &[100, 4300], 4300, true);
    }

    #[test]
    fn gateway_needs_another_round_after_an_interruption() {
        check(Role::Gateway, &[100], 6100, false);
        check(Role::Gateway, &[100, 60_000], 62_499, false);
        check(Role::Gateway, &[100, 60_000], 62_500, true);
        check(Role::Gateway, &[60_000], 60_000, false);
    }

    #[test]
    fn judgehost_expects_no_echo() {
        check(Role::Judgehost, &[], 2499, false);
        check(Role::Judgehost, &[], 60_000, true);
    }
}
