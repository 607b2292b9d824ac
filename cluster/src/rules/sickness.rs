//! Says why a member cannot do the work that other members can.
//!
//! One rule covers all causes. A sick member takes no work, gives back what it cannot finish, is
//! announced with the reason and fails `/readyz`. It keeps checking, and returns by itself. Unlike
//! a failed judgement, sickness counts against no job, so submissions wait if all judgehosts are
//! sick.

/// What keeps a member from working.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Sickness {
    /// The disk of its data directory lacks space.
    #[error("its disk is full")]
    DiskFull,
    /// A write has waited for several seconds.
    #[error("its disk does not respond")]
    DiskStalled,
    /// A write has failed for another reason.
    #[error("it cannot write to its data directory: {0}")]
    DiskFailing(String),
    /// A judgehost cannot store verdicts.
    #[error("it cannot write its outbox: {0}")]
    OutboxFailing(String),
    /// A judgehost needs a file, and no listener answers.
    #[error("it cannot fetch packages, because it reaches no gateway's listener")]
    CutOff,
}

/// What the checks of a judgehost have last found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostSickness {
    /// The result of the check of its disk and its outbox.
    pub disk: Option<Sickness>,
    /// The result of the check of the gateways' listeners.
    pub is_cut_off: bool,
    /// Whether the gateways know no other healthy judgehost.
    pub has_no_substitute: bool,
}

impl HostSickness {
    /// Returns why the host is sick, if it is.
    #[must_use]
    pub fn reason(&self) -> Option<Sickness> {
        let cut_off = self.is_cut_off.then_some(Sickness::CutOff);
        self.disk.clone().or(cut_off)
    }

    /// Whether the host takes jobs. If a listener has failed for all judgehosts, they go on with
    /// the problems that they have.
    #[must_use]
    pub fn may_pull(&self) -> bool {
        self.disk.is_none() && (!self.is_cut_off || self.has_no_substitute)
    }

    /// Whether the host must give back its running jobs. On a slow disk they still end, which is
    /// sooner than if they began again on the same disk.
    #[must_use]
    pub fn ends_running_jobs(&self) -> bool {
        match self.disk {
            None => false,
            Some(Sickness::DiskStalled) => !self.has_no_substitute,
            Some(_) => true,
        }
    }

    /// Whether the host must give back a job that it has not started.
    #[must_use]
    pub fn prevents(&self, needs_download: bool) -> bool {
        self.disk.is_some() || self.is_cut_off && needs_download
    }
}

/// Decides whether a judgehost is cut off from the gateways' listeners. One that has all packages
/// needs none, so it counts only after a download has failed or is slow.
#[derive(Clone, Debug, Default)]
pub struct ListenerReach {
    needs_gateway: bool,
    /// The rounds of probes in a row that no listener has answered.
    unanswered: u32,
}

impl ListenerReach {
    /// A busy moment must not make a host sick.
    const MAX_UNANSWERED: u32 = 1;

    /// Records that a download has failed or is slow.
    pub fn record_trouble(&mut self) {
        self.needs_gateway = true;
    }

    /// Records a round of probes. Without a known listener, no other host can fetch either.
    pub fn record_probes(&mut self, asked: usize, answered: usize) {
        match asked == 0 || answered > 0 {
            true => *self = Self::default(),
            false => self.unanswered = self.unanswered.saturating_add(1),
        }
    }

    /// Whether the listeners should be probed more often than usual.
    #[must_use]
    pub fn is_in_doubt(&self) -> bool {
        self.needs_gateway
    }

    /// Whether the host is cut off.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        self.needs_gateway && self.unanswered > Self::MAX_UNANSWERED
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `t` is trouble with a download, `-` a round of probes without an answer, `+` one with an
    /// answer, and `0` one without a known listener.
    fn check(events: &str, is_cut_off: bool) {
        let mut reach = ListenerReach::default();
        for event in events.chars() {
            match event {
                't' => reach.record_trouble(),
                '-' => reach.record_probes(2, 0),
                '+' => reach.record_probes(2, 1),
                _ => reach.record_probes(0, 0),
            }
        }
        assert_eq!(reach.is_cut_off(), is_cut_off, "{events}");
    }

    #[test]
    fn host_is_cut_off_while_it_needs_a_listener_and_none_answers() {
        check("t--", true);
        check("--t", true);
        check("t-", false);
        check("---", false);
        check("t+--", false);
        check("t--+", false);
        check("t--0", false);
    }

    #[test]
    fn the_last_judgehost_does_what_it_still_can() {
        let check = |disk, is_cut_off, has_no_substitute, pulls, ends_jobs| {
            let sickness = HostSickness {
                disk,
                is_cut_off,
                has_no_substitute,
            };
            assert_eq!(sickness.may_pull(), pulls, "{sickness:?}");
            assert_eq!(sickness.ends_running_jobs(), ends_jobs, "{sickness:?}");
        };
        check(None, true, false, false, false);
        check(None, true, true, true, false);
        check(Some(Sickness::DiskStalled), false, false, false, true);
        check(Some(Sickness::DiskStalled), false, true, false, false);
        check(Some(Sickness::DiskFull), false, true, false, true);
    }
}
