//! Compares the members' clocks, so that a wrong one changes no result.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::Timestamp;
use supervision::clock::Clock;

use crate::gateway::Members;
use crate::rules::presence::Role;

/// Clocks may differ by this much. Synchronised ones differ by milliseconds.
pub(super) const MAX_CLOCK_DIFFERENCE_MS: u64 = 2000;
/// The number of announcements that an estimate uses.
const SAMPLES: usize = 3;

/// For the latest announcements of a member, the time of sending minus the time of receiving.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClockOffsetSamples(Vec<i64>);

impl ClockOffsetSamples {
    /// Adds a sample in milliseconds, and drops the oldest one.
    pub(crate) fn add(&mut self, offset_ms: i64) {
        self.0.insert(0, offset_ms);
        self.0.truncate(SAMPLES);
    }

    /// Returns how far the member's clock is ahead, once there are enough samples. A delay in the
    /// broker only lowers a sample, so the highest one is the best.
    pub(super) fn offset_ms(&self) -> Option<i64> {
        if self.0.len() < SAMPLES {
            return None;
        }
        self.0.iter().copied().max()
    }
}

impl Members {
    /// Whether a time is over by this process's clock and by those of all live members. It never
    /// is while only a judgehost's own clock is known.
    #[must_use]
    pub fn has_passed(&self, time: Timestamp) -> bool {
        let mut has_passed = time <= self.wall_now();
        let mut has_gateway = false;
        self.for_each_member(|member| {
            // A delay in the broker only lowers this estimate.
            if let Some(sent_at) = member.state.status.sent_at {
                has_passed &= time.0 <= sent_at.0.saturating_add_unsigned(member.silent_ms);
                has_gateway |= member.role == Role::Gateway;
            }
        });
        has_passed && has_gateway
    }

    /// Returns how far the gateways' clocks are ahead of this one. It is 0 if any of them agrees
    /// with it, or if they disagree about the direction.
    fn gateway_clock_offset_ms(&self) -> i64 {
        let mut offsets = Vec::new();
        self.for_each_member(|member| {
            if member.role == Role::Gateway {
                offsets.extend(member.state.status.clock.offset_ms());
            }
        });
        let lowest = offsets.iter().copied().min().unwrap_or(0);
        let highest = offsets.iter().copied().max().unwrap_or(0);
        let nearest = 0.clamp(lowest, highest);
        match nearest.unsigned_abs() > MAX_CLOCK_DIFFERENCE_MS {
            true => nearest,
            false => 0,
        }
    }
}

/// The clock of a judgehost. It follows the gateways if its own is wrong, so that a verdict's times
/// fit those of its submission.
pub struct GatewayClock {
    /// The clock of this machine.
    pub local: Arc<dyn Clock>,
    /// The live processes of the cluster.
    pub members: Arc<Members>,
}

impl Clock for GatewayClock {
    fn now(&self) -> Timestamp {
        let offset_ms = self.members.gateway_clock_offset_ms();
        self.local.now().plus_millis(offset_ms)
    }

    fn monotonic(&self) -> Duration {
        self.local.monotonic()
    }
}

impl fmt::Debug for GatewayClock {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("GatewayClock")
    }
}
