//! The sizes of the data directory during the last week. They are in a file, so that a restart does
//! not forget the growth.

use std::fs;
use std::path::Path;

use judging::ids::Timestamp;
use serde::{Deserialize, Serialize};

const FILE: &str = "disk-usage.json";
const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;
/// A week has the busy and the quiet days of a school or a platform.
const WINDOW_MS: i64 = 7 * DAY_MS;

/// The size of the directory at one time.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Sample {
    pub(super) at: Timestamp,
    pub(super) bytes: u64,
}

/// At most one sample in an hour, oldest first.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct History(Vec<Sample>);

impl History {
    /// Adds a sample to the file in a data directory, and returns the growth in a day. A file that
    /// is missing or damaged starts again. Blocks.
    pub(super) fn record_in(dir: &Path, sample: Sample) -> Option<i64> {
        let path = dir.join(FILE);
        let stored = fs::read(&path).unwrap_or_default();
        let mut history: Self = serde_json::from_slice(&stored).unwrap_or_default();
        if history.add(sample)
            && let Ok(text) = serde_json::to_vec(&history)
            && let Err(error) = fs::write(&path, text)
        {
            tracing::debug!(%error, "failed to write {FILE}");
        }
        history.daily_growth_until(sample)
    }

    /// Returns whether the history has changed.
    fn add(&mut self, new: Sample) -> bool {
        let age_ms = |sample: &Sample| new.at.millis_since(sample.at);
        if self
            .0
            .last()
            .is_some_and(|last| (0..HOUR_MS).contains(&age_ms(last)))
        {
            return false;
        }
        self.0
            .retain(|sample| (0..=WINDOW_MS).contains(&age_ms(sample)));
        self.0.push(new);
        true
    }

    /// Less than a day says little, because a server prepares its toolchains and problems first.
    fn daily_growth_until(&self, last: Sample) -> Option<i64> {
        let first = self.0.first()?;
        let span_ms = last.at.millis_since(first.at);
        if span_ms < DAY_MS {
            return None;
        }
        let growth = i128::from(last.bytes) - i128::from(first.bytes);
        i64::try_from(growth * i128::from(DAY_MS) / i128::from(span_ms)).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_is_the_average_of_the_last_week() {
        let dir = tempfile::tempdir().unwrap();
        for (hours, bytes, expected) in [
            (0, 1000, None),
            (23, 1500, None),
            (48, 1600, Some(300)),
            (48 + 7 * 24, 900, Some(-100)),
            // The clock was set back.
            (0, 900, None),
            (24, 950, Some(50)),
        ] {
            let at = Timestamp(hours * HOUR_MS);
            let growth = History::record_in(dir.path(), Sample { at, bytes });
            assert_eq!(growth, expected, "after {hours} hours");
        }
    }
}
