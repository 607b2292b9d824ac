//! Estimates how far another member's clock is from that of this process.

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
