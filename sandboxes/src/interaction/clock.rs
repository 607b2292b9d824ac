//! The live status of the programs in an interaction, and the clock of their common limits.
//!
//! **Invariant:** the clock advances only by what the workers have measured. A delay of the server
//! therefore counts for no program.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use runner::protocol::{RunStatus, max_time_lost_to_host};

use crate::sandbox::BackendError;

/// The workers sample independently, so their withheld times can add up to more than has elapsed.
/// This much of the surplus is kept for the steps in which they add up to less.
const MAX_SURPLUS: Duration = Duration::from_millis(500);

/// The live status of a run. Its worker updates it about twenty times a second.
#[derive(Debug, Default)]
pub struct LiveRunStatus(Mutex<Readings>);

#[derive(Debug, Default)]
struct Readings {
    latest: LiveRunReading,
    /// The reading at the last step of the clock.
    counted: LiveRunReading,
    has_ended: bool,
    /// The clock's time since its first step after the end of the run.
    ended_for: Option<Duration>,
}

/// A reading of a [`LiveRunStatus`].
#[derive(Clone, Copy, Debug, Default)]
pub struct LiveRunReading {
    /// CPU time so far.
    pub cpu: Duration,
    /// How long all processes of the run have slept, or `None` if any is awake.
    pub asleep: Option<Duration>,
    /// Whether it is asleep for a fixed time, and so will go on by itself.
    pub on_timer: bool,
    wall: Duration,
    withheld: Duration,
}

impl LiveRunStatus {
    fn readings(&self) -> MutexGuard<'_, Readings> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the latest reading.
    #[must_use]
    pub fn reading(&self) -> LiveRunReading {
        self.readings().latest
    }

    /// Records that the run has ended.
    pub fn mark_ended(&self) {
        self.readings().has_ended = true;
    }

    /// Returns how long the run has slept, or how long ago it ended.
    #[must_use]
    pub fn inactive_time(&self) -> Duration {
        let readings = self.readings();
        match readings.has_ended {
            true => readings.ended_for.unwrap_or_default(),
            false => readings.latest.asleep.unwrap_or_default(),
        }
    }

    /// Records a status update from the worker.
    pub(crate) fn note(&self, status: RunStatus) {
        let seen = &mut self.readings().latest;
        let [cpu, wall, withheld] =
            [status.cpu_ns, status.wall_ns, status.withheld_ns].map(Duration::from_nanos);
        let passed = (wall + seen.withheld).saturating_sub(seen.wall + withheld);
        let asleep = status
            .asleep
            .then(|| seen.asleep.unwrap_or_default() + passed);
        *seen = LiveRunReading {
            cpu,
            asleep,
            on_timer: status.on_timer,
            wall,
            withheld,
        };
    }
}

/// The wall time of programs that share one CPU, without what the host withholds from them.
#[derive(Debug)]
pub struct InteractionClock {
    surplus: Duration,
    withheld: Duration,
    max_withheld: Duration,
}

impl InteractionClock {
    /// Starts the clock of an interaction with this wall time limit.
    #[must_use]
    pub fn new(wall_limit: Duration) -> Self {
        Self {
            surplus: Duration::ZERO,
            withheld: Duration::ZERO,
            max_withheld: max_time_lost_to_host(wall_limit),
        }
    }

    /// Returns the time that the host has withheld so far.
    #[must_use]
    pub fn time_lost_to_host(&self) -> Duration {
        self.withheld
    }

    /// Returns the time since the last step, once each running program has a new reading. `meters`
    /// are those of all started programs.
    ///
    /// # Errors
    /// Fails if the host has withheld too much time.
    pub fn poll_elapsed<'a>(
        &mut self,
        meters: impl IntoIterator<Item = &'a LiveRunStatus>,
    ) -> Result<Option<Duration>, BackendError> {
        let (ended, running): (Vec<_>, Vec<_>) = meters
            .into_iter()
            .map(LiveRunStatus::readings)
            .partition(|readings| readings.has_ended);
        if running.is_empty()
            || running
                .iter()
                .any(|readings| readings.latest.wall <= readings.counted.wall)
        {
            return Ok(None);
        }
        let count = running.len() as u32;
        let mut wall = Duration::ZERO;
        let mut cpu = Duration::ZERO;
        for mut readings in running {
            let Readings {
                latest, counted, ..
            } = *readings;
            wall += (latest.wall - counted.wall) / count;
            cpu += latest.cpu.saturating_sub(counted.cpu);
            self.surplus += latest.withheld.saturating_sub(counted.withheld);
            readings.counted = latest;
        }
        let withheld = self.surplus.min(wall.saturating_sub(cpu));
        self.surplus = (self.surplus - withheld).min(MAX_SURPLUS);
        self.withheld += withheld;
        if self.withheld > self.max_withheld {
            return Err(BackendError::Starved);
        }
        let passed = wall - withheld;
        for mut readings in ended {
            readings.ended_for = Some(
                readings
                    .ended_for
                    .map_or(Duration::ZERO, |ended_for| ended_for + passed),
            );
        }
        Ok(Some(passed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes a step after two readings of wall, CPU and withheld time, in milliseconds.
    fn step(readings: [[u64; 3]; 2]) -> Result<Option<u128>, BackendError> {
        let meters = readings.map(|times| {
            let [wall_ns, cpu_ns, withheld_ns] = times.map(|millis| millis * 1_000_000);
            let meter = LiveRunStatus::default();
            meter.note(RunStatus {
                number: 1,
                cpu_ns,
                wall_ns,
                withheld_ns,
                asleep: false,
                on_timer: false,
            });
            meter
        });
        let passed = InteractionClock::new(Duration::from_secs(2)).poll_elapsed(&meters)?;
        Ok(passed.map(|passed| passed.as_millis()))
    }

    #[test]
    fn clock_counts_computing_and_sleeping_but_not_starvation() {
        for (case, readings, expected) in [
            ("both sleep", [[50, 0, 0], [50, 0, 0]], Some(50)),
            ("both compute", [[50, 25, 25], [50, 25, 25]], Some(50)),
            (
                "one waits for a starved partner",
                [[50, 0, 0], [50, 5, 45]],
                Some(5),
            ),
            (
                "one has reported a pause",
                [[50, 0, 0], [8050, 9, 8000]],
                Some(9),
            ),
            ("one has not started", [[5000, 0, 0], [0, 0, 0]], None),
        ] {
            assert_eq!(step(readings).unwrap(), expected, "{case}");
        }
    }

    #[test]
    fn endless_starvation_is_an_internal_failure() {
        assert!(step([[200_000, 0, 0], [200_000, 5, 199_000]]).is_err());
    }
}
