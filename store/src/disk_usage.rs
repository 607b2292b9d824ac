//! Measures the size of the data directory and its growth in the background, and warns before the
//! disk is full. Requests read the last measurement.

mod history;
mod walk;

use std::time::{Duration, Instant};

use judging::times::format_time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use self::history::{History, Sample};
use crate::Store;
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The interval between looks at the free space, and the shortest pause between two walks.
const INTERVAL: Duration = Duration::from_secs(10);
/// The pause after a walk is this multiple of its duration, so that a large directory costs little.
const PAUSE_FACTOR: u32 = 200;
const MAX_PAUSE: Duration = Duration::from_hours(6);
/// How often the log repeats a warning.
const LOG_INTERVAL: Duration = Duration::from_hours(6);
/// The thresholds of the warning. `deploy/monitoring/alerts.yaml` has the same.
const MIN_FREE_PERCENT: u64 = 15;
const MIN_DAYS_LEFT: u64 = 30;

/// The disk space of a data directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DiskUsage {
    /// The space of all its files, as `du` counts it. Null until the first measurement.
    pub data_bytes: Option<u64>,
    /// When that was measured.
    pub measured_at: Option<String>,
    /// Its average growth in a day, over the last week. Null during the first day.
    pub daily_growth_bytes: Option<i64>,
    /// The available space in its file system.
    pub free_bytes: u64,
    /// The used and the available space of its file system, as `df` counts them.
    pub size_bytes: u64,
    /// The days after which that growth has used the available space. Null without growth.
    pub days_until_full: Option<u64>,
    /// Says what to do if less than 15% or less than 30 days are left.
    pub warning: Option<String>,
}

/// The result of a walk.
#[derive(Clone, Copy)]
pub(crate) struct Measurement {
    sample: Sample,
    daily_growth_bytes: Option<i64>,
}

impl DiskUsage {
    fn new(measurement: Option<Measurement>, free_bytes: u64, size_bytes: u64) -> Self {
        let daily_growth_bytes = measurement.and_then(|last| last.daily_growth_bytes);
        let growth = daily_growth_bytes.and_then(|bytes| u64::try_from(bytes).ok());
        let days_until_full = growth.and_then(|bytes| free_bytes.checked_div(bytes));
        let free_percent = free_bytes.saturating_mul(100).checked_div(size_bytes);
        let cause = match (days_until_full, free_percent) {
            (Some(days), _) if days < MIN_DAYS_LEFT => Some(format!(
                "at its current growth, the data directory fills its disk within {} days",
                days.max(1) + 1
            )),
            (_, Some(percent)) if percent < MIN_FREE_PERCENT => Some(format!(
                "only {percent}% of the data directory's disk is free"
            )),
            _ => None,
        };
        let remedy = "enlarge the disk, set a retention period, or use an object store";
        Self {
            data_bytes: measurement.map(|last| last.sample.bytes),
            measured_at: measurement.map(|last| format_time(last.sample.at)),
            daily_growth_bytes,
            free_bytes,
            size_bytes,
            days_until_full,
            warning: cause.map(|cause| format!("{cause}; {remedy}")),
        }
    }
}

impl Store {
    /// Returns the last measurement with the current free space. It reads no directory.
    #[must_use]
    pub fn disk_usage(&self) -> DiskUsage {
        let measurement = *self.shared.disk_measurement.lock();
        let disk = rustix::fs::statvfs(self.directory()).ok();
        let (free_bytes, size_bytes) = disk.map_or((0, 0), |disk| {
            let used = disk.f_blocks.saturating_sub(disk.f_bfree);
            let size = used + disk.f_bavail;
            (disk.f_bavail * disk.f_frsize, size * disk.f_frsize)
        });
        DiskUsage::new(measurement, free_bytes, size_bytes)
    }

    /// Like [`Store::disk_usage`], but measures if that has not happened yet.
    pub async fn measured_disk_usage(&self) -> DiskUsage {
        let is_measured = self.shared.disk_measurement.lock().is_some();
        if !is_measured {
            self.measure_directory().await;
        }
        self.disk_usage()
    }

    /// Returns the job that keeps the measurement up to date.
    pub fn disk_usage_job(self) -> impl Job + Clone + Send {
        MeasuringJob(self)
    }

    /// Returns the job that logs the warning of [`Store::disk_usage`].
    pub fn disk_warning_job(self) -> impl Job + Clone + Send {
        WarningJob(self)
    }

    async fn measure_directory(&self) {
        let dir = self.directory().to_owned();
        let Some(size) = walk::size_below(&dir).await else {
            return;
        };
        let sample = Sample {
            at: self.clock().now(),
            bytes: size.bytes,
        };
        // One new toolchain must not count as a growth that goes on.
        let growing = Sample {
            bytes: size.bytes - size.environment_bytes,
            ..sample
        };
        let growth = supervision::blocking(move || History::record_in(&dir, growing)).await;
        *self.shared.disk_measurement.lock() = Some(Measurement {
            sample,
            daily_growth_bytes: growth.ok().flatten(),
        });
    }
}

#[derive(Clone)]
struct MeasuringJob(Store);

impl Job for MeasuringJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let began = Instant::now();
        self.0.measure_directory().await;
        let pause = began.elapsed() * PAUSE_FACTOR;
        Ok(Next::After(pause.clamp(INTERVAL, MAX_PAUSE)))
    }
}

#[derive(Clone)]
struct WarningJob(Store);

impl Job for WarningJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let Some(warning) = self.0.disk_usage().warning else {
            return Ok(Next::Interval);
        };
        tracing::warn!("{warning}");
        Ok(Next::After(LOG_INTERVAL))
    }
}

#[cfg(test)]
mod tests {
    use judging::ids::Timestamp;

    use super::*;

    /// The disk has 1,000 bytes.
    fn check(daily_growth_bytes: Option<i64>, free_bytes: u64, expected: Option<&str>) {
        let sample = Sample {
            at: Timestamp(0),
            bytes: 1,
        };
        let measurement = Measurement {
            sample,
            daily_growth_bytes,
        };
        let warning = DiskUsage::new(Some(measurement), free_bytes, 1000).warning;
        assert_eq!(warning.is_some(), expected.is_some(), "{warning:?}");
        assert!(
            warning
                .unwrap_or_default()
                .contains(expected.unwrap_or_default())
        );
    }

    #[test]
    fn little_space_or_fast_growth_gives_a_warning() {
        check(None, 150, None);
        check(None, 149, Some("only 14%"));
        check(Some(20), 600, None);
        check(Some(21), 600, Some("within 29 days"));
        check(Some(0), 600, None);
        check(Some(-500), 600, None);
    }

    #[test]
    fn a_file_system_that_reports_nothing_gives_no_warning() {
        assert_eq!(DiskUsage::new(None, 0, 0), DiskUsage::default());
    }
}
